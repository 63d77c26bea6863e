/**
 * The load of a run in steps on real nodes. There, time is costly and operations are cheap, and most bugs show only for
 * a few milliseconds as a fault begins or ends. So the clients:
 *
 * - work at full speed, in a *burst*, until the fault hits;
 * - poll the remaining nodes for the latest keys all through the election;
 * - queue reads at a paused node just before it wakes.
 *
 * Each node has an equal *group* of the clients, so that a node that hangs cannot tie up the clients of its successor.
 */
import { createRandom } from '../../base/random.ts';
import { Bell, type Interruption, NANOS_PER_MS } from '../../base/time.ts';
import type { KeyOperations } from '../../generator/steppable.ts';
import { isRefused } from '../../history/errors.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { StepSettings } from '../settings.ts';
import { findVictims } from '../../run/drive/faults.ts';
import type { LiveRun } from '../../run/drive/live-run.ts';
import { StepClients } from './clients.ts';
import type { Key } from './key.ts';
import { KeyPool } from './key-pool.ts';
import { Keys } from './keys.ts';
import type { Load, ServiceWait } from '../../run/drive/load.ts';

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
/** A node is *failing* at reads, or at updates, after this many failures of that kind in a row. */
const FAILURES_MAX = 3;

const ROLES = ['read', 'update'] as const;
type Role = (typeof ROLES)[number];

interface Group {
  readonly node: NodeId;
  idleCount: number;
  respondedNs: number;
  readonly failuresInARow: Record<Role, number>;
}

const isFailing = (group: Group, role: Role): boolean => group.failuresInARow[role] >= FAILURES_MAX;

