/**
 * Finds a node that *serves*, which means that it acknowledges an update, after each fault of a simulated run in steps
 * (sparse-load.ts). The *victims* are the nodes that the fault has stopped or cut off. Each simulated operation costs
 * CPU time, so a wait sends only the few operations that would show what the fault has damaged:
 *
 * 1. It *polls* the other nodes with a read, one after another, until a node responds.
 * 2. That node gets reads of old keys, which would show lost data. From then on, its polls are updates.
 * 3. Once an update is acknowledged, the previously serving node and the victims get a read of the same key, which
 *    would show stale data.
 */
import { equal } from '../../../base/json.ts';
import { logBetween } from '../../../base/random.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Operation } from '../../../history/operation.ts';
import { isRead } from '../../../history/reads.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import type { KeyRequests } from './key-requests.ts';
import type { Key } from './key.ts';
import type { ServiceWait } from './load.ts';

/** The number of polls in the time of one failover. More polls notice a new leader sooner, but cost CPU time. */
const POLLS_PER_FAILOVER = 2.5;
/** After this many polls in one wait, the gaps between polls grow, so that a long outage costs few operations. */
const QUICK_POLLS = 6;
/** Each gap between two polls is multiplied by a random factor in this range. */
const POLL_JITTER = { low: 0.5, high: 1.5 };
/**
 * Every fourth poll of a node is a *blind update*, which is sent although no read has succeeded there. A read may fail
 * where an update would not: it may need more nodes, or a key that has been written.
 */
const BLIND_UPDATE_EVERY = 4;
/** In one wait, a node gets at most this many extra polls because it has synced a file. */
const SYNC_POLLS_MAX = 2;
/** The delay between a node's sync and its extra poll. */
const SYNC_POLL_DELAY_MS = { low: 0.5, high: 40 };

/** A node that may serve, during one wait. */
interface Candidate {
  readonly node: NodeId;
  /** Whether the node has responded, and so has been sent its reads of old keys. */
  hasResponded: boolean;
  /** When the open poll began. Undefined if no poll is open. */
  openPollNs: number | undefined;
  polls: number;
  /** The number of extra polls that syncs have caused. */
  syncPolls: number;
}

export class ServicePoller {
  /** The node that has acknowledged the latest poll. */
  servingNode: NodeId | undefined;
  readonly #run: LiveRun;
  readonly #requests: KeyRequests;
  /** The keys of the open updates that are polls. */
  readonly #polled = new Set<{ readonly node: NodeId; readonly key: Key }>();
  /** The latest wait, which may have ended. */
  #latest: { readonly wait: ServiceWait; readonly candidates: readonly Candidate[] } | undefined;

  constructor(run: LiveRun, requests: KeyRequests) {
    this.#run = run;
    this.#requests = requests;
  }

  isPoll(invoke: Operation): boolean {
    const isOnKey = ({ operations }: Key): boolean => equal(operations.key ?? null, invoke.key ?? null);
    return (
      !isRead(invoke) && this.#polled.values().some(({ node, key }) => node === invoke.node && isOnKey(key))
    );
  }

