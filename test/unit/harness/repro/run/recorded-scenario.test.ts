import assert from 'node:assert/strict';
import { simulate } from '../../../../../harness/explore/evaluate/simulate.ts';
import { listRequestedFaults } from '../../../../../harness/history/faults.ts';
import { isClient } from '../../../../../harness/history/operation.ts';
import { withRecordedOperations } from '../../../../../harness/repro/run/recorded-scenario.ts';
import { scenarioOf, testbedOf } from '../../../../support/simulate.ts';
import { sized } from '../../../../support/size.ts';

const KILL_LEADER = { family: 'kill', kind: 'leader', parameters: [] };
const KILL_FIRST = { family: 'kill', kind: 'one', parameters: ['n1'] };
const SHARES = { earlyShare: 0.3, overlapShare: 0.3, newKeyShare: 0.5, burstShare: 0.3, bulkShare: 0 };

function inSteps(isSteady: boolean) {
  return {
    steps: { seed: 1, isSteady, dwell: 0.5, ...SHARES },
    faults: [0, 1, 2].map((id) => ({ id, start: id, end: id + 1, plan: KILL_FIRST })),
  };
}

const CASES = {
  'a schedule': {},
  'a schedule with waits for recovery': { stallMs: 300, recoveryLimitMs: 4000 },
  'a held fault': {
    recoveryLimitMs: 4000,
    faults: [
      { id: 0, start: 200, end: 300, until: { event: 'failover' }, plan: KILL_LEADER },
      { id: 1, start: 400, end: 600, plan: KILL_FIRST },
    ],
  },
  triggers: {
    faults: [
      { id: 0, start: 0, end: 700, trigger: { operations: 20 }, plan: KILL_LEADER },
      { id: 1, start: 0, end: 200, trigger: { state: 'new-leader', nth: 2 }, plan: KILL_LEADER },
    ],
  },
  'steps with a steady load': inSteps(true),
  'steps that choose their operations': inSteps(false),
};

/** The clients' entries, and the times of the faults. */
const summarize = ({ history }) => ({
  faults: listRequestedFaults(history).map(({ id, start, description }) => [id, start, description]),
  calls: history.filter(isClient).map(({ index: _index, ...entry }) => entry),
});

describe('withRecordedOperations', () => {
  for (const [title, fields] of Object.entries(CASES))
    it(`should repeat a simulated run of ${title} exactly`, async () => {
      const testbed = await testbedOf('raft');
      for (let seed = 1; seed <= sized({ quick: 1, full: 4 }); seed++) {
        const planned = scenarioOf(testbed, { seed, timeLimitMs: 2000, intervalMs: 700, rate: 30 });
        const first = await simulate({ ...planned, final: false, ...fields }, testbed);
        const recorded = withRecordedOperations(first.scenario, first.history);
        assert.ok(recorded.faults.length > 0 && recorded.operations.length > 10);
        assert.ok(recorded.faults.every(({ until, trigger }) => !until && !trigger));
        assert.deepEqual(summarize(await simulate(recorded, testbed)), summarize(first), `seed ${seed}`);
      }
    });
});
