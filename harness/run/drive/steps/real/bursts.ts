/**
 * The load of a run in steps on real nodes. There, time is costly and operations are cheap, and most bugs show for a
 * few milliseconds at the edge of a fault. So the clients work at full speed as a fault hits, ask the candidates for
 * the latest keys all through an election, and queue reads at a paused node before it wakes.
 *
 * Each node has its own share of the clients, so a node that hangs takes no client from its successor. Half of that
 * share are readers and writers. The other half waits for the bursts.
 */
import type { Random } from '../../../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../../../base/time.ts';
import type { KeyOperations } from '../../../../generator/steppable.ts';
import { isRefused } from '../../../../history/errors.ts';
import type { Operation } from '../../../../history/operation.ts';
import { MAY_FAIL } from '../../../../history/stalls.ts';
import type { NodeId } from '../../../../node/program.ts';
import type { LiveRun } from '../../live-run.ts';
import { StepClients } from '../clients.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { Key } from '../keys.ts';
import { KeyPool } from './key-pool.ts';

/** With fewer clients, a node would have no reader, no writer, or no client for the bursts. */
export const CLIENTS_PER_NODE_MIN = 4;
/** After this many failures in a row, only a node's first reader or writer goes on, until it succeeds. */
const FAILURES_MAX = 3;
/** The pause of each client between bursts. It leaves the CPU to the nodes that elect a leader or catch up. */
const EASY_GAP_MS = 40;
/** A node that has not responded for this long gets further requests, because the open requests may hang in vain. */
const SILENCE_MS = 400;
/** The time in which the requests of a burst reach their node. */
const SENDING_MS = 10;

type Role = 'read' | 'update';

/** The clients of one node. */
interface Crew {
  readonly node: NodeId;
  readonly failures: Record<Role, number>;
  idle: number;
  respondedNs: number;
}

