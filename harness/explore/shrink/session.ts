/**
 * The state of one shrinking in the simulator. shrink.ts proposes *candidates*: simpler versions of a failing scenario
 * (the description of a run). A `ShrinkSession` evaluates each candidate at most once, decides whether it fails in the
 * same way as the original, keeps the best scenario so far, and watches the time budget.
 *
 * The session also has the stages that need more from a run than its verdict, such as the list of the operations that
 * were generated, or the checker's evidence. From that evidence come *guesses*: small excerpts that may fail alone.
 */
import { createHash } from 'node:crypto';
import { getOrInsert } from '../../base/collections.ts';
import { plansRemoval } from '../../run/phases/audit/plan.ts';
import { type Scenario, hasOperationsWithNodes } from '../../run/repro/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { byName } from '../../simulator/late.ts';
import type { Symptoms } from '../../store/results.ts';
import type { Evaluator, EvaluateOptions, Failure, Outcome } from '../evaluate/evaluate.ts';
import { type Clock, readRealTime } from './clock.ts';
import { withLateRules } from './simplify/cluster.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import type { ProcessSupport } from './simplify/pass.ts';
import { type Performed, countListed, countPerformed, exceedsLimit } from './size.ts';
import { listStepTries } from './steps.ts';
import { listWithoutEachTrouble } from './troubles.ts';
import { type ZoomGuesses, guessFromEvidence } from './zoom.ts';

/**
 * Removing a fault shifts the timing of the rest of a run, and that alone can hide a failure. So a fault counts as
 * needed only if the run without it passes under these seeds too.
 */
const PROOF_SEEDS = ['1', '2', '3'];
/** If unfinished shrinking has left more faults than this, most of them matter only by shifting the timing. */
const FEW_FAULTS_MAX = 3;
/** Shrinking starts over only within this share of its budget, because a second result must finish to count. */
const RETRY_BUDGET_SHARE = 0.6;
/** The share of the budget for dropping the steps of a run in steps. The passes get the remainder. */
const STEPS_BUDGET_SHARE = 0.6;
/** The passes alone are quick enough for a scenario that lists at most this many operations and faults. */
const LISTED_WITHOUT_GUESSES_MAX = 12;

interface EvaluatedScenario {
  readonly scenario: Scenario;
  readonly outcome: Outcome;
}

/** The smallest failing scenario so far, with its outcome. */
export interface ShrinkProgress extends EvaluatedScenario {
  /** The number of candidates that were evaluated. */
  readonly tried: number;
  /** The number of candidates that failed in the same way, and were taken. */
  readonly accepted: number;
}

/** Guesses from a stored run. If one of them fails, the long original scenario never has to be repeated. */
interface InitialGuesses {
  readonly scenarios: readonly Scenario[];
  /** How the original run failed. */
  readonly symptoms: Symptoms;
  /** How much the original run did. */
  readonly performed: Performed;
}

export interface ShrinkOptions {
  /** The fault families give simpler replacements for faults. The target gives its minimum of nodes and its limits. */
  readonly testbed: Pick<Testbed, 'families' | 'target'>;
  readonly budgetMs: number;
  /** The clock on which the budget is measured. Default: real time. */
  readonly now?: Clock | undefined;
  /** After this time, shrinking stops as soon as few faults are left. Default: it uses its whole budget. */
  readonly enoughMs?: number;
  /** If the budget runs out: the extra time for trying the result without each of its faults. Default: none. */
  readonly proofMs?: number;
  readonly guesses?: InitialGuesses | undefined;
  /** The faults that real processes support. Shrinking prefers them, so that the repro can be replayed there too. */
  readonly processes?: ProcessSupport | undefined;
  readonly signal?: AbortSignal;
  /** Is called after each evaluation. */
  readonly progress?: (state: ShrinkProgress) => void;
}

/** A short key for a scenario. The full texts of long scenarios would fill the memory. */
export function hashScenario(scenario: Scenario): string {
  return createHash('sha1').update(JSON.stringify(scenario)).digest('base64');
}

