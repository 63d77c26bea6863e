import assert from 'node:assert/strict';
import { RealBudget } from '../../../../../harness/explore/strategies/real-budget.ts';

const SCHEDULED = { timeLimitMs: 25_000 };
const IN_STEPS = { timeLimitMs: 25_000, steps: {} };

/** A budget of three minutes, of which that much is spent. */
function spend(ms, { hasHadRun = true, workloads = 1 } = {}) {
  let nowMs = 0;
  const budget = new RealBudget(180_000, workloads, () => nowMs);
  if (hasHadRun) budget.limitRun(IN_STEPS);
  nowMs = ms;
  return budget;
}

describe('the budget of a search on real clusters', () => {
  it('should begin a run in steps when a schedule no longer fits', () => {
    const fits = (ms) => [SCHEDULED, IN_STEPS].map((run) => spend(ms).fits(run));
    assert.deepEqual(
      [fits(100_000), fits(160_000), fits(175_000)],
      [
        [true, true],
        [false, true],
        [false, false],
      ],
    );
  });

  it("should end the last run's work as early as the slowest end of a run requires", () => {
    const budget = spend(140_000);
    for (const ms of [12_000, 5000]) budget.recordClosingTime(ms);
    assert.deepEqual(budget.limitRun(SCHEDULED), { workMs: 28_000, allMs: 55_000 });
    assert.deepEqual(budget.limitRun(IN_STEPS), { workMs: 28_000, allMs: 148_000 });
  });

  it('should leave time for the workloads that have had no run', () => {
    assert.equal(spend(60_000, { workloads: 5 }).limitRun(IN_STEPS).workMs, 27_000);
  });

  it('should give the first run its work, although its start has used up the budget', () => {
    const limit = (run) => spend(400_000, { hasHadRun: false }).limitRun(run).workMs;
    assert.ok(limit(SCHEDULED) >= SCHEDULED.timeLimitMs);
    assert.equal(limit(IN_STEPS), 8000);
  });
});
