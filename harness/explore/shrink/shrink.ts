/**
 * Shrinks a failing run, on any runtime. The stages are:
 *
 * 1. Start from a guess that fails, or else from the whole run.
 * 2. If the run is made of steps, drop steps (harness/steps/shrink).
 * 3. Jump to guesses, and remove or simplify one thing after another (reduce.ts).
 * 4. Unless runs repeat exactly, measure how often the result fails.
 * 5. If the result has faults that real processes cannot replay, try once more with other faults.
 * 6. Prove that the failure needs each remaining fault (prove-faults.ts).
 *
 * The best scenario so far has always failed on a fresh cluster, so it is a valid result whenever the user interrupts.
 */
import { defined } from '../../base/json.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { MeasuredFailureRate } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { simRuntime } from '../../simulator/runtime.ts';
import type { Failure, Outcome } from '../evaluate/evaluate.ts';
import { listTries } from './candidates.ts';
import { readRealTime } from './clock.ts';
import { scheduleTries } from './guess/schedule.ts';
import { countPerformed, hasDoneLess } from './performed.ts';
import { proveFaultsNeeded } from './prove-faults.ts';
import { reduce } from './reduce.ts';
import { buildShrinkRules } from './rules.ts';
import { type Run, Runner, type TryEvaluator } from './runner.ts';
import { failsAlike } from './same-failure.ts';
import { type SessionOptions, type ShrinkProgress, ShrinkSession } from './session.ts';
import { countPortabilityGain, portableFaults } from './simplify/faults.ts';
import type { ProcessSupport } from './simplify/pass.ts';

/** The share of the budget for dropping steps, if later stages can go on from a list of the operations. */
const STEPS_BUDGET_SHARE = 0.6;
/** Shrinking starts over only within this share of its budget, because a second result must finish to count. */
const RETRY_BUDGET_SHARE = 0.6;

export interface ShrinkOptions extends SessionOptions {
  readonly testbed: Pick<Testbed, 'families' | 'target'>;
  /** The runtime on which the evaluator makes its runs. Default: the simulator. */
  readonly runtime?: Runtime;
  /** The failed run, if it was stored. The long original scenario then may never have to be repeated. */
  readonly stored?: Run | undefined;
  /** How often the original scenario may be run until it fails. Default: once. */
  readonly repeatsMax?: number;
  /** If the budget runs out: the extra time for trying the result without each of its faults. Default: none. */
  readonly proofMs?: number;
  /** The faults that real processes support. Shrinking prefers them, so that the repro can be replayed there too. */
  readonly processes?: ProcessSupport | undefined;
}

export interface Shrunk extends ShrinkProgress {
  /** Whether shrinking ended because no simpler scenario fails, and not because the time was over. */
  readonly finished: boolean;
  readonly unchanged?: true;
  /** Whether shrinking finished, and removing any one of the remaining faults made the failing check pass. */
  readonly needsEachFault: boolean;
  /** In the simulator and in a guest: whether each remaining fault was proved necessary, even if time ran out. */
  readonly isProved?: boolean;
  /** On real clusters: in how many reruns the result failed. Absent if there was no time to measure that. */
  readonly fails?: MeasuredFailureRate;
  readonly harnessFailure?: string;
}

export class NotRepeated extends Error {
  readonly outcomes: readonly Outcome[];

  constructor({ kind, summary }: Failure, outcomes: readonly Outcome[]) {
    super(`cannot shrink: repeating the run did not reproduce its failure: ${kind}: ${summary}`);
    this.outcomes = outcomes;
  }
}

