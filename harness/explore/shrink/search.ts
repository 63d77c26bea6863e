/** Decides whether a candidate fails as the given run did, and keeps the smallest. Each is evaluated only once. */
import { createHash } from 'node:crypto';
import { getOrInsert } from '../../base/collections.ts';
import { type Scenario, namesNodes } from '../../run/repro/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { byName } from '../../simulator/late.ts';
import type { Symptoms } from '../../store/results.ts';
import type { Evaluator, Extras, Failure, Outcome } from '../evaluate/evaluate.ts';
import { type Clock, readRealTime } from './clock.ts';
import { withLate } from './simplify/cluster.ts';
import { countPorted } from './simplify/faults.ts';
import type { Processes } from './simplify/pass.ts';
import { type Performed, countPerformed, exceeds, stepsOf } from './size.ts';
import { withoutEach } from './troubles.ts';
import { type Leads, findLeads } from './zoom.ts';
import { plansRemoval } from '../../run/phases/audit/plan.ts';
import { listStepTries } from './steps.ts';

/**
 * The removal of a fault shifts the rest of a run, and that alone can hide a failure. So a run without a fault is also
 * tried under these seeds.
 */
const OTHER_SEEDS = ['1', '2', '3'];
/** If unfinished shrinking has left more faults, most of them matter only by shifting the run. */
const UNFINISHED_FAULTS_MAX = 3;

/** Shrinking begins again only within this share of its budget, because the second attempt must finish to count. */
const RETRY_SHARE = 0.6;

/** The share of the budget after which a run in steps is written out, however many steps are left. */
const STEPS_SHARE = 0.6;

/** The passes are quick enough for a scenario with this many operations and faults, so it needs no leads. */
const FEW_STEPS = 12;

interface Evaluated {
  readonly scenario: Scenario;
  readonly outcome: Outcome;
}

/** The smallest failing scenario so far. */
export interface ShrinkProgress extends Evaluated {
  /** Number of scenarios that were evaluated, and of those that were simpler and failed in the same way. */
  readonly tried: number;
  readonly accepted: number;
}

export interface ShrinkOptions {
  /** Gives the fault families, for simpler replacements of faults, and the target's least nodes and limits. */
  readonly testbed: Pick<Testbed, 'families' | 'target'>;
  readonly budgetMs: number;
  /** The clock of the budget. Default: real time. */
  readonly now?: Clock | undefined;
  /** After this time, shrinking stops as soon as few faults are left. Default: it uses its whole budget. */
  readonly enoughMs?: number;
  /** Further time to try the result without each fault, if the budget runs out. Default: none. */
  readonly proofMs?: number;
  /** Guesses that are cheaper than the scenario, with the symptoms and the size of its run. */
  readonly leads?:
    | { readonly scenarios: readonly Scenario[]; readonly symptoms: Symptoms; readonly performed: Performed }
    | undefined;
  /** Faults that these can inject are preferred. */
  readonly processes?: Processes | undefined;
  readonly signal?: AbortSignal;
  /** Called after each evaluation. */
  readonly progress?: (state: ShrinkProgress) => void;
}

/** Identifies a scenario. The full texts of long scenarios would fill the memory. */
export function digestOf(scenario: Scenario): string {
  return createHash('sha1').update(JSON.stringify(scenario)).digest('base64');
}

/** How a scenario failed before it was shrunk. A run that killed its process has no symptoms. */
export type FirstFailure = Pick<Outcome, 'symptoms'> & { readonly failure: Failure };

/** This checker's kinds describe one violation: a lost write is an impossible answer among many operations. */
const LINEARIZABLE = 'linearizable';
/** A run stops at reads that diverge. A smaller one may reach its final reads, and name their cause first: a loss. */
const DIVERGING = 'stream-order: diverging read';

