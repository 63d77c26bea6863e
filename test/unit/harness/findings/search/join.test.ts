import assert from 'node:assert/strict';
import { joinSymptoms } from '../../../../../harness/findings/search/join.ts';
import { formatName, parseName } from '../../../../../harness/findings/key.ts';

const failure = 'linearizable: stale read';
const createFinding = (needs, more = {}) => ({
  key: parseName(failure),
  needs,
  runs: 1,
  isProved: true,
  afterMs: 9,
  ...more,
});
const summarize = (findings) => joinSymptoms(findings).map(({ key, runs }) => `${runs} ${formatName(key)}`);

describe('joining the findings of shards', () => {
  it('should add up equal findings, and keep others apart', () => {
    const findings = [
      createFinding(['kill']),
      createFinding(['pause']),
      createFinding(['kill'], { runs: 2 }),
    ];
    assert.deepEqual(summarize(findings), [`3 ${failure} under kill`, `1 ${failure} under pause`]);
  });

  it('should count a finding to one that needs fewer faults, in any order', () => {
    const findings = [createFinding(['kill'], { afterMs: 2 }), createFinding([], { example: 'calm' })];
    for (const order of [findings, findings.toReversed()]) {
      const [{ key, runs, afterMs, example }, ...others] = joinSymptoms(order);
      assert.deepEqual(
        [formatName(key), runs, afterMs, example, others],
        [`${failure} without faults`, 2, 2, 'calm', []],
      );
    }
  });

  it('should keep what unproved findings have in common, and never call that "without faults"', () => {
    const guess = (...needs) => createFinding(needs, { isProved: false });
    assert.deepEqual(summarize([guess('kill', 'pause'), guess('clock', 'kill')]), [
      `2 ${failure} under kill`,
    ]);
    assert.deepEqual(summarize([guess('pause'), guess(), guess('kill')]), [`3 ${failure}`]);
  });

  it('should keep unproved findings apart if they have no fault in common, in any order', () => {
    const findings = [['power'], ['bit-flip'], ['kill', 'power'], ['pause']].map((needs) =>
      createFinding(needs, { isProved: false }),
    );
    for (const order of [findings, findings.toReversed()])
      assert.deepEqual(summarize(order), [
        `2 ${failure} under power`,
        `1 ${failure} under bit-flip`,
        `1 ${failure} under pause`,
      ]);
  });

  it('should not change a list that is joined already', () => {
    const joined = joinSymptoms(['kill', 'pause', 'clock'].map((need) => createFinding([need])));
    assert.deepEqual(summarize(joined), [`3 ${failure} under clock or kill or pause`]);
    assert.deepEqual(summarize([createFinding(['kill']), ...joined]), [
      `4 ${failure} under clock or kill or pause`,
    ]);
  });
});