/** Rejects like the evaluator if the scenario cannot be run, and with NotRepeated if it does not fail. */
export async function shrink(
  scenario: Scenario,
  failure: Failure,
  evaluator: TryEvaluator,
  options: ShrinkOptions,
): Promise<Shrunk> {
  const session = await startSession(scenario, failure, evaluator, options);
  const { isExact, isChaotic } = session.rules;
  await dropSteps(session);
  // In the simulator, a candidate whose run is larger than the original can still lead to a smaller result.
  if (!isChaotic) session.allowLargerRuns();
  await reduce(session, options.testbed.target);
  await session.measureResult();
  const finished = !session.isStopped;
  if (finished && scenario.steps === undefined) await retryWithPortableFaults(session, options);
  session.forbidLargerRuns();

  if (isExact) {
    // In the simulator, the proof of a finished result is quick, and needs no time limit.
    const isProofQuick = finished && !isChaotic;
    session.extendTime(isProofQuick ? Infinity : options.budgetMs + (options.proofMs ?? 0));
  }
  const isProved = (finished || session.hasFewFaults) && (await proveFaultsNeeded(session));
  const { state, original, best, runner } = session;
  // On a real cluster, a recipe's number of operations varies from run to run. There, any accepted candidate counts as
  // smaller, because only recipes with less load are accepted.
  const countsVary = !isExact && session.isRecipe;
  const hasShrunk = countsVary ? state.accepted > 0 : hasDoneLess(best, scenario, countPerformed(original));
  return {
    ...state,
    finished,
    needsEachFault: finished && isProved,
    ...(isExact && { isProved }),
    ...(!hasShrunk && { unchanged: true }),
    ...(best.fails.of > 0 && { fails: best.fails }),
    ...defined({ harnessFailure: runner.reasonForGivingUp }),
  };
}

/** Creates the session from the stored run if possible, and otherwise from a repetition of the original scenario. */
async function startSession(
  scenario: Scenario,
  failure: Failure,
  evaluator: TryEvaluator,
  options: ShrinkOptions,
): Promise<ShrinkSession> {
  const { testbed, runtime = simRuntime, processes, stored, repeatsMax = 1, now = readRealTime } = options;
  const startMs = now();
  const rules = { ...buildShrinkRules(testbed, runtime), processes };
  const runner = new Runner(evaluator, runtime, failure.kind, options.signal);
  if (stored !== undefined) {
    const session = new ShrinkSession(stored, runner, rules, options, startMs);
    if (rules.isChaotic) return session;
    // In the simulator, the stored run lacks the recorded operations that the later stages need, so it can only supply
    // guesses. A run in steps skips them, because its steps must be dropped before its operations are listed.
    const guesses = scenario.steps === undefined ? stored.guesses : [];
    if (await session.acceptFirst(scheduleTries(guesses, rules.effort.rounds[0].guessEffort))) return session;
  }

  const otherOutcomes: Outcome[] = [];
  const wanted = { failure, ...defined({ symptoms: stored?.outcome.symptoms }) };
  do {
    const run = await runner.runOriginal(scenario);
    if (failsAlike(run.outcome, wanted)) return new ShrinkSession(run, runner, rules, options, startMs);
    otherOutcomes.push(run.outcome);
  } while (otherOutcomes.length < repeatsMax && now() - startMs < options.budgetMs && !runner.hasEnded);
  throw new NotRepeated(failure, otherOutcomes);
}

async function dropSteps(session: ShrinkSession): Promise<void> {
  const limitMs = session.rules.isChaotic ? Infinity : STEPS_BUDGET_SHARE * session.budgetMs;
  while (session.best.scenario.steps !== undefined) {
    const inSteps = session.best.guesses.filter(({ scenario }) => scenario.steps !== undefined);
    if (!(await session.acceptFirst(scheduleTries(inSteps), limitMs))) return;
  }
}

/**
 * A replacement for an unportable fault (simplify/faults.ts) rarely hits the few remaining operations at the right
 * moment, but it often hits some operation of the whole run. So if the result has unportable faults, shrinking starts
 * again from the original with replacements.
 */
async function retryWithPortableFaults(session: ShrinkSession, { testbed }: ShrinkOptions): Promise<void> {
  const { rules, original, best: firstResult } = session;
  const tries = [...portableFaults(original.scenario, [], { ...rules, partsMax: 1 })]
    .filter(({ scenario }) => countPortabilityGain(scenario, firstResult.scenario, rules.processes) > 0)
    .flatMap(({ scenario }) => listTries(scenario, 'fine'));
  if (await session.acceptFirst(tries, RETRY_BUDGET_SHARE * session.budgetMs))
    await reduce(session, testbed.target);
  if (session.isStopped) session.revertTo(firstResult);
}
