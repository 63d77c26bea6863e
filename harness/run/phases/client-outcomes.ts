/**
 * Follows the outcomes of the clients' operations, so that recovery.ts can tell whether the system has stalled, and
 * whether it has recovered since its faults were healed.
 *
 * A *function* is the `f` of an operation, such as `read`. A *stall* is a long time in which clients try and nothing
 * succeeds, for one function or for all functions together (history/stalls.ts).
 */
import { getOrInsert } from '../../base/collections.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { isError, isRefusal } from '../../history/errors.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import { Stalls, type Streak } from '../../history/stalls.ts';

/** A function *mostly ends in errors* if it has this many errors in the run, and no more successes than errors. */
const MANY_ERRORS = 20;
/** Such a function is healthy again when it has succeeded `min` times since the healing, and `perError` per error. */
const SUCCESSES_NEEDED = { min: 20, perError: 2 };

/** The state of the system since its faults were healed. */
export type Health =
  /** No function is stalled. That includes the case that the clients have stopped trying. */
  | { readonly kind: 'recovered' }
  | { readonly kind: 'nothing-succeeds' }
  | { readonly kind: 'partly-stalled'; readonly stalledFunctions: readonly string[] };

interface Counts {
  ok: number;
  errors: number;
}

export class ClientOutcomes {
  readonly stalls: Stalls;
  /** How long failures must last to be a stall. */
  readonly #stallNs: number;
  /** The outcomes of the whole run, by function. */
  readonly #totals = new Map<string, Counts>();
  /** When the faults were last healed. Undefined before the first healing. */
  #healedNs: number | undefined;
  /** The outcomes of the operations that have begun since `#healedNs`, by function. */
  readonly #sinceHealing = new Map<string, Counts>();
  /** When each function was last invoked. */
  readonly #invokedNs = new Map<string, number>();
  /** When any function was last invoked. */
  #anyInvokedNs: number | undefined;
  /** The functions that have never succeeded, not even without faults. Their stalls are ignored. */
  readonly #hopeless = new Set<string>();
  #hasResponse = false;

  /** @param mayFail the workload's functions that even a healthy system may refuse */
  constructor(stallMs: number, mayFail: readonly string[] | undefined) {
    this.stalls = new Stalls(stallMs, mayFail);
    this.#stallNs = stallMs * NANOS_PER_MS;
  }

  /** Whether clients have sent requests, and the system has neither served nor refused any of them yet. */
  get awaitsFirstResponse(): boolean {
    return this.#anyInvokedNs !== undefined && !this.#hasResponse;
  }

  /** The functions of all operations that have completed. */
  get functions(): string[] {
    return [...this.#totals.keys()];
  }

  get hasFunctionWithoutSuccess(): boolean {
    return [...this.#totals.values()].some(({ ok }) => ok === 0);
  }

  get hasHopelessFunction(): boolean {
    return this.#hopeless.size > 0;
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    const invokedNs = this.stalls.add(entry);
    if (!isClient(entry)) return;
    // `Stalls.add` returns the time of the invocation only for a completion.
    if (invokedNs === undefined) this.#addInvocation(entry);
    else this.#addCompletion(entry, invokedNs);
  }

  #addInvocation({ f, time }: Operation): void {
    this.#invokedNs.set(f, time);
    this.#anyInvokedNs = time;
  }

  #addCompletion(completion: Operation, invokedNs: number): void {
    if (completion.type === 'ok' || isRefusal(completion)) this.#hasResponse = true;
    // A refusal that the application also gives without faults, such as "sold out", counts as a success.
    const isNormalRefusal = this.stalls.answers.has(completion);
    const outcome: Operation = isNormalRefusal ? { ...completion, type: 'ok' } : completion;
    countOutcome(this.#totals, outcome);
    if (this.#healedNs !== undefined && invokedNs >= this.#healedNs)
      countOutcome(this.#sinceHealing, outcome);
  }

  /** Call when the last active fault has been healed. Only the operations that begin later can show a recovery. */
  noteHealing(nowNs: number): void {
    this.#healedNs = nowNs;
    this.#sinceHealing.clear();
  }

  /** The current stalls of the functions that clients still invoke, except the hopeless functions. */
  listStalls(nowNs: number): Streak[] {
    // A stall without `f` is the stall of all functions together.
    return this.stalls.present.filter(({ f }) =>
      f === undefined ? this.#isRecent(this.#anyInvokedNs, nowNs) : this.#isExpected(f, nowNs),
    );
  }

  /**
   * Gives up on the stalled functions that have never succeeded. The run cannot pass with such a function, but it goes
   * on, because the other functions may still show a violation.
   */
  markHopelessFunctions(nowNs: number): void {
    for (const { f } of this.listStalls(nowNs))
      if (f !== undefined && this.#totals.get(f)?.ok === 0) this.#hopeless.add(f);
  }

  assessHealth(healedNs: number, nowNs: number): Health {
    const hasServed = [...this.#sinceHealing.values()].some(({ ok }) => ok > 0);
    if (hasServed) {
      const stalledFunctions = this.listStalls(nowNs).flatMap(({ f }) => f ?? []);
      return stalledFunctions.length > 0
        ? { kind: 'partly-stalled', stalledFunctions }
        : { kind: 'recovered' };
    }
    if (nowNs - healedNs < this.#stallNs) return { kind: 'nothing-succeeds' };
    // After the length of a stall, a lack of successes counts against the system only if clients try and fail.
    const areClientsFailing = this.#isRecent(this.#anyInvokedNs, nowNs) && this.stalls.open.length > 0;
    return { kind: areClientsFailing ? 'nothing-succeeds' : 'recovered' };
  }

  /** Whether a function looks damaged although it has not stalled. More operations may show whether it is. */
  hasSuspectFunction(nowNs: number): boolean {
    return [...this.#totals].some(([f, total]) => this.#isExpected(f, nowNs) && this.#looksDamaged(f, total));
  }

  #looksDamaged(f: string, total: Counts): boolean {
    const sinceHealing = this.#sinceHealing.get(f) ?? { ok: 0, errors: 0 };
    const keepsFailing = sinceHealing.ok === 0 && this.stalls.isFailing(f);
    if (total.ok === 0 || keepsFailing) return true;
    const mostlyEndsInErrors = total.errors >= Math.max(MANY_ERRORS, total.ok);
    const successesNeeded = Math.max(SUCCESSES_NEEDED.min, SUCCESSES_NEEDED.perError * sinceHealing.errors);
    return mostlyEndsInErrors && sinceHealing.ok < successesNeeded;
  }

  /** Whether a success of the function can be expected: clients still invoke it, and it is not hopeless. */
  #isExpected(f: string, nowNs: number): boolean {
    return this.#isRecent(this.#invokedNs.get(f), nowNs) && !this.#hopeless.has(f);
  }

  #isRecent(invokedNs: number | undefined, nowNs: number): boolean {
    return invokedNs !== undefined && nowNs - invokedNs < this.#stallNs;
  }
}

function countOutcome(countsByFunction: Map<string, Counts>, completion: Operation): void {
  const counts = getOrInsert(countsByFunction, completion.f, () => ({ ok: 0, errors: 0 }));
  if (completion.type === 'ok') counts.ok++;
  else if (isError(completion)) counts.errors++;
}
