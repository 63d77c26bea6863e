/**
 * Shows a failover by the keys that it interrupts. A sharded system goes on serving most keys when it loses a node, so
 * a success at another node proves nothing. Its failover is over when the keys that worked before the fault work again.
 */
import { getOrInsert } from '../../base/collections.ts';
import { canonical } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';

/** For each function, this many of the latest keys are remembered. Older keys are hardly asked for again. */
const RECENT_KEYS = 64;
/** A key that is served again sooner has needed no failover. The clients also need this long to try their keys. */
const INTERRUPTION_NS = 400 * NANOS_PER_MS;
/** The clients have given up on an operation that they have not tried for this long. */
const IDLE_NS = 1500 * NANOS_PER_MS;

/** The nodes that have served each key, by the key's canonical form. */
type Servers = Map<string, Set<NodeId | undefined>>;

/** The tries of one function on one key, from the fault to their first success. */
interface Tries {
  readonly key: string;
  readonly firstNs: number;
  /** The end of the latest failure. */
  lastNs: number;
  isServed: boolean;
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
  watch(victims: readonly NodeId[], nowNs: number): KeyService {
    const servers: Servers = new Map();
    for (const recent of this.#byFunction.values())
      for (const [key, nodes] of recent) servers.set(key, nodes.union(servers.get(key) ?? new Set()));
    return new KeyService(servers, victims, nowNs);
  }
}

/** The service of the recent keys during one fault. */
export class KeyService {
  /** Whether a key has stopped working, and the other nodes have then served it. */
  hasFailedOver = false;
  readonly #servers: Servers;
  readonly #victims: ReadonlySet<NodeId | undefined>;
  readonly #sinceNs: number;
  readonly #tries = new Map<string, Tries>();
  readonly #servedKeys = new Set<string>();
  /** The invocations since the fault that have not ended, by their process. */
  readonly #open = new Map<Operation['process'], Operation>();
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
      this.#open.set(process, entry);
      return;
    }
    const invokedNs = this.#open.get(process)?.time;
    if (invokedNs === undefined) return;
    this.#open.delete(process);
    if (this.#victims.has(node)) this.#outcomesAtVictims.add(type);
    else if (type === 'ok' || this.#isOwed(entry)) this.#addOutcome(entry, invokedNs);
  }

  /** Whether each recent key that the clients still ask for has been served without the victims. */
  isServed(nowNs: number): boolean {
    const isAwaited = (invocation: Operation): boolean =>
      this.#isOwed(invocation) && this.#tries.get(nameTries(invocation))?.isServed !== true;
    return (
      nowNs - this.#sinceNs >= INTERRUPTION_NS &&
      this.#tries.values().every(({ isServed, lastNs }) => isServed || nowNs - lastNs > IDLE_NS) &&
      !this.#open.values().some(isAwaited)
    );
  }

  /** Whether a key has only failed since the fault. */
  get hasFailingKey(): boolean {
    return this.#tries.values().some(({ key }) => !this.#servedKeys.has(key));
  }

  /** Whether requests to the victims have failed or hang, and none has succeeded since the fault. */
  haveVictimsStopped(nowNs: number): boolean {
    const wereAsked =
      this.#outcomesAtVictims.size > 0 ||
      this.#open.values().some(({ node, time }) => this.#victims.has(node) && nowNs - time > IDLE_NS);
    return wereAsked && !this.#outcomesAtVictims.has('ok');
  }

  /** A node may always refuse the keys of other shards, so only its own keys and those of a victim count. */
  #isOwed({ key = null, node }: Operation): boolean {
    const servers = this.#servers.get(canonical(key));
    if (servers === undefined || this.#victims.has(node)) return false;
    return node === undefined || servers.has(node) || !servers.isDisjointFrom(this.#victims);
  }

  #addOutcome(entry: Operation, invokedNs: number): void {
    const { type, time } = entry;
    const key = canonical(entry.key ?? null);
    if (!this.#servers.has(key)) return;
    const create = (): Tries => ({ key, firstNs: invokedNs, lastNs: invokedNs, isServed: false });
    const tries = getOrInsert(this.#tries, nameTries(entry), create);
    if (tries.isServed) return;
    if (type !== 'ok') {
      tries.lastNs = time;
      return;
    }
    tries.isServed = true;
    this.#servedKeys.add(key);
    // Only the time until the last failure counts. A busy machine causes slow successes without any failover.
    this.hasFailedOver ||= tries.lastNs - tries.firstNs >= INTERRUPTION_NS;
  }
}

function nameTries({ f, key = null }: Operation): string {
  return `${f} ${canonical(key)}`;
}
