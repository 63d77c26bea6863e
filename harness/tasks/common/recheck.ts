/**
 * Checks a run again from its directory, with the checkers of its workload and target. That is useful after a checker
 * was repaired, or if the run was killed before it was checked.
 */
import { fatalStack } from '../../history/failure-name.ts';
import { UsageError } from '../../base/errors.ts';
import { printableIndented } from '../../base/words.ts';
import { CRASH, isFatal } from '../../explore/evaluate/death.ts';
import { checkInThisThread } from '../../run/checks/check-in-thread.ts';
import { withRepro } from '../../repro/run/run-repro.ts';
import { type Problem, leadLines } from '../../history/checker.ts';
import { ALL_CHECKERS, CHECK_LIMIT_MS, checkRun } from '../../run/checks/check-run.ts';
import { addCodeLocations } from '../../run/checks/places.ts';
import { addStatements } from '../../run/checks/evidence/statements.ts';
import { addTimeoutAdvice } from '../../history/time-up.ts';
import { placeLines } from '../../history/code-place.ts';
import { withParam } from '../../base/loading/parameters.ts';
import { locateTarget } from '../../run/checkout.ts';
import { findWorkload, loadTarget } from '../../run/target/load-target.ts';
import { resolveTargetModule } from '../../run/target/reference.ts';
import { type CheckResult, decides, formatProblem } from '../../store/results.ts';
import type { Evidence } from '../../run/checks/recorded-run.ts';
import { type Judgement, judgeRun } from '../../run/checks/verdicts.ts';
import { buildResults } from '../../run/checks/build-results.ts';
import { isRunning, loadRun, type LoadedRun } from '../../store/load.ts';
import { describeUnreadLogs } from '../../store/node-logs.ts';
import { releaseDiskSpace } from '../../store/running.ts';
import { saveRun, saveWarnings, withNote } from '../../store/save.ts';
import { readFacts } from '../../store/shapes.ts';
import { targets } from '../../stock/registry.ts';
import { stockTestbed } from '../../stock/testbed.ts';
import { withSystemKeys } from '../../../reports/system-keys.ts';
import { verdictWords } from '../../../reports/words.ts';
import { findRunKind } from './run-kinds.ts';

const PROBLEMS_SHOWN = 3;

export interface Rechecked extends Pick<Judgement, 'valid' | 'checks' | 'claims'> {
  readonly directory: string;
  readonly notes: readonly string[];
}

/** Changes nothing. Throws a UsageError if the directory holds no run, or if the run's target cannot be loaded. */
export async function recheck(directory: string, timeoutMs: number): Promise<Rechecked> {
  const run = await loadRun(directory);
  const evidence = await gatherEvidence(run, timeoutMs);
  const judged = judgeRun(evidence);
  const { checks } = withSystemKeys({ ...run, results: { ...run.results, checks: judged.checks } }).results;
  return {
    directory,
    valid: judged.valid,
    checks,
    claims: judged.claims,
    notes: [...run.notes, ...judged.problems.map(formatProblem), ...judged.unknownReasons, ...judged.notes],
  };
}

/**
 * Loads a run like `loadRun`. If it was killed or interrupted before its checks, they are made now, and its results are
 * written. Such a run fails if it shows a violation, and never passes. It stays unchecked, with a note, while its
 * harness is alive or its target cannot be loaded.
 */
export async function finishRun(directory: string, say?: (line: string) => void): Promise<LoadedRun> {
  // Test this before loading. Otherwise a run that ends during the load would look as if it was killed.
  const running = isRunning(directory);
  const run = withRepro(await loadRun(directory));
  const { plan, history, notes } = run;
  // An interrupted run has a single placeholder in place of the results of all its checkers.
  const wasChecked = run.complete && run.results.checks.at(0)?.checker !== ALL_CHECKERS;
  if (wasChecked) return run;
  if (running) return addNote(run, 'The run is still in progress.');
  releaseDiskSpace(directory);
  say?.(`checking the ${history.length} history entries that were recorded`);
  try {
    const evidence = await gatherEvidence(run, plan.checkLimitMs ?? CHECK_LIMIT_MS);
    const checks = addTimeoutAdvice(evidence.checks, plan.invocation?.name);
    const results = buildResults({ ...run.results, ...evidence, checks });
    const checked = { ...run, results, complete: true };
    const warnings = saveWarnings(await saveRun(directory, checked, []));
    return withRepro({ ...checked, notes: [...notes, ...warnings] });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return addNote(run, `The history was not checked: ${error.message}`);
  }
}

