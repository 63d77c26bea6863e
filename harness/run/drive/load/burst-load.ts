/**
 * The clients' operations in a run in steps on real nodes. Each *step* injects a fault, and waits for a
 * failover. On real nodes, time is costly and operations are cheap, and most bugs show only for a few milliseconds as a
 * fault begins or ends. So the clients:
 *
 * - work at full speed, in a *burst*, until the fault hits;
 * - poll the remaining nodes for the latest keys all through the election;
 * - queue reads at a paused node just before it wakes.
 *
 * Each node has its own group of clients (node-clients.ts), and key-pool.ts chooses the keys.
 */
import { createRandom } from '../../../base/random.ts';
import { Bell, type Interruption, NANOS_PER_MS } from '../../../base/time.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import { isRefused } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { StepSettings } from '../../../store/step-settings.ts';
import { findVictims } from '../faults.ts';
import type { LiveRun } from '../live-run.ts';
import { StepClients, type TakeOperation } from './clients.ts';
import type { Key } from './key.ts';
import { KeyPool } from './key-pool.ts';
import type { Load, ServiceWait } from './load.ts';
import { NodeClients, ROLES, type Role } from './node-clients.ts';

/**
 * A node's clients form *teams* of this size. One client of a team keeps reading, one keeps updating, and two stay idle
 * for sudden batches of reads. Each node needs at least one team.
 */
export const TEAM_SIZE = 4;
/** Each client's pause outside a burst. It leaves the CPU to nodes that elect a leader or catch up. */
const RELAXED_GAP_MS = 40;
/** A node that has not responded for this long gets further requests, because its open requests may hang forever. */
const SILENCE_MS = 400;
/** The time that a batch of reads gets to reach its node before the node's fault is healed. */
const SENDING_MS = 10;
/** The time before the first step in which the clients write some data, and show whether the system has a leader. */
const EXERCISE_MS = 200;
/** The number of reads that each node gets in the time of one failover, if the step watches the election closely. */
const POLLS_PER_FAILOVER = 2000;

export class BurstLoad implements Load {
  /** The pause between two reads at a node that refuses them. */
  #pollGapMs = RELAXED_GAP_MS;
  readonly #run: LiveRun;
  readonly #stopped: Interruption;
  readonly #settings: StepSettings;
  readonly #clients: StepClients;
  readonly #keys: KeyPool;
  readonly #groups: readonly NodeClients[];
  /** Each client's pause between operations during a burst. It is 0 unless the plan limits the rate. */
  readonly #burstGapMs: number;
  readonly #teamsPerNode: number;
  /** The *victims*: the nodes that the latest fault has stopped or cut off. */
  #victims: readonly NodeId[] = [];
  #isBursting = true;
  /** Rings to end the pauses of all clients. */
  #wake = new Bell();

  constructor(
    run: LiveRun,
    stopped: Interruption,
    settings: StepSettings,
    operationsOnKey: (index: number) => KeyOperations,
  ) {
    const { plan } = run.request;
    const nodes = run.listClientNodes();
    const clientsPerNode = Math.floor(plan.concurrency / nodes.length);
    this.#run = run;
    this.#stopped = stopped;
    this.#settings = settings;
    this.#clients = new StepClients(run, stopped);
    this.#keys = new KeyPool(operationsOnKey, createRandom(settings.seed).fork('keys'));
    this.#groups = nodes.map((node) => new NodeClients(node, clientsPerNode));
    this.#teamsPerNode = Math.floor(clientsPerNode / TEAM_SIZE);
    // The rate counts the operations per second of all readers and writers together.
    const workingClients = ROLES.length * this.#teamsPerNode * nodes.length;
    this.#burstGapMs = plan.rate === undefined ? 0 : (1000 * workingClients) / plan.rate;
  }