/** How a scenario failed before it was shrunk. A run that killed its process has no symptoms. */
export type OriginalFailure = Pick<Outcome, 'symptoms'> & { readonly failure: Failure };

const LINEARIZABLE = 'linearizable';
const DIVERGING_READ = 'stream-order: diverging read';

/** Whether a run has the original failure. That takes the same checker, and normally the same name of problem. */
export function failsAlike(
  { valid, failure, symptoms, isKnown }: Outcome,
  original: OriginalFailure,
): boolean {
  if (valid !== false || failure?.kind !== original.failure.kind) return false;
  if (original.symptoms === undefined || symptoms === undefined) return true;
  const [originalName] = original.symptoms.names;
  if (symptoms.names[0] === originalName) return true;
  // The name may change in two cases, but a new failure must never turn into a failure that is listed as known.
  if (isKnown === true) return false;
  // A run stops at reads that diverge. A smaller run may reach its final reads, and name their cause, a loss, first.
  if (originalName === DIVERGING_READ) return symptoms.names.includes(DIVERGING_READ);
  // This checker can describe one violation in several ways. Among many operations, a lost write is an impossible read.
  return failure.kind === LINEARIZABLE && original.symptoms.kinds.includes(symptoms.kinds[0]);
}

export class ShrinkSession {
  readonly now: Clock;
  /** What the original run has performed. The result of shrinking must not do more. */
  limit: Performed = { operations: Infinity, faults: Infinity };

  readonly #evaluator: Evaluator;
  readonly #options: ShrinkOptions;
  readonly #startMs: number;
  readonly #whenAborted: Promise<undefined>;
  #originalFailure: OriginalFailure;

  /** By the hash of the scenario. An outcome is undefined if the scenario could not be run. */
  readonly #outcomes = new Map<string, Promise<Outcome | undefined>>();
  readonly #guessesByOutcome = new WeakMap<Outcome, ZoomGuesses | undefined>();
  readonly #stepTriesByOutcome = new WeakMap<Outcome, readonly Scenario[]>();
  readonly #pendingEvaluations = new Set<Promise<unknown>>();

  /** The scenario that was accepted last. Its run may exceed `limit`. */
  #best: EvaluatedScenario | undefined;
  /** The last accepted scenario whose run does not exceed `limit`. */
  #bestWithinLimit: EvaluatedScenario | undefined;
  /** Once a path beyond `limit` has been a dead end, candidates that exceed the limit are refused. */
  #hasReverted = false;
  #triedCount = 0;
  #acceptedCount = 0;