  /** Polls in the background until the wait has ended. */
  begin(wait: ServiceWait): void {
    const { victims, random } = wait;
    const spared = random.shuffle(this.#run.listClientNodes().filter((node) => !victims.includes(node)));
    const candidates = spared.map((node): Candidate => ({
      node,
      hasResponded: false,
      openPollNs: undefined,
      polls: 0,
      syncPolls: 0,
    }));
    for (const node of victims) this.#requests.keys.forgetReads(node);
    this.#latest = { wait, candidates };
    this.#run.spawn(this.#pollInTurn(wait, candidates));
  }

  /** A node that syncs a file may be taking over, so it gets an extra poll. */
  noteSync(node: NodeId): void {
    if (this.#latest === undefined) return;
    const { wait, candidates } = this.#latest;
    const candidate = candidates.find((spared) => spared.node === node);
    // The update of an open poll causes syncs too, and those do not mean that the node is taking over.
    const isUpdateOpen = candidates.some(
      ({ hasResponded, openPollNs }) => hasResponded && openPollNs !== undefined,
    );
    if (candidate === undefined || isUpdateOpen || candidate.syncPolls >= SYNC_POLLS_MAX) return;
    candidate.syncPolls++;
    const delay = this.#run.time.sleep(logBetween(wait.random, SYNC_POLL_DELAY_MS));
    this.#run.spawn(delay.then(() => this.#poll(candidate, wait)));
  }

  /** Polls one candidate after another until the wait ends. It does not wait for their responses. */
  async #pollInTurn(wait: ServiceWait, candidates: readonly Candidate[]): Promise<void> {
    const { random, ended, failoverMs, firstAsked } = wait;
    const order = candidates.toSorted(
      (a, b) => Number(b.node === firstAsked) - Number(a.node === firstAsked),
    );
    for (let polls = 0; !ended.aborted && order.length > 0; polls++) {
      this.#run.spawn(this.#poll(order[polls % order.length], wait));
      const gapMs = (failoverMs / POLLS_PER_FAILOVER) * Math.max(1, polls / QUICK_POLLS);
      await this.#run.time.sleep(random.between(POLL_JITTER.low, POLL_JITTER.high) * gapMs, ended);
    }
  }

  /** Tests whether the node serves: first with a read, and then with an update. */
  async #poll(candidate: Candidate, wait: ServiceWait): Promise<void> {
    const { node } = candidate;
    if (wait.ended.aborted || this.#awaitsResponse(candidate, wait)) return;
    candidate.openPollNs = this.#run.time.now();
    candidate.polls++;
    const isBlindUpdate = candidate.polls % BLIND_UPDATE_EVERY === 0;
    if (!candidate.hasResponded && !isBlindUpdate) {
      const hasRead = await this.#requests.read(node, this.#requests.keys.pickRecent(wait.random));
      if (hasRead) this.#onFirstResponse(candidate, wait);
    }
    const isServing = (candidate.hasResponded || isBlindUpdate) && (await this.#tryUpdate(node, wait));
    // If a blind update has ended the wait, the node has not had its reads of old keys yet.
    if (!candidate.hasResponded && isServing) this.#onFirstResponse(candidate, wait);
    candidate.openPollNs = undefined;
  }

  /** A poll that has been open for the time of a failover may hang forever, so it does not block the next poll. */
  #awaitsResponse({ openPollNs }: Candidate, { failoverMs }: ServiceWait): boolean {
    return openPollNs !== undefined && this.#run.time.now() - openPollNs < failoverMs * NANOS_PER_MS;
  }

  /** Sends the reads of old keys. */
  #onFirstResponse(candidate: Candidate, { random }: ServiceWait): void {
    candidate.hasResponded = true;
    for (const key of this.#requests.keys.pickUnreadAt(candidate.node, random))
      this.#run.spawn(this.#requests.read(candidate.node, key));
  }

  /** Sends an update, and returns whether a node other than a victim has acknowledged it. */
  async #tryUpdate(node: NodeId, wait: ServiceWait): Promise<boolean> {
    if (wait.ended.aborted) return false;
    const key = this.#requests.pickKeyToUpdate(node, wait.random);
    const poll = { node, key };
    this.#polled.add(poll);
    const success = await this.#requests.update(node, key, this.#run.service.mayFail);
    this.#polled.delete(poll);
    if (success === undefined) return false;
    // A client may have followed a redirect.
    const servingNode = success.node ?? node;
    if (wait.victims.includes(servingNode)) return false;
    const mayBeStale = (member: NodeId): boolean =>
      member !== servingNode && (member === this.servingNode || wait.victims.includes(member));
    for (const member of this.#run.listClientNodes().filter(mayBeStale))
      this.#run.spawn(this.#readIfAlive(member, key));
    this.servingNode = servingNode;
    return true;
  }

  /** A paused node counts as alive. It gets the read as it wakes up, before it has learned of the new leader. */
  async #readIfAlive(node: NodeId, key: Key): Promise<void> {
    if ((await this.#run.cluster.state(node)) !== 'down') await this.#requests.read(node, key);
  }
}
