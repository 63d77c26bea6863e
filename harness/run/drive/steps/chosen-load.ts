/**
 * The clients' operations in a simulated run in steps (loop.ts), if the workload lets the loop choose them. A *step* is
 * a fault and a wait until some node *serves*, which means that the node acknowledges an update. Each simulated
 * operation costs CPU time, so this load sends only the few operations that would show what the fault has damaged:
 *
 * 1. It polls the nodes that the fault spares, one after another, until a node responds to a read.
 * 2. That node gets reads of old keys, which would show lost data, and then an update.
 * 3. Once the update is acknowledged, the previously serving node and the fault's victims get a read of the same key,
 *    which would show stale data.
 */
import { type Random, logBetween } from '../../../base/random.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import type { Operation } from '../../../history/operation.ts';
import { MAY_FAIL } from '../../../history/stalls.ts';
import type { StepSettings } from '../../../store/step-settings.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import { StepClients } from './clients.ts';
import type { Dispatcher } from './dispatcher.ts';
import { type Key, Keys } from './keys.ts';
import type { Load, ServiceWait } from './load.ts';

/**
 * The operations that run while no fault is active, before the first step and after the last. Each follower gets
 * `rounds` updates and a read, which is enough for the refusals that reveal a leader (faults/inferred-leader.ts). The
 * serving node gets `updates` updates for each key, so that an operation that depends on an earlier update, such as a
 * `cas`, can succeed too.
 */
const EXERCISE = { rounds: 4, updates: 4 };
/** The number of polls in the time of one failover. More polls notice a new leader sooner, but cost CPU time. */
const POLLS_PER_FAILOVER = 2.5;
/** After this many polls in one wait, the gaps between polls grow, so that a long outage costs few operations. */
const QUICK_POLLS = 6;
/** Each gap between two polls is multiplied by a random factor in this range. */
const POLL_JITTER = { low: 0.5, high: 1.5 };
/** Every fourth poll of a node is an update even if its reads fail: a read may need more nodes, or a written key. */
const BLIND_UPDATE_EVERY = 4;
/** In one wait, a node gets at most this many extra polls because it has synced a file. */
const SYNC_POLLS_MAX = 2;
/** The delay of the read that follows an update before a fault, and of the poll that follows a sync. */
const BRIEF_WAIT_MS = { low: 0.5, high: 40 };
/** A *burst* is a series of concurrent operations on one key: their number, their mean gap, and the share of reads. */
const BURST = { operations: { low: 3, high: 16 }, gapMs: { low: 0.1, high: 10 }, readShare: 0.3 };
/** The chance of each choice whose two alternatives show different bugs, such as whether a burst goes to one node. */
const EVEN_CHANCE = 0.5;

/** The state of a node that may serve, during one wait. */
interface Candidate {
  /** Whether the node has responded, and so has been sent its reads of old keys. */
  hasResponded: boolean;
  /** When the open poll began. Undefined if no poll is open. */
  polledNs?: number | undefined;
  polls: number;
  /** The number of syncs that have asked for an extra poll. */
  syncPolls: number;
}

export class ChosenLoad implements Load {
  readonly generator: Dispatcher;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #keys: Keys;
  readonly #clients: StepClients;
  /** The operations, by their `f`, that even a healthy node may refuse, such as `cas`. */
  readonly #mayFail: readonly string[];
  /** The node that has served last. */
  #servingNode: NodeId | undefined;
  #currentWait: { readonly wait: ServiceWait; readonly candidates: Map<NodeId, Candidate> } | undefined;

  constructor(
    run: LiveRun,
    settings: StepSettings,
    dispatcher: Dispatcher,
    operationsOnKey: (index: number) => KeyOperations,
  ) {
    this.generator = dispatcher;
    this.#run = run;
    this.#settings = settings;
    this.#keys = new Keys(operationsOnKey);
    this.#clients = new StepClients(run, dispatcher);
    this.#mayFail = [...MAY_FAIL, ...(run.request.workload.mayFail ?? [])];
  }

