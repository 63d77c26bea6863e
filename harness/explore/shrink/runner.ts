/**
 * Runs the tries of one shrinking, on any runtime. session.ts decides which candidate to keep.
 *
 * Different stages often propose the same try, so each is run only once. The cache also lets the next tries start in
 * idle processes, while the session still looks at the results one by one, in a fixed order.
 */
import { createHash } from 'node:crypto';
import { UsageError, messageOf } from '../../base/errors.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { EvaluateOptions, Outcome } from '../evaluate/evaluate.ts';
import { isImplicit } from '../evaluate/recorded.ts';
import { HARNESS_FAILURE_OUTCOME } from '../explore.ts';
import { type Try, reseed, withDerivedSeed } from './candidates.ts';
import { type RunEvidence, readClues } from './guess/clues.ts';
import { listGuesses } from './guess/guesses.ts';
import type { Guess } from './guess/schedule.ts';
import { withStepsAsRun } from '../../steps/shrink/guesses.ts';
import { isLong } from './size.ts';

const HARNESS_FAILURES_MAX = 3;

export interface TryOutcome extends Outcome {
  readonly evidence?: RunEvidence;
  /** Whether the check that failed had operations to judge, and so could have passed on a fixed system. */
  readonly hasJudged?: boolean;
  /** Whether the cluster may have had data of earlier tries, which can cause a failure or hide it. */
  readonly isShared?: boolean;
}

export interface TryOptions extends EvaluateOptions {
  readonly needsFreshCluster?: boolean;
}

/** Any `Evaluator` fits. Only that of real clusters (cluster-evaluator.ts) uses the additional fields. */
export interface TryEvaluator {
  readonly width: number;
  evaluate(scenario: Scenario, options?: TryOptions): Promise<TryOutcome>;
}

export interface Run {
  readonly scenario: Scenario;
  readonly outcome: TryOutcome;
  readonly guesses: readonly Guess[];
}

/** A short key for a scenario. The full texts of long scenarios would fill the memory. */
export function hashScenario(scenario: Scenario): string {
  return createHash('sha1').update(JSON.stringify(scenario)).digest('base64');
}

/** Replaces the evidence by the guesses that it suggests. Runs are kept, and their histories would fill the memory. */
export function toRunWithGuesses(
  scenario: Scenario,
  { evidence, ...outcome }: TryOutcome,
  runtime: Runtime,
): Run {
  if (evidence === undefined) return { scenario, outcome, guesses: [] };
  const clues = readClues(scenario, evidence);
  // A repetition on real nodes may be faster, and must not go on to steps that this run has never taken.
  const hasRealSteps = scenario.steps !== undefined && !runtime.simulates;
  const repeatable = hasRealSteps ? withStepsAsRun(clues) : scenario;
  return { scenario: repeatable, outcome, guesses: listGuesses(clues, runtime) };
}

export class Runner {
  /** The number of runs that have ended, without those of the original scenario. */
  triedCount = 0;
  onTried: (() => void) | undefined;

  readonly #evaluator: TryEvaluator;
  readonly #runtime: Runtime;
  readonly #failedChecker: string;
  readonly #signal: AbortSignal | undefined;
  /** By the hash of a scenario, its runs in the order of repetition. A simulated scenario has only one run. */
  readonly #runs = new Map<string, Promise<Run>[]>();
  #runningCount = 0;
  /** The reason for each failure of the harness since the last usable run. */
  #harnessFailures: string[] = [];

  constructor(evaluator: TryEvaluator, runtime: Runtime, failedChecker: string, signal?: AbortSignal) {
    this.#evaluator = evaluator;
    this.#runtime = runtime;
    this.#failedChecker = failedChecker;
    this.#signal = signal;
  }

  /** Whether the user has interrupted, or the harness keeps failing. The latest run then does not count. */
  get hasEnded(): boolean {
    return this.#signal?.aborted === true || this.reasonForGivingUp !== undefined;
  }

  /** The latest failure of the harness, if it has failed so often that no more runs should be made. */
  get reasonForGivingUp(): string | undefined {
    return this.#harnessFailures.length >= HARNESS_FAILURES_MAX ? this.#harnessFailures.at(-1) : undefined;
  }