/** Whether a run fails first of all as the first one did. A new failure never turns into a known one. */
export function failsAlike({ valid, failure, symptoms, isKnown }: Outcome, first: FirstFailure): boolean {
  if (valid !== false || failure?.kind !== first.failure.kind) return false;
  if (first.symptoms === undefined || symptoms === undefined) return true;
  if (symptoms.names[0] === first.symptoms.names[0]) return true;
  if (first.symptoms.names[0] === DIVERGING) return isKnown !== true && symptoms.names.includes(DIVERGING);
  return (
    failure.kind === LINEARIZABLE && isKnown !== true && first.symptoms.kinds.includes(symptoms.kinds[0])
  );
}

function extrasFor(scenario: Scenario, { failure }: FirstFailure): Extras {
  const isGenerated = scenario.operations === undefined;
  return {
    recorded: isGenerated,
    messageTypes: (scenario.settings.late ?? []).some(({ types }) => !Array.isArray(types)),
    evidence: isGenerated || stepsOf(scenario) > FEW_STEPS ? failure.kind : undefined,
  };
}

export class Search {
  readonly #evaluator: Evaluator;
  #first: FirstFailure;
  readonly #options: ShrinkOptions;
  /** Outcomes by digest of the scenario. */
  readonly #outcomes = new Map<string, Promise<Outcome | undefined>>();
  readonly #leads = new WeakMap<Outcome, Leads | undefined>();
  readonly #stepTries = new WeakMap<Outcome, readonly Scenario[]>();
  readonly #underWay = new Set<Promise<unknown>>();
  readonly #aborted: Promise<undefined>;
  #best: Evaluated | undefined;
  /** The most that the result may do, and the last accepted scenario that has done no more. */
  limit: Performed = { operations: Infinity, faults: Infinity };
  #withinLimit: Evaluated | undefined;
  #hasSteppedBack = false;
  readonly now: Clock;
  readonly #begun: number;
  #tried = 0;
  #accepted = 0;

