/**
 * Evaluates the *candidates* of one shrinking in the simulator: simpler versions of a failing scenario (the description
 * of a run). It judges nothing; session.ts decides which candidate to keep.
 *
 * Different stages often propose the same candidate, so outcomes are cached. The cache also lets a caller *prefetch*:
 * start the next candidates in idle processes, and still look at the outcomes one by one, in a fixed order.
 */
import { createHash } from 'node:crypto';
import { getOrInsert } from '../../base/collections.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { EvaluateOptions, Evaluator, Outcome } from '../evaluate/evaluate.ts';
import type { ShrinkBudget } from './budget.ts';
import { countListed } from './size.ts';
import { listStepTries } from './steps.ts';
import { type ZoomGuesses, guessFromEvidence } from './zoom.ts';

/** A scenario that lists at most this many operations and faults shrinks quickly enough without guesses. */
const LISTED_WITHOUT_GUESSES_MAX = 12;

export interface EvaluatedScenario {
  readonly scenario: Scenario;
  readonly outcome: Outcome;
}

export type SearchResult =
  | { readonly kind: 'found'; readonly run: EvaluatedScenario }
  | { readonly kind: 'none' }
  /** The time was over, or the user interrupted, before all scenarios were tried. */
  | { readonly kind: 'stopped' };

/** The candidates that the failed checker's evidence suggests. */
interface Suggestions {
  /** Small excerpts of the run that may fail alone. Undefined if the checker names no problem. */
  readonly guesses: ZoomGuesses | undefined;
  /** For a run in steps: versions with fewer steps (steps.ts). Empty for other runs. */
  readonly stepTries: readonly Scenario[];
}

/** A short key for a scenario. The full texts of long scenarios would fill the memory. */
export function hashScenario(scenario: Scenario): string {
  return createHash('sha1').update(JSON.stringify(scenario)).digest('base64');
}

export class CandidateRunner {
  /** Is called whenever an evaluation has ended. */
  onEvaluated: (() => void) | undefined;

  readonly #evaluator: Evaluator;
  readonly #failedChecker: string;
  readonly #budget: ShrinkBudget;
  /** By the hash of the scenario. An outcome is undefined if the scenario could not be run. */
  readonly #outcomes = new Map<string, Promise<Outcome | undefined>>();
  readonly #suggestions = new WeakMap<Outcome, Suggestions>();
  readonly #pendingEvaluations = new Set<Promise<unknown>>();
  #triedCount = 0;

  constructor(evaluator: Evaluator, failedChecker: string, budget: ShrinkBudget) {
    this.#evaluator = evaluator;
    this.#failedChecker = failedChecker;
    this.#budget = budget;
  }

  /** The number of evaluations that have ended, without that of the original scenario. */
  get triedCount(): number {
    return this.#triedCount;
  }

  /** Whether every process of the evaluator has work. */
  get isBusy(): boolean {
    return this.#pendingEvaluations.size >= this.#evaluator.width;
  }

  /** Undefined if the run passed, or if its scenario is too small to need suggestions. */
  getSuggestions(outcome: Outcome): Suggestions | undefined {
    return this.#suggestions.get(outcome);
  }

  /** Unlike a candidate, the original scenario must be able to run. So this method rejects if the evaluator does. */
  async evaluateOriginal(scenario: Scenario): Promise<Outcome> {
    const result = await this.#evaluator.evaluate(scenario, this.#chooseResults(scenario));
    const outcome = this.#replaceEvidenceBySuggestions(scenario, result);
    this.#outcomes.set(hashScenario(scenario), Promise.resolve(outcome));
    return outcome;
  }

  /** Resolves with undefined if the scenario cannot be run. */
  evaluate(scenario: Scenario): Promise<Outcome | undefined> {
    return getOrInsert(this.#outcomes, hashScenario(scenario), () =>
      this.evaluateUncached(scenario, this.#chooseResults(scenario)),
    );
  }

  /** Like `evaluate`, but also resolves with undefined as soon as the user interrupts. */
  evaluateUnlessAborted(scenario: Scenario): Promise<Outcome | undefined> {
    return Promise.race([this.evaluate(scenario), this.#budget.whenAborted]);
  }

  /** Runs the scenario again, for results that a cached outcome lacks. */
  evaluateUncached(scenario: Scenario, options: EvaluateOptions): Promise<Outcome | undefined> {
    const outcome = this.#evaluator.evaluate(scenario, options).then(
      (result) => this.#replaceEvidenceBySuggestions(scenario, result),
      () => undefined,
    );
    const pending = outcome.then(() => {
      this.#pendingEvaluations.delete(pending);
      this.#triedCount++;
      this.onEvaluated?.();
    });
    this.#pendingEvaluations.add(pending);
    return outcome;
  }

  prefetch(scenario: Scenario): void {
    void this.evaluate(scenario);
  }

  /** Waits for all evaluations, including those that begin meanwhile. */
  async awaitPending(): Promise<void> {
    while (!this.#budget.isAborted && this.#pendingEvaluations.size > 0)
      await Promise.all(this.#pendingEvaluations);
  }

  /** Finds the first of the scenarios whose run is wanted. `limitMs` counts from the start of shrinking. */
  async findFirst(
    scenarios: readonly Scenario[],
    isWanted: (run: EvaluatedScenario) => boolean,
    limitMs: number,
  ): Promise<SearchResult> {
    for (const [index, scenario] of scenarios.entries()) {
      if (this.#budget.isPast(limitMs)) return { kind: 'stopped' };
      for (const upcoming of scenarios.slice(index, index + this.#evaluator.width)) this.prefetch(upcoming);
      const outcome = await this.evaluateUnlessAborted(scenario);
      const run = outcome && { scenario, outcome };
      if (run !== undefined && isWanted(run)) return { kind: 'found', run };
    }
    return { kind: this.#budget.isAborted ? 'stopped' : 'none' };
  }

  /** The results besides the verdict that shrinking needs if it continues from this scenario. */
  #chooseResults(scenario: Scenario): EvaluateOptions {
    const isGenerated = scenario.operations === undefined;
    const needsGuesses = isGenerated || countListed(scenario) > LISTED_WITHOUT_GUESSES_MAX;
    // A rule for late messages either lists its types of messages, or picks some of the types that occur.
    const picksLateTypes = (scenario.settings.late ?? []).some(({ types }) => !Array.isArray(types));
    return {
      recorded: isGenerated || scenario.faults.some(({ trigger }) => trigger !== undefined),
      messageTypes: picksLateTypes,
      evidence: needsGuesses ? this.#failedChecker : undefined,
    };
  }

  /** The cache keeps all outcomes, and the histories in their evidence would fill the memory. */
  #replaceEvidenceBySuggestions(scenario: Scenario, { evidence, ...outcome }: Outcome): Outcome {
    if (evidence === undefined) return outcome;
    this.#suggestions.set(outcome, {
      guesses: guessFromEvidence(scenario, evidence),
      stepTries: scenario.steps ? listStepTries(scenario, evidence) : [],
    });
    return outcome;
  }
}
