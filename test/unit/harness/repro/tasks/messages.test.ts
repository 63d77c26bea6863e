/** What `splitbrain replay` says. */
import assert from 'node:assert/strict';
import {
  formatComparison,
  formatFailure,
  formatRepeated,
  listIgnoredSettings,
  formatFailureRate,
  type RealRun,
} from '../../../../../harness/repro/tasks/messages.ts';
import { DEFAULT_SETTINGS } from '../../../../../harness/simulator/options.ts';

const earlier = { versions: { splitbrain: '0.0.9', node: '22.22.0' }, complete: true };
const linearizable = { kind: 'linearizable', summary: 'Key 3 is not linearizable.' };
const election = { kind: 'election-safety', summary: 'Two leaders in term 4.' };

describe("replay's words", () => {
  it('should say that a history is the same, and how far', () => {
    const same = { same: true, entries: 1234 } as const;
    assert.deepEqual(formatComparison(same, earlier), [
      'the same history as the recorded run, byte for byte: 1,234 entries',
    ]);
    const part = formatComparison({ same: true, entries: 1 }, { ...earlier, complete: false });
    assert.deepEqual(part, ['the same history as the recorded run, up to the end of the recording: 1 entry']);
  });

  it('should show where a history leaves the one on record, and what may be why', () => {
    const lines = formatComparison(
      { same: false, entry: 17, before: 'x'.repeat(500), now: undefined },
      earlier,
    );
    const text = lines.join('\n');
    assert.match(
      text,
      /NOT the recorded history, from entry 17 on:\n {2}then: x{100,}…\n {2}now: {2}nothing, it ended before/,
    );
    assert.match(text, /splitbrain 0\.0\.9, Node\.js 22\.22\.0/);
  });

  it('should say whether the failure on record shows', () => {
    assert.deepEqual(formatFailure(linearizable, linearizable), ['reproduced: linearizable fails']);
    assert.match(
      formatFailure(linearizable, undefined).join(),
      /^not reproduced: linearizable failed in the recorded run, but not in this replay,/,
    );
    assert.match(formatFailure(linearizable, election).join(), /election-safety fails instead/);
  });

  it('should count failures, and tell when repetitions differ', () => {
    assert.deepEqual(formatRepeated({ runs: 100, failed: 100, same: true }), [
      '100 of 100 runs failed, all with the same history',
    ]);
    assert.match(
      formatRepeated({ runs: 3, failed: 1, same: false }).join(),
      /1 of 3 .*NOT all with the same history/,
    );
  });

  it('should say how often the violation showed elsewhere, and tell others from it', () => {
    const runs: RealRun[] = [
      { valid: false, failure: linearizable },
      { valid: true },
      { valid: false, failure: election },
      { valid: 'unknown' },
      { valid: false, failure: linearizable },
    ];
    assert.equal(
      formatFailureRate(linearizable, runs, 'docker'),
      'The violation (linearizable) showed in 2 of 5 runs on docker; a different violation in 1; 1 without a verdict',
    );
    assert.equal(
      formatFailureRate(undefined, runs.slice(0, 3), 'process'),
      'A violation showed in 2 of 3 runs on process',
    );
    assert.equal(
      formatFailureRate(linearizable, [{ valid: true }], 'docker'),
      'The violation (linearizable) showed in 0 of 1 run on docker',
    );
  });

  it('should name the settings that only the simulator has', () => {
    assert.deepEqual(listIgnoredSettings(DEFAULT_SETTINGS), []);
    const delays = [{ from: 'n1', to: 'n2', nth: 3, ms: 40 }];
    assert.deepEqual(listIgnoredSettings({ ...DEFAULT_SETTINGS, loss: 0.1, delays }).sort(), [
      'delays',
      'loss',
    ]);
  });
});
