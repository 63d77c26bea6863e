/**
 * The clients' operations in a run in steps on real nodes (loop.ts). Each *step* injects a fault, and waits for a
 * failover. On real nodes, time is costly and operations are cheap, and most bugs show only for a few milliseconds as a
 * fault begins or ends. So the clients:
 *
 * - work at full speed, in a *burst*, until the fault hits;
 * - poll the remaining nodes for the latest keys all through the election;
 * - queue reads at a paused node just before it wakes.
 *
 * Each node has an equal share of the clients, so a node that hangs takes no client from its successor. A quarter of a
 * node's clients keep reading, and a quarter keep updating. The other half stay idle for sudden batches of reads.
 */
import type { Random } from '../../../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../../../base/time.ts';
import type { KeyOperations } from '../../../../generator/steppable.ts';
import { isRefused } from '../../../../history/errors.ts';
import type { Operation } from '../../../../history/operation.ts';
import { MAY_FAIL } from '../../../../history/stalls.ts';
import type { NodeId } from '../../../../node/program.ts';
import type { LiveRun } from '../../live-run.ts';
import { StepClients, type TakeOperation } from '../clients.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { Key } from '../keys.ts';
import { KeyPool } from './key-pool.ts';

/** Each node needs one reader, one writer and two idle clients. */
export const CLIENTS_PER_NODE_MIN = 4;
/**
 * After this many failures in a row, a node's readers or writers rest, except the first, until an operation succeeds.
 */
const FAILURES_MAX = 3;
/**
 * Each client's pause between operations outside a burst. It leaves the CPU to nodes that elect a leader or catch up.
 */
const RELAXED_GAP_MS = 40;
/** A node that has not responded for this long gets further requests, because its open requests may hang forever. */
const SILENCE_MS = 400;
/** The time that a batch of reads gets to reach its node before the node's fault is healed. */
const SENDING_MS = 10;

const ROLES = ['read', 'update'] as const;
type Role = (typeof ROLES)[number];

/** The clients that are assigned to one node. */
interface NodeClients {
  readonly node: NodeId;
  /** The number of failures in a row, for reads and for updates. */
  readonly failures: Record<Role, number>;
  /** The number of clients without an open operation. */
  idle: number;
  /** When the latest operation at the node ended. */
  respondedNs: number;
}

export class BurstLoad {
  /** The pause between two reads at a node that refuses them. The loop shortens it to watch an election closely. */
  pollGapMs = RELAXED_GAP_MS;
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #clients: StepClients;
  readonly #keys: KeyPool;
  readonly #groups: readonly NodeClients[];
  /** The operations, by their `f`, that even a healthy node may refuse, such as `cas`. */
  readonly #mayFail: readonly string[];
  /** Each client's pause between operations during a burst. It is 0 unless the plan limits the rate. */
  readonly #burstGapMs: number;
  readonly #clientsPerRole: number;
  /** The *victims*: the nodes that the latest fault has stopped or cut off. */
  #victims: readonly NodeId[] = [];
  #isBursting = true;
  #isStopped = false;
  /** Rings to end the pauses of all clients. */
  #wake = new Bell();

  constructor(
    run: LiveRun,
    dispatcher: Dispatcher,
    operationsOnKey: (index: number) => KeyOperations,
    random: Random,
  ) {
    const { plan, workload } = run.request;
    const nodes = run.listClientNodes();
    const idle = Math.floor(plan.concurrency / nodes.length);
    this.#run = run;
    this.#dispatcher = dispatcher;
    this.#clients = new StepClients(run, dispatcher);
    this.#keys = new KeyPool(operationsOnKey, random);
    this.#mayFail = [...MAY_FAIL, ...(workload.mayFail ?? [])];
    this.#groups = nodes.map((node) => ({ node, failures: { read: 0, update: 0 }, idle, respondedNs: 0 }));
    this.#clientsPerRole = Math.floor(idle / CLIENTS_PER_NODE_MIN);
    const workingClients = ROLES.length * this.#clientsPerRole * nodes.length;
    this.#burstGapMs = (1000 * workingClients) / (plan.rate ?? Infinity);
  }

