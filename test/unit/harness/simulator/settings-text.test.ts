/** Settings of the simulator on the command line. */
import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS, parseSettings } from '../../../../harness/simulator/options.ts';
import { changesFromText } from '../../../../harness/simulator/settings-text.ts';
import { UsageError } from '../../../../harness/base/errors.ts';

describe('simulator: settings as text', () => {
  it('should read every form, and use defaults for the rest', () => {
    const read = parseSettings(
      changesFromText('--sim', 'latency=exp:0.2+20, sync=1..20,read=3,timers=exp:4,loss=0.01'),
    );
    assert.deepEqual(read, {
      ...DEFAULT_SETTINGS,
      latencyMs: { exponential: { least: 0.2, mean: 20 } },
      syncMs: { uniform: [1, 20] },
      readMs: { constant: 3 },
      timerLatenessMs: { exponential: { least: 0, mean: 4 } },
      loss: 0.01,
    });
  });

  for (const text of [
    '',
    'latency',
    'latency=',
    'latency=fast',
    'latency=2..1',
    'latency=exp:',
    'loss=exp:1',
    'speed=1',
  ])
    it(`should refuse "${text}", and name the expected form`, () => {
      assert.throws(
        () => changesFromText('--sim', text),
        (error) => error instanceof UsageError && /^--sim: expected .* got "/.test(error.message),
      );
    });

  it('should refuse a share above one', () => {
    assert.throws(() => changesFromText('--sim', 'loss=2'), UsageError);
  });
});
