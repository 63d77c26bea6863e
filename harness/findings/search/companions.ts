/**
 * Shortens the list of a search's findings for triage.ts, by joining failures that have different names. One bug often
 * makes one check report several kinds of problem. For example, a lost update gives several kinds of dependency cycle.
 *
 * A failure is a *companion* of a more frequent failure of the same check if it mostly occurs in the same runs, and is
 * not proved to need other faults. A companion gets no entry of its own. Its name goes into the field `also` of the
 * more frequent finding. Violated invariants and errors with a message or a place are never companions. On real
 * clusters, only the failures of a few checks can be (`SINGLE_RULE_CHECKS`).
 */
import { INVARIANTS } from '../../history/external/background.ts';
import { formatFailure } from '../key.ts';
import type { TriagedFinding } from './failure-record.ts';
import { hasErrorOrigin, mergeRuns } from './join.ts';

/**
 * The kinds of problem of these checks only describe how their single rule was broken. In other checks, each kind is a
 * separate rule, and a run on a real cluster is so long that two bugs often break two rules in it.
 */
const SINGLE_RULE_CHECKS = ['isolation', 'linearizable'];
/** At least this share of a companion's runs must also show the more frequent failure. */
const SHARED_RUNS_MIN = 1 / 2;

/** The findings that are not companions, each with the names and the runs of its companions. */
export function foldCompanions(
  findings: readonly TriagedFinding[],
  { isReal }: { readonly isReal: boolean },
): TriagedFinding[] {
  const mainFindings: TriagedFinding[] = [];
  for (const finding of findings.toSorted((a, b) => b.runs - a.runs)) {
    const mainIndex = mayBeCompanion(finding, isReal)
      ? mainFindings.findIndex((main) => accompanies(finding, main))
      : -1;
    if (mainIndex < 0) mainFindings.push(finding);
    else
      mainFindings[mainIndex] = mergeRuns([
        mainFindings[mainIndex],
        { ...finding, also: [formatFailure(finding.key)] },
      ]);
  }
  return mainFindings;
}

function mayBeCompanion({ key }: TriagedFinding, isReal: boolean): boolean {
  // Each invariant of an application is a check of its own, and each error message or place is a bug of its own.
  if (key.check === INVARIANTS || hasErrorOrigin(key)) return false;
  return !isReal || SINGLE_RULE_CHECKS.includes(key.check);
}

function accompanies(finding: TriagedFinding, main: TriagedFinding): boolean {
  if (finding.key.check !== main.key.check) return false;
  // join.ts decides about failures with the same name.
  if (formatFailure(finding.key) === formatFailure(main.key)) return false;
  if (isProvedToNeedOtherFaults(finding, main)) return false;
  const mainSeeds = new Set(main.seeds);
  const sharedRuns = (finding.seeds ?? []).filter((seed) => mainSeeds.has(seed)).length;
  return sharedRuns >= SHARED_RUNS_MIN * finding.runs;
}

function isProvedToNeedOtherFaults(finding: TriagedFinding, main: TriagedFinding): boolean {
  if (!finding.isProved || finding.needs.join() === main.needs.join()) return false;
  // A failure without faults differs from a failure that has always had some, even if those are not proved necessary.
  return main.isProved || finding.needs.length === 0;
}
