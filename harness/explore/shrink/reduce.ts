/**
 * The main stage of shrinking in the simulator (shrink.ts). fast-check moves from the session's best scenario to ever
 * simpler scenarios that still fail. candidates.ts decides which scenarios it tries, and the session (session.ts)
 * evaluates them and keeps the best.
 */
import * as fc from 'fast-check';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Target } from '../../run/target/target.ts';
import { ScenarioArbitrary } from './arbitrary.ts';
import type { CandidateRunner } from './candidate-runner.ts';
import { listFinalOperations, listRandomChoices } from './make-explicit.ts';
import type { FailingRun, ShrinkRules } from './rules.ts';
import type { ShrinkSession } from './session.ts';

/** `finished` means that no simpler scenario fails. `stopped` means that the time was over or the user interrupted. */
export type ReduceEnd = 'finished' | 'stopped';

/** Shrinks the session's best scenario as far as the time allows. */
export async function reduce(session: ShrinkSession, rules: ShrinkRules, target: Target): Promise<ReduceEnd> {
  const end = await listAndSimplify(session, rules, target);
  await session.runner.awaitPending();
  if (!session.isOversized) return end;
  // The run does more than the original run did, so this path was a dead end. Look for another path.
  session.revertOversized();
  return end === 'finished' ? reduce(session, rules, target) : end;
}

/** Only listed operations can be removed. So simplifying starts over whenever the list has gained operations. */
async function listAndSimplify(
  session: ShrinkSession,
  rules: ShrinkRules,
  target: Target,
): Promise<ReduceEnd> {
  await listRandomChoices(session);
  // The later rounds try many seeds. They gain most once the final operations can be removed too, so they wait.
  if ((await simplify(session, { ...rules, onlyEarlyRounds: true })) === 'stopped') return 'stopped';
  await listFinalOperations(session, target);

  const wasGenerated = session.isGenerated;
  if ((await simplify(session, rules)) === 'stopped') return 'stopped';
  const hasEndedForNewList = wasGenerated !== session.isGenerated;
  if (hasEndedForNewList && (await simplify(session, rules)) === 'stopped') return 'stopped';

  const hasListedFinalOperations = await listFinalOperations(session, target);
  return hasListedFinalOperations ? simplify(session, rules) : 'finished';
}

/** One shrinking by fast-check. It also ends, as `finished`, when a list has replaced the generated operations. */
async function simplify(session: ShrinkSession, rules: ShrinkRules): Promise<ReduceEnd> {
  const arbitrary = new PrefetchingArbitrary(session, rules);
  const passes = async (candidate: Scenario): Promise<boolean> => !(await session.acceptIfFailing(candidate));
  // The only generated value is the session's scenario. It fails, so fast-check begins to shrink it.
  // Without its default plugins, it does not throw that failure.
  await fc.assert(fc.property(arbitrary, passes), { numRuns: 1, noDefaultPlugins: true });
  return session.isOutOfTime ? 'stopped' : 'finished';
}

/**
 * fast-check asks about one candidate at a time. This arbitrary starts to evaluate the next candidates in advance, so
 * that all processes of the evaluator have work. The order of the candidates stays the same.
 */
class PrefetchingArbitrary extends ScenarioArbitrary {
  readonly #runner: CandidateRunner;

  constructor(session: ShrinkSession, rules: ShrinkRules) {
    const { scenario } = session.state;
    const wasGenerated = session.isGenerated;
    const shouldContinue = (): boolean => !session.isOutOfTime && session.isGenerated === wasGenerated;
    const describeRun = (): FailingRun => {
      const { outcome } = session.state;
      return { operations: outcome.operations, guesses: session.runner.getSuggestions(outcome)?.guesses };
    };
    super(() => scenario, { ...rules, describeRun }, shouldContinue);
    this.#runner = session.runner;
  }

  override *shrink(value: Scenario, context?: unknown): Generator<fc.Value<Scenario>, void> {
    const started: fc.Value<Scenario>[] = [];
    for (const candidate of super.shrink(value, context)) {
      this.#runner.prefetch(candidate.value);
      started.push(candidate);
      while (this.#runner.isBusy) {
        const oldest = started.shift();
        if (oldest === undefined) break;
        yield oldest;
      }
    }
    yield* started;
  }
}
