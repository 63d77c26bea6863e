/**
 * Follows which node leads during a run, so that faults can wait for a failover, and a report can count the failovers.
 * If the nodes can report their roles, the watch asks them in *surveys*. Otherwise the clients' outcomes show the
 * leader (inferred-leader.ts).
 *
 * A deposed leader may believe for a long time that it still leads. So a node counts as a new leader only at the moment
 * when it begins to lead, and not each time it says that it leads. An *epoch* is a leader's term number, or 0 if the
 * system has no such number. Some systems have several leaders at once: either the nodes name the *shards* that they
 * lead, or several nodes simply say that they lead, each for its own *group*.
 *
 * Entries of the history prompt the surveys, and no timer does. A simulated node program is read without a request
 * (`Cluster.peek`), so its runs are the same with and without this watch.
 */
import { Bell, NANOS_PER_MS } from '../../base/time.ts';
import type { FaultLedger, Leader } from '../../cluster/ledger.ts';
import { type RoleProbe, probeRole, readRole } from '../../cluster/probe.ts';
import { isNemesisAction } from '../../history/external/background.ts';
import type { Operation } from '../../history/operation.ts';
import type { ServiceRecord } from '../../history/service/record.ts';
import { LEADER_TERMS } from '../../history/terms.ts';
import type { NodeId } from '../../node/program.ts';
import type { Leadership } from '../../store/results.ts';
import { InferredLeader } from './inferred-leader.ts';
import { TermWatch, type TermWatchOptions } from './term-watch.ts';

/** The time between two surveys. A `peek` at a simulated node is cheap, and a request costs as much as an operation. */
const SURVEY_MS = { peek: 100, request: 250 };
/** Once a node has said that it leads, slower nodes get this long to claim the leadership with a higher epoch. */
const SLOW_RESPONSE_MS = 500;
/** A leader that has taken nothing over counts as leading since this time, so that it is not taken for a successor. */
const START_OF_TEST_NS = 0;
const NO_EPOCH = 0;

/** The nemesis records each action twice: the request has an object as its value, and the outcome a sentence. */
const isFaultOutcome = (entry: Operation): boolean =>
  isNemesisAction(entry) && typeof entry.value === 'string';

export interface LeaderWatchOptions extends TermWatchOptions {
  readonly ledger: Pick<FaultLedger, 'cluster' | 'healthy' | 'members'>;
  /** `roles`: the nodes say who leads. `outcomes`: only their responses to clients show it. `none`: no watch. */
  readonly source: 'roles' | 'outcomes' | 'none';
  readonly timeoutMs: number;
  readonly service: ServiceRecord;
  /**
   * A survey with requests also needs this many entries since the last survey. In a simulated run with few operations,
   * surveys would otherwise be most of the requests.
   */
  readonly entriesPerSurvey: number;
}

