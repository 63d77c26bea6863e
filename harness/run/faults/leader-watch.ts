/**
 * Follows who leads during a run, so that faults can wait for a failover and a pass can say how many there were. The
 * nodes are asked if they can tell. Otherwise the clients' outcomes show the leader (inferred-leader.ts).
 *
 * A deposed leader may believe for a long time that it still leads. So a node counts as the new leader at the moment
 * when it begins to lead, and not whenever it says that it does.
 *
 * The entries of the history prompt the questions, and no timer does. A simulated node program is read without a
 * request, so its runs are the same with and without this watch.
 */
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { FaultLedger, Leader } from '../../cluster/ledger.ts';
import { type RoleProbe, probeRole, readRole } from '../../cluster/probe.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { Leadership } from '../../store/results.ts';
import { InferredLeader } from './inferred-leader.ts';

/** The time between two questions to a node, by what a question costs. */
const SURVEY_MS = { read: 100, asked: 250 };
/** Once a node has said that it leads, slower nodes get this long to name a later epoch. */
const PROMPT_MS = 500;

export interface LeaderWatchOptions {
  readonly ledger: Pick<FaultLedger, 'cluster' | 'healthy' | 'members'>;
  /** The test's clock. */
  readonly time: Time;
  /** `roles`: the nodes say who leads. `outcomes`: only their responses to clients show it. */
  readonly source: 'roles' | 'outcomes' | 'none';
  readonly timeoutMs: number;
  readonly mayFail: readonly string[];
  readonly hasHadFault: () => boolean;
  readonly isCalm: () => boolean;
  /** Whether only the first success after each fault prompts a question. Otherwise most requests would be questions. */
  readonly asksOncePerFault?: boolean;
  /** Whether one of several leaders counts as a new leader after its restart, as it does in stored simulations. */
  readonly countsRestarts?: boolean;
}

