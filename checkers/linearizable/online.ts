/**
 * Checks a history while it grows. A frontier follows each key (frontier/live-frontier.ts), so memory holds the open
 * calls and not the history. The first return that no order gets past is reported as soon as it is certain.
 *
 * A search must know a call's answer when the call begins. So entries wait until all earlier calls on their key have
 * ended. The verdict lags behind the test by the duration of its slowest call.
 *
 * A violation found here is certain, but some may be overlooked: a key with too many possibilities is not followed
 * further. So the whole history is checked after the run in any case. Idle keys are suspended, which takes a hundredth
 * of the memory.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import { getOrInsert } from '../../harness/base/collections.ts';
import type { OnlineCheck, Violation } from '../../harness/history/checker.ts';
import { isClient, type Operation } from '../../harness/history/operation.ts';
import { Refusals } from '../common/refusals.ts';
import { guarded } from '../models/guard.ts';
import { isBuiltIn } from '../models/index.ts';
import type { ModelOperation } from '../models/operation.ts';
import { LiveFrontier, type SuspendedFrontier } from './frontier/live-frontier.ts';
import { modelOfKey, type StartedModel } from './split.ts';

/** A call whose outcome is unknown, or whose return the frontier has not processed yet. */
interface PendingCall {
  readonly number: number;
  readonly operation: ModelOperation;
  outcome: 'open' | 'ok' | 'fail' | 'info';
  result: Json | undefined;
  /** Index of the completion, once the call has ended. */
  returned: number;
}

type ClientEntry = Operation & { readonly process: number };

/** An entry that waits for earlier calls on its key. */
interface Waiting {
  readonly call: PendingCall;
  readonly isReturn: boolean;
}

/** Largest number of keys with an active frontier. The others are suspended. */
const ACTIVE_MAX = 256;

class LiveKey {
  readonly key: Json | undefined;
  readonly #model: StartedModel;
  #frontier: LiveFrontier | undefined;
  #suspended: SuspendedFrontier | undefined;
  #waiting: Waiting[] = [];
  /** The index of the first entry of `#waiting` that is not processed yet. */
  #next = 0;

  constructor(key: Json | undefined, model: StartedModel) {
    this.key = key;
    this.#model = model;
  }

  get isExact(): boolean {
    return this.#frontier?.isExact ?? this.#suspended?.isExact ?? true;
  }

  wait(entry: Waiting): void {
    this.#waiting.push(entry);
  }

  /** Replaces the frontier by its much smaller saved form. False if the key has waiting entries or open calls. */
  suspend(): boolean {
    if (this.#waiting.length > 0) return false;
    if (this.#frontier === undefined) return true;
    this.#suspended = this.#frontier.suspend();
    if (this.#suspended === undefined) return false;
    this.#frontier = undefined;
    return true;
  }

  /**
   * Processes the entries that need not wait any longer. Returns the index of the return that no order gets past,
   * if there is one.
   */
  proceed(): number | undefined {
    while (this.#next < this.#waiting.length) {
      const { call, isReturn } = this.#waiting[this.#next];
      if (call.outcome === 'open') break;
      this.#next++;
      this.#frontier ??= new LiveFrontier(modelOfKey(this.#model, this.key), this.#suspended);
      if (isReturn) this.#frontier.return(call.number);
      else invoke(this.#frontier, call);
      if (this.#frontier.state === 'impossible') return call.returned;
    }
    this.#dropProcessed();
    return undefined;
  }

  /** Drops the processed entries once they are the majority, so that the copying takes linear time in total. */
  #dropProcessed(): void {
    if (2 * this.#next <= this.#waiting.length) return;
    this.#waiting = this.#waiting.slice(this.#next);
    this.#next = 0;
  }
}

/** A call that failed had no effect, so the frontier never sees it. */
function invoke(frontier: LiveFrontier, { number, operation, outcome, result, returned }: PendingCall): void {
  if (outcome === 'ok') frontier.invoke(number, { ...operation, result }, returned);
  if (outcome === 'info') frontier.invokeCrashed(operation);
}

export interface OnlineOptions extends StartedModel {
  /** False: keys are not independent. Default true. */
  readonly split?: boolean;
}

/** Checks linearizability of a growing history. Throws a ModelError if the model is at fault. */
export class OnlineLinearizability implements OnlineCheck {
  readonly #options: OnlineOptions;
  readonly #keys = new Map<string, LiveKey>();
  /** Keys that may have an active frontier, the least recently used first. */
  readonly #active = new Set<LiveKey>();
  /** The open call of each process, with its key. */
  readonly #open = new Map<number, { readonly call: PendingCall; readonly key: LiveKey }>();
  /** For built-in models, marks the calls that the system refused as failed. */
  readonly #refusals: Refusals | undefined;
  #callCount = 0;

  constructor(options: OnlineOptions) {
    this.#options = options;
    if (isBuiltIn(options.model)) this.#refusals = new Refusals();
    guarded(options.model, 'init', undefined, () => options.model.init(options.init));
  }

  add(given: Operation): Violation | undefined {
    const entry = this.#refusals?.mark(given) ?? given;
    if (!isClient(entry)) return undefined;
    if (entry.type !== 'invoke') return this.#complete(entry);
    this.#invoke(entry);
    return undefined;
  }

  finish(): Violation | undefined {
    for (const { call, key } of this.#open.values()) {
      call.outcome = 'info';
      const violation = this.#proceed(key);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  /** False if a violation may have been overlooked because there were too many possibilities to follow. */
  get isExact(): boolean {
    return [...this.#keys.values()].every((key) => key.isExact);
  }

  #invoke({ f, value, key, process }: ClientEntry): void {
    const live = this.#activateKey(key);
    const operation = { f, argument: value, result: undefined, ...(key === undefined ? {} : { key }) };
    const call: PendingCall = {
      number: this.#callCount++,
      operation,
      outcome: 'open',
      result: undefined,
      returned: 0,
    };
    live.wait({ call, isReturn: false });
    this.#open.set(process, { call, key: live });
  }

  #complete({ type, value, index, process }: ClientEntry): Violation | undefined {
    const open = this.#open.get(process);
    if (open === undefined || type === 'invoke') return undefined;
    this.#open.delete(process);
    const { call, key } = open;
    call.outcome = type;
    call.returned = index;
    call.result = type === 'ok' ? value : undefined;
    if (type === 'ok') key.wait({ call, isReturn: true });
    return this.#proceed(key);
  }

  #proceed(live: LiveKey): Violation | undefined {
    const index = live.proceed();
    if (index === undefined) return undefined;
    return { index, ...(live.key === undefined ? {} : { key: live.key }) };
  }

  #activateKey(key: Json | undefined): LiveKey {
    const partKey = this.#options.split === false ? undefined : key;
    const name = partKey === undefined ? '' : canonical(partKey);
    const live = getOrInsert(this.#keys, name, () => new LiveKey(partKey, this.#options));
    // Deleting and adding moves the key to the end of the set.
    this.#active.delete(live);
    this.#active.add(live);
    if (this.#active.size > ACTIVE_MAX) this.#suspendOne();
    return live;
  }

  /** Suspends the least recently used key. A busy key is tried again later. */
  #suspendOne(): void {
    const [oldest] = this.#active;
    this.#active.delete(oldest);
    const isSuspended = oldest.suspend();
    if (!isSuspended) this.#active.add(oldest);
  }
}