export class BurstLoad {
  /** The pause between two reads at a node that refuses them. */
  pollGapMs = EASY_GAP_MS;
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #clients: StepClients;
  readonly #keys: KeyPool;
  readonly #crews: readonly Crew[];
  readonly #mayFail: readonly string[];
  /** The pause of each writer during a burst. It is 0 unless the workload limits its rate. */
  readonly #burstGapMs: number;
  readonly #clientsPerRole: number;
  #victims: readonly NodeId[] = [];
  #isBursting = true;
  #isStopped = false;
  /** Ends the pauses of all clients. */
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
    this.#crews = nodes.map((node) => ({ node, failures: { read: 0, update: 0 }, idle, respondedNs: 0 }));
    this.#clientsPerRole = Math.floor(idle / CLIENTS_PER_NODE_MIN);
    this.#burstGapMs = (1000 * 2 * this.#clientsPerRole * nodes.length) / (plan.rate ?? Infinity);
  }

  start(): void {
    for (const crew of this.#crews) {
      this.#dispatcher.spawn(this.#prodWhileSilent(crew));
      for (const role of ['read', 'update'] as const)
        for (let client = 0; client < this.#clientsPerRole; client++)
          this.#dispatcher.spawn(this.#work(crew, role, client === 0));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#wake.ring();
  }

  beginBurst(): void {
    this.#isBursting = true;
    this.pollGapMs = EASY_GAP_MS;
    this.#wakeAll();
  }

  endBurst(): void {
    this.#isBursting = false;
  }

  noteFault(victims: readonly NodeId[]): void {
    this.#victims = victims;
    this.#keys.noteFault(victims);
  }

  /** Call just before a fault of these nodes is healed. A paused node then finds reads of keys that it has missed. */
  async askReturning(nodes: readonly NodeId[]): Promise<void> {
    this.#victims = this.#victims.filter((node) => !nodes.includes(node));
    for (const crew of this.#crews) if (nodes.includes(crew.node)) this.#readLatestKeys(crew);
    await this.#run.time.sleep(SENDING_MS);
  }

  async #work(crew: Crew, role: Role, isFirst: boolean): Promise<void> {
    while (!this.#isStopped) {
      const isFailing = crew.failures[role] >= FAILURES_MAX;
      const rests = crew.idle === 0 || (isFailing && !isFirst);
      const completion = rests ? undefined : await this.#performNext(crew, role, isFailing);
      const gapMs = completion === undefined ? EASY_GAP_MS : this.#chooseGapMs(crew, role);
      if (gapMs > 0) await this.#run.time.sleep(gapMs, this.#wake);
    }
  }

  #performNext(crew: Crew, role: Role, isFailing: boolean): Promise<Operation | undefined> {
    const keys = this.#keys;
    if (role === 'read') return this.#read(crew, isFailing ? keys.pickLatest() : keys.pickToRead(crew.node));
    // A refused update uses up a value of its key, and later updates refer to recent values. So most keys are spared.
    const key = isFailing && crew.failures.read >= FAILURES_MAX ? keys.pickHot() : keys.pickOpen();
    return keys.needsRead(key) ? this.#read(crew, key) : this.#update(crew, key, isFailing);
  }

  #chooseGapMs({ node, failures }: Crew, role: Role): number {
    if (failures[role] < FAILURES_MAX) return Math.max(this.#burstGapMs, this.#isBursting ? 0 : EASY_GAP_MS);
    return role === 'read' && !this.#victims.includes(node) ? this.pollGapMs : EASY_GAP_MS;
  }

  /** A follower may have forwarded all open requests to the victim. They end only at their timeout. */
  async #prodWhileSilent(crew: Crew): Promise<void> {
    const { time } = this.#run;
    while (!this.#isStopped) {
      await time.sleep(SILENCE_MS, this.#wake);
      const isSilent = time.now() - crew.respondedNs > SILENCE_MS * NANOS_PER_MS;
      if (isSilent && !this.#victims.includes(crew.node)) this.#dispatcher.spawn(this.#standIn(crew));
    }
  }

  /** Works for the clients that hang, as long as the node serves and those clients are likely to hang. */
  async #standIn(crew: Crew): Promise<void> {
    const { time, request } = this.#run;
    const lastNs = crew.respondedNs + request.plan.operationTimeoutMs * NANOS_PER_MS;
    do {
      if ((await this.#read(crew, this.#keys.pickLatest()))?.type !== 'ok') return;
      await this.#performNext(crew, 'update', false);
      await time.sleep(this.#chooseGapMs(crew, 'update'), this.#wake);
    } while (time.now() < lastNs);
  }

  #readLatestKeys(crew: Crew): void {
    for (let left = crew.idle; left > 0; left--)
      this.#dispatcher.spawn(this.#read(crew, this.#keys.pickLatest()));
  }

  async #read(crew: Crew, key: Key): Promise<Operation | undefined> {
    const wasFailing = crew.failures.read >= FAILURES_MAX;
    const completion = await this.#perform(crew, 'read', key, (draw) => key.takeRead(draw));
    const isResponse =
      completion !== undefined && (completion.type === 'ok' || this.#isUsualRefusal(completion));
    if (isResponse || key.hasEnded) this.#keys.noteRead(key);
    // The burst also connects the idle clients, which a paused node could no longer accept.
    if (wasFailing && completion?.type === 'ok') this.#readLatestKeys(crew);
    return completion;
  }

  async #update(crew: Crew, key: Key, mustSucceed: boolean): Promise<Operation | undefined> {
    const avoided = mustSucceed ? this.#mayFail : [];
    const completion = await this.#perform(crew, 'update', key, (draw) => key.takeUpdate(draw, avoided));
    if (completion !== undefined) this.#keys.noteUpdate(key, completion.type);
    return completion;
  }

  async #perform(
    crew: Crew,
    role: Role,
    key: Key,
    take: Parameters<StepClients['perform']>[2],
  ): Promise<Operation | undefined> {
    if (crew.idle === 0) return undefined;
    crew.idle--;
    const completion = await this.#clients.perform(crew.node, key, take);
    crew.idle++;
    if (completion === undefined) return undefined;
    crew.respondedNs = completion.time;
    if (completion.type === 'ok') crew.failures[role] = 0;
    else if (!this.#isUsualRefusal(completion)) crew.failures[role]++;
    return completion;
  }

  #isUsualRefusal(completion: Operation): boolean {
    return this.#mayFail.includes(completion.f) && isRefused(completion);
  }

  #wakeAll(): void {
    this.#wake.ring();
    this.#wake = new Bell();
  }
}
