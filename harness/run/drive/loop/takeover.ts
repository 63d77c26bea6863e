/**
 * Tells from the record of service whether the other nodes have taken over from a fault's victims, during one wait
 * (holds.ts). A sharded system goes on serving most keys when it loses a node, so one success at another node proves
 * nothing. Without a single leader, a failover is over only when the keys that worked before the fault work again.
 */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Operation } from '../../../history/operation.ts';
import type { ServiceRecord } from '../../../history/service/record.ts';
import { stallThresholdMs } from '../../../history/service/stalls.ts';
import { type Activity, type Call, type KeyTally, toKeyId } from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import type { FaultRecord } from '../../../store/results.ts';
import type { Takeover } from '../../script/script.ts';
import type { LiveRun } from '../live-run.ts';
import type { Load } from '../load.ts';

/** An operation is *common* if it has at least this share of all successes. A wait for a rarer one would be long. */
const COMMON_SHARE = 0.05;
/** A key must keep failing for this long to show a failover. The clients also need this long to try their keys. */
const INTERRUPTION_NS = 400 * NANOS_PER_MS;
/** A failing key counts as abandoned if no client has tried it for this long. A request this old counts as hanging. */
const SILENCE_NS = 1500 * NANOS_PER_MS;
/** The longest wait for some keys while other keys are served. Their shard may have no replica that could take over. */
const KEYS_LIMIT_MS = 30_000;
/** If the load cannot tell which operations are updates, this many successes most likely include an update. */
const SUCCESSES_WITH_UPDATE = 4;

interface Awaited {
  readonly event: Takeover;
  readonly victims: readonly NodeId[];
  /** The victim that was leading. Without one, the system only has to serve. */
  readonly leader: NodeId | undefined;
  /** The wait may last this long although the system serves, because an unseen failover may still be under way. */
  readonly patienceMs: number;
  readonly record: FaultRecord | undefined;
}

export interface TakeoverProgress {
  readonly isReached: boolean;
  /** Whether the wait should end. It may give up before the event, or go on after it to watch for a failover. */
  readonly isOver: boolean;
}

export class TakeoverWatch implements Disposable {
  /** The successes at the other nodes, and the failures there on keys that those nodes should serve. */
  readonly served: ServiceRecord & Disposable;
  readonly #atVictims: ServiceRecord & Disposable;
  readonly #run: LiveRun;
  readonly #awaited: Awaited;
  readonly #sinceNs: number;
  readonly #successesForUpdate: number;
  /** The successor of a single leader serves all keys, so the keys would show nothing more. */
  readonly #watchesKeys: boolean;

  constructor(run: LiveRun, load: Load, awaited: Awaited) {
    this.#run = run;
    this.#awaited = awaited;
    const recognisesUpdates = load.isPoll !== undefined;
    this.#successesForUpdate = recognisesUpdates ? 1 : SUCCESSES_WITH_UPDATE;
    this.#watchesKeys = !run.leaders.hasSeenLeader || run.leaders.hasManyLeaders;
    const showsTakeover = (invoke: Operation): boolean =>
      awaited.event !== 'update' || (load.isPoll?.(invoke) ?? true);
    this.#sinceNs = run.time.now();
    const isAtVictim = ({ completion }: Call): boolean => this.#isVictim(completion.node);
    this.#atVictims = run.service.openWindow(isAtVictim);
    this.served = run.service.openWindow((call) =>
      call.completion.type === 'ok'
        ? !isAtVictim(call) && showsTakeover(call.invoke)
        : this.#mustSucceed(call.completion),
    );
  }

  [Symbol.dispose](): void {
    this.served[Symbol.dispose]();
    this.#atVictims[Symbol.dispose]();
  }