/** Adds the note twice: for the terminal, and for the reports. */
function addNote(run: LoadedRun, note: string): LoadedRun {
  return { ...withNote(run, note), notes: [...run.notes, note] };
}

async function gatherEvidence(run: LoadedRun, timeoutMs: number): Promise<Evidence> {
  const { plan, history, logs } = run;
  const { faults, stopped, startedMs, watched, misreports, caveats, gaps = [] } = run.results;
  const problems = run.results.harnessProblems;
  const targetModule = withParam(resolveTargetModule(locateTarget(plan, run.directory), targets), plan.param);
  const target = await loadTarget(targetModule);
  const recorded = { plan, history, logs, faults, startedMs, watched, misreports, problems };
  // Some kinds of run, such as a search for races, bring their own checkers instead of using the workload's.
  const { checkers } = findRunKind(plan).createDriver();
  const found =
    checkers === undefined
      ? await checkRun({
          ...recorded,
          ...stockTestbed(target, targetModule).modules,
          variant: plan.variant,
          workload: findWorkload(target, plan.workload).name,
          gaps: describeUnreadLogs(logs) === undefined ? gaps : [...gaps, 'logs'],
          timeoutMs,
        })
      : await checkInThisThread(recorded, target, checkers, timeoutMs);
  const allChecks = [...listFatalChecks(run), ...found];
  const withLocations = await addCodeLocations(allChecks, { plan, target, targetModule });
  const checks = await addStatements(withLocations, run.directory, recorded);
  return { ...recorded, target, checks, stopped, caveats };
}

/** A failed check if a simulated node crashed or blocked the harness's process. The history cannot show that. */
function listFatalChecks({ directory, results }: LoadedRun): CheckResult[] {
  const { fatal } = readFacts(directory);
  if (fatal === undefined) return results.checks.filter(({ checker }) => isFatal(checker));
  const { kind, summary } = fatal;
  const title =
    kind === CRASH ? 'The simulation crashed its process' : 'Code in the simulation never returned';
  const window = [results.durationNs, results.durationNs] as const;
  const problem = { title, explanation: summary, kind, window, stack: fatalStack(summary) };
  return [{ checker: kind, valid: false, summary, problems: [problem], tookMs: 0 }];
}

export function renderRechecked({ directory, valid, checks, claims, notes }: Rechecked): string {
  const width = Math.max(...checks.map((check) => check.checker.length));
  const problems = checks.flatMap((check) => (check.valid === true ? [] : check.problems));
  const omitted = problems.length - PROBLEMS_SHOWN;
  return [
    `${directory}: ${verdictWords(valid).word}`,
    ...checks.map(({ checker, valid: checkValid, summary }) => {
      const verdict = decides(checker, claims) ? verdictWords(checkValid).word : 'NOT CLAIMED';
      return `  ${checker.padEnd(width)}  ${verdict.padEnd(7)}  ${summary}`;
    }),
    ...claims.flatMap(({ property, why }) =>
      why === undefined ? [] : [`  NOT TESTED: ${property} (${why})`],
    ),
    ...notes.map((note) => `  Note: ${note}`),
    ...problems.slice(0, PROBLEMS_SHOWN).flatMap(describeProblem),
    ...(omitted > 0 ? ['', `… and ${omitted} more; --json lists them all.`] : []),
  ]
    .map(printableIndented)
    .join('\n');
}

function describeProblem(problem: Problem): string[] {
  return ['', problem.title, ...leadLines(problem), ...placeLines(problem.place), problem.explanation];
}