  /** The followers get requests too, because the audit expects of each node only what that node has served before. */
  async exercise(servingNode: NodeId): Promise<void> {
    const otherNodes = this.#run.listClientNodes().filter((node) => node !== servingNode);
    const key = this.#keys.pickNew();
    for (let round = 0; round < EXERCISE.rounds; round++)
      await Promise.all(otherNodes.map((node) => this.#update(node, key, this.#mayFail)));
    await Promise.all(otherNodes.map((node) => this.#read(node, key)));
    // A workload may alternate between two types of key.
    await this.#tryEachUpdate(servingNode, key);
    await this.#tryEachUpdate(servingNode, this.#keys.pickNew());
  }

  /** Sends several updates, and prefers the kinds of update that have not succeeded yet. */
  async #tryEachUpdate(servingNode: NodeId, key: Key): Promise<void> {
    const succeeded: string[] = [];
    for (let update = 0; update < EXERCISE.updates; update++) {
      const success = await this.#update(servingNode, key, update === 0 ? this.#mayFail : succeeded);
      if (success !== undefined) succeeded.push(success.f);
    }
  }

  /** Sends one update, or sometimes a burst, for the next fault to interrupt. */
  sendUpdates(node: NodeId, random: Random): void {
    const nodes = this.#run.listClientNodes();
    const receiver = nodes.includes(node) ? node : random.pick(nodes);
    const key = this.#pickForUpdate(receiver, random);
    if (random.chance(this.#settings.burstShare)) this.generator.spawn(this.#burst(receiver, key, random));
    else {
      this.generator.spawn(this.#update(receiver, key));
      // This read shows whether the node returns an update that no other node has.
      if (random.chance(EVEN_CHANCE))
        this.generator.spawn(this.#waitBriefly(random).then(() => this.#read(receiver, key)));
    }
  }

  seekServingNode(wait: ServiceWait): void {
    const { victims, random } = wait;
    const spared = random.shuffle(this.#run.listClientNodes().filter((node) => !victims.includes(node)));
    const candidates = new Map(spared.map((node) => [node, { hasResponded: false, polls: 0, syncPolls: 0 }]));
    for (const node of victims) this.#keys.forgetReads(node);
    this.#currentWait = { wait, candidates };
    this.generator.spawn(this.#pollInTurn(wait, candidates));
  }

  /** A node that syncs a file may be taking over, so it gets an extra poll. */
  noteSync(node: NodeId): void {
    const candidate = this.#currentWait?.candidates.get(node);
    if (this.#currentWait === undefined || candidate === undefined) return;
    const { wait, candidates } = this.#currentWait;
    // While one of our updates may be open, a sync need not mean that the node is taking over.
    const isBusy = [...candidates.values()].some(
      ({ hasResponded, polledNs }) => hasResponded && polledNs !== undefined,
    );
    if (isBusy || candidate.syncPolls++ >= SYNC_POLLS_MAX) return;
    this.generator.spawn(this.#waitBriefly(wait.random).then(() => this.#pollNode(node, candidate, wait)));
  }

  async addData(node: NodeId): Promise<boolean> {
    // The latest key is reused, because each further key would cost a final read at each node.
    return (await this.#update(node, this.#keys.pickLatest(), this.#mayFail)) !== undefined;
  }

  /** Polls one candidate after another until the wait ends. It does not wait for their responses. */
  async #pollInTurn(wait: ServiceWait, candidates: ReadonlyMap<NodeId, Candidate>): Promise<void> {
    const { random, ended, failoverMs, firstAsked } = wait;
    const order = [...candidates].sort(([a], [b]) => Number(b === firstAsked) - Number(a === firstAsked));
    for (let turn = 0; !ended.aborted && order.length > 0; turn++) {
      const [node, candidate] = order[turn % order.length];
      this.generator.spawn(this.#pollNode(node, candidate, wait));
      const gapMs = (failoverMs / POLLS_PER_FAILOVER) * Math.max(1, turn / QUICK_POLLS);
      await this.#run.time.sleep(random.between(POLL_JITTER.low, POLL_JITTER.high) * gapMs, ended);
    }
  }

  /** Tests whether the node serves: first with a read, and then with an update. */
  async #pollNode(node: NodeId, candidate: Candidate, wait: ServiceWait): Promise<void> {
    const { random, ended, failoverMs } = wait;
    const nowNs = this.#run.time.now();
    // A poll that has been open for the time of a failover may hang forever, so it does not block the next poll.
    const hasOpenPoll = nowNs - (candidate.polledNs ?? -Infinity) < failoverMs * NANOS_PER_MS;
    if (ended.aborted || hasOpenPoll) return;
    candidate.polledNs = nowNs;
    const skipsRead = ++candidate.polls % BLIND_UPDATE_EVERY === 0;
    const needsRead = !candidate.hasResponded && !skipsRead;
    if (needsRead && (await this.#read(node, this.#keys.pickRecent(random))))
      this.#readOldKeys(node, candidate, random);
    if (candidate.hasResponded || skipsRead) await this.#tryUpdate(node, wait);
    if (!candidate.hasResponded && wait.servingNode === node) this.#readOldKeys(node, candidate, random);
    candidate.polledNs = undefined;
  }

  #readOldKeys(node: NodeId, candidate: Candidate, random: Random): void {
    candidate.hasResponded = true;
    for (const key of this.#keys.pickUnreadAt(node, random)) this.generator.spawn(this.#read(node, key));
  }

  /**
   * Sends an update. If a node that the fault spares acknowledges it, sends the reads for stale data and ends the wait.
   */
  async #tryUpdate(node: NodeId, wait: ServiceWait): Promise<void> {
    if (wait.ended.aborted) return;
    const key = this.#pickForUpdate(node, wait.random);
    const success = await this.#update(node, key, this.#mayFail);
    // A client may have followed a redirect.
    const servingNode = success?.node ?? node;
    if (success === undefined || wait.victims.includes(servingNode)) return;
    const previous = this.#servingNode ?? servingNode;
    this.#servingNode = servingNode;
    const possiblyStale = this.#run
      .listClientNodes()
      .filter((member) => member === previous || wait.victims.includes(member));
    for (const member of possiblyStale)
      if (member !== servingNode) this.generator.spawn(this.#readIfAlive(member, key));
    wait.servingNode = servingNode;
    wait.ended.ring();
  }

  /** A paused node counts as alive. It gets the read as it wakes up, before it has learned of the new leader. */
  async #readIfAlive(node: NodeId, key: Key): Promise<void> {
    if ((await this.#run.cluster.state(node)) !== 'down') await this.#read(node, key);
  }

  async #burst(node: NodeId, contended: Key, random: Random): Promise<void> {
    const nodes = random.chance(EVEN_CHANCE) ? [node] : this.#run.listClientNodes();
    const gapMs = logBetween(random, BURST.gapMs);
    for (let left = logBetween(random, BURST.operations); left >= 1; left--) {
      const key = contended.isUsedUp ? this.#pickForUpdate(node, random) : contended;
      if (random.chance(BURST.readShare)) this.generator.spawn(this.#read(random.pick(nodes), key));
      else this.generator.spawn(this.#update(random.pick(nodes), key));
      await this.#run.time.sleep(random.exponential(gapMs));
    }
  }

  /** Returns whether the read succeeded. */
  async #read(node: NodeId, key: Key): Promise<boolean> {
    const completion = await this.#clients.perform(node, key, (draw) => key.takeRead(draw));
    if (completion?.type === 'ok') this.#keys.noteRead(node, key);
    return completion?.type === 'ok';
  }

  /**
   * Returns the completion if the update has succeeded.
   *
   * @param avoided the operations, by their `f`, that should not be picked
   */
  async #update(node: NodeId, key: Key, avoided: readonly string[] = []): Promise<Operation | undefined> {
    this.#keys.beginUpdate(node, key);
    const completion = await this.#clients.perform(node, key, (draw) => key.takeUpdate(draw, avoided));
    this.#keys.endUpdate(node, key, completion?.type ?? 'fail');
    return completion?.type === 'ok' ? completion : undefined;
  }

  #pickForUpdate(node: NodeId, random: Random): Key {
    // A node that has half done an update may confuse it with the next update of that key.
    const uncertain = this.#keys.findUncertain(node);
    if (uncertain !== undefined && random.chance(EVEN_CHANCE)) return uncertain;
    const recent = this.#keys.pickRecent(random);
    return recent.isUsedUp || random.chance(this.#settings.newKeyShare) ? this.#keys.pickNew() : recent;
  }

  #waitBriefly(random: Random): Promise<void> {
    return this.#run.time.sleep(logBetween(random, BRIEF_WAIT_MS));
  }
}