  run(): undefined {
    this.#stopped.addEventListener('abort', () => this.#wake.ring());
    this.#run.faults.listeners.add({
      onInjected: ({ logged, leading }) => {
        this.#victims = findVictims(logged.record, leading);
        this.#keys.noteFault(this.#victims);
      },
      beforeHealing: ({ logged: { record } }) =>
        this.#readAtReturningNodes(record.hold?.victims ?? findVictims(record, [])),
    });
    for (const group of this.#groups) {
      this.#run.spawn(this.#watchForSilence(group));
      for (const role of ROLES)
        for (let team = 0; team < this.#teamsPerNode; team++)
          this.#run.spawn(this.#runClient(group, role, { isFirstTeam: team === 0 }));
    }
  }

  exercise(): Promise<void> {
    this.beginWork();
    return this.#run.time.sleep(EXERCISE_MS, this.#stopped);
  }

  beginWork(): void {
    this.#isBursting = true;
    this.#pollGapMs = RELAXED_GAP_MS;
    this.#wake.ring();
    this.#wake = new Bell();
  }

  /** Ends the burst, so that the nodes have the CPU for their election. Some steps poll all through it. */
  seekService({ random, failoverMs }: ServiceWait): void {
    this.#isBursting = false;
    if (random.chance(this.#settings.burstShare))
      this.#pollGapMs = Math.max(1, failoverMs / POLLS_PER_FAILOVER);
  }

  keepTrying(): void {
    this.#isBursting = false;
  }

  /**
   * A paused node wakes to reads of keys that it has missed.
   */
  async #readAtReturningNodes(nodes: readonly NodeId[]): Promise<void> {
    if (this.#stopped.aborted) return;
    this.#victims = this.#victims.filter((node) => !nodes.includes(node));
    for (const group of this.#groups) if (nodes.includes(group.node)) this.#readLatestKeys(group);
    await this.#run.time.sleep(SENDING_MS);
  }

  /** The loop of one reader or writer. While a node is failing, only its first team keeps trying. */
  async #runClient(group: NodeClients, role: Role, { isFirstTeam }: { isFirstTeam: boolean }): Promise<void> {
    while (!this.#stopped.aborted) {
      const isResting = group.idle === 0 || (group.isFailing(role) && !isFirstTeam);
      const completion = isResting ? undefined : await this.#performNext(group, role);
      const gapMs = completion === undefined ? RELAXED_GAP_MS : this.#chooseGapMs(group, role);
      if (gapMs > 0) await this.#run.time.sleep(gapMs, this.#wake);
    }
  }

  #performNext(group: NodeClients, role: Role): Promise<Operation | undefined> {
    const keys = this.#keys;
    const isFailing = group.isFailing(role);
    if (role === 'read')
      return this.#read(group, isFailing ? keys.pickLatest() : keys.pickToRead(group.node));
    // Even a refused update uses up a value of its key's generator, and later updates refer to recent values. So a node
    // that refuses everything gets updates only on the few keys that all clients contend for.
    const key = isFailing && group.isFailing('read') ? keys.pickHot() : keys.pickOpen();
    // The refusal of an operation such as `cas` would not show whether the node is still failing.
    return this.#updateOrVerify(group, key, isFailing ? this.#run.service.mayFail : []);
  }

  #chooseGapMs(group: NodeClients, role: Role): number {
    if (!group.isFailing(role))
      return this.#isBursting ? this.#burstGapMs : Math.max(this.#burstGapMs, RELAXED_GAP_MS);
    const mayBeElected = !this.#victims.includes(group.node);
    return role === 'read' && mayBeElected ? this.#pollGapMs : RELAXED_GAP_MS;
  }

  /**
   * Sends new requests to a silent node. A follower may have forwarded all its open requests to a victim, and those
   * requests end only at their timeout.
   */
  async #watchForSilence(group: NodeClients): Promise<void> {
    const { time } = this.#run;
    while (!this.#stopped.aborted) {
      await time.sleep(SILENCE_MS, this.#wake);
      const isSilent = time.now() - group.respondedNs > SILENCE_MS * NANOS_PER_MS;
      if (isSilent && !this.#victims.includes(group.node))
        this.#run.spawn(this.#replaceHangingClients(group));
    }
  }

  /** Reads and updates in place of the hanging clients, until a read fails or their requests have timed out. */
  async #replaceHangingClients(group: NodeClients): Promise<void> {
    const { time, request } = this.#run;
    const deadlineNs = group.respondedNs + request.plan.operationTimeoutMs * NANOS_PER_MS;
    do {
      if ((await this.#read(group, this.#keys.pickLatest()))?.type !== 'ok') return;
      await this.#updateOrVerify(group, this.#keys.pickOpen(), []);
      await time.sleep(this.#chooseGapMs(group, 'update'), this.#wake);
    } while (time.now() < deadlineNs);
  }

  /** Sends a read of a recently updated key on every idle client of the node. */
  #readLatestKeys(group: NodeClients): void {
    for (let left = group.idle; left > 0; left--) this.#run.spawn(this.#read(group, this.#keys.pickLatest()));
  }

  async #read(group: NodeClients, key: Key): Promise<Operation | undefined> {
    const wasFailing = group.isFailing('read');
    const completion = await this.#perform(group, 'read', key, (draw) => key.takeRead(draw));
    const hasResponse =
      completion !== undefined && (completion.type === 'ok' || this.#isExpectedRefusal(completion));
    // An exhausted key may have no read left. If the pool waited for a response, it would never replace that key.
    if (hasResponse || key.isExhausted) this.#keys.markVerified(key);
    // The node has begun to serve, so look for lost updates at once. These reads also connect the idle clients, which a
    // later pause of the node would prevent.
    if (wasFailing && completion?.type === 'ok') this.#readLatestKeys(group);
    return completion;
  }

  /**
   * Updates the key, or reads it instead if an update could hide a loss.
   *
   * @param avoided the operations, by their `f`, that should not be picked
   */
  #updateOrVerify(group: NodeClients, key: Key, avoided: readonly string[]): Promise<Operation | undefined> {
    return this.#keys.needsRead(key) ? this.#read(group, key) : this.#update(group, key, avoided);
  }

  async #update(group: NodeClients, key: Key, avoided: readonly string[]): Promise<Operation | undefined> {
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
    if (completion.type === 'ok') group.countSuccess(role);
    else if (!this.#isExpectedRefusal(completion)) group.countFailure(role);
    return completion;
  }

  #isExpectedRefusal(completion: Operation): boolean {
    return this.#run.service.mayFail.includes(completion.f) && isRefused(completion);
  }
}
