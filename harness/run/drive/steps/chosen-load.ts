/**
 * The few operations that would show what a step has damaged. The nodes are asked in turn until one responds. That node
 * then gets reads of old keys, which show lost data, and an update. Once it has acknowledged the update, the previous
 * server gets a read of the same key, which shows stale data.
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
 * The rounds and a read give each follower the three refusals that reveal a leader (faults/inferred-leader.ts). The
 * updates let an operation succeed that depends on an earlier update, such as a `cas`.
 */
const EXERCISE = { rounds: 4, updates: 4 };
/** The number of requests that ask for a server in the time of one failover. */
const POLLS_PER_FAILOVER = 2.5;
/** After this many requests in one wait, the gaps grow. */
const QUICK_POLLS = 6;
/** One request in this many is an update even if all reads fail. A read may need more nodes, or a written key. */
const BLIND_UPDATE_EVERY = 4;
/** In one wait, a node is asked at most this often because it has changed a file. */
const PROMPTS_MAX = 2;
/** The time from a fault to the read at its victim, and from a changed file to the request at its node. */
const SOON_MS = { low: 0.5, high: 40 };
const BURST = { operations: { low: 3, high: 16 }, gapMs: { low: 0.1, high: 10 }, readShare: 0.3 };

/** What one wait knows of a node. */
interface Candidate {
  hasRead: boolean;
  /** Present while a request is open. */
  askedNs?: number | undefined;
  asks: number;
  prompts: number;
}

export class ChosenLoad implements Load {
  readonly generator: Dispatcher;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #keys: Keys;
  readonly #clients: StepClients;
  readonly #mayFail: readonly string[];
  #server: NodeId | undefined;
  #current: { readonly wait: ServiceWait; readonly candidates: Map<NodeId, Candidate> } | undefined;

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

