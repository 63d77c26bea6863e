/**
 * Finds a node that serves after each fault of a simulated run in steps. Each simulated operation costs CPU time, so a
 * wait sends only the few operations that would show what the fault has damaged:
 *
 * 1. It polls the nodes other than the victims with a read, one after another, until a node responds.
 * 2. That node gets reads of old keys, which would show lost data. From then on, its polls are updates.
 * 3. Once an update is acknowledged, the previously serving node and the victims get a read of the same key, which
 *    would show stale data.
 */
import { equal } from '../../base/json.ts';
import { logBetween } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import { isRead } from '../../history/reads.ts';
import type { NodeId } from '../../node/program.ts';
import type { LiveRun } from '../../run/drive/live-run.ts';
import type { Key } from './key.ts';
import type { Keys } from './keys.ts';
import type { ServiceWait } from '../../run/drive/load.ts';

/** Once a wait has lasted for this many failovers, the gaps between polls grow, so that a long outage stays cheap. */
const QUICK_FAILOVERS = 2.4;
const POLL_JITTER = { low: 0.5, high: 1.5 };
/**
 * Every fourth poll of a node is a *blind update*, which is sent although no read has succeeded there. A read may fail
 * where an update would not: it may need more nodes, or a key that has been written.
 */
const BLIND_UPDATE_EVERY = 4;
/** A node that begins to serve gets reads of this many of the latest keys that it has not returned yet. */
const LATEST_READS = 3;
/** After a fault has hit a node, the node must return this many of the latest keys again. */
const REREAD_KEYS = 4;

interface Candidate {
  readonly node: NodeId;
  /** Whether the node has responded, and so has been sent its reads of old keys. */
  hasResponded: boolean;
  /** When the open poll began. Undefined if no poll is open. */
  openPollNs?: number | undefined;
  polls: number;
  syncPolls: number;
}

export class ServicePoller {
  servingNode: NodeId | undefined;
  readonly #run: LiveRun;
  readonly #keys: Keys;
  readonly #newKeyShare: number;
  readonly #openUpdates = new Set<{ readonly node: NodeId; readonly key: Key }>();
  #currentWait: { readonly wait: ServiceWait; readonly candidates: readonly Candidate[] } | undefined;

  constructor(run: LiveRun, keys: Keys, newKeyShare: number) {
    this.#run = run;
    this.#keys = keys;
    this.#newKeyShare = newKeyShare;
  }

  isPoll(invoke: Operation): boolean {
    if (isRead(invoke)) return false;
    const isOnKey = ({ operations }: Key): boolean => equal(operations.key ?? null, invoke.key ?? null);
    return this.#openUpdates.values().some(({ node, key }) => node === invoke.node && isOnKey(key));
  }

  begin(wait: ServiceWait): void {
    const { victims, random, firstAsked } = wait;
    const candidates = random
      .shuffle(this.#run.listClientNodes().filter((node) => !victims.includes(node)))
      .toSorted((a, b) => Number(b === firstAsked) - Number(a === firstAsked))
      .map((node): Candidate => ({ node, hasResponded: false, polls: 0, syncPolls: 0 }));
    this.#keys.forgetReads(victims, REREAD_KEYS);
    this.#currentWait = { wait, candidates };
    this.#run.spawn(this.#pollInTurn(wait, candidates));
  }

  /** A node that syncs a file may be taking over, so it gets an extra poll. */
  noteSync(node: NodeId): void {
    if (this.#currentWait === undefined) return;
    const { wait, candidates } = this.#currentWait;
    const candidate = candidates.find((spared) => spared.node === node);
    // The update of an open poll causes syncs too, and those do not mean that the node is taking over.
    const responsive = candidates.filter(({ hasResponded }) => hasResponded);
    const isUpdateOpen = responsive.some(({ openPollNs }) => openPollNs !== undefined);
    const { max, delayMs } = this.#run.pacing.syncPolls;
    if (candidate === undefined || isUpdateOpen || candidate.syncPolls >= max) return;
    candidate.syncPolls++;
    const delay = this.#run.time.sleep(logBetween(wait.random, delayMs));
    this.#run.spawn(delay.then(() => this.#poll(candidate, wait)));
  }

  async #pollInTurn(wait: ServiceWait, candidates: readonly Candidate[]): Promise<void> {
    const { random, ended, failoverMs } = wait;
    const { pollsPerFailover } = this.#run.pacing;
    for (let polls = 0; !ended.aborted && candidates.length > 0; polls++) {
      this.#run.spawn(this.#poll(candidates[polls % candidates.length], wait));
      const slowdown = Math.max(1, polls / (QUICK_FAILOVERS * pollsPerFailover));
      const gapMs = (failoverMs / pollsPerFailover) * slowdown;
      await this.#run.time.sleep(random.between(POLL_JITTER.low, POLL_JITTER.high) * gapMs, ended);
    }
  }

  async #poll(candidate: Candidate, wait: ServiceWait): Promise<void> {
    const { node } = candidate;
    if (wait.ended.aborted || this.#awaitsResponse(candidate, wait)) return;
    candidate.openPollNs = this.#run.time.now();
    candidate.polls++;
    const isBlindUpdate = candidate.polls % BLIND_UPDATE_EVERY === 0;
    if (!candidate.hasResponded && !isBlindUpdate) {
      const completion = await this.#keys.read(node, this.#keys.pickRecent(wait.random));
      if (completion?.type === 'ok') this.#readOldKeysOnce(candidate, wait);
    }
    if (candidate.hasResponded || isBlindUpdate) {
      const isServing = await this.#tryUpdate(node, wait);
      // If a blind update has ended the wait, the node has not had its reads of old keys yet.
      if (isServing) this.#readOldKeysOnce(candidate, wait);
    }
    candidate.openPollNs = undefined;
  }

  /** A poll that has been open for the time of a failover may hang forever, so it does not block the next poll. */
  #awaitsResponse({ openPollNs }: Candidate, { failoverMs }: ServiceWait): boolean {
    return openPollNs !== undefined && this.#run.time.now() - openPollNs < failoverMs * NANOS_PER_MS;
  }

  /** Reads the latest keys that the node has not returned since their update, and one older such key at random. */
  #readOldKeysOnce(candidate: Candidate, { random }: ServiceWait): void {
    if (candidate.hasResponded) return;
    candidate.hasResponded = true;
    const older = this.#keys.updated.filter(({ readAt }) => !readAt.has(candidate.node));
    const keys = older.splice(-LATEST_READS);
    if (older.length > 0) keys.push(random.pick(older));
    for (const key of keys) this.#run.spawn(this.#keys.read(candidate.node, key));
  }

  /** Sends an update, and returns whether a node other than a victim has acknowledged it. */
  async #tryUpdate(node: NodeId, wait: ServiceWait): Promise<boolean> {
    if (wait.ended.aborted) return false;
    const key = this.#keys.pickToUpdate(node, this.#newKeyShare, wait.random);
    const poll = { node, key };
    this.#openUpdates.add(poll);
    const completion = await this.#keys.update(node, key, this.#run.service.mayFail);
    this.#openUpdates.delete(poll);
    if (completion?.type !== 'ok') return false;
    // A client may have followed a redirect.
    const servingNode = completion.node ?? node;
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
    if ((await this.#run.cluster.state(node)) !== 'down') await this.#keys.read(node, key);
  }
}
