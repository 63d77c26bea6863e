/** Shrinks a failure to a repro, in the simulator or on real clusters. The simulator also diagnoses it. */
import assert from 'node:assert/strict';
import { UsageError, ignoreErrors, messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { formatDuration } from '../../base/time.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { type DiagnoseOptions, type Diagnosed, diagnose } from '../../explore/diagnose/diagnose.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { ClusterEvaluator } from '../../explore/shrink/cluster-evaluator.ts';
import { readOutcome } from '../../explore/shrink/read-run.ts';
import { type Run, toRunWithGuesses } from '../../explore/shrink/runner.ts';
import { failsAlike } from '../../explore/shrink/same-failure.ts';
import { shrink } from '../../explore/shrink/shrink.ts';
import type { ShrinkProgress } from '../../explore/shrink/session.ts';
import { buildShrunkRepro } from '../../explore/shrink/shrunk-repro.ts';
import type { ProcessSupport } from '../../explore/shrink/simplify/pass.ts';
import { findKind } from '../../run/kind.ts';
import { listAddedFaults } from '../../repro/run/added-faults.ts';
import { countRepeats, summarizeRecipe } from '../../repro/run/recipe.ts';
import type { ReproDraft, Repro } from '../../repro/run/repro.ts';
import { withoutFaultsAfter } from '../../repro/run/recorded-scenario.ts';
import { type Testbed, findSimRuntime } from '../../run/testbed.ts';
import { resolveRuntime } from '../../stock/registry.ts';
import type { Recipe } from '../../store/reporter.ts';
import { withProgress } from '../common/cluster-steps.ts';
import { formatShrinkProgress } from './messages.ts';
import { storeRealShrunkRun, storeSimulatedShrunkRun } from './shrunk-run.ts';
import { type FailureContext, type FoundFailure, locateFailure } from './store.ts';

/** The minimum number of runs on real clusters that try to repeat a failure before shrinking gives up. */
const RERUNS_MIN = 5;

export interface ShrinkContext
  extends FailureContext, Pick<DiagnoseOptions, 'budgetMs' | 'now' | 'stored' | 'isThorough'> {
  /** The directory of the run whose reports will show the result. The shrunk run is stored in it. */
  readonly runDirectory?: string | undefined;
}
type ShrinkSession = ShrinkContext & {
  readonly signal: AbortSignal;
  readonly progress: (now: ShrinkProgress) => void;
};

export interface ShrunkFailure extends Diagnosed {
  readonly repro: ReproDraft;
  readonly tookMs: number;
  readonly recipe?: Recipe;
}

/** Rejects like `shrink`. */
export async function shrinkFailure(found: FoundFailure, context: ShrinkContext): Promise<ShrunkFailure> {
  const { watch, budgetMs } = context;
  const isReal = context.runtime.simulates !== true;
  const begun = performance.now();
  let state: ShrinkProgress | undefined;
  const session: ShrinkSession = { ...context, signal: watch.signal, progress: (now) => (state = now) };
  const shrunk = await withProgress(
    `shrinking the failing run${isReal ? ` on ${context.runtime.name}` : ''} for ${formatDuration(budgetMs)} at most`,
    watch,
    () => (isReal ? shrinkOnClusters(found, session) : shrinkSimulated(found, session)),
    (elapsedMs) => formatShrinkProgress(state, elapsedMs, isReal ? 'run' : 'scenario'),
  );
  const recipe = isReal ? summarizeRecipe(shrunk.scenario) : undefined;
  // A repro that was shrunk earlier is smaller than its original run, even if this attempt has changed nothing.
  const wasShrunkBefore = found.shrunk !== undefined && found.shrunk.unchanged !== true;
  const unchanged = wasShrunkBefore ? undefined : shrunk.unchanged;
  const added = listAddedKinds(found, shrunk);
  const diagnosis = shrunk.diagnosis && { ...shrunk.diagnosis, ...defined({ added }) };
  const repro = {
    ...buildShrunkRepro(shrunk, found.failure, defined({ recipe, unchanged, added })),
    ...locateDecidingEvent(shrunk),
    ...(await locateFailure(context.runtime)),
  };
  return { ...shrunk, ...defined({ recipe, diagnosis }), repro, tookMs: performance.now() - begun };
}

/** Shrinking may replace a fault by one of another kind. Returns the kinds that the original run lacked, if any. */
function listAddedKinds(found: FoundFailure, shrunk: Diagnosed): string[] | undefined {
  const addedEarlier = found.shrunk?.added ?? [];
  const originalFaults = found.scenario.faults.filter(
    ({ plan }) => !addedEarlier.includes(`${plan.family}:${plan.kind}`),
  );
  const added = listAddedFaults(shrunk.scenario.faults, originalFaults);
  return added.length === 0 ? undefined : added;
}

/** The deciding event. In an application, the place that sent the deciding statement is more useful to a debugger. */
function locateDecidingEvent({ diagnosis }: Diagnosed): Pick<Repro, 'certain'> {
  if (diagnosis?.certain === undefined) return {};
  const { event, tied, sent } = diagnosis.certain;
  return { certain: sent ?? { node: event.node, time: event.time, tied } };
}

async function shrinkSimulated(found: FoundFailure, session: ShrinkSession): Promise<Diagnosed> {
  assert.ok(session.evaluator, 'a simulated failure needs an evaluator');
  const { stored, processes } = await prepareShrinking(found, session.testbed);
  const options = { ...session, stored: session.stored ?? stored, processes };
  const shrunk = await diagnose(found.scenario, found.failure, session.evaluator, options);
  if (session.runDirectory !== undefined && shrunk.diagnosis !== undefined)
    await storeSimulatedShrunkRun(session.runDirectory, shrunk, session).catch(reportStoreError(session));
  return shrunk;
}

/** A full disk must not discard the result of shrinking, so this error is only printed. */
function reportStoreError({ watch }: ShrinkSession): (error: unknown) => undefined {
  return (error) => {
    watch.observer.phase(`the shrunk run could not be stored: ${messageOf(error)}`);
    return undefined;
  };
}

export async function prepareShrinking(
  found: FoundFailure,
  testbed: Testbed,
): Promise<Pick<DiagnoseOptions, 'stored' | 'processes'>> {
  const runtime = await findSimRuntime(testbed, found.scenario.variant);
  return {
    stored: await readFailedRun(found, testbed, runtime),
    // Runs in a guest are too slow to spend any on replacing faults by ones that processes support.
    processes: runtime.isOpaque ? undefined : await findProcessSupport(found, testbed),
  };
}

/** Undefined if the target cannot run as processes. */
async function findProcessSupport(
  { scenario: { variant } }: FoundFailure,
  { target, modules, families }: Testbed,
): Promise<ProcessSupport | undefined> {
  const wanted = { runtime: 'process', variant };
  const runtime = await resolveRuntime(target, modules.targetModule, wanted).catch(ignoreErrors(UsageError));
  return runtime && { families, abilities: runtime.abilities };
}

/** Undefined unless the failure has a stored run on this runtime. */
async function readFailedRun(
  { directory, record, scenario, failure }: FoundFailure,
  { target }: Testbed,
  runtime: Runtime,
): Promise<Run | undefined> {
  if (directory === undefined || record?.plan.runtime !== runtime.name || isFatal(failure.kind))
    return undefined;
  const outcome = await readOutcome({ directory, record }, findKind(target, runtime).name);
  if (!failsAlike(outcome, { failure })) return undefined;
  // A real run may have ended before some of its planned faults began. Those are dropped.
  const asRun = runtime.simulates ? scenario : withoutFaultsAfter(Infinity, scenario, record.history);
  return toRunWithGuesses(asRun, outcome, runtime);
}

async function shrinkOnClusters(found: FoundFailure, session: ShrinkSession): Promise<Diagnosed> {
  const { testbed, runtime, signal, runDirectory, watch } = session;
  // `failFast` needs an extra thread for checking, and gains nothing in the short runs of shrinking.
  const { failFast: _failFast, ...scenario } = found.scenario;
  const stored = await readFailedRun({ ...found, scenario }, testbed, runtime);
  const options = { ...session, stored, repeatsMax: countRepeats(found.fails, RERUNS_MIN) };
  const evaluator = new ClusterEvaluator(testbed, runtime, signal);
  try {
    const shrunk = await shrink(scenario, found.failure, evaluator, options);
    if (shrunk.harnessFailure !== undefined)
      watch.observer.phase(`stopping, because the harness keeps failing: ${shrunk.harnessFailure}`);
    if (runDirectory === undefined || shrunk.unchanged) return shrunk;
    const diagnosis = await storeRealShrunkRun(runDirectory, shrunk).catch(reportStoreError(session));
    return { ...shrunk, ...defined({ diagnosis }) };
  } finally {
    await evaluator.close().catch((error: unknown) => {
      watch.observer.phase(`the cluster could not be stopped: ${messageOf(error)}`);
    });
  }
}
