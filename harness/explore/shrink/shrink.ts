/**
 * Shrinks a failing simulated run. Its *scenario* is the complete description of the run, as data. Shrinking tries
 * simpler scenarios, the *candidates*, and continues from each candidate that fails in the same way. (real.ts does this
 * on real clusters.) The stages are:
 *
 * 1. Start from the first *guess* that fails. A guess is a small excerpt around the checker's evidence (guesses.ts).
 * 2. If the run is made of steps (a fault, a wait, a few operations), drop steps (steps.ts).
 * 3. List the generated operations, and let fast-check work through the passes in simplify/ (arbitrary.ts).
 * 4. Prove that the failure needs each remaining fault.
 *
 * A `ShrinkSession` (session.ts) evaluates the candidates and keeps the smallest. A simpler scenario can make a larger
 * run, because a run stops at its failure, which may then come later. Shrinking may pass through such a scenario, but
 * never ends with a scenario whose run does more than the original run.
 */
import fc from 'fast-check';
import { STARTUP } from '../../history/external/startup.ts';
import { PROGRESS } from '../../history/progress.ts';
import { findKind } from '../../run/kind.ts';
import { plansRemoval } from '../../run/phases/audit/plan.ts';
import type { ReproDraft, Repro, MeasuredFailureRate } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { hasDatabase } from '../../run/target/load-target.ts';
import { rangesByWorkload } from '../../run/target/search-options.ts';
import { labelFault } from '../../store/fault-record.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { type FailingRun, ScenarioArbitrary, type ShrinkRules } from './arbitrary.ts';
import { ShrinkSession, type ShrinkOptions, type ShrinkProgress } from './session.ts';
import { countPortabilityGain, portableFaults } from './simplify/faults.ts';
import { countPerformed, estimateCost, hasDoneLess } from './size.ts';
import { listUnscheduledTroubles } from './troubles.ts';

/**
 * Even the smallest run of a server or an application starts whole programs. Polishing such a run would use up the time
 * that the diagnosis of its cause needs, so shrinking tries few seeds, and only removes things once few are left.
 */
const WITH_DATABASE = { otherSeedsMax: 1, removalsOnlyMax: 12 };
/** Without a database to start, a small run is cheap enough for more seeds. */
const WITHOUT_DATABASE = { ...WITH_DATABASE, otherSeedsMax: 6 };

/** The result of shrinking, in the simulator or on real clusters. */
export interface Shrunk extends ShrinkProgress {
  /** Whether shrinking ended because no simpler scenario fails, and not because the time was over. */
  readonly finished: boolean;
  /** Present if nothing smaller than the original run failed. */
  readonly unchanged?: true;
  /** Whether shrinking finished, and removing any one of the remaining faults made the failing check pass. */
  readonly needsEachFault: boolean;
  /**
   * In the simulator: whether removing any one fault or other disturbance (troubles.ts) made the failing check pass.
   * This can be true although shrinking did not finish.
   */
  readonly isProved?: boolean;
  /** On real clusters: in how many reruns the result failed. Absent if there was no time to measure that. */
  readonly fails?: MeasuredFailureRate;
  /** On real clusters: the failure of the harness that ended shrinking. */
  readonly harnessFailure?: string;
}

/** What shrinking may change in the scenarios of this target, and how much effort a candidate is worth. */
export function buildShrinkRules({ families, target }: ShrinkOptions['testbed']): ShrinkRules {
  const { hasInterchangeableNodes, isCostly } = findKind(target);
  // Unless any node can stand for any other, shrinking neither removes nodes nor picks other faults for them.
  const nodeRules = hasInterchangeableNodes
    ? { families, nodesMin: target.nodesMin ?? 1 }
    : { families: [], nodesMin: Infinity };
  const pollingWorkloads = target.workloads
    .filter(({ background }) => background?.devices)
    .map(({ name }) => name);
  if (!isCostly) return { ...nodeRules, pollingWorkloads, ranges: rangesByWorkload(target) };
  const startsDatabase = target.system !== undefined && hasDatabase(target.system);
  return { ...nodeRules, pollingWorkloads, ...(startsDatabase ? WITH_DATABASE : WITHOUT_DATABASE) };
}

/**
 * Resolves with the smallest scenario that was found within the budget and that has the given failure. Rejects like the
 * evaluator if the scenario cannot be run, and with an Error if it does not fail.
 */
export async function shrink(
  scenario: Scenario,
  failure: Failure,
  evaluator: Evaluator,
  options: ShrinkOptions,
): Promise<Shrunk> {
  const { guesses, processes, proofMs = 0 } = options;
  const session = new ShrinkSession(evaluator, failure, options);
  const deadlineMs = session.now() + options.budgetMs;
  const guessedCost = guesses && estimateCost(scenario, guesses.performed.operations);
  const rules = { ...buildShrinkRules(options.testbed), processes, guessedCost };

  const isInSteps = scenario.steps !== undefined;
  const hasStarted = !isInSteps && (await session.startFromGuess(deadlineMs));
  if (!hasStarted) await session.startFromScenario(scenario);
  await session.dropSteps();

  let finished = true;
  // A failed start has no operations and no faults to remove, and each candidate may take a whole `readyTimeoutMs`.
  if (failure.kind === STARTUP) await session.makeExplicit();
  else finished = await reduce(session, rules);
  if (finished && !isInSteps) await retryWithPortableFaults(session, scenario, rules);
  await session.replaceTriggers();
  session.revertToWithinLimit();

  const isWorthProving = finished || session.hasFewFaults;
  const isProved =
    isWorthProving && (await session.proveFaultsNeeded(finished ? Infinity : deadlineMs + proofMs));
  const shrunk = { ...session.state, finished, needsEachFault: finished && isProved, isProved };
  return hasDoneLess(shrunk, scenario, session.limit) ? shrunk : { ...shrunk, unchanged: true };
}

