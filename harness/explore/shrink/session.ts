/**
 * Keeps the best result of one shrinking in the simulator. The stages of shrink.ts propose *candidates*: simpler
 * versions of a failing scenario (the description of a run). The session has each candidate evaluated
 * (candidate-runner.ts), and *accepts* it as the new best scenario if it fails like the original.
 *
 * A run stops at its failure. So a simpler scenario can make a larger run, in which the failure comes later. Such a run
 * is *oversized* if it performs more operations or faults than the original run did. Shrinking may pass through an
 * oversized run, but must not end with one. So the session also remembers the last scenario that was not oversized.
 */
import { type Scenario, hasOperationsWithNodes } from '../../run/repro/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Symptoms } from '../../store/results.ts';
import type { BudgetOptions, ShrinkBudget } from './budget.ts';
import type { CandidateRunner, EvaluatedScenario } from './candidate-runner.ts';
import { type Performed, exceedsLimit } from './performed.ts';
import { type OriginalFailure, failsAlike } from './same-failure.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import type { ProcessSupport } from './simplify/pass.ts';
import { countListed } from './size.ts';

/** If unfinished shrinking has left more faults than this, most of them matter only by shifting the timing. */
const FEW_FAULTS_MAX = 3;
/** The share of the budget for `dropSteps`. The later stages get the remainder. */
const STEPS_BUDGET_SHARE = 0.6;

/** The smallest failing scenario so far, with its outcome. */
export interface ShrinkProgress extends EvaluatedScenario {
  /** The number of candidates that were evaluated. */
  readonly tried: number;
  /** The number of candidates that failed in the same way, and were taken. */
  readonly accepted: number;
}

/** Small excerpts of a stored run. If one of them fails, the long original scenario never has to be repeated. */
interface InitialGuesses {
  readonly scenarios: readonly Scenario[];
  /** How the original run failed. */
  readonly symptoms: Symptoms;
  /** How much the original run did. */
  readonly performed: Performed;
}

export interface ShrinkOptions extends BudgetOptions {
  /** The fault families give simpler replacements for faults. The target gives its minimum of nodes and its limits. */
  readonly testbed: Pick<Testbed, 'families' | 'target'>;
  /** After this time, shrinking stops as soon as few faults are left. Default: it uses its whole budget. */
  readonly enoughMs?: number;
  /** If the budget runs out: the extra time for trying the result without each of its faults. Default: none. */
  readonly proofMs?: number;
  readonly guesses?: InitialGuesses | undefined;
  /** The faults that real processes support. Shrinking prefers them, so that the repro can be replayed there too. */
  readonly processes?: ProcessSupport | undefined;
  /** Is called after each evaluation. */
  readonly progress?: (state: ShrinkProgress) => void;
}

/** The run that is being shrunk. */
export interface OriginalRun extends OriginalFailure {
  readonly performed: Performed;
}

/** What start-session.ts has found out and created. */
interface SessionStart {
  readonly runner: CandidateRunner;
  readonly budget: ShrinkBudget;
  readonly original: OriginalRun;
  /** The first best scenario. It fails like the original, and its run is not oversized. */
  readonly first: EvaluatedScenario;
}

/** Whether a run fails like the original run, and is not oversized. */
export function canReplaceOriginal(run: EvaluatedScenario, original: OriginalRun): boolean {
  return failsAlike(run.outcome, original) && !exceedsLimit(run, original.performed);
}

export class ShrinkSession {
  readonly runner: CandidateRunner;
  readonly budget: ShrinkBudget;
  readonly original: OriginalRun;

  readonly #options: ShrinkOptions;
  #best: EvaluatedScenario;
  #lastNotOversized: EvaluatedScenario;
  /** False once an oversized run has been a dead end. */
  #acceptsOversized = true;
  #acceptedCount = 0;

