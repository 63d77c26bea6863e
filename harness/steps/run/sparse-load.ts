/**
 * The load of a simulated run in steps. Each simulated operation costs CPU time, so this load sends operations only at
 * the moments when they are likely to show a bug:
 *
 * - while no fault is active, a few operations at each node, to show what normally works;
 * - just before a fault, updates that the fault may interrupt;
 * - after a fault, the polls and reads of service-poller.ts.
 */
import { type Random, logBetween } from '../../base/random.ts';
import type { Interruption } from '../../base/time.ts';
import type { KeyOperations } from '../../generator/steppable.ts';
import type { Operation } from '../../history/operation.ts';
import type { StepSettings } from '../settings.ts';
import type { NodeId } from '../../node/program.ts';
import type { LiveRun } from '../../run/drive/live-run.ts';
import { StepClients } from './clients.ts';
import type { Key } from './key.ts';
import { Keys } from './keys.ts';
import type { Load, ServiceWait } from '../../run/drive/load.ts';
import { ServicePoller } from './service-poller.ts';

/**
 * An *exercise* runs while no fault is active. Each follower gets `rounds` updates and a read, which is enough for the
 * refusals that reveal a leader. The serving node gets `updates` updates for each key, so that an operation that
 * depends on an earlier update, such as a `cas`, can succeed too.
 */
const EXERCISE = { rounds: 4, updates: 4 };
const EARLY_READ = { chance: 0.5, delayMs: { low: 0.5, high: 40 } };
/**
 * A *burst* is a series of concurrent operations on one key: their number, their mean gap, the share of reads, and the
 * chance that they all go to one node instead of random nodes.
 */
const BURST = {
  operations: { low: 3, high: 16 },
  gapMs: { low: 0.1, high: 10 },
  readShare: 0.3,
  singleNodeChance: 0.5,
};

/** How many of the keys of the latest series of writes are read back, and how many at once. */
const DATA_KEYS = { kept: 14, readers: 5 };

/** The pause between two exercises while the run waits for the system to recover. It doubles up to `max`. */
const RETRY_MS = { first: 125, max: 1000 };

export class SparseLoad implements Load {
  readonly #run: LiveRun;
  readonly #stopped: Interruption;
  readonly #settings: StepSettings;
  readonly #keys: Keys;
  readonly #poller: ServicePoller;
  /** In a *series of writes* (`addData`), concurrent writers add data until a node does something like a snapshot. */
  readonly #keysByWriter = new Map<number, Key>();
  #dataKeys: readonly Key[] = [];