/** The content of `repro.json` for the result of shrinking. */
export function buildShrunkRepro(
  { scenario, outcome, finished, needsEachFault, isProved, fails }: Shrunk,
  failure: Failure,
  notes: Pick<NonNullable<Repro['shrunk']>, 'recipe' | 'unchanged' | 'added'> = {},
): ReproDraft {
  const { faults, families } = outcome;
  const scheduled = families?.map((family, index) => labelFault(family, faults[index])) ?? faults;
  // Lost messages and the removal of a minority at the end are not in any schedule. They are listed as faults all the
  // same, because a report would otherwise say that the failure needs no fault.
  const wasSimulated = isProved !== undefined;
  const unscheduled = wasSimulated ? listUnscheduledTroubles(scenario).map(({ words }) => words) : [];
  // Prefer what the run did over the plan: a run may stop before the removal, and a single node has no minority.
  const hasRemoval = outcome.hasRemoval ?? (scenario.progressLimitMs > 0 || plansRemoval(scenario));
  const removal = hasRemoval ? [labelFault(PROGRESS, 'a majority left alone at the end')] : [];
  const shrunk = {
    operations: countPerformed({ scenario, outcome }).operations,
    nodes: scenario.nodes.length,
    faults: [...scheduled, ...unscheduled, ...removal],
    // In the stored file, `finished` also promises that each fault is needed.
    finished: needsEachFault,
    ...(!finished && { stoppedEarly: true as const }),
    ...notes,
  };
  return { scenario, failure: outcome.failure ?? failure, shrunk, ...(fails && { fails }) };
}

/** Shrinks the session's scenario as far as the time allows. Returns true if no simpler scenario fails. */
async function reduce(session: ShrinkSession, rules: ShrinkRules): Promise<boolean> {
  await session.makeExplicit();
  // The later rounds try many seeds. They gain most once the final operations can be removed too, so they wait.
  let finished = await runPasses(session, { ...rules, onlyEarlyRounds: true });
  if (finished) await session.listFinalOperations();
  const wasGenerated = session.isGenerated;
  finished &&= await runPasses(session, rules);
  // The passes start over whenever a longer list of operations has given them more to remove.
  if (finished && wasGenerated !== session.isGenerated) finished = await runPasses(session, rules);
  if (finished && (await session.listFinalOperations())) finished = await runPasses(session, rules);
  await session.awaitPending();
  const hasReverted = session.revertToWithinLimit();
  return hasReverted && finished ? reduce(session, rules) : finished;
}

/**
 * A fault is *portable* if real processes support it too, so that the repro can be replayed on them. A replacement for
 * an unportable fault rarely hits the few remaining operations at the right moment, but it often hits some operation of
 * the whole run. So if the result has unportable faults, shrinking starts again from the original with replacements.
 */
async function retryWithPortableFaults(
  session: ShrinkSession,
  original: Scenario,
  rules: ShrinkRules,
): Promise<void> {
  const firstResult = session.state;
  for (const { scenario } of portableFaults(original, [], { ...rules, partsMax: 1 })) {
    const gain = countPortabilityGain(scenario, firstResult.scenario, rules.processes);
    if (gain === 0 || !session.hasTimeToRetry) return;
    if (!(await session.tryCandidate(scenario))) continue;
    if (!(await reduce(session, rules))) session.accept(firstResult);
    return;
  }
}

/**
 * Lets fast-check move to ever simpler failing scenarios. It ends when no candidate fails, or when a list has replaced
 * the generated operations. Returns false if the session had to stop before that.
 */
async function runPasses(session: ShrinkSession, rules: ShrinkRules): Promise<boolean> {
  const arbitrary = new PrefetchingArbitrary(session, rules);
  const holds = async (candidate: Scenario): Promise<boolean> => !(await session.tryCandidate(candidate));
  // The only generated value is the session's scenario. It fails, so fast-check begins to shrink it.
  await fc.check(fc.asyncProperty(arbitrary, holds), { numRuns: 1 });
  return !session.shouldStop();
}

/**
 * fast-check asks about one candidate at a time. This arbitrary starts to evaluate the next candidates in advance, so
 * that all processes of the evaluator have work. The order of the candidates stays the same.
 */
class PrefetchingArbitrary extends ScenarioArbitrary {
  readonly #session: ShrinkSession;

  constructor(session: ShrinkSession, rules: ShrinkRules) {
    const { state, isGenerated } = session;
    const shouldContinue = (): boolean => !session.shouldStop() && session.isGenerated === isGenerated;
    const describeRun = (): FailingRun => ({
      operations: session.state.outcome.operations,
      guesses: session.guesses,
    });
    super(() => state.scenario, { ...rules, describeRun }, shouldContinue);
    this.#session = session;
  }

  override shrink(value: Scenario, context?: unknown): fc.Stream<fc.Value<Scenario>> {
    return fc.stream(this.#prefetch(super.shrink(value, context)));
  }

  *#prefetch(candidates: Iterable<fc.Value<Scenario>>): Generator<fc.Value<Scenario>, void> {
    const started: fc.Value<Scenario>[] = [];
    for (const candidate of candidates) {
      this.#session.prefetch(candidate.value);
      started.push(candidate);
      while (this.#session.isEvaluatorBusy) {
        const oldest = started.shift();
        if (oldest === undefined) break;
        yield oldest;
      }
    }
    yield* started;
  }
}
