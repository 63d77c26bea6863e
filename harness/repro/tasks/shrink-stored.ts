/**
 * `splitbrain shrink`: shrinks a stored failure, in the simulator if it fails there, and else on real clusters. The
 * code may have changed since the run was stored, so the run is repeated first.
 */
import { realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { OUTDATED_REPRO, explainOtherEnvironment } from '../../run/checks/unknown-reasons.ts';
import { UsageError } from '../../base/errors.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { type StoredRun, readStoredRun } from '../run/stored-run.ts';
import { assertRuntimeSupports, defaultReplayRuntime } from '../run/replay.ts';
import { createLoadAdjustedClock } from '../../explore/shrink/clock.ts';
import { readOutcome } from '../../explore/shrink/read-run.ts';
import { type TryOutcome, toRunWithGuesses } from '../../explore/shrink/runner.ts';
import { NotRepeated } from '../../explore/shrink/shrink.ts';
import { slowDownForRealNodes } from './slow-down.ts';
import type { Validity } from '../../history/checker.ts';
import { duration, prepareOutDirectory, parseJobs } from '../../plan/values.ts';
import { findKind } from '../../run/kind.ts';
import { writeRepro } from '../run/repro.ts';
import { toScenario } from '../run/stored-plan.ts';
import { resolveRuntime, listRuntimeNames } from '../../stock/registry.ts';
import { loadStoredTestbed } from '../../stock/testbed.ts';
import { isRunDirectory } from '../../store/directory.ts';
import { loadRun } from '../../store/load.ts';
import { type Watch, prepareRuntime, prepareSimulator } from '../../tasks/common/cluster-steps.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { withEvaluator } from '../../tasks/common/runs.ts';
import { describeInexact, searchIfInexact } from './outdated.ts';
import { expectFailure } from './regression.ts';
import { GUEST_SHRINK_MS } from '../../tasks/failure/follow-up.ts';
import { formatInterrupted, formatNothingToShrink, formatNotRepeated } from '../../tasks/failure/messages.ts';
import { type ShrinkContext, type ShrunkFailure, shrinkFailure } from '../../tasks/failure/shrink.ts';
import { type FailureContext, type FoundFailure, updateReports } from '../../tasks/failure/store.ts';
import { isSimulator } from '../../base/simulators.ts';
import { findSimRuntime } from '../../run/testbed.ts';

export const SHRINK_BUDGET = { simulated: '60s', real: '5m' };

export interface ShrinkStoredOptions {
  readonly budget?: string;
  readonly runtime?: string;
  readonly jobs?: string;
  readonly out?: string;
}

interface NotShrunk {
  readonly valid: Validity;
  readonly message: string;
  readonly unknown?: string | undefined;
  readonly harnessFailed?: boolean;
}

interface Context extends Pick<FailureContext, 'testbed' | 'watch'> {
  readonly options: ShrinkStoredOptions;
  /** Present if the result goes into the directory of the run, whose reports then show it. */
  readonly runDirectory: string | undefined;
}

interface SimulatorContext extends Context {
  readonly simulator: Runtime;
  readonly jobs: number;
  /** Whether nothing has changed that the stored run depends on, so that it is certain to repeat. */
  readonly hasSameSetup: boolean;
}

export async function shrinkStored(
  path: string,
  options: ShrinkStoredOptions,
  watch: Watch,
): Promise<(ShrunkFailure & { readonly file: string }) | NotShrunk> {
  // Refuses malformed flags before anything is read.
  if (options.budget !== undefined) duration('--budget', options.budget);
  const jobs = parseJobs(options.jobs);
  const stored = await readStoredRun(path);
  const { whyNotShrunk } = findRunKind(stored.scenario);
  if (whyNotShrunk !== undefined) throw new UsageError(whyNotShrunk);
  const testbed = await loadStoredTestbed(stored, options.runtime);
  if (testbed.changedVariables) watch.observer.phase(explainOtherEnvironment(testbed.changedVariables));
  const storedDirectory = statSync(stored.path).isDirectory() ? stored.path : dirname(stored.path);
  const directory = options.out === undefined ? storedDirectory : prepareOutDirectory(options.out);
  const runtime = options.runtime ?? defaultReplayRuntime(stored, testbed);
  const isSimulated =
    runtime !== undefined && isSimulator(runtime) && listRuntimeNames(testbed.target).includes(runtime);
  if (!isSimulated && options.jobs !== undefined && jobs > 1)
    throw new UsageError(
      '--jobs works only in the simulator, since real clusters run one at a time; leave it out',
    );
  const isInRun = isRunDirectory(directory) && realpathSync(directory) === dirname(stored.file);
  const context = { testbed, watch, options, runDirectory: isInRun ? directory : undefined };
  const simulated = isSimulated ? await shrinkInSimulator(stored, directory, jobs, context) : undefined;
  const result = simulated ?? (await shrinkOnClusters(stored, context));
  if ('message' in result) {
    const isDoubtfulPass = stored.isOutdated && result.valid === true;
    return isDoubtfulPass ? unknownBecause(`${result.message} But ${OUTDATED_REPRO}.`) : result;
  }
  const file = writeRepro(directory, result.repro);
  if (isInRun) await addToReports(directory, result, stored);
  return { ...result, file };
}

async function addToReports(directory: string, shrunk: ShrunkFailure, stored: StoredRun): Promise<void> {
  const record = await loadRun(directory);
  // The diagnosis of an earlier shrinking still applies if this one has led to the same scenario.
  const isAsBefore = isDeepStrictEqual(shrunk.repro.scenario, stored.smaller?.scenario);
  const diagnosis = shrunk.diagnosis ?? (isAsBefore ? record.results.diagnosis : undefined);
  await updateReports({ directory, record }, diagnosis);
}

/** Undefined if the failure needs the real clusters on which it was found. */
async function shrinkInSimulator(
  stored: StoredRun,
  directory: string,
  jobs: number,
  context: Context,
): Promise<ShrunkFailure | NotShrunk | undefined> {
  const { testbed, watch } = context;
  const simulator = await prepareSimulator(testbed, stored.scenario.variant, watch);
  const search = { testbed, runtime: simulator, store: directory, watch };
  // If the run cannot be repeated exactly, similar runs are searched for its failure.
  const { changes, found } = await searchIfInexact(stored, search);
  if (changes !== undefined && found !== undefined && found.failing === undefined) {
    const message = `Nothing to shrink. The run is ${describeInexact(changes, found).join(' ')}`;
    return found.notFixed === undefined ? { valid: true, message } : unknownBecause(message);
  }
  // `changes` lists what has changed in the run's setup. Only a run in a guest has one, and others have no list.
  const hasSameSetup = changes?.length === 0 && !testbed.changedVariables;
  const run = found?.failing ?? (hasSameSetup ? findSmallest(stored) : stored);
  return repeatAndShrink(run, { ...context, simulator, jobs, hasSameSetup });
}

/** The result of an earlier shrinking, if it is as certain to fail as the run itself. */
function findSmallest(stored: StoredRun): StoredRun {
  const { smaller, setup } = stored;
  return smaller && !smaller.shrunk?.unchanged && isDeepStrictEqual(smaller.setup, setup) ? smaller : stored;
}

/**
 * A run in a guest can take a minute. So its stored record replaces the repetition if the setup is unchanged, and a
 * repetition also collects the evidence that shrinking needs.
 */
async function repeatRun(
  stored: StoredRun,
  evaluator: Evaluator,
  context: SimulatorContext,
): Promise<TryOutcome> {
  const { testbed, simulator, hasSameSetup, watch } = context;
  const { scenario, path, results, failure } = stored;
  const hasRecordedFailure = results !== undefined && failure !== undefined && !isFatal(failure.kind);
  if (hasSameSetup && hasRecordedFailure) {
    const record = await loadRun(path);
    return readOutcome({ directory: path, record }, findKind(testbed.target, simulator).name);
  }
  watch.observer.phase('repeating the original run', 'routine');
  const evidence = simulator.isOpaque ? failure?.kind : undefined;
  return evaluator.evaluate(scenario, { ...expectFailure(stored, testbed), evidence });
}

/** Undefined if the run does not fail in the simulator, but has failed on another runtime. */
function repeatAndShrink(
  stored: StoredRun,
  simulatorContext: SimulatorContext,
): Promise<ShrunkFailure | NotShrunk | undefined> {
  const { testbed, watch, options, runDirectory, jobs } = simulatorContext;
  const { scenario, runtime, path, failure: recorded } = stored;
  return withEvaluator(poolEvaluator(testbed.modules, { jobs }), undefined, async (evaluator) => {
    const outcome = await repeatRun(stored, evaluator, simulatorContext);
    const { failure, valid, unknown } = outcome;
    const failedElsewhere = !isSimulator(runtime) && recorded !== undefined && options.runtime === undefined;
    if (failure === undefined && !failedElsewhere)
      return { valid, unknown, message: formatNothingToShrink(outcome, scenario.seed, path) };
    if (watch.signal.aborted) return unknownBecause(formatInterrupted(path));
    if (failure === undefined) {
      watch.observer.phase(
        `the run does not fail in the simulator; shrinking it on its original runtime, ${runtime}`,
      );
      return undefined;
    }
    const context = { testbed, evaluator, watch, runDirectory, isThorough: options.budget === undefined };
    return shrinkRepeated(stored, { ...outcome, failure }, options.budget, context);
  });
}

/** Shrinks a stored run that has just failed again in the simulator. A busy machine extends only the default budget. */
export async function shrinkRepeated(
  stored: StoredRun,
  outcome: TryOutcome & Pick<FoundFailure, 'failure'>,
  budget: string | undefined,
  context: Omit<ShrinkContext, 'runtime' | 'budgetMs'>,
): Promise<ShrunkFailure> {
  const { scenario, path, runtime, results, smaller } = stored;
  const { failure } = outcome;
  const simulator = await findSimRuntime(context.testbed, scenario.variant);
  // If the run has failed in exactly the same way, shrinking can read the database statements in its stored record.
  const isSame =
    results !== undefined && runtime === simulator.name && isDeepStrictEqual(stored.failure, failure);
  const record = isSame ? await loadRun(path) : undefined;
  // If `test` has shrunk the run already, that result is the first guess.
  const guesses = smaller && [{ scenario: { ...smaller.scenario, target: scenario.target }, rank: 0 }];
  const hasGuestBudget = budget === undefined && simulator.isOpaque;
  const runWithGuesses = guesses && { scenario, outcome, guesses };
  const found = { ...stored, failure, directory: path, record };
  return shrinkFailure(found, {
    ...context,
    runtime: simulator,
    budgetMs: hasGuestBudget ? GUEST_SHRINK_MS : duration('--budget', budget ?? SHRINK_BUDGET.simulated),
    now: budget === undefined ? createLoadAdjustedClock(context.evaluator) : undefined,
    stored: outcome.evidence ? toRunWithGuesses(scenario, outcome, simulator) : runWithGuesses,
  });
}

async function shrinkOnClusters(
  stored: StoredRun,
  { testbed, watch, options, runDirectory }: Context,
): Promise<ShrunkFailure | NotShrunk> {
  const { scenario, failure, path, results } = stored;
  const runtime = await resolveRuntime(testbed.target, testbed.modules.targetModule, {
    runtime: options.runtime ?? stored.runtime,
    variant: scenario.variant,
  });
  assertRuntimeSupports(stored, testbed, runtime);
  if (failure === undefined) {
    const message = 'The run did not fail, so there is nothing to shrink.';
    return { valid: results?.valid ?? 'unknown', message };
  }
  await prepareRuntime(runtime, watch.observer);
  const record = results && (await loadRun(path));
  // The plan of a run still has the load that generated its operations.
  const planned = record ? { ...toScenario(record.plan, stored.file), target: scenario.target } : scenario;
  const adapted = slowDownForRealNodes(stored, runtime) ?? planned;
  const found = { ...stored, scenario: adapted, failure, directory: path, record };
  const budgetMs = duration('--budget', options.budget ?? SHRINK_BUDGET.real);
  try {
    return await shrinkFailure(found, { testbed, runtime, budgetMs, watch, runDirectory });
  } catch (error) {
    if (!(error instanceof NotRepeated)) throw error;
    if (watch.signal.aborted) return unknownBecause(formatInterrupted(path));
    const { outcomes } = error;
    const message = formatNotRepeated(outcomes, failure, runtime.name);
    const verdict = outcomes.every(({ valid }) => valid === true)
      ? { valid: true, message }
      : unknownBecause(message);
    return { ...verdict, harnessFailed: outcomes.every(({ harnessFailed }) => harnessFailed) };
  }
}

function unknownBecause(message: string): NotShrunk {
  return { valid: 'unknown', unknown: message, message };
}