  /** The other nodes get requests too, because the audit expects of each node only what it has served before. */
  async exercise(server: NodeId): Promise<void> {
    const others = this.#run.listClientNodes().filter((node) => node !== server);
    const key = this.#keys.pickNew();
    for (let round = 0; round < EXERCISE.rounds; round++)
      await Promise.all(others.map((node) => this.#update(node, key, this.#mayFail)));
    await Promise.all(others.map((node) => this.#read(node, key)));
    // A workload may alternate between two types of key.
    await this.#tryEachUpdate(server, key);
    await this.#tryEachUpdate(server, this.#keys.pickNew());
  }

  async #tryEachUpdate(server: NodeId, key: Key): Promise<void> {
    const succeeded: string[] = [];
    for (let update = 0; update < EXERCISE.updates; update++) {
      const success = await this.#update(server, key, update === 0 ? this.#mayFail : succeeded);
      if (success !== undefined) succeeded.push(success.f);
    }
  }

  provoke(node: NodeId, random: Random): void {
    const nodes = this.#run.listClientNodes();
    const entry = nodes.includes(node) ? node : random.pick(nodes);
    const key = this.#pickForUpdate(entry, random);
    if (random.chance(this.#settings.burstShare)) this.generator.spawn(this.#burst(entry, key, random));
    else {
      this.generator.spawn(this.#update(entry, key));
      // The node may show the update although no other node has it.
      if (random.chance(0.5))
        this.generator.spawn(this.#waitBriefly(random).then(() => this.#read(entry, key)));
    }
  }

  seekServer(wait: ServiceWait): void {
    const { victims, random } = wait;
    const spared = random.shuffle(this.#run.listClientNodes().filter((node) => !victims.includes(node)));
    const candidates = new Map(spared.map((node) => [node, { hasRead: false, asks: 0, prompts: 0 }]));
    for (const node of victims) this.#keys.distrust(node);
    this.#current = { wait, candidates };
    this.generator.spawn(this.#poll(wait, candidates));
  }

  noteActive(node: NodeId): void {
    const candidate = this.#current?.candidates.get(node);
    if (this.#current === undefined || candidate === undefined) return;
    const { wait, candidates } = this.#current;
    // The change may only be the work of our own update.
    const isBusy = [...candidates.values()].some(({ hasRead, askedNs }) => hasRead && askedNs !== undefined);
    if (isBusy || candidate.prompts++ >= PROMPTS_MAX) return;
    this.generator.spawn(this.#waitBriefly(wait.random).then(() => this.#ask(node, candidate, wait)));
  }

  async addData(node: NodeId): Promise<boolean> {
    // Each further key would cost a final read at each node.
    return (await this.#update(node, this.#keys.pickLatest(), this.#mayFail)) !== undefined;
  }

  async #poll(wait: ServiceWait, candidates: ReadonlyMap<NodeId, Candidate>): Promise<void> {
    const { random, ended, failoverMs, firstAsked } = wait;
    const order = [...candidates].sort(([a], [b]) => Number(b === firstAsked) - Number(a === firstAsked));
    for (let turn = 0; !ended.aborted && order.length > 0; turn++) {
      this.generator.spawn(this.#ask(...order[turn % order.length], wait));
      const gapMs = (failoverMs / POLLS_PER_FAILOVER) * Math.max(1, turn / QUICK_POLLS);
      await this.#run.time.sleep(random.between(0.5, 1.5) * gapMs, ended);
    }
  }

  async #ask(node: NodeId, candidate: Candidate, wait: ServiceWait): Promise<void> {
    const { random, ended, failoverMs } = wait;
    const nowNs = this.#run.time.now();
    if (ended.aborted || nowNs - (candidate.askedNs ?? -Infinity) < failoverMs * NANOS_PER_MS) return;
    candidate.askedNs = nowNs;
    const skipsRead = ++candidate.asks % BLIND_UPDATE_EVERY === 0;
    if (!candidate.hasRead && !skipsRead && (await this.#read(node, this.#keys.pickRecent(random))))
      this.#readOldKeys(node, candidate, random);
    if (candidate.hasRead || skipsRead) await this.#tryUpdate(node, wait);
    if (!candidate.hasRead && wait.server === node) this.#readOldKeys(node, candidate, random);
    candidate.askedNs = undefined;
  }

  #readOldKeys(node: NodeId, candidate: Candidate, random: Random): void {
    candidate.hasRead = true;
    for (const key of this.#keys.pickUnshown(node, random)) this.generator.spawn(this.#read(node, key));
  }

  async #tryUpdate(node: NodeId, wait: ServiceWait): Promise<void> {
    if (wait.ended.aborted) return;
    const key = this.#pickForUpdate(node, wait.random);
    const success = await this.#update(node, key, this.#mayFail);
    // A client may have followed a redirect.
    const server = success?.node ?? node;
    if (success === undefined || wait.victims.includes(server)) return;
    const previous = this.#server ?? server;
    this.#server = server;
    const stale = this.#run
      .listClientNodes()
      .filter((other) => other === previous || wait.victims.includes(other));
    for (const other of stale) if (other !== server) this.generator.spawn(this.#readIfAlive(other, key));
    wait.server = server;
    wait.ended.ring();
  }

  /** A paused node gets the read as it wakes up. */
  async #readIfAlive(node: NodeId, key: Key): Promise<void> {
    if ((await this.#run.cluster.state(node)) !== 'down') await this.#read(node, key);
  }

  async #burst(node: NodeId, contended: Key, random: Random): Promise<void> {
    const nodes = random.chance(0.5) ? [node] : this.#run.listClientNodes();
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
    if (completion?.type === 'ok') this.#keys.noteShown(node, key);
    return completion?.type === 'ok';
  }

  /** Returns the completion if the update succeeded. */
  async #update(node: NodeId, key: Key, avoided: readonly string[] = []): Promise<Operation | undefined> {
    this.#keys.beginUpdate(node, key);
    const completion = await this.#clients.perform(node, key, (draw) => key.takeUpdate(draw, avoided));
    this.#keys.endUpdate(node, key, completion?.type ?? 'fail');
    return completion?.type === 'ok' ? completion : undefined;
  }

  #pickForUpdate(node: NodeId, random: Random): Key {
    // A node that has half done an update may confuse it with the next update of that key.
    const unsettled = this.#keys.findUnsettled(node);
    if (unsettled !== undefined && random.chance(0.5)) return unsettled;
    const recent = this.#keys.pickRecent(random);
    return recent.isUsedUp || random.chance(this.#settings.newKeyShare) ? this.#keys.pickNew() : recent;
  }

  #waitBriefly(random: Random): Promise<void> {
    return this.#run.time.sleep(logBetween(random, SOON_MS));
  }
}