  constructor(
    run: LiveRun,
    stopped: Interruption,
    settings: StepSettings,
    operationsOnKey: (index: number) => KeyOperations,
  ) {
    this.#run = run;
    this.#stopped = stopped;
    this.#settings = settings;
    this.#keys = new Keys(new StepClients(run, stopped), operationsOnKey);
    this.#poller = new ServicePoller(run, this.#keys, settings.newKeyShare);
    run.faults.listeners.add({
      onInjected: ({ logged: { record } }) => {
        // A crashed node rebuilds its data from a snapshot and a log, which may not fit together. So it is read again.
        const isCrash = record.effect?.stops === true && record.effect.by !== 'pause';
        if (!isCrash) return;
        for (const key of this.#dataKeys) for (const node of record.nodes) key.readAt.delete(node);
      },
    });
  }

  /** The followers get requests too, because the audit expects of each node only what that node has served before. */
  async exercise(servingNode: NodeId): Promise<void> {
    const otherNodes = this.#run.listClientNodes().filter((node) => node !== servingNode);
    const key = this.#keys.pickNew();
    for (let round = 0; round < EXERCISE.rounds; round++)
      await Promise.all(otherNodes.map((node) => this.#keys.update(node, key, this.#run.service.mayFail)));
    await Promise.all(otherNodes.map((node) => this.#keys.read(node, key)));
    // Two keys are updated, because a workload may alternate between two types of key.
    await this.#tryEachUpdate(servingNode, key);
    await this.#tryEachUpdate(servingNode, this.#keys.pickNew());
  }

  /** Sends an update that is sure to be valid, and then prefers the kinds of update that have not succeeded yet. */
  async #tryEachUpdate(servingNode: NodeId, key: Key): Promise<void> {
    const succeeded: string[] = [];
    for (let update = 0; update < EXERCISE.updates; update++) {
      const avoided = update === 0 ? this.#run.service.mayFail : succeeded;
      const completion = await this.#keys.update(servingNode, key, avoided);
      if (completion?.type === 'ok') succeeded.push(completion.f);
    }
  }

  /** Sends one update, or sometimes a burst, for the next fault to interrupt. */
  sendUpdates(node: NodeId, random: Random): void {
    const nodes = this.#run.listClientNodes();
    const receiver = nodes.includes(node) ? node : random.pick(nodes);
    const key = this.#keys.pickToUpdate(receiver, this.#settings.newKeyShare, random);
    if (random.chance(this.#settings.burstShare)) this.#run.spawn(this.#sendBurst(receiver, key, random));
    else this.#sendSingleUpdate(receiver, key, random);
  }

  seekService(wait: ServiceWait): void {
    this.#poller.begin(wait);
    // A leader that is cut off appends these updates to its log, which then differs from its successor's log.
    const random = wait.random.fork('stranded');
    const clientNodes = this.#run.listClientNodes();
    for (const victim of wait.victims.filter((node) => clientNodes.includes(node))) {
      for (let left = random.pick(this.#run.pacing.strandedUpdates); left > 0; left--) {
        const key = this.#keys.pickToUpdate(victim, this.#settings.newKeyShare, random);
        this.#run.spawn(this.#keys.update(victim, key));
      }
    }
  }

  isPoll(invoke: Operation): boolean {
    return this.#poller.isPoll(invoke);
  }

  keepTrying(): void {
    const retry = async (): Promise<void> => {
      const nodes = this.#run.listClientNodes();
      for (let round = 0; !this.#stopped.aborted; round++) {
        const servingNode = round === 0 ? this.#poller.servingNode : undefined;
        await this.exercise(servingNode ?? nodes[round % nodes.length]);
        await this.#run.time.sleep(Math.min(RETRY_MS.first * 2 ** round, RETRY_MS.max), this.#stopped);
      }
    };
    this.#run.spawn(retry());
  }

  noteSync(node: NodeId): void {
    this.#poller.noteSync(node);
  }

  async addData(node: NodeId, writer: number): Promise<boolean> {
    const key = this.#pickDataKey(writer);
    this.#dataKeys = [...this.#dataKeys.filter((other) => other !== key), key].slice(-DATA_KEYS.kept);
    return (await this.#keys.update(node, key, this.#run.service.mayFail))?.type === 'ok';
  }

  async readData(node: NodeId): Promise<void> {
    const unread = this.#dataKeys.filter(({ readAt }) => !readAt.has(node));
    const readUntilFailure = async (): Promise<void> => {
      for (let key = unread.pop(); key !== undefined; key = unread.pop())
        if ((await this.#keys.read(node, key))?.type !== 'ok') return;
    };
    await Promise.all(Array.from({ length: DATA_KEYS.readers }, readUntilFailure));
  }

  /**
   * Prefers a key that has data. A node that catches up may then mix old data with new, and each further key would cost
   * a final read at each node.
   */
  #pickDataKey(writer: number): Key {
    const current = this.#keysByWriter.get(writer);
    if (current?.isUsedUp === false) return current;
    const taken = new Set(this.#keysByWriter.values());
    const isFree = (key: Key): boolean => !key.isUsedUp && !taken.has(key);
    const key = this.#keys.updated.findLast(isFree) ?? this.#keys.pickNew();
    this.#keysByWriter.set(writer, key);
    return key;
  }

  #sendSingleUpdate(node: NodeId, key: Key, random: Random): void {
    this.#run.spawn(this.#keys.update(node, key));
    if (!random.chance(EARLY_READ.chance)) return;
    // This read shows whether the node returns an update that no other node has.
    const delay = this.#run.time.sleep(logBetween(random, EARLY_READ.delayMs));
    this.#run.spawn(delay.then(() => this.#keys.read(node, key)));
  }

  async #sendBurst(node: NodeId, contended: Key, random: Random): Promise<void> {
    const nodes = random.chance(BURST.singleNodeChance) ? [node] : this.#run.listClientNodes();
    const gapMs = logBetween(random, BURST.gapMs);
    const count = Math.floor(logBetween(random, BURST.operations));
    for (let sent = 0; sent < count; sent++) {
      const key = contended.isUsedUp
        ? this.#keys.pickToUpdate(node, this.#settings.newKeyShare, random)
        : contended;
      if (random.chance(BURST.readShare)) this.#run.spawn(this.#keys.read(random.pick(nodes), key));
      else this.#run.spawn(this.#keys.update(random.pick(nodes), key));
      await this.#run.time.sleep(random.exponential(gapMs));
    }
  }
}
