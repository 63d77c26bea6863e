/** Interruption: the first signal ends a run in order, and nothing of it stays behind in the process. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { interruptibly } from '../../../../../harness/tasks/common/cluster-steps.ts';
import { sleep } from '../../../../../harness/base/time.ts';

const listeners = (): number[] => [process.listenerCount('SIGINT'), process.listenerCount('SIGTERM')];

describe('interruptibly', () => {
  for (const name of ['SIGINT', 'SIGTERM'] as const) {
    it(`should abort the work on ${name}, and say so once`, async () => {
      const before = listeners();
      const lines: string[] = [];
      const answer = await interruptibly(
        (line) => lines.push(line),
        async (signal) => {
          assert.equal(signal.aborted, false);
          process.emit(name);
          return Promise.resolve(signal.aborted);
        },
      );
      assert.equal(answer, true);
      assert.equal(lines.length, 1);
      assert.deepEqual(listeners(), before);
    });
  }

  it('should take signals that a busy process hears late for one, and end at once on a later one', async () => {
    const exits: unknown[] = [];
    const { exit } = process;
    process.exit = ((code: number) => exits.push(code)) as unknown as typeof exit;
    try {
      await interruptibly(
        () => undefined,
        async (signal) => {
          process.kill(process.pid, 'SIGTERM');
          while (!signal.aborted) await sleep(1);
          process.kill(process.pid, 'SIGTERM');
          for (const until = performance.now() + 700; performance.now() < until;);
          // oxlint-disable-next-line eslint-js/no-restricted-syntax -- This timer fires after the one that is overdue.
          await sleep(1);
          // A busy machine may run all timers that are due in one turn. The copy is heard at the end of that turn.
          await setImmediate();
          assert.deepEqual(exits, []);
          process.kill(process.pid, 'SIGTERM');
          while (exits.length === 0) await sleep(1);
        },
      );
    } finally {
      process.exit = exit;
    }
    assert.deepEqual(exits, [255]);
  });

  it('should leave no listeners behind when the work fails', async () => {
    const before = listeners();
    await assert.rejects(
      interruptibly(
        () => undefined,
        () => Promise.reject(new Error('no')),
      ),
      /no/,
    );
    assert.deepEqual(listeners(), before);
  });
});