  /** Unlike a candidate, the original scenario must be able to run. So this method rejects if the evaluator does. */
  async runOriginal(scenario: Scenario): Promise<Run> {
    const options = { ...this.#chooseOptions(scenario), needsFreshCluster: true };
    const run = toRunWithGuesses(scenario, await this.#evaluator.evaluate(scenario, options), this.#runtime);
    this.#runs.set(hashScenario(scenario), [Promise.resolve(run)]);
    return run;
  }

  /** A simulated run repeats exactly, so there a further try needs another seed. Elsewhere it is a repetition. */
  run({ scenario: candidate, index }: Try): Promise<Run> {
    const { simulates, isOpaque } = this.#runtime;
    let scenario = candidate;
    if (simulates && index > 0)
      scenario = isOpaque ? withDerivedSeed(candidate, index) : reseed(candidate, index);
    const runs = this.#runs.getOrInsert(hashScenario(scenario), []);
    const repetition = simulates ? 0 : index;
    runs[repetition] ??= this.#runCandidate(scenario);
    return runs[repetition];
  }

  /** Yields the same tries, but starts the next ones in advance, so that all processes of the evaluator have work. */
  *prefetch<T extends Try>(tries: Iterable<T>): Generator<T, void> {
    const { width } = this.#evaluator;
    const started: T[] = [];
    for (const next of tries) {
      if (width === 1) {
        yield next;
        continue;
      }
      void this.run(next);
      started.push(next);
      // While all processes are busy, hand the oldest try to the caller, who waits for its result.
      while (started.length > 0 && this.#runningCount >= width) yield* started.splice(0, 1);
    }
    yield* started;
  }

  /** Runs a scenario that has failed once more, without the cache. Undefined if the runs have ended. */
  async rerun(scenario: Scenario, options: TryOptions = {}): Promise<TryOutcome | undefined> {
    const outcome = await this.#evaluate(scenario, { ...options, needsFreshCluster: true }, 'rerun');
    return this.hasEnded ? undefined : outcome;
  }

  async #runCandidate(scenario: Scenario): Promise<Run> {
    const options = this.#chooseOptions(scenario);
    let outcome = await this.#evaluate(scenario, options, 'candidate');
    // Data of earlier tries may have caused the failure, so only a failure on a fresh cluster counts.
    if (outcome.isShared === true && outcome.failure?.kind === this.#failedChecker)
      outcome = await this.#evaluate(scenario, { ...options, needsFreshCluster: true }, 'candidate');
    return toRunWithGuesses(scenario, outcome, this.#runtime);
  }

  /** Never rejects. On a real cluster, a failure of the harness says nothing about the scenario, so it is run again. */
  async #evaluate(scenario: Scenario, options: TryOptions, kind: 'candidate' | 'rerun'): Promise<TryOutcome> {
    if (this.hasEnded) return HARNESS_FAILURE_OUTCOME;
    this.#runningCount++;
    const outcome: TryOutcome = await this.#evaluator.evaluate(scenario, options).catch((error: unknown) => ({
      ...HARNESS_FAILURE_OUTCOME,
      unknown: messageOf(error),
      // A candidate can cause a UsageError: in a small run, a wrong response of the system looks like a bug in the
      // user's target, because no correct response comes before it. A rerun's scenario is known to be runnable.
      harnessFailed: kind === 'rerun' || !(error instanceof UsageError),
    }));
    this.#runningCount--;
    if (this.#signal?.aborted === true) return outcome;
    this.triedCount++;
    this.onTried?.();
    // A violation counts even if the harness had trouble too.
    const mustRepeat = !this.#runtime.simulates && outcome.harnessFailed === true && outcome.valid !== false;
    if (!mustRepeat) {
      this.#harnessFailures = [];
      return outcome;
    }
    this.#harnessFailures.push(outcome.unknown ?? '');
    return this.#evaluate(scenario, options, kind);
  }

  #chooseOptions(scenario: Scenario): TryOptions {
    return {
      // In a guest, a scenario that lists a run's operations does not repeat that run, so the list is useless.
      recorded: isImplicit(scenario) && this.#runtime.isOpaque !== true,
      // A rule for late messages either lists its types of messages, or picks some of the types that occur.
      messageTypes: (scenario.settings.late ?? []).some(({ types }) => !Array.isArray(types)),
      // A short scenario shrinks quickly enough without guesses.
      evidence: isLong(scenario) ? this.#failedChecker : undefined,
      // Old data changes how a system takes load, and could hide the failure of a recipe.
      needsFreshCluster: scenario.operations === undefined,
    };
  }
}