  /** Call `startFromGuess` or `startFromScenario` next. Until one of them succeeds, there is no `state`. */
  constructor(evaluator: Evaluator, failure: Failure, options: ShrinkOptions) {
    this.#evaluator = evaluator;
    this.#originalFailure = { failure };
    this.#options = options;
    this.now = options.now ?? readRealTime;
    this.#startMs = this.now();
    this.#whenAborted = new Promise((resolve) =>
      options.signal?.addEventListener('abort', () => resolve(undefined), { once: true }),
    );
  }

  get state(): ShrinkProgress {
    if (this.#best === undefined) throw new Error('no run was evaluated');
    return { ...this.#best, tried: this.#triedCount, accepted: this.#acceptedCount };
  }

  /** The guesses from the best scenario's run. Undefined if that scenario is small, or if its run gave no evidence. */
  get guesses(): ZoomGuesses | undefined {
    return this.#guessesByOutcome.get(this.state.outcome);
  }

  /** Whether the workload still generates the operations of the best scenario. */
  get isGenerated(): boolean {
    return this.state.scenario.operations === undefined;
  }

  get hasFewFaults(): boolean {
    return this.state.scenario.faults.length <= FEW_FAULTS_MAX;
  }

  get isEvaluatorBusy(): boolean {
    return this.#pendingEvaluations.size >= this.#evaluator.width;
  }

  get hasTimeToRetry(): boolean {
    return !this.#isAborted && this.now() - this.#startMs < RETRY_BUDGET_SHARE * this.#options.budgetMs;
  }

  get #isAborted(): boolean {
    return this.#options.signal?.aborted === true;
  }

  shouldStop(): boolean {
    const { budgetMs, enoughMs = Infinity } = this.#options;
    const limitMs = this.hasFewFaults ? Math.min(budgetMs, enoughMs) : budgetMs;
    return this.#isAborted || this.now() - this.#startMs >= limitMs;
  }

  /** Starts from the first of the caller's guesses that fails in the same way. Returns false if none does. */
  async startFromGuess(deadlineMs: number): Promise<boolean> {
    const guesses = this.#options.guesses;
    if (guesses === undefined) return false;
    this.#originalFailure = { ...this.#originalFailure, symptoms: guesses.symptoms };
    this.limit = guesses.performed;
    return (await this.#acceptFirstFailing(guesses.scenarios, deadlineMs)) === 'accepted';
  }

  /** Repeats the original scenario, to learn how it fails and how much it does. Throws if it does not fail. */
  async startFromScenario(scenario: Scenario): Promise<void> {
    const result = await this.#evaluator.evaluate(scenario, this.#chooseResults(scenario));
    const outcome = this.#consumeEvidence(scenario, result);
    const { failure } = this.#originalFailure;
    if (!failsAlike(outcome, this.#originalFailure))
      throw new Error(
        `cannot shrink: repeating the run did not reproduce its failure: ${failure.kind}: ${failure.summary}`,
      );
    this.#originalFailure = { ...outcome, failure };
    this.#outcomes.set(hashScenario(scenario), Promise.resolve(outcome));
    this.limit = countPerformed({ scenario, outcome });
    this.accept({ scenario, outcome });
  }

  /** Makes this the best scenario, without any check. */
  accept(failing: EvaluatedScenario): void {
    this.#best = failing;
    if (!exceedsLimit(failing, this.limit)) this.#bestWithinLimit = failing;
  }

  /** Goes back to the last scenario whose run does not exceed `limit`. Returns false if that is the best scenario. */
  revertToWithinLimit(): boolean {
    const wasBeyondLimit = this.#best !== this.#bestWithinLimit;
    this.#best = this.#bestWithinLimit;
    this.#hasReverted ||= wasBeyondLimit;
    return wasBeyondLimit;
  }

  /** Starts to evaluate a candidate that `tryCandidate` will probably get soon. */
  prefetch(scenario: Scenario): void {
    void this.#evaluateOnce(scenario);
  }

  async awaitPending(): Promise<void> {
    // A candidate that fails can start another evaluation, of the same scenario with listed operations.
    while (!this.#isAborted && this.#pendingEvaluations.size > 0) await Promise.all(this.#pendingEvaluations);
  }

  /**
   * Makes the candidate the best scenario if it fails in the same way, and returns whether it did so.
   *
   * Passes can remove only listed operations. So a candidate with generated operations is then also tried with a list
   * of them. If the list does not fail, the operations stay generated, and a later, smaller run gets another chance.
   */
  async tryCandidate(scenario: Scenario): Promise<boolean> {
    const outcome = await Promise.race([this.#evaluateOnce(scenario), this.#whenAborted]);
    if (outcome === undefined || !this.#isAcceptable({ scenario, outcome })) return false;
    this.#acceptedCount++;
    this.accept({ scenario, outcome });
    this.#options.progress?.(this.state);
    if (scenario.operations === undefined && outcome.recorded?.operations !== undefined)
      await this.tryCandidate(outcome.recorded);
    return true;
  }

  /** Reduces a run in steps to fewer steps and faults (steps.ts). Does nothing to any other run. */
  async dropSteps(): Promise<void> {
    const deadlineMs = this.#startMs + STEPS_BUDGET_SHARE * this.#options.budgetMs;
    const listTries = (): readonly Scenario[] => this.#stepTriesByOutcome.get(this.state.outcome) ?? [];
    while ((await this.#acceptFirstFailing(listTries(), deadlineMs)) === 'accepted') this.#acceptedCount++;
  }

  /** Lists what the best scenario leaves to chance: its operations, and the types of the messages that arrive late. */
  async makeExplicit(): Promise<void> {
    const { scenario, outcome } = this.state;
    // The outcome is cached, so this call only goes on to the version with listed operations.
    await this.tryCandidate(scenario);
    const { messageTypes } = outcome;
    if (messageTypes === undefined) return;
    const rulesWithNames = (scenario.settings.late ?? []).map((rule) => byName(rule, messageTypes));
    await this.tryCandidate(withLateRules(this.state.scenario, rulesWithNames));
  }

  /**
   * Moves the final operations, which a workload makes after the faults, into the list, where passes can remove them.
   * Returns false if that is not possible, or if the scenario then no longer fails in the same way.
   */
  async listFinalOperations(): Promise<boolean> {
    const { scenario, outcome } = this.state;
    const hasFinalOperations = outcome.operations > (scenario.operations?.length ?? Infinity);
    const removesNodesAtEnd = scenario.progressLimitMs > 0 || plansRemoval(scenario);
    if (!hasFinalOperations || removesNodesAtEnd) return false;
    if (!this.#mayRemoveFinalOperations(scenario)) return false;
    const { unrolled } = (await this.#evaluate(scenario, { unrolled: true })) ?? {};
    return unrolled !== undefined && this.tryCandidate(unrolled);
  }

  /** Replaces the triggers of faults by the times at which they fired, which is easier to read, if that still fails. */
  async replaceTriggers(): Promise<void> {
    const { scenario } = this.state;
    if (this.#isAborted || scenario.faults.every(({ trigger }) => trigger === undefined)) return;
    const { timed } = (await this.#evaluate(scenario, { timed: true })) ?? {};
    if (timed !== undefined) await this.tryCandidate(timed);
  }

  /**
   * Drops each fault or other disturbance (troubles.ts) that the failure does not need, and returns whether all that
   * remain are proven necessary. The passes do not prove that: they treat an unknown verdict like a pass, and
   * `replaceTriggers` changes the scenario after them.
   */
  async proveFaultsNeeded(deadlineMs: number): Promise<boolean> {
    let isProved = true;
    for (const without of listWithoutEachTrouble(this.state.scenario)) {
      const tries = [without, ...PROOF_SEEDS.map((seed) => ({ ...without, seed }))];
      const result = await this.#acceptFirstFailing(tries, deadlineMs);
      if (result === 'stopped') return false;
      if (result === 'accepted') return this.proveFaultsNeeded(deadlineMs);
      const outcomes = await Promise.all(tries.map((scenario) => this.#evaluateOnce(scenario)));
      // A try may have failed without the fault, and have been refused only because its run exceeded the limit.
      const anyFails = outcomes.some((outcome) => outcome && failsAlike(outcome, this.#originalFailure));
      isProved &&= !anyFails && this.#passesFailedCheck(outcomes[0]);
    }
    return isProved;
  }

  /** Accepts the first scenario that fails in the same way within `limit`. `stopped` means an abort or the deadline. */
  async #acceptFirstFailing(
    scenarios: readonly Scenario[],
    deadlineMs: number,
  ): Promise<'accepted' | 'none' | 'stopped'> {
    for (const [index, scenario] of scenarios.entries()) {
      if (this.#isAborted || this.now() >= deadlineMs) return 'stopped';
      for (const upcoming of scenarios.slice(index, index + this.#evaluator.width)) this.prefetch(upcoming);
      const outcome = await Promise.race([this.#evaluateOnce(scenario), this.#whenAborted]);
      if (outcome === undefined || !failsAlike(outcome, this.#originalFailure)) continue;
      if (exceedsLimit({ scenario, outcome }, this.limit)) continue;
      this.accept({ scenario, outcome });
      return 'accepted';
    }
    return this.#isAborted ? 'stopped' : 'none';
  }

  #isAcceptable(candidate: EvaluatedScenario): boolean {
    const { outcome } = candidate;
    if (!failsAlike(outcome, this.#originalFailure) || this.#onlyAddsOperations(candidate)) return false;
    // A failure can be listed as known for one kind of fault. Replacing a fault by that kind must not hide a new bug.
    if (outcome.isKnown === true && this.state.outcome.isKnown !== true) return false;
    return !(this.#hasReverted && exceedsLimit(candidate, this.limit));
  }

  /** Whether the candidate removes nothing, yet its clients do more, as when final reads must wait for an election. */
  #onlyAddsOperations({ scenario, outcome }: EvaluatedScenario): boolean {
    const best = this.state;
    if (this.isGenerated || outcome.operations <= best.outcome.operations) return false;
    if (countPortabilityGain(scenario, best.scenario, this.#options.processes) > 0) return false;
    // If operations name their nodes, removing an operation is no gain here: a single read at the right node must not
    // give way to many final reads that search for that node.
    if (hasOperationsWithNodes(best.scenario)) return scenario.faults.length >= best.scenario.faults.length;
    return countListed(scenario) >= countListed(best.scenario);
  }

  /** Whether the failing checker is safe from false violations when final operations are missing. */
  #mayRemoveFinalOperations(scenario: Scenario): boolean {
    const { workloads, checkers = [] } = this.#options.testbed.target;
    const workloadCheckers = workloads.find(({ name }) => name === scenario.workload)?.checkers ?? [];
    const checker = [...checkers, ...workloadCheckers].find(
      ({ name }) => name === this.#originalFailure.failure.kind,
    );
    if (checker === undefined) return false;
    if (checker.needsNoFinal === true) return true;
    // A listed read helps only if it names its node. Otherwise it searches for the leader, as final reads do.
    const isPrefixClosed = checker.prefixClosed ?? checker.online !== undefined;
    return isPrefixClosed && hasOperationsWithNodes(scenario);
  }

  /** Whether the run was made as planned, and the check that failed in the original run has passed. */
  #passesFailedCheck(outcome: Outcome | undefined): boolean {
    if (outcome === undefined || outcome.harnessFailed === true) return false;
    const { valid, thin = false, notPassed } = outcome;
    if (notPassed !== undefined) return !notPassed.includes(this.#originalFailure.failure.kind);
    return valid === true || thin;
  }

  /** The results besides the verdict that later stages need if this scenario is accepted. */
  #chooseResults(scenario: Scenario): EvaluateOptions {
    const isGenerated = scenario.operations === undefined;
    const needsGuesses = isGenerated || countListed(scenario) > LISTED_WITHOUT_GUESSES_MAX;
    return {
      recorded: isGenerated,
      messageTypes: (scenario.settings.late ?? []).some(({ types }) => !Array.isArray(types)),
      evidence: needsGuesses ? this.#originalFailure.failure.kind : undefined,
    };
  }

  #evaluateOnce(scenario: Scenario): Promise<Outcome | undefined> {
    return getOrInsert(this.#outcomes, hashScenario(scenario), () =>
      this.#evaluate(scenario, this.#chooseResults(scenario)),
    );
  }

  /** Resolves with undefined if the scenario cannot be run. Such a candidate counts as not failing. */
  #evaluate(scenario: Scenario, options: EvaluateOptions): Promise<Outcome | undefined> {
    const outcome = this.#evaluator.evaluate(scenario, options).then(
      (result) => this.#consumeEvidence(scenario, result),
      () => undefined,
    );
    const pending = outcome.then(() => {
      this.#pendingEvaluations.delete(pending);
      this.#triedCount++;
      if (this.#best !== undefined) this.#options.progress?.(this.state);
    });
    this.#pendingEvaluations.add(pending);
    return outcome;
  }

  /**
   * Derives the candidates that the evidence suggests, and returns the outcome without the evidence. The session keeps
   * all outcomes, and the histories in their evidence would fill the memory.
   */
  #consumeEvidence(scenario: Scenario, { evidence, ...outcome }: Outcome): Outcome {
    if (evidence === undefined) return outcome;
    this.#guessesByOutcome.set(outcome, guessFromEvidence(scenario, evidence));
    if (scenario.steps) this.#stepTriesByOutcome.set(outcome, listStepTries(scenario, evidence));
    return outcome;
  }
}