export class LeaderWatch {
  /** The first leader, and each node that took over. */
  readonly leaderships: Leadership[] = [];
  /** Whether the system has a leader for each shard: several nodes led before any fault, or the nodes name shards. */
  hasManyLeaders = false;
  /** How often a node has begun to lead, or has led in a new epoch. */
  elections = 0;
  readonly #options: LeaderWatchOptions;
  /** The nodes that led at their latest response, in the order in which they began to lead. */
  readonly #leading = new Map<NodeId, { readonly epoch: number; readonly sinceNs: number }>();
  /** The node that has most recently begun to lead each shard. */
  readonly #shardLeaders = new Map<string, NodeId>();
  readonly #roles = new Map<NodeId, RoleProbe>();
  /** The request for its role that each node has not responded to yet. */
  readonly #openRequests = new Map<NodeId, Promise<void>>();
  /** Present if the source is `outcomes`. */
  readonly #inferred: InferredLeader | undefined;
  /** Undefined once terms are no longer recorded. */
  #terms: TermWatch | undefined;
  #surveyedNs = -Infinity;
  #entriesSinceSurvey = Infinity;
  #isOver = false;
  /** Cleared by the survey that a success prompts, so that each action of the nemesis prompts only one such survey. */
  #hasNemesisActed = true;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    const { source, ledger, service } = options;
    this.#terms = new TermWatch(options);
    if (source !== 'outcomes') return;
    this.#inferred = new InferredLeader(ledger.cluster.system?.entries ?? [], service, {
      onRole: (node, leads) => this.#addRole(node, { leads, epoch: NO_EPOCH }),
      // Later outcomes have shown that the inference was wrong.
      onRetract: () => {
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

  /** The nodes that lead as far as is known, the newest first. With `sinceNs`, only those that began to lead since. */
  listLeading(sinceNs = -Infinity): NodeId[] {
    return [...this.#leading].flatMap(([node, role]) => (role.sinceNs >= sinceNs ? node : [])).reverse();
  }

  /** A node outside `victims` that has begun to lead since that time. Undefined while a victim still leads a shard. */
  findSuccessor(victims: readonly NodeId[], sinceNs: number): NodeId | undefined {
    if (this.#shardLeaders.values().some((node) => victims.includes(node))) return undefined;
    return this.listLeading(sinceNs).find((node) => !victims.includes(node));
  }

  add(entry: Operation): void {
    if (this.#isOver || entry.f === LEADER_TERMS) return;
    this.#inferred?.add(entry);
    const needsTerm = this.#terms?.add(entry) === true;
    if (needsTerm && entry.node !== undefined) this.#askInBackground(entry.node);
    this.#entriesSinceSurvey++;
    // After the nemesis has acted, a success at another node than the known leader may point to a new leader.
    const suggestsChange =
      this.#hasNemesisActed && entry.type === 'ok' && entry.node !== this.listLeading().at(0);
    if (suggestsChange) this.#hasNemesisActed = false;
    else if (entry.process === 'nemesis') this.#hasNemesisActed = true;
    // A step may cut a leader off before it has served anything. Only a survey at that fault can record its term.
    const mayMissTerm = isFaultOutcome(entry) && this.#terms?.hasSeenTerm === true;
    if (suggestsChange || mayMissTerm || this.#isSurveyDue(entry.time)) this.survey();
  }

  #isSurveyDue(nowNs: number): boolean {
    const { ledger, entriesPerSurvey } = this.#options;
    const canPeek = ledger.cluster.peek !== undefined;
    if (!canPeek && this.#entriesSinceSurvey < entriesPerSurvey) return false;
    return nowNs - this.#surveyedNs >= (canPeek ? SURVEY_MS.peek : SURVEY_MS.request) * NANOS_PER_MS;
  }

  /** Asks each node for its role, unless an earlier request is still open. Does not wait for the responses. */
  survey(): void {
    const { ledger, time, source } = this.#options;
    if (source !== 'roles') return;
    this.#surveyedNs = time.now();
    this.#entriesSinceSurvey = 0;
    const { cluster } = ledger;
    if (cluster.peek !== undefined) {
      cluster.peek((node, status) => this.#addRole(node, readRole(status ?? {})));
      return;
    }
    for (const node of ledger.members()) this.#askInBackground(node);
  }

  async awaitSurvey(): Promise<void> {
    this.survey();
    await Promise.all(this.#openRequests.values());
  }

  /** Finds the leader among the nodes that no fault has stopped. The highest epoch wins, and then the newest leader. */
  async find(): Promise<Leader | undefined> {
    const healthy = this.#options.ledger.healthy();
    // If no leader was inferred, the nodes are asked anyway. The cluster then notes that the target has no `leads`
    // function, with which nodes report their roles.
    const isInferred = this.#inferred !== undefined && this.hasSeenLeader;
    const candidates = isInferred ? healthy : await this.#askForLeaders(healthy);
    return [...this.#leading]
      .reverse()
      .flatMap(([node, { epoch }]) => (candidates.includes(node) ? { node, epoch } : []))
      .sort((a, b) => b.epoch - a.epoch)
      .at(0);
  }

  stopRecordingTerms(): void {
    this.#terms = undefined;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    this.stopRecordingTerms();
    await Promise.all(this.#openRequests.values());
  }

  #askInBackground(node: NodeId): void {
    if (this.#openRequests.has(node)) return;
    const asked = this.#askForRole(node).then((leads) => {
      this.#openRequests.delete(node);
      if (leads && this.#terms?.needsResponse(node) === true) this.#askInBackground(node);
    });
    this.#openRequests.set(node, asked);
  }

  /**
   * Returns the nodes that say that they lead. It waits only briefly once it has a leader, because a node that never
   * responds would otherwise delay a fault for the whole timeout.
   */
  async #askForLeaders(nodes: readonly NodeId[]): Promise<NodeId[]> {
    const leaders: NodeId[] = [];
    const firstLeader = Promise.withResolvers<undefined>();
    const allResponded = new Bell();
    const responses = nodes.map(async (node) => {
      if (!(await this.#askForRole(node))) return;
      if (this.#terms?.needsResponse(node) === true) this.#askInBackground(node);
      leaders.push(node);
      firstLeader.resolve(undefined);
    });
    await Promise.race([Promise.all(responses).then(() => allResponded.ring()), firstLeader.promise]);
    await this.#options.time.sleep(SLOW_RESPONSE_MS, allResponded);
    return leaders;
  }

  /** Asks one node for its role, and records the role. Returns whether the node says that it leads. Never rejects. */
  async #askForRole(node: NodeId): Promise<boolean> {
    const { ledger, timeoutMs, time } = this.#options;
    const askedNs = time.now();
    const isHealthy = ledger.healthy().includes(node);
    const role = isHealthy ? await probeRole(ledger.cluster, node, timeoutMs) : undefined;
    if (role !== undefined) {
      this.#addRole(node, role);
      this.#terms?.addResponse(node, role, askedNs);
    } else if (this.#leading.has(node)) {
      // A leader that does not respond may only be paused or cut off. A leader that is down leads no longer.
      const state = await ledger.cluster.state(node).catch(() => undefined);
      if (state === 'down') {
        this.#leading.delete(node);
        this.#terms?.addResponse(node, readRole({}), askedNs);
      }
    }
    return role?.leads === true;
  }

  #addRole(node: NodeId, role: RoleProbe): void {
    const previous = this.#roles.get(node);
    this.#roles.set(node, role);
    if (!role.leads) this.#leading.delete(node);
    else if (role.shards !== undefined) this.#addShardLeader(node, role.shards, previous?.shards ?? []);
    else if (this.#leading.get(node)?.epoch !== role.epoch) this.#addElection(node, role.epoch, previous);
  }

  /** Records that a node has begun to lead, or leads in a new epoch. `previous` is the node's response before that. */
  #addElection(node: NodeId, epoch: number, previous: RoleProbe | undefined): void {
    const { time, service } = this.#options;
    const nowNs = time.now();
    const isReelected = this.#leading.has(node);
    const hasOtherLeaders = this.#leading.keys().some((leader) => leader !== node);
    // No leader was deposed before the first fault, so a second leader at that time must lead another group.
    const leadsAnotherGroup = hasOtherLeaders && !service.faults.hasHadFault;
    if (leadsAnotherGroup) this.hasManyLeaders = true;
    // One of several leaders that also led at its previous response, as before a restart, has only resumed its work.
    const hasResumed = this.hasManyLeaders && previous?.leads === true;
    this.elections++;
    this.#setNewestLeader(node, epoch, hasResumed ? START_OF_TEST_NS : nowNs);

    const keepsItsGroup = hasOtherLeaders && isReelected;
    if (leadsAnotherGroup || keepsItsGroup || hasResumed) return;
    if (this.leaderships.at(-1)?.node !== node) this.leaderships.push({ node, time: nowNs });
  }

  /** A deposed leader may go on claiming a shard, so a shard moves only to a node that did not claim it before. */
  #addShardLeader(node: NodeId, shards: readonly string[], previousShards: readonly string[]): void {
    const nowNs = this.#options.time.now();
    const gained = [...new Set(shards).difference(new Set(previousShards))];
    const hasTakenOver = gained.some((shard) => {
      const formerLeader = this.#shardLeaders.get(shard);
      return formerLeader !== undefined && formerLeader !== node;
    });
    for (const shard of gained) this.#shardLeaders.set(shard, node);
    this.hasManyLeaders = true;
    if (hasTakenOver || !this.hasSeenLeader) this.leaderships.push({ node, time: nowNs });
    if (hasTakenOver) this.#setNewestLeader(node, NO_EPOCH, nowNs);
    else if (!this.#leading.has(node)) this.#setNewestLeader(node, NO_EPOCH, START_OF_TEST_NS);
  }

  #setNewestLeader(node: NodeId, epoch: number, sinceNs: number): void {
    // A Map keeps the position of an existing key, so the key is deleted first.
    this.#leading.delete(node);
    this.#leading.set(node, { epoch, sinceNs });
  }
}