  constructor(evaluator: Evaluator, failure: Failure, options: ShrinkOptions) {
    this.#evaluator = evaluator;
    this.#first = { failure };
    this.#options = options;
    this.now = options.now ?? readRealTime;
    this.#begun = this.now();
    this.#aborted = new Promise((resolve) =>
      options.signal?.addEventListener('abort', () => resolve(undefined), { once: true }),
    );
  }

  /** Whether all processes of the evaluator are busy. */
  get busy(): boolean {
    return this.#underWay.size >= this.#evaluator.width;
  }

  get aborted(): boolean {
    return this.#options.signal?.aborted === true;
  }

  get hasFewFaults(): boolean {
    return this.state.scenario.faults.length <= UNFINISHED_FAULTS_MAX;
  }

  get hasTimeToRetry(): boolean {
    return !this.aborted && this.now() - this.#begun < RETRY_SHARE * this.#options.budgetMs;
  }

  stops(): boolean {
    const { budgetMs, enoughMs = Infinity } = this.#options;
    const limitMs = this.hasFewFaults ? Math.min(budgetMs, enoughMs) : budgetMs;
    return this.aborted || this.now() - this.#begun >= limitMs;
  }

  get state(): ShrinkProgress {
    if (this.#best === undefined) throw new Error('no run was evaluated');
    return { ...this.#best, tried: this.#tried, accepted: this.#accepted };
  }

  /** Those of the smallest scenario, if it is large. */
  get leads(): Leads | undefined {
    return this.#leads.get(this.state.outcome);
  }

  /** Whether the workload still generates the operations of the smallest scenario. */
  get isGenerated(): boolean {
    return this.state.scenario.operations === undefined;
  }

  /** Starts from the first lead that fails in the same way. Returns whether there is one. */
  async follow(deadline: number): Promise<boolean> {
    const { leads } = this.#options;
    if (leads === undefined) return false;
    this.#first = { ...this.#first, symptoms: leads.symptoms };
    this.limit = leads.performed;
    return (await this.#takeFirst(leads.scenarios, deadline)) === true;
  }

  /** Runs the first scenario, to learn how it fails. */
  async start(scenario: Scenario): Promise<void> {
    const outcome = this.#takeLeads(
      scenario,
      await this.#evaluator.evaluate(scenario, extrasFor(scenario, this.#first)),
    );
    const { failure } = this.#first;
    if (!failsAlike(outcome, this.#first))
      throw new Error(
        `cannot shrink: repeating the run did not reproduce its failure: ${failure.kind}: ${failure.summary}`,
      );
    this.#first = { ...outcome, failure };
    this.#outcomes.set(digestOf(scenario), Promise.resolve(outcome));
    this.limit = countPerformed({ scenario, outcome });
    this.accept({ scenario, outcome });
  }

  /** Returns to the last scenario that has done no more than the given run. False if that is the current one. */
  stepBack(): boolean {
    const isAbove = this.#best !== this.#withinLimit;
    this.#best = this.#withinLimit;
    this.#hasSteppedBack ||= isAbove;
    return isAbove;
  }

  /** Reduces a run in steps to fewer steps and faults (steps.ts). It does nothing to any other run. */
  async dropSteps(): Promise<void> {
    const deadline = this.#begun + STEPS_SHARE * this.#options.budgetMs;
    while (await this.#takeFirst(this.#stepTries.get(this.state.outcome) ?? [], deadline)) this.#accepted++;
  }

  /** Lists the generated operations, and names the types of the late messages. */
  async spellOut(): Promise<void> {
    const { scenario, outcome } = this.state;
    const { late = [] } = scenario.settings;
    await this.fails(scenario);
    const { messageTypes } = outcome;
    if (messageTypes === undefined) return;
    const named = late.map((rule) => byName(rule, messageTypes));
    await this.fails(withLate(this.state.scenario, named));
  }

  /** Starts an evaluation ahead of time. */
  begin(scenario: Scenario): void {
    void this.#outcomeOf(scenario);
  }

  /**
   * Whether the scenario fails in the same way. Generated operations cannot be removed one by one, so they are then
   * written out, unless the failure does not show with such a list. It may still do so in a smaller run.
   */
  async fails(scenario: Scenario): Promise<boolean> {
    const outcome = await Promise.race([this.#outcomeOf(scenario), this.#aborted]);
    if (outcome === undefined || !failsAlike(outcome, this.#first) || this.#isLonger(scenario, outcome))
      return false;
    // A known failure may be one under the kind of fault that has replaced another.
    if (outcome.isKnown === true && this.state.outcome.isKnown !== true) return false;
    if (this.#hasSteppedBack && exceeds({ scenario, outcome }, this.limit)) return false;
    this.#accepted++;
    this.accept({ scenario, outcome });
    this.#options.progress?.(this.state);
    if (scenario.operations === undefined && outcome.recorded?.operations !== undefined)
      await this.fails(outcome.recorded);
    return true;
  }

  /**
   * Moves the final operations into the list, where passes can remove them, if the failing checker allows that. Returns
   * whether the smallest scenario still fails in the same way then.
   */
  async unroll(): Promise<boolean> {
    const { scenario, outcome } = this.state;
    const { workloads, checkers = [] } = this.#options.testbed.target;
    const all = [...checkers, ...(workloads.find(({ name }) => name === scenario.workload)?.checkers ?? [])];
    const { needsNoFinal, prefixClosed, online } = {
      ...all.find(({ name }) => name === this.#first.failure.kind),
    };
    // Without its node, a listed read would search for the leader, as the final reads do.
    const isAllowed =
      needsNoFinal === true || (namesNodes(scenario) && (prefixClosed ?? online !== undefined));
    const hasFinal = outcome.operations > (scenario.operations?.length ?? Infinity);
    if (!isAllowed || !hasFinal || scenario.progressLimitMs > 0 || plansRemoval(scenario)) return false;
    const { unrolled } = (await this.#evaluate(scenario, { unrolled: true })) ?? {};
    return unrolled !== undefined && this.fails(unrolled);
  }

  /**
   * Replaces the triggers of faults by the times at which they fired, which is easier to read, if the smallest scenario
   * still fails in the same way.
   */
  async time(): Promise<void> {
    if (this.aborted || this.#best?.scenario.faults.every(({ trigger }) => trigger === undefined) !== false)
      return;
    const { timed } = (await this.#evaluate(this.#best.scenario, { timed: true })) ?? {};
    if (timed !== undefined) await this.fails(timed);
  }

  /**
   * Drops the faults that the failure does not need, and returns whether each remaining one is proven necessary.
   * Shrinking alone does not prove that: it skips candidates without a verdict, and `time` changes the scenario later.
   */
  async prove(deadline: number): Promise<boolean> {
    let isProved = true;
    for (const without of withoutEach(this.state.scenario)) {
      const tries = [without, ...OTHER_SEEDS.map((seed) => ({ ...without, seed }))];
      const isTaken = await this.#takeFirst(tries, deadline);
      if (isTaken !== false) return isTaken === true && this.prove(deadline);
      // A try may have failed without the fault, and have been too large to take.
      const outcomes = await Promise.all(tries.map((one) => this.#outcomeOf(one)));
      isProved &&= this.#isGone(outcomes[0]) && !outcomes.some((one) => one && failsAlike(one, this.#first));
    }
    return isProved;
  }

  /** Waits for the evaluations under way. */
  async end(): Promise<void> {
    // A candidate that fails may start the evaluation of its recorded form.
    while (!this.aborted && this.#underWay.size > 0) await Promise.all(this.#underWay);
  }

  accept(failing: Evaluated): void {
    this.#best = failing;
    if (!exceeds(failing, this.limit)) this.#withinLimit = failing;
  }

  /** Takes the first of these that fails in the same way, and returns whether one does. Undefined if time is up. */
  async #takeFirst(scenarios: readonly Scenario[], deadline: number): Promise<boolean | undefined> {
    for (const [place, scenario] of scenarios.entries()) {
      if (this.aborted || this.now() >= deadline) return undefined;
      for (const next of scenarios.slice(place, place + this.#evaluator.width)) this.begin(next);
      const outcome = await Promise.race([this.#outcomeOf(scenario), this.#aborted]);
      if (outcome === undefined || !failsAlike(outcome, this.#first)) continue;
      if (exceeds({ scenario, outcome }, this.limit)) continue;
      this.accept({ scenario, outcome });
      return true;
    }
    return this.aborted ? undefined : false;
  }

  /** Whether a step that only tidies makes clients do more, as when final reads must wait for an election. */
  #isLonger(scenario: Scenario, { operations }: Outcome): boolean {
    const best = this.state;
    if (countPorted(scenario, best.scenario, this.#options.processes) > 0) return false;
    // A read at the right node must not give way to final reads that search for that node.
    const removesNothing = namesNodes(best.scenario)
      ? scenario.faults.length >= best.scenario.faults.length
      : stepsOf(scenario) >= stepsOf(best.scenario);
    return !this.isGenerated && removesNothing && operations > best.outcome.operations;
  }

  /** Whether the run was made as planned, and the check that had failed passed in it. */
  #isGone(outcome: Outcome | undefined): boolean {
    if (outcome === undefined || outcome.harnessFailed === true) return false;
    const { valid, thin = false, notPassed } = outcome;
    return notPassed === undefined ? valid === true || thin : !notPassed.includes(this.#first.failure.kind);
  }

  #outcomeOf(scenario: Scenario): Promise<Outcome | undefined> {
    return getOrInsert(this.#outcomes, digestOf(scenario), () =>
      this.#evaluate(scenario, extrasFor(scenario, this.#first)),
    );
  }

  /** All outcomes are kept, and their histories would fill the memory. */
  #takeLeads(scenario: Scenario, { evidence, ...outcome }: Outcome): Outcome {
    this.#leads.set(outcome, evidence && findLeads(scenario, evidence));
    if (evidence && scenario.steps) this.#stepTries.set(outcome, listStepTries(scenario, evidence));
    return outcome;
  }

  /** A scenario that cannot be run counts as one that does not fail. */
  #evaluate(scenario: Scenario, extras: Extras): Promise<Outcome | undefined> {
    const outcome = this.#evaluator.evaluate(scenario, extras).then(
      (result) => this.#takeLeads(scenario, result),
      () => undefined,
    );
    const over = outcome.then(() => {
      this.#underWay.delete(over);
      this.#tried++;
      if (this.#best !== undefined) this.#options.progress?.(this.state);
    });
    this.#underWay.add(over);
    return outcome;
  }
}
