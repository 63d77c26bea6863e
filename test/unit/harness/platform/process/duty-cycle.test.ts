/** Limits the processor share of a process, in virtual time and without a real process to signal. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { DutyCycle } from '../../../../../harness/platform/process/duty-cycle.ts';

const RUN_MS = 5000;

describe('duty cycle', () => {
  beforeEach(() => {
    mock.timers.enable({ apis: ['setTimeout', 'Date'] });
    mock.method(performance, 'now', () => Date.now());
  });
  afterEach(() => mock.reset());

  for (const share of [0.2, 0.6]) {
    for (const stepMs of [1, 17]) {
      it(`should let a process run ${share} of the time until it ends, with timers in steps of ${stepMs} ms`, () => {
        const signals: string[] = [];
        const cycle = new DutyCycle(share, (signal) => signals.push(signal));
        let ranMs = 0;
        while (Date.now() < RUN_MS) {
          if (signals.at(-1) !== 'SIGSTOP') ranMs += stepMs;
          mock.timers.tick(stepMs);
        }
        assert.ok(Math.abs(ranMs / RUN_MS - share) < 0.01, `it ran for ${ranMs} ms`);
        assert.deepEqual(signals.slice(0, 4), ['SIGSTOP', 'SIGCONT', 'SIGSTOP', 'SIGCONT']);
        const sent = signals.length;
        cycle.end();
        mock.timers.tick(RUN_MS);
        assert.equal(signals.length, sent);
      });
    }
  }
});
