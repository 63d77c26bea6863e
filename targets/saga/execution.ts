/**
 * Runs one saga by its plan: the paper's saga execution component (Garcia-Molina and Salem, "Sagas").
 *
 * - If a transaction is refused or takes too long, the saga goes back: everything that may have been done is
 *   compensated, in reverse order (section 4).
 * - After a crash the saga continues where it was. Each log record is a save-point: the same code runs again from the
 *   start of the plan, takes the outcome of each step from the log, and so makes the same decisions, on the way forward
 *   and back (section 5).
 * - After the pivot there is no way back, and each step is retried until it is done (section 5). The pivot itself may
 *   be refused, but is never abandoned: only its answer tells which way the saga must go.
 * - A part that fails can have alternatives, as in recovery blocks (section 6).
 * - Parallel parts are compensated in parallel, and before everything that came before them (section 8).
 */
import { isTransaction, partsOf, transactionsOf } from '../../checkers/commit/saga/plan.ts';
import { received, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import type { Header, SagaName } from './messages.ts';
import { stepsAfterPivot, type SagaPlan, type Step } from './request.ts';
import type { OpenSaga, Outcome, SagaLog } from './saga-log.ts';
import { persist, TIMEOUT_MS, type SagaStep, type StepCall, type Task } from './steps.ts';

/** The further fields that the built-in ledger steps need for their messages. */
export interface InnerCall extends StepCall {
  readonly step: Step;
  readonly header: Header;
  readonly isolated: boolean;
  /** True for a step after the pivot, which must not be refused. */
  readonly sure: boolean;
  readonly limitMs: number;
  /** Reports the Lamport time of an answer. */
  readonly saw: (clock: number) => void;
}

/** The functions that a plan's steps name with `at`. */
export interface Participants {
  readonly steps: ReadonlyMap<string, SagaStep<InnerCall>>;
  /** True if the functions enforce their own `timeoutMs`. steps.ts still enforces a timeout that a plan sets. */
  readonly keepsTime?: true;
  /** Ends the semantic locks of an isolated saga at one participant. */
  readonly unlock?: (at: string, saga: SagaName) => Promise<unknown>;
}

export interface Dependencies {
  readonly context: NodeContext;
  readonly log: SagaLog;
  readonly participants: Participants;
}

/** A search sometimes gives a step a timeout this short, so that the saga abandons it while its messages travel. */
const SHORT_TIMEOUT_MS_MAX = 20;
/**
 * Short timeouts occur only in every second period of this length. An abandoned step fails its whole saga, and the
 * saga's locks fail others. So without patient periods, a healthy cluster might complete no saga.
 */
const PERIOD_MS = 3000;

/** The reason why a part of a plan failed. Undefined if it is done. */
type Failure = string | undefined;

export class Execution {
  readonly #deps: Dependencies;
  readonly #saga: OpenSaga;
  readonly #name: SagaName;
  readonly #stepsAfterPivot: ReadonlySet<string>;
  /** The Lamport time of the latest entry that this saga has caused. */
  #clock: number;

  constructor(deps: Dependencies, saga: OpenSaga) {
    this.#deps = deps;
    this.#saga = saga;
    this.#name = { saga: saga.request.id, origin: deps.context.id, number: saga.number };
    this.#stepsAfterPivot = stepsAfterPivot(saga.request.plan);
    this.#clock = Math.max(0, ...[...saga.steps.values()].map(({ clock }) => clock));
  }

  async run(): Promise<Outcome> {
    const { plan, isolated } = this.#saga.request;
    const { steps } = this.#saga;
    const hasCompensated = steps.values().some((state) => state.isCompensated === true);
    sometimes(hasCompensated, 'a saga goes on after a restart, with a compensation behind it');
    const why = await this.#perform(plan);
    if (why !== undefined) await this.#compensate(plan, why);
    // All outcomes must be durable first. Otherwise, after a crash, the saga could still abandon a step.
    await this.#deps.log.durable();
    for (const [step, state] of steps) {
      const mayHaveEffect = state.is !== 'refused' && state.isCompensated !== true;
      const hasSucceeded = state.is === 'done' && why === undefined;
      always(!mayHaveEffect || hasSucceeded, 'only a saga that is done leaves effects', { step });
      always(this.#deps.log.isStored(state), 'all outcomes are on disk before a saga ends', { step });
    }
    if (isolated) await this.#unlock();
    const outcome = why === undefined ? { results: this.#results() } : { why };
    this.#deps.log.end(this.#saga, outcome);
    return outcome;
  }

  protected backwards(parts: readonly SagaPlan[]): readonly SagaPlan[] {
    return parts.toReversed();
  }

  /** Whether the saga may go back without the step's answer. */
  protected mayAbandon({ step, pivot }: Step): boolean {
    return pivot !== true && !this.#stepsAfterPivot.has(step);
  }

  async #perform(plan: SagaPlan): Promise<Failure> {
    if (isTransaction(plan)) return this.#runStep(plan);
    if ('parallel' in plan) {
      const failures = await Promise.all(plan.parallel.map((part) => this.#perform(part)));
      return failures.find((why) => why !== undefined);
    }
    if ('sequence' in plan) {
      for (const part of plan.sequence) {
        const why = await this.#perform(part);
        if (why !== undefined) return why;
      }
      return undefined;
    }
    let why: Failure;
    for (const part of plan.first) {
      why = await this.#perform(part);
      if (why === undefined) return undefined;
      await this.#compensate(part, why);
    }
    return why;
  }

  async #compensate(plan: SagaPlan, why: string): Promise<void> {
    if (isTransaction(plan)) await this.#undoStep(plan, why);
    else if ('parallel' in plan) {
      await Promise.all(plan.parallel.map((part) => this.#compensate(part, why)));
    } else for (const part of this.backwards(partsOf(plan))) await this.#compensate(part, why);
  }

  async #runStep(step: Step): Promise<Failure> {
    const { log, context } = this.#deps;
    const known = this.#saga.steps.get(step.step);
    if (known?.is === 'done') return undefined;
    if (known !== undefined && known.is !== 'begun') return known.why;
    if (known === undefined) log.note(this.#saga, step.step, { is: 'begun', clock: this.#clock });
    const functions = this.#functionsOf(step);
    const createCall = this.#prepareCall(step);
    await log.durable();
    context.failPoint('step-logged');
    const task = this.#taskOf(step);
    const start = context.clock.monotonic();
    const mayAbandon = this.mayAbandon(step);
    const isPatient = Math.floor(start / PERIOD_MS) % 2 === 1;
    const givesUpEarly = mayAbandon && task.keepsTime && !isPatient && rarely('give up on a step early');
    const ending = await persist(context, {
      ...task,
      ...(givesUpEarly && { timeoutMs: context.random.between(1, SHORT_TIMEOUT_MS_MAX) }),
      mayAbandon,
      mayRefuse: !this.#stepsAfterPivot.has(step.step),
      attempt: (...attempt) => functions.run(received(step.input ?? null), createCall(...attempt)),
    });
    if (step.pivot === true && context.clock.monotonic() - start >= task.timeoutMs)
      context.log.info('late-pivot', task.about);
    context.failPoint('step-answered');
    log.note(this.#saga, step.step, { ...ending, clock: this.#clock });
    return ending.is === 'done' ? undefined : ending.why;
  }

  /** Undoes the step if it was done or may have been done. */
  async #undoStep(step: Step, why: string): Promise<void> {
    const { log, context } = this.#deps;
    const known = this.#saga.steps.get(step.step);
    if (known === undefined || known.is === 'refused' || known.isCompensated === true) return;
    const functions = this.#functionsOf(step);
    const createCall = this.#prepareCall(step);
    const isBeforePivot = step.pivot !== true && !this.#stepsAfterPivot.has(step.step);
    always(isBeforePivot, 'nothing from the pivot on is compensated');
    sometimes(known.is === 'abandoned' && this.#saga.request.isolated, 'an isolated saga abandons a step');
    // The failure must be durable first, so that after a crash the saga goes back again from the same step.
    await log.durable();
    await persist(context, {
      ...this.#taskOf(step),
      mayAbandon: false,
      mayRefuse: false,
      async attempt(...attempt) {
        const result = known.result === undefined ? undefined : received(known.result);
        await functions.compensate?.(received(step.input ?? null), result, {
          ...createCall(...attempt),
          why,
        });
      },
    });
    context.failPoint('step-undone');
    log.note(this.#saga, step.step, { ...known, isCompensated: true, clock: this.#clock });
  }

  #taskOf(step: Step): Pick<Task, 'about' | 'timeoutMs' | 'keepsTime'> {
    return {
      about: { saga: this.#name.saga, step: step.step, at: step.at },
      timeoutMs: step.timeoutMs ?? this.#functionsOf(step).timeoutMs ?? TIMEOUT_MS,
      keepsTime: this.#deps.participants.keepsTime === true && step.timeoutMs === undefined,
    };
  }

  #functionsOf({ at }: Step): SagaStep<InnerCall> {
    const functions = this.#deps.participants.steps.get(at);
    if (functions !== undefined) return functions;
    throw new Error(`a plan with the unknown step "${at}" was admitted`);
  }

  /** Returns a factory for each attempt's argument. Call it before waiting for the log, so that the data is durable. */
  #prepareCall(step: Step): (signal: AbortSignal, limitMs: number) => InnerCall {
    const { saga, number } = this.#name;
    const { log } = this.#deps;
    const state = this.#saga.steps.get(step.step);
    const results = this.#results();
    const call = {
      key: `${number}/${saga}/${step.step}`,
      saga,
      step,
      header: { ...this.#name, horizon: log.horizon, clock: this.#clock },
      isolated: this.#saga.request.isolated,
      sure: this.#stepsAfterPivot.has(step.step),
      saw: (clock: number) => void (this.#clock = Math.max(this.#clock, clock)),
    };
    return (signal, limitMs) => {
      const isLogged = state !== undefined && log.isStored(state) && log.mayTell(number, call.header.horizon);
      always(isLogged, 'a step is on disk before it is asked for or undone', { saga, step: step.step });
      return { ...call, results: received(results) as JsonObject, signal, limitMs };
    };
  }

  async #unlock(): Promise<void> {
    const { request, steps } = this.#saga;
    const asked = transactionsOf(request.plan).filter(({ step }) => steps.has(step));
    const services = new Set(asked.map(({ at }) => at));
    await Promise.all([...services].flatMap((at) => this.#deps.participants.unlock?.(at, this.#name) ?? []));
  }

  #results(): JsonObject {
    const done = [...this.#saga.steps].filter(([, state]) => state.is === 'done' && !state.isCompensated);
    return Object.fromEntries(done.map(([step, { result = null }]) => [step, result]));
  }
}
