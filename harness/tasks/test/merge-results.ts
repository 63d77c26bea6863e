/**
 * Merges the results of a test whose claims need several runs, so that they get one summary. Separate summaries would
 * be misleading: each run tests a claim under only some of its faults.
 */
import { sum } from '../../base/collections.ts';
import { summarize } from '../../run/checks/summary.ts';
import { worst } from '../../history/checker.ts';
import type { OutcomeCounts } from '../../history/operation.ts';
import { type ClaimResult, type RunResults, type TestPlan, decides } from '../../store/results.ts';
import { claimWords } from '../../../reports/words.ts';

/** No run may have failed. The first run provides the verdict, so if any run is unknown, the caller puts it first. */
export function mergeResults(plan: TestPlan, runs: readonly RunResults[]): RunResults {
  const [first, ...others] = runs;
  const decidingChecks = runs.flatMap(({ checks, claims }) =>
    checks.filter(({ checker }) => decides(checker, claims)),
  );
  const counts: Record<string, OutcomeCounts> = {};
  for (const [name, { ok, fail, info }] of runs.flatMap((run) => Object.entries(run.counts))) {
    const earlier = Object.hasOwn(counts, name) ? counts[name] : { ok: 0, fail: 0, info: 0 };
    counts[name] = { ok: earlier.ok + ok, fail: earlier.fail + fail, info: earlier.info + info };
  }
  const merged = {
    ...first,
    claims: first.claims.map((_, index) => mergeClaims(runs.map(({ claims }) => claims[index]))),
    checks: [...Map.groupBy(decidingChecks, ({ checker }) => checker).values()].map(([check]) => check),
    faults: runs.flatMap(({ faults }) => faults),
    counts,
    // The first leader of a run is not a change of leader.
    leaders: first.leaders && [...first.leaders, ...others.flatMap(({ leaders = [] }) => leaders.slice(1))],
    notes: [...new Set(runs.flatMap(({ notes = [] }) => notes))],
    durationNs: sum(runs.map(({ durationNs }) => durationNs)),
  };
  return first.valid === true ? { ...merged, summary: summarize(plan, merged) } : merged;
}

/** @param results of the same claim in each run */
function mergeClaims(results: readonly ClaimResult[]): ClaimResult {
  const deciding = results.filter((claim) => claimWords(claim).decides);
  const valid = worst(deciding.map((claim) => claim.valid));
  const worstClaim = deciding.find((claim) => claim.valid === valid);
  if (worstClaim === undefined) return results.find(({ claimed }) => claimed === 'yes') ?? results[0];
  const under = [...new Set(deciding.flatMap((claim) => claim.under ?? []))].sort();
  return valid === true ? { ...worstClaim, under } : worstClaim;
}