export class LeaderWatch {
  /** The first leader, and each node that took over. */
  readonly leaderships: Leadership[] = [];
  /** Whether several nodes have led at once before any fault, or the nodes name their shards. */
  hasManyLeaders = false;
  readonly #options: LeaderWatchOptions;
  /** The nodes that led at their latest response, in the order in which they began to. */
  readonly #leading = new Map<NodeId, { readonly epoch: number; readonly sinceNs: number }>();
  /** The node that has most recently begun to lead each shard. */
  readonly #shardLeaders = new Map<string, NodeId>();
  /** Each node's latest response. */
  readonly #roles = new Map<NodeId, RoleProbe>();
  readonly #asking = new Map<NodeId, Promise<void>>();
  readonly #inferred: InferredLeader | undefined;
  readonly #surveyNs: number;
  #surveyedNs = -Infinity;
  #isOver = false;
  #mayHaveChanged = true;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    const { source, ledger, mayFail, hasHadFault, isCalm } = options;
    this.#surveyNs = (ledger.cluster.peek === undefined ? SURVEY_MS.asked : SURVEY_MS.read) * NANOS_PER_MS;
    if (source !== 'outcomes') return;
    this.#inferred = new InferredLeader(ledger.cluster.system?.entries ?? [], mayFail, {
      hasHadFault,
      isCalm,
      saw: (node, leads) => this.#saw(node, { leads, epoch: 0 }),
      retract: () => {
        this.hasManyLeaders = false;
        this.#leading.clear();
        this.leaderships.length = 0;
      },
    });
  }

  get hasSeenLeader(): boolean {
    return this.leaderships.length > 0;
  }

  /** Whether no leader was seen, and the clients' outcomes do not hint at a leader either. */
  get seemsLeaderless(): boolean {
    return !this.hasSeenLeader && this.#inferred?.isUndecided !== true;
  }

  /** The nodes that lead as far as is known, and have begun to at that time or later. The latest comes first. */
  listLeading(sinceNs = -Infinity): NodeId[] {
    return [...this.#leading].flatMap(([node, role]) => (role.sinceNs >= sinceNs ? node : [])).reverse();
  }

  /** A node that has begun to lead since that time. Undefined while a shard of the victims has no other leader. */
  findSuccessor(victims: readonly NodeId[], sinceNs: number): NodeId | undefined {
    if (this.#shardLeaders.values().some((node) => victims.includes(node))) return undefined;
    return this.listLeading(sinceNs).find((node) => !victims.includes(node));
  }

  add(entry: Operation): void {
    if (this.#isOver) return;
    this.#inferred?.add(entry);
    if (this.#options.asksOncePerFault !== true) {
      if (entry.time - this.#surveyedNs >= this.#surveyNs) this.survey();
    } else if (entry.process === 'nemesis') this.#mayHaveChanged = true;
    else if (this.#mayHaveChanged && entry.type === 'ok' && entry.node !== this.listLeading().at(0)) {
      this.#mayHaveChanged = false;
      this.survey();
    }
  }

  /** Asks each node that has no open question, and does not wait for the responses. */
  survey(): void {
    const { ledger, time, source } = this.#options;
    if (source !== 'roles') return;
    this.#surveyedNs = time.now();
    const { cluster } = ledger;
    if (cluster.peek !== undefined) {
      cluster.peek((node, status) => this.#saw(node, readRole(status ?? {})));
      return;
    }
    for (const node of ledger.members().filter((member) => !this.#asking.has(member))) {
      const asked = this.#ask(node).then(() => void this.#asking.delete(node));
      this.#asking.set(node, asked);
    }
  }

  /** The leader among the nodes that no fault has stopped: that of the highest epoch, or else the latest. */
  async find(): Promise<Leader | undefined> {
    const healthy = this.#options.ledger.healthy();
    // A system without `leads` notes that it was asked in vain.
    const isInferred = this.#inferred !== undefined && this.hasSeenLeader;
    const candidates = isInferred ? healthy : await this.#askForLeaders(healthy);
    return [...this.#leading]
      .reverse()
      .flatMap(([node, { epoch }]) => (candidates.includes(node) ? { node, epoch } : []))
      .sort((a, b) => b.epoch - a.epoch)
      .at(0);
  }

  /** Resolves when no question is open. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#asking.values());
  }

  /** A node that never responds must not delay a fault for the whole timeout. */
  async #askForLeaders(nodes: readonly NodeId[]): Promise<NodeId[]> {
    const leaders: NodeId[] = [];
    const first = Promise.withResolvers<undefined>();
    const answered = new Bell();
    const answers = nodes.map(async (node) => {
      if (!(await this.#ask(node))) return;
      leaders.push(node);
      first.resolve(undefined);
    });
    await Promise.race([Promise.all(answers).then(() => answered.ring()), first.promise]);
    await this.#options.time.sleep(PROMPT_MS, answered);
    return leaders;
  }

  /** Returns whether the node says that it leads. Never rejects. */
  async #ask(node: NodeId): Promise<boolean> {
    const { ledger, timeoutMs } = this.#options;
    const isHealthy = ledger.healthy().includes(node);
    const role = isHealthy ? await probeRole(ledger.cluster, node, timeoutMs) : undefined;
    if (role !== undefined) this.#saw(node, role);
    else if (this.#leading.has(node) && (await ledger.cluster.state(node).catch(() => undefined)) === 'down')
      this.#leading.delete(node);
    return role?.leads === true;
  }

  #saw(node: NodeId, role: RoleProbe): void {
    const { leads, epoch, shards } = role;
    const previous = this.#roles.get(node);
    this.#roles.set(node, role);
    if (leads && shards !== undefined) {
      this.#sawShards(node, shards, previous?.shards ?? []);
      return;
    }
    if (leads && this.#leading.get(node)?.epoch === epoch) return;
    const hasLed = this.#leading.delete(node);
    if (!leads) return;
    const time = this.#options.time.now();
    // A system with several groups elects a leader for each group, and may elect the same node again.
    const isFurtherGroup = this.#leading.size > 0 && (hasLed || !this.#options.hasHadFault());
    this.hasManyLeaders ||= this.#leading.size > 0 && !this.#options.hasHadFault();
    const isBack = this.hasManyLeaders && previous?.leads === true && this.#options.countsRestarts !== true;
    this.#leading.set(node, { epoch, sinceNs: isBack ? 0 : time });
    if (!isFurtherGroup && !isBack && this.leaderships.at(-1)?.node !== node)
      this.leaderships.push({ node, time });
  }

  /** A deposed leader may go on naming a shard, so a shard moves only to a node that did not name it before. */
  #sawShards(node: NodeId, shards: readonly string[], previous: readonly string[]): void {
    const time = this.#options.time.now();
    const gained = [...new Set(shards).difference(new Set(previous))];
    const hasTakenOver = gained.some((shard) => (this.#shardLeaders.get(shard) ?? node) !== node);
    for (const shard of gained) this.#shardLeaders.set(shard, node);
    this.hasManyLeaders = true;
    if (hasTakenOver || !this.hasSeenLeader) this.leaderships.push({ node, time });
    if (hasTakenOver) this.#leading.delete(node);
    if (!this.#leading.has(node)) this.#leading.set(node, { epoch: 0, sinceNs: hasTakenOver ? time : 0 });
  }
}