  get waitedMs(): number {
    return (this.#run.time.now() - this.#sinceNs) / NANOS_PER_MS;
  }

  /** A node that has led since before the injection is not a successor. */
  get successor(): NodeId | undefined {
    const { victims, record } = this.#awaited;
    return this.#run.leaders.findSuccessor(victims, record?.start ?? this.#sinceNs);
  }

  /** If a node that already leads one shard takes over another shard, only a key that works again shows that. */
  get hasFailedOver(): boolean {
    if (this.#awaited.leader !== undefined && this.successor !== undefined) return true;
    if (!this.#watchesKeys) return false;
    return this.#listKeys().some(({ longestStreakNs }) => longestStreakNs >= INTERRUPTION_NS);
  }

  assess(): TakeoverProgress {
    const isReached = this.#hasEventCome;
    if (this.#awaited.event === 'update') return { isReached, isOver: isReached };
    return { isReached, isOver: isReached ? !this.#mayHideFailover : this.#hasGivenUpOnKeys };
  }

  get #hasEventCome(): boolean {
    const { event, leader } = this.#awaited;
    if (event === 'update') return this.served.total.successes >= this.#successesForUpdate;
    if (leader === undefined) return this.#isServing;
    return event === 'failover' ? this.#isServing && this.hasFailedOver : this.hasFailedOver;
  }

  get #isServing(): boolean {
    return this.#servesCommonOperations && (!this.#watchesKeys || this.#servesAllKeys);
  }

  get #hasGivenUpOnKeys(): boolean {
    const { leader } = this.#awaited;
    return leader === undefined && this.waitedMs >= KEYS_LIMIT_MS && this.#servesCommonOperations;
  }

  /**
   * Without a known leader, the system may only seem to serve: the clients may have abandoned the failing keys, or a
   * node that is cut off may still be serving its keys.
   */
  get #mayHideFailover(): boolean {
    const { patienceMs, record } = this.#awaited;
    if (this.#run.leaders.hasSeenLeader || this.waitedMs >= patienceMs) return false;
    // Only the victims of a partition are watched. A success "at" a dead node means that the client routes by key.
    return this.#hasFailingKey || (record?.family === 'partition' && !this.#haveVictimsStopped);
  }

  /** Whether each common operation has succeeded without the victims, or is no longer invoked by any client. */
  get #servesCommonOperations(): boolean {
    const { service, time, request } = this.#run;
    // With no interval, the threshold of a stall is just over the timeout of one operation.
    const inUseSinceNs = time.now() - stallThresholdMs({ ...request.plan, intervalMs: 0 }) * NANOS_PER_MS;
    const isAwaited = ({ f, successes, invokedNs }: Activity): boolean =>
      successes >= COMMON_SHARE * service.total.successes &&
      invokedNs >= inUseSinceNs &&
      !service.mayFail.includes(f);
    const hasSucceeded = ({ f, isRead }: Activity): boolean =>
      this.served.activities.some((other) => other.f === f && other.isRead === isRead && other.successes > 0);
    return this.served.total.successes > 0 && service.activities.filter(isAwaited).every(hasSucceeded);
  }

  /** Whether each known key that the clients still ask for has been served without the victims. */
  get #servesAllKeys(): boolean {
    const nowNs = this.#run.time.now();
    const isFailing = ({ successes, failing }: KeyTally): boolean =>
      successes === 0 && failing !== undefined && nowNs - failing.latest.completion.time <= SILENCE_NS;
    const awaitsFirstSuccess = (invoke: Operation): boolean =>
      this.#mustSucceed(invoke) &&
      !this.served.findActivity(invoke)?.keys.get(toKeyId(invoke.key))?.successes;
    if (nowNs - this.#sinceNs < INTERRUPTION_NS || this.#listKeys().some(isFailing)) return false;
    return !this.served.open.values().some(awaitsFirstSuccess);
  }

  /** Whether some key has been tried since the fault, but no operation on it has succeeded. */
  get #hasFailingKey(): boolean {
    const isServed = (key: Operation['key']): boolean =>
      this.served.listOnKey(key).some(({ successes }) => successes > 0);
    return this.#listKeys().some(
      ({ failing }) => failing !== undefined && !isServed(failing.latest.invoke.key),
    );
  }

  /** Whether requests to the victims have failed or hang, and none has succeeded since the fault. */
  get #haveVictimsStopped(): boolean {
    const { activities, open, total } = this.#atVictims;
    const hangs = ({ node, time }: Operation): boolean =>
      this.#isVictim(node) && this.#run.time.now() - time > SILENCE_NS;
    return total.successes === 0 && (activities.some(({ calls }) => calls > 0) || open.values().some(hangs));
  }

  #isVictim(node: NodeId | undefined): boolean {
    return node !== undefined && this.#awaited.victims.includes(node);
  }

  #listKeys(): IteratorObject<KeyTally> {
    return this.served.activities.values().flatMap(({ keys }) => keys.values());
  }

  /**
   * Whether the operation's node should serve its key now: that node or a victim has served the key before. A node may
   * always refuse the keys of other shards.
   */
  #mustSucceed({ f, key, node }: Operation): boolean {
    const { service } = this.#run;
    if (this.#isVictim(node) || service.mayFail.includes(f)) return false;
    const isOwner = (server: NodeId): boolean => server === node || this.#isVictim(server);
    return service.activities.some((activity) => {
      const tally = activity.keys.get(toKeyId(key));
      if (service.mayFail.includes(activity.f) || !tally?.successes) return false;
      if (node === undefined) return true;
      return tally.nodes.entries().some(([server, { served }]) => served && isOwner(server));
    });
  }
}