  start(): void {
    for (const group of this.#groups) {
      this.#dispatcher.spawn(this.#watchForSilence(group));
      for (const role of ROLES)
        for (let client = 0; client < this.#clientsPerRole; client++)
          this.#dispatcher.spawn(this.#runClient(group, role, { isFirst: client === 0 }));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#wake.ring();
  }

  beginBurst(): void {
    this.#isBursting = true;
    this.pollGapMs = RELAXED_GAP_MS;
    this.#wakeAll();
  }

  endBurst(): void {
    this.#isBursting = false;
  }

  /** Call when a fault has stopped or cut off these nodes. */
  noteFault(victims: readonly NodeId[]): void {
    this.#victims = victims;
    this.#keys.noteFault(victims);
  }

  /**
   * Call just before a fault of these nodes is healed. A paused node then wakes to reads of keys that it has missed.
   */
  async readAtReturningNodes(nodes: readonly NodeId[]): Promise<void> {
    this.#victims = this.#victims.filter((node) => !nodes.includes(node));
    for (const group of this.#groups) if (nodes.includes(group.node)) this.#readLatestKeys(group);
    await this.#run.time.sleep(SENDING_MS);
  }

  /** The loop of one reader or writer. `isFirst` marks the client that keeps trying while the node fails. */
  async #runClient(group: NodeClients, role: Role, { isFirst }: { isFirst: boolean }): Promise<void> {
    while (!this.#isStopped) {
      const isFailing = group.failures[role] >= FAILURES_MAX;
      const isResting = group.idle === 0 || (isFailing && !isFirst);
      const completion = isResting ? undefined : await this.#performNext(group, role, { isFailing });
      const gapMs = completion === undefined ? RELAXED_GAP_MS : this.#chooseGapMs(group, role);
      if (gapMs > 0) await this.#run.time.sleep(gapMs, this.#wake);
    }
  }

  #performNext(
    group: NodeClients,
    role: Role,
    { isFailing }: { isFailing: boolean },
  ): Promise<Operation | undefined> {
    const keys = this.#keys;
    if (role === 'read')
      return this.#read(group, isFailing ? keys.pickLatest() : keys.pickToRead(group.node));
    // Even a refused update uses up a value of its key's generator, and later updates refer to recent values. So a node
    // that refuses everything gets updates only on the few hot keys.
    const key = isFailing && group.failures.read >= FAILURES_MAX ? keys.pickHot() : keys.pickOpen();
    return keys.needsRead(key) ? this.#read(group, key) : this.#update(group, key, isFailing);
  }

  #chooseGapMs({ node, failures }: NodeClients, role: Role): number {
    if (failures[role] < FAILURES_MAX)
      return Math.max(this.#burstGapMs, this.#isBursting ? 0 : RELAXED_GAP_MS);
    return role === 'read' && !this.#victims.includes(node) ? this.pollGapMs : RELAXED_GAP_MS;
  }

  /**
   * Sends new requests to a silent node. A follower may have forwarded all its open requests to a victim, and those
   * requests end only at their timeout.
   */
  async #watchForSilence(group: NodeClients): Promise<void> {
    const { time } = this.#run;
    while (!this.#isStopped) {
      await time.sleep(SILENCE_MS, this.#wake);
      const isSilent = time.now() - group.respondedNs > SILENCE_MS * NANOS_PER_MS;
      if (isSilent && !this.#victims.includes(group.node))
        this.#dispatcher.spawn(this.#replaceHangingClients(group));
    }
  }

  /** Reads and updates in place of the hanging clients, until a read fails or their requests have timed out. */
  async #replaceHangingClients(group: NodeClients): Promise<void> {
    const { time, request } = this.#run;
    const deadlineNs = group.respondedNs + request.plan.operationTimeoutMs * NANOS_PER_MS;
    do {
      if ((await this.#read(group, this.#keys.pickLatest()))?.type !== 'ok') return;
      await this.#performNext(group, 'update', { isFailing: false });
      await time.sleep(this.#chooseGapMs(group, 'update'), this.#wake);
    } while (time.now() < deadlineNs);
  }

  /** Sends a read of a recently updated key on every idle client of the node. */
  #readLatestKeys(group: NodeClients): void {
    for (let left = group.idle; left > 0; left--)
      this.#dispatcher.spawn(this.#read(group, this.#keys.pickLatest()));
  }

  async #read(group: NodeClients, key: Key): Promise<Operation | undefined> {
    const wasFailing = group.failures.read >= FAILURES_MAX;
    const completion = await this.#perform(group, 'read', key, (draw) => key.takeRead(draw));
    const isResponse =
      completion !== undefined && (completion.type === 'ok' || this.#isExpectedRefusal(completion));
    if (isResponse || key.hasEnded) this.#keys.noteRead(key);
    // The node has begun to serve, so look for lost updates at once. These reads also connect the idle clients, which a
    // later pause of the node would prevent.
    if (wasFailing && completion?.type === 'ok') this.#readLatestKeys(group);
    return completion;
  }

  /** @param mustSucceed whether to avoid operations such as `cas`, whose refusal would not show that the node fails */
  async #update(group: NodeClients, key: Key, mustSucceed: boolean): Promise<Operation | undefined> {
    const avoided = mustSucceed ? this.#mayFail : [];
    const completion = await this.#perform(group, 'update', key, (draw) => key.takeUpdate(draw, avoided));
    if (completion !== undefined) this.#keys.noteUpdate(key, completion.type);
    return completion;
  }

  /**
   * Performs one operation, and counts its outcome. Undefined if no client is idle, or the key has no such operation.
   */
  async #perform(
    group: NodeClients,
    role: Role,
    key: Key,
    take: TakeOperation,
  ): Promise<Operation | undefined> {
    if (group.idle === 0) return undefined;
    group.idle--;
    const completion = await this.#clients.perform(group.node, key, take);
    group.idle++;
    if (completion === undefined) return undefined;
    group.respondedNs = completion.time;
    if (completion.type === 'ok') group.failures[role] = 0;
    else if (!this.#isExpectedRefusal(completion)) group.failures[role]++;
    return completion;
  }

  #isExpectedRefusal(completion: Operation): boolean {
    return this.#mayFail.includes(completion.f) && isRefused(completion);
  }

  #wakeAll(): void {
    this.#wake.ring();
    this.#wake = new Bell();
  }
}