export class BurstLoad implements Load {
  /** The pause between two reads at a node that refuses them. */
  #pollGapMs = RELAXED_GAP_MS;
  readonly #run: LiveRun;
  readonly #stopped: Interruption;
  readonly #settings: StepSettings;
  readonly #keys: Keys;
  readonly #pool: KeyPool;
  readonly #groups: readonly Group[];
  /** Each client's pause between operations during a burst. It is 0 unless the plan limits the rate. */
  readonly #burstGapMs: number;
  readonly #teamsPerNode: number;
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
    this.#keys = new Keys(new StepClients(run, stopped), operationsOnKey);
    this.#pool = new KeyPool(this.#keys, createRandom(settings.seed).fork('keys'));
    this.#groups = nodes.map((node) => ({
      node,
      idleCount: clientsPerNode,
      respondedNs: 0,
      failuresInARow: { read: 0, update: 0 },
    }));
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
        this.#pool.noteFault(this.#victims);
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

  /** Queues reads at nodes whose fault is about to end. A paused node handles them before it has caught up. */
  async #readAtReturningNodes(nodes: readonly NodeId[]): Promise<void> {
    if (this.#stopped.aborted) return;
    this.#victims = this.#victims.filter((node) => !nodes.includes(node));
    for (const group of this.#groups) if (nodes.includes(group.node)) this.#readLatestKeys(group);
    await this.#run.time.sleep(SENDING_MS);
  }

  /** The loop of one reader or writer. While a node is failing, only its first team keeps trying. */
  async #runClient(group: Group, role: Role, { isFirstTeam }: { isFirstTeam: boolean }): Promise<void> {
    while (!this.#stopped.aborted) {
      const isResting = group.idleCount === 0 || (isFailing(group, role) && !isFirstTeam);
      const completion = isResting ? undefined : await this.#performNext(group, role);
      const gapMs = completion === undefined ? RELAXED_GAP_MS : this.#chooseGapMs(group, role);
      if (gapMs > 0) await this.#run.time.sleep(gapMs, this.#wake);
    }
  }

  #performNext(group: Group, role: Role): Promise<Operation | undefined> {
    const pool = this.#pool;
    const refusesReads = isFailing(group, 'read');
    if (role === 'read')
      return this.#read(group, refusesReads ? pool.pickLatest() : pool.pickToRead(group.node));
    if (!isFailing(group, 'update')) return this.#updateOrVerify(group, pool.pickOpen(), []);
    // Even a refused update uses up a value of its key's generator, and later updates refer to recent values. So a node
    // that refuses everything gets updates only on the few keys that all clients contend for.
    const key = refusesReads ? pool.pickHot() : pool.pickOpen();
    // The refusal of an operation such as `cas` would not show whether the node is still failing.
    return this.#updateOrVerify(group, key, this.#run.service.mayFail);
  }

  #chooseGapMs(group: Group, role: Role): number {
    if (!isFailing(group, role))
      return this.#isBursting ? this.#burstGapMs : Math.max(this.#burstGapMs, RELAXED_GAP_MS);
    const mayBeElected = !this.#victims.includes(group.node);
    return role === 'read' && mayBeElected ? this.#pollGapMs : RELAXED_GAP_MS;
  }

  /** A follower may have forwarded all its requests to a victim, where they hang. So a silent node gets new ones. */
  async #watchForSilence(group: Group): Promise<void> {
    const { time } = this.#run;
    while (!this.#stopped.aborted) {
      await time.sleep(SILENCE_MS, this.#wake);
      const isSilent = time.now() - group.respondedNs > SILENCE_MS * NANOS_PER_MS;
      if (isSilent && !this.#victims.includes(group.node))
        this.#run.spawn(this.#replaceHangingClients(group));
    }
  }

  /** Reads and updates in place of the hanging clients, until a read fails or their requests have timed out. */
  async #replaceHangingClients(group: Group): Promise<void> {
    const { time, request } = this.#run;
    const deadlineNs = group.respondedNs + request.plan.operationTimeoutMs * NANOS_PER_MS;
    do {
      if ((await this.#read(group, this.#pool.pickLatest()))?.type !== 'ok') return;
      await this.#updateOrVerify(group, this.#pool.pickOpen(), []);
      await time.sleep(this.#chooseGapMs(group, 'update'), this.#wake);
    } while (time.now() < deadlineNs);
  }

  #readLatestKeys(group: Group): void {
    for (let left = group.idleCount; left > 0; left--)
      this.#run.spawn(this.#read(group, this.#pool.pickLatest()));
  }

  async #read(group: Group, key: Key): Promise<Operation | undefined> {
    const wasFailing = isFailing(group, 'read');
    const completion = await this.#perform(group, 'read', () => this.#keys.read(group.node, key));
    const hasResponse =
      completion !== undefined && (completion.type === 'ok' || this.#isExpectedRefusal(completion));
    // An exhausted key may have no read left. If the pool waited for a response, it would never replace that key.
    if (hasResponse || key.isExhausted) this.#pool.markVerified(key);
    // The node has begun to serve, so look for lost updates at once. These reads also connect the idle clients, which a
    // later pause of the node would prevent.
    if (wasFailing && completion?.type === 'ok') this.#readLatestKeys(group);
    return completion;
  }

  /** Updates the key, if possible by no `avoided` function. Reads it instead if an update could hide a loss. */
  async #updateOrVerify(group: Group, key: Key, avoided: readonly string[]): Promise<Operation | undefined> {
    if (this.#pool.needsRead(key)) return this.#read(group, key);
    const send = (): Promise<Operation | undefined> => this.#keys.update(group.node, key, avoided);
    const completion = await this.#perform(group, 'update', send);
    if (completion?.type === 'ok') this.#pool.noteAcknowledged(key);
    return completion;
  }

  async #perform(
    group: Group,
    role: Role,
    send: () => Promise<Operation | undefined>,
  ): Promise<Operation | undefined> {
    if (group.idleCount === 0) return undefined;
    group.idleCount--;
    const completion = await send();
    group.idleCount++;
    if (completion === undefined) return undefined;
    group.respondedNs = completion.time;
    if (completion.type === 'ok') group.failuresInARow[role] = 0;
    else if (!this.#isExpectedRefusal(completion)) group.failuresInARow[role]++;
    return completion;
  }

  #isExpectedRefusal(completion: Operation): boolean {
    return this.#run.service.mayFail.includes(completion.f) && isRefused(completion);
  }
}
