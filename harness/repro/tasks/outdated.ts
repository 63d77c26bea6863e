/**
 * Looks for the failure of a stored run that is outdated, or whose setup has changed.
 * Its times and its seed now give a slightly different run, so a pass says nothing about its bug. The search tries its
 * neighbours (regression.ts), and the command goes on with the first that fails.
 */
import { fromHere, quoted } from '../../base/shell.ts';
import { plural, printable, formatList } from '../../base/words.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { createStoringEvaluator } from '../../explore/evaluate/real-evaluator.ts';
import { type NotFixed, isOwnFailure, runRegression } from './regression.ts';
import type { Scenario } from '../run/scenario.ts';
import { ENGINE } from '../../store/migrations.ts';
import type { StoredRun } from '../run/stored-run.ts';
import { reporters } from '../../stock/reports.ts';
import { withProgress } from '../../tasks/common/cluster-steps.ts';
import { withEvaluator } from '../../tasks/common/runs.ts';
import type { FailureContext } from '../../tasks/failure/store.ts';
import { listChanges } from '../run/exactness.ts';

export interface SearchContext extends FailureContext {
  readonly store: string;
}

export interface SearchResult {
  readonly runs: number;
  /** Undefined if no run has failed, and the runs have met the requirements of a regression. */
  readonly notFixed?: NotFixed | undefined;
  /** Present if a run has failed, perhaps in another way. It replaces the stored run, and is not outdated. */
  readonly failing?: StoredRun;
  /** Whether that run has the stored failure. */
  readonly isOwn?: boolean;
  /** The first run that has passed. With other timing, a small run often tests too little to pass. */
  readonly passing?: Scenario | undefined;
}

/**
 * Searches if the stored failure cannot be repeated exactly. In the result, `changes` names the parts of its setup
 * that have changed, and is undefined for a run without a setup.
 */
export async function searchIfInexact(
  stored: StoredRun,
  context: SearchContext,
): Promise<{ readonly changes?: readonly string[] | undefined; readonly found?: SearchResult }> {
  if (stored.isOutdated) return { found: await searchOutdated(stored, context) };
  const changes = await listChanges(stored.setup, context.runtime);
  if (changes === undefined || changes.length === 0 || stored.failure === undefined) return { changes };
  return { changes, found: await searchOutdated(stored, context, changes) };
}

/** @param changes what has changed of the run's setup, if that is why it is outdated */
export async function searchOutdated(
  stored: StoredRun,
  context: SearchContext,
  changes: readonly string[] = [],
): Promise<SearchResult> {
  const { testbed, runtime, store, watch } = context;
  const isSimulated = runtime.simulates === true;
  const { smaller } = stored;
  // The neighbours of a shrunk run are cheaper than those of the whole run in its directory, and fail more often.
  const regression = smaller && (smaller.runtime ?? 'sim') === runtime.name ? smaller : stored;
  const isOutdated = changes.length === 0;
  const phase = `${isOutdated ? 'the repro predates the engine' : describeChanges(changes)}, so trying similar runs`;
  let runs = 0;
  let passing: Scenario | undefined;
  const search = async (evaluator: Evaluator): Promise<NotFixed | undefined> => {
    const evaluate: Evaluator['evaluate'] = async (scenario) => {
      const outcome = await evaluator.evaluate(scenario).finally(() => runs++);
      if (outcome.valid === true) passing ??= scenario;
      return outcome;
    };
    // The neighbours are those of the shrunk run, but the whole run may still fail as it is.
    if (isSimulated && regression !== stored) {
      const outcome = await evaluate(stored.scenario);
      if (isOwnFailure(stored, outcome)) return { why: '', run: { scenario: stored.scenario, outcome } };
    }
    const options = { isSimulated, target: testbed.target, isThorough: true, signal: watch.signal };
    return runRegression({ ...regression, isOutdated }, { evaluate }, options);
  };
  const evaluator = isSimulated
    ? poolEvaluator(testbed.modules, { jobs: 1 })
    : createStoringEvaluator(testbed, { store, runtime, reporters, ...watch });
  const notFixed = await withProgress(
    phase,
    watch,
    () => withEvaluator(evaluator, undefined, search),
    () => `${phase}: ${plural(runs, 'run')}`,
  );
  if (notFixed?.run?.outcome.failure === undefined) return { runs, notFixed, passing };
  const { scenario, outcome } = notFixed.run;
  return { runs, notFixed, failing: toFailingRun(stored, scenario), isOwn: isOwnFailure(stored, outcome) };
}

/** Keeps of the stored run only what is true of the scenario that has now failed. */
function toFailingRun(stored: StoredRun, scenario: Scenario): StoredRun {
  const { path, file, notes, failure, runtime } = stored;
  const versions = { ...stored.versions, engine: ENGINE };
  // The repro in a run's directory is another scenario, which may no longer fail.
  return scenario === stored.scenario
    ? { ...stored, versions, smaller: undefined, isOutdated: false }
    : { path, file, versions, notes, failure, runtime, scenario, complete: true };
}

export function describeChanges(changes: readonly string[]): string {
  const names = formatList(changes.map((name) => (name === 'qemu' ? 'QEMU' : name)));
  return `the ${names} ${changes.length === 1 ? 'has' : 'have'} changed`;
}

export function describeInexact(changes: readonly string[], found: SearchResult | undefined): string[] {
  const cause = `no longer exact: ${describeChanges(changes)} since the run was stored.`;
  if (found === undefined) return [cause];
  const { runs, notFixed, failing, isOwn } = found;
  const tried = `${plural(runs, 'run')} of its scenario, under different seeds`;
  if (failing === undefined)
    return [cause, `None of ${tried}, has failed.`, ...(notFixed ? [printable(notFixed.why)] : [])];
  return [
    cause,
    isOwn ? `Its failure came back in the last of ${tried}.` : `Another failure came in ${tried}.`,
  ];
}

/** Says what the search has found, and how to store that. `directory` has a run with the failure. */
export function describeSearch(stored: StoredRun, found: SearchResult, directory = ''): string[] {
  const { runs, notFixed, failing, isOwn } = found;
  const isFile = stored.path === stored.file;
  const keepArguments = isFile ? `--renew ${quoted(fromHere(stored.path))}` : quoted(fromHere(directory));
  const keep = `npx splitbrain keep ${keepArguments}`;
  const age = `stored by splitbrain ${stored.versions.splitbrain}, it predates the engine.`;
  if (failing === undefined) {
    const noFailure = `${age} None of ${plural(runs, 'run')} like it failed, so the verdict is unknown.`;
    if (notFixed !== undefined) return [noFailure, printable(notFixed.why)];
    return isFile ? [noFailure, `If its bug is fixed, renew it: ${keep}`] : [noFailure];
  }
  if (!isOwn) return [`${age} Its failure did not come back in ${plural(runs, 'run')}, but another did.`];
  const what = failing.scenario === stored.scenario ? 'It still fails.' : 'A similar run fails in its place.';
  return [`${age} ${what}`, `To store the renewed repro: ${keep}`];
}
