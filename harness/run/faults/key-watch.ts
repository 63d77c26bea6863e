/**
 * Detects the failover of a system without a single leader, by the keys that a fault interrupts. A sharded system goes
 * on serving most keys when it loses a node, so one success at another node proves nothing. Its failover is over when
 * the keys that worked before the fault work again.
 *
 * pace.ts uses this file on real nodes. `RecentKeys` remembers which nodes have served which keys. At each fault, it
 * creates a `KeyWatch`, which follows those keys while the fault's *victims* are stopped or cut off. A *function* is
 * the `f` of an operation, such as `read`.
 */
import { getOrInsert } from '../../base/collections.ts';
import { canonical } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';

/** For each function, this many of the latest keys are remembered. Workloads rarely return to older keys. */
const RECENT_KEYS = 64;
/** A key must keep failing for this long to show a failover. */
const INTERRUPTION_MIN_NS = 400 * NANOS_PER_MS;
/** After a fault, the clients need this long to try their keys. Until then, a lack of failures proves nothing. */
const FIRST_TRIES_NS = 400 * NANOS_PER_MS;
/** A failing key that has not been tried for this long counts as abandoned by the clients. */
const ABANDONED_AFTER_NS = 1500 * NANOS_PER_MS;
/** A request that has been open for this long counts as hanging. */
const HANGING_AFTER_NS = 1500 * NANOS_PER_MS;

/**
 * The nodes that have served each key, by the key's canonical JSON. `undefined` is a node that the client did not name.
 */
type Servers = Map<string, Set<NodeId | undefined>>;

/** The attempts of one function on one key, from the fault until their first success. */
interface Attempts {
  readonly key: string;
  /** When the first attempt began. */
  readonly firstNs: number;
  /** When the latest failure ended. Equal to `firstNs` if no attempt has failed. */
  lastFailureNs: number;
  hasSucceeded: boolean;
}

export class RecentKeys {
  readonly #byFunction = new Map<string, Servers>();

  addSuccess({ f, key = null, node }: Operation): void {
    const recent = getOrInsert(this.#byFunction, f, (): Servers => new Map());
    getOrInsert(recent, canonical(key), () => new Set()).add(node);
    const [oldest] = recent.keys();
    if (recent.size > RECENT_KEYS) recent.delete(oldest);
  }

  /** Call when a fault has taken these nodes away. */
  watch(victims: readonly NodeId[], nowNs: number): KeyWatch {
    const servers: Servers = new Map();
    for (const recent of this.#byFunction.values())
      for (const [key, nodes] of recent) servers.set(key, nodes.union(servers.get(key) ?? new Set()));
    return new KeyWatch(servers, victims, nowNs);
  }
}

/** Follows whether the recent keys are served during one fault. */
export class KeyWatch {
  /** Whether a key has stopped working, and the other nodes have then served it. */
  hasFailedOver = false;
  readonly #servers: Servers;
  readonly #victims: ReadonlySet<NodeId | undefined>;
  readonly #sinceNs: number;
  /** The attempts at nodes other than the victims, by `toAttemptsId`. */
  readonly #attempts = new Map<string, Attempts>();
  /** The keys on which any function has succeeded since the fault, as canonical JSON. */
  readonly #servedKeys = new Set<string>();
  /** The invocations since the fault that have not ended, by their process. */
  readonly #openInvocations = new Map<Operation['process'], Operation>();
  /** How the requests to the victims have ended since the fault. */
  readonly #outcomesAtVictims = new Set<Operation['type']>();

  constructor(servers: Servers, victims: readonly NodeId[], sinceNs: number) {
    this.#servers = servers;
    this.#victims = new Set(victims);
    this.#sinceNs = sinceNs;
  }

  /** Takes each entry of a client, except for functions that a serving node may refuse. */
  add(entry: Operation): void {
    const { type, process, node } = entry;
    if (type === 'invoke') {
      this.#openInvocations.set(process, entry);
      return;
    }
    const invocation = this.#openInvocations.get(process);
    // An operation that began before the fault says nothing about the failover.
    if (invocation === undefined) return;
    this.#openInvocations.delete(process);
    if (this.#victims.has(node)) this.#outcomesAtVictims.add(type);
    else if (type === 'ok' || this.#mustSucceed(entry)) this.#addOutcome(entry, invocation.time);
  }

  /** Whether each recent key that the clients still ask for has been served without the victims. */
  areAllServed(nowNs: number): boolean {
    if (nowNs - this.#sinceNs < FIRST_TRIES_NS) return false;
    const isStillFailing = ({ hasSucceeded, lastFailureNs }: Attempts): boolean =>
      !hasSucceeded && nowNs - lastFailureNs <= ABANDONED_AFTER_NS;
    const awaitsFirstSuccess = (invocation: Operation): boolean =>
      this.#mustSucceed(invocation) && this.#attempts.get(toAttemptsId(invocation))?.hasSucceeded !== true;
    if (this.#attempts.values().some(isStillFailing)) return false;
    return !this.#openInvocations.values().some(awaitsFirstSuccess);
  }

  /** Whether some key has been tried since the fault, but has never succeeded. */
  get hasFailingKey(): boolean {
    return this.#attempts.values().some(({ key }) => !this.#servedKeys.has(key));
  }

  /** Whether requests to the victims have failed or hang, and none has succeeded since the fault. */
  haveVictimsStopped(nowNs: number): boolean {
    const hangsAtVictim = ({ node, time }: Operation): boolean =>
      this.#victims.has(node) && nowNs - time > HANGING_AFTER_NS;
    const wereAsked = this.#outcomesAtVictims.size > 0 || this.#openInvocations.values().some(hangsAtVictim);
    return wereAsked && !this.#outcomesAtVictims.has('ok');
  }

  /**
   * Whether the operation's node should serve its key. A node may always refuse the keys of other shards, so only the
   * node's own keys and the victims' keys count.
   */
  #mustSucceed({ key = null, node }: Operation): boolean {
    const servers = this.#servers.get(canonical(key));
    if (servers === undefined || this.#victims.has(node)) return false;
    return node === undefined || servers.has(node) || !servers.isDisjointFrom(this.#victims);
  }

  #addOutcome(entry: Operation, invokedNs: number): void {
    const { type, time } = entry;
    const key = canonical(entry.key ?? null);
    if (!this.#servers.has(key)) return;
    const create = (): Attempts => ({
      key,
      firstNs: invokedNs,
      lastFailureNs: invokedNs,
      hasSucceeded: false,
    });
    const attempts = getOrInsert(this.#attempts, toAttemptsId(entry), create);
    if (attempts.hasSucceeded) return;
    if (type !== 'ok') {
      attempts.lastFailureNs = time;
      return;
    }
    attempts.hasSucceeded = true;
    this.#servedKeys.add(key);
    // Only the time until the last failure counts. A busy machine causes slow successes without any failover.
    this.hasFailedOver ||= attempts.lastFailureNs - attempts.firstNs >= INTERRUPTION_MIN_NS;
  }
}

function toAttemptsId({ f, key = null }: Operation): string {
  return `${f} ${canonical(key)}`;
}
