import assert from 'node:assert/strict';
import { buildShrunkRepro } from '../../../../../harness/explore/shrink/shrunk-repro.ts';
import { describeStartTrouble } from '../../../../../harness/history/external/startup.ts';
import { madeUp, outcomeOf } from '../scenarios.ts';

const REAL = {};
const SIMULATED = { isProved: true };

/** Summarizes a finished shrinking that has left no scheduled fault, on a network that loses messages. */
function summarize(proof, fields = {}) {
  const scenario = { ...madeUp('1'), faults: [], progressLimitMs: 0, settings: { loss: 0.1 }, ...fields };
  const outcome = outcomeOf(scenario, 'uncaught');
  const result = { scenario, outcome, tried: 1, accepted: 1, finished: true, needsEachFault: true, ...proof };
  const { faults, finished } = buildShrunkRepro(result, outcome.failure).shrunk;
  return { faults, finished };
}

describe('buildShrunkRepro', () => {
  const startTrouble = { breaks: 'reply' } as const;
  const [brokenStart] = describeStartTrouble(startTrouble);

  it('should list all fault settings of a simulated run as needed', () => {
    const faults = ['lost messages', brokenStart];
    assert.deepEqual(summarize(SIMULATED, { startTrouble }), { faults, finished: true });
  });

  it('should leave out the settings of the simulated network for a real run', () => {
    assert.deepEqual(summarize(REAL), { faults: [], finished: true });
  });

  it('should list a disturbed start and impatient clients of a real run, but not as proved', () => {
    assert.deepEqual(summarize(REAL, { startTrouble }), { faults: [brokenStart], finished: false });
    const habits = { untilMs: 1000, impatience: { share: 0.1, lateMs: 100 } };
    assert.deepEqual(summarize(REAL, { habits }), {
      faults: ['clients that give up early'],
      finished: false,
    });
  });
});