  constructor({ runner, budget, original, first }: SessionStart, options: ShrinkOptions) {
    this.runner = runner;
    this.budget = budget;
    this.original = original;
    this.#options = options;
    this.#best = first;
    this.#lastNotOversized = first;
    runner.onEvaluated = () => options.progress?.(this.state);
  }

  get state(): ShrinkProgress {
    return { ...this.#best, tried: this.runner.triedCount, accepted: this.#acceptedCount };
  }

  /** Whether the workload still generates the operations of the best scenario, which then does not list them. */
  get isGenerated(): boolean {
    return this.#best.scenario.operations === undefined;
  }

  get hasFewFaults(): boolean {
    return this.#best.scenario.faults.length <= FEW_FAULTS_MAX;
  }

  get isOversized(): boolean {
    return exceedsLimit(this.#best, this.original.performed);
  }

  get isOutOfTime(): boolean {
    const { budgetMs, enoughMs = budgetMs } = this.#options;
    return this.budget.isPast(this.hasFewFaults ? Math.min(budgetMs, enoughMs) : budgetMs);
  }

  /** Makes this the best scenario, without any check. */
  setBest(failing: EvaluatedScenario): void {
    this.#best = failing;
    if (!this.isOversized) this.#lastNotOversized = failing;
  }

  /** Goes back to the last scenario that was not oversized, and refuses oversized runs from then on. */
  revertOversized(): void {
    this.#best = this.#lastNotOversized;
    this.#acceptsOversized = false;
  }

  /**
   * Evaluates the candidate, accepts it if it fails like the original, and returns whether it did so.
   *
   * Shrinking can remove only listed operations. So a candidate with generated operations is then also tried with a
   * list of them. If the list does not fail, the operations stay generated, and a later, smaller run gets a chance.
   */
  async acceptIfFailing(scenario: Scenario): Promise<boolean> {
    const outcome = await this.runner.evaluateUnlessAborted(scenario);
    if (outcome === undefined || !this.#isAcceptable({ scenario, outcome })) return false;
    this.#acceptedCount++;
    this.setBest({ scenario, outcome });
    this.#options.progress?.(this.state);
    if (outcome.recorded !== undefined) await this.acceptIfFailing(outcome.recorded);
    return true;
  }

  /** For a run in steps (steps.ts): accepts versions with ever fewer steps. Does nothing to any other run. */
  async dropSteps(): Promise<void> {
    const limitMs = STEPS_BUDGET_SHARE * this.budget.totalMs;
    for (;;) {
      const tries = this.runner.getSuggestions(this.#best.outcome)?.stepTries ?? [];
      const result = await this.runner.findFirst(
        tries,
        (run) => canReplaceOriginal(run, this.original),
        limitMs,
      );
      if (result.kind !== 'found') return;
      this.setBest(result.run);
      this.#acceptedCount++;
    }
  }

  #isAcceptable(candidate: EvaluatedScenario): boolean {
    const { outcome } = candidate;
    if (!failsAlike(outcome, this.original) || this.#onlyAddsOperations(candidate)) return false;
    // A failure can be listed as known for one kind of fault. Replacing a fault by that kind must not hide a new bug.
    if (outcome.isKnown === true && this.#best.outcome.isKnown !== true) return false;
    return this.#acceptsOversized || !exceedsLimit(candidate, this.original.performed);
  }

  /** Whether the candidate removes nothing, yet its clients do more, as when final reads must wait for an election. */
  #onlyAddsOperations({ scenario, outcome }: EvaluatedScenario): boolean {
    const best = this.#best;
    if (this.isGenerated || outcome.operations <= best.outcome.operations) return false;
    if (countPortabilityGain(scenario, best.scenario, this.#options.processes) > 0) return false;
    // If operations name their nodes, removing an operation is no gain here: a single read at the right node must not
    // give way to many final reads that search for that node.
    if (hasOperationsWithNodes(best.scenario)) return scenario.faults.length >= best.scenario.faults.length;
    return countListed(scenario) >= countListed(best.scenario);
  }
}
