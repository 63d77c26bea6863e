/**
 * Implements the conditions that the script of a run in steps waits for. It chooses each step's victim, and heals the
 * faults when the system cannot serve without the victims. It knows no protocol, and need not be told which node leads.
 *
 * In simulated time, a wait ends when a node acknowledges an update (`pacing.takeover` is `update`). On real nodes, it
 * ends with a whole `failover`.
 */
import { createRandom } from '../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import { hasAttackedLeader } from '../../run/checks/failovers.ts';
import type { Rejoin, StepCondition, Survival, Turn, Work } from '../../run/script/script.ts';
import { findVictims, takesNodesAway } from '../../run/drive/faults.ts';
import type { LiveRun } from '../../run/drive/live-run.ts';
import type { Load } from '../../run/drive/load.ts';
import { sendClientsTo } from '../../run/drive/sides.ts';
import { awaitCatchingUp, provokeNewActivity, watchFailover } from '../../run/drive/loop/activity.ts';
import type { ScriptClock } from '../../run/drive/loop/clock.ts';
import { FAILOVER_LIMIT_MS } from '../../run/drive/loop/failovers.ts';
import type { HoldRequest, Holds } from '../../run/drive/loop/holds.ts';

/** If no node has served for this many times the usual length of a failover, more faults would test nothing. */
const UNSERVED_FAILOVERS_MAX = 6;
/** A system is assumed to need all its nodes if its ratio of misses to successful takeovers exceeds these limits. */
const MISSES_PER_SURVIVAL_MAX = { toHealAfterMiss: 2, toRejoinFirst: 1 / 3 };
/** If failovers take longer than this, a step without one costs too much, so the previous victim always rejoins. */
const SLOW_FAILOVER_MS = 5000;
const REJOIN_WORK_MS = 100;
/** An update gets this long to leave its client before a fault that should interrupt it. */
const SENDING_MS = 0.05;
/**
 * To make a victim need a snapshot, it stays away for `successes` operations, or at most for `share` of the time limit.
 * Clients are then sent to it for `visitMs`.
 */
const LEFT_BEHIND = { successes: 20_000, share: 0.8, visitMs: 500 };

export class Steps {
  victim: NodeId;
  readonly #run: LiveRun;
  readonly #load: Load;
  readonly #holds: Holds;
  readonly #clock: ScriptClock;
  /** Follows `clock.ended`, for the calls that need a real AbortSignal. */
  readonly #ended = new AbortController();
  /** The node that has been spared longest comes first. */
  #attackOrder: readonly NodeId[];
  /** The victims of the latest step, while they are away. */
  #away: readonly NodeId[] = [];
  /** The node that has acknowledged the update of the latest wait. */
  #servingNode: NodeId | undefined;
  /** A node that is in the middle of some work, and so is the best victim. */
  #busyNode: NodeId | undefined;
  #firstAsked: NodeId | undefined;
  #stepsTaken = 0;
  #missesInARow = 0;
  #lastServedNs = 0;
  #wereNodesReady = true;

  constructor(run: LiveRun, load: Load, holds: Holds, clock: ScriptClock) {
    this.#run = run;
    this.#load = load;
    this.#holds = holds;
    this.#clock = clock;
    this.#attackOrder = createRandom(run.request.plan.steps?.seed ?? 0).shuffle(run.cluster.nodes);
    this.victim = this.#attackOrder[0];
    clock.ended.addEventListener('abort', () => this.#ended.abort());
  }

  /** The victim, and then the other nodes, beginning with the node that was away last. */
  get lineup(): NodeId[] {
    return [this.victim, ...this.#attackOrder.filter((node) => node !== this.victim).reverse()];
  }

  awaitCondition(condition: StepCondition): Promise<void> {
    switch (condition.for) {
      case 'service':
        return this.#restoreService();
      case 'all-nodes-ready':
        return this.#awaitReady();
      case 'exercise':
        return this.#load.exercise(this.#servingNode ?? this.victim);
      case 'turn':
        return this.#beginStep(condition);
      case 'survival':
        return this.#awaitSurvival(condition);
      case 'work':
        return this.#work(condition);
    }
  }

  async #beginStep({ seed, isRequired, needsAllNodes, updateLeadMs, rejoin }: Turn): Promise<void> {
    if (!this.#mayBeginStep({ isRequired })) this.#clock.ended.ring();
    if (this.#clock.ended.aborted) return;
    this.#stepsTaken++;
    if (this.#away.length > 0 && (needsAllNodes || this.#mustRejoinFirst)) {
      await this.#restoreCluster();
      await this.#work({ for: 'work', ms: REJOIN_WORK_MS, failovers: 0 });
    }
    if (rejoin !== undefined && this.#away.length > 0 && this.#missesInARow === 0) await this.#rejoin(rejoin);
    this.victim = this.#pickVictim();
    // After a miss, the victim is in the middle of a failover. The step then always sends an update before its fault.
    const leadMs = this.#missesInARow > 0 ? 0 : updateLeadMs;
    if (leadMs !== undefined) this.#load.sendUpdates?.(this.victim, createRandom(seed).fork('updates'));
    await this.#clock.sleep(Math.max(SENDING_MS, leadMs ?? 0));
  }

  async #rejoin(rejoin: Rejoin): Promise<void> {
    const { faults } = this.#run;
    for (const id of rejoin.ids) await faults.heal(id);
    // In a larger cluster, a newer fault may still hold its victim.
    const held = this.#listVictims([...faults.active.keys()]);
    const returning = this.#away.filter((node) => !held.includes(node));
    if (returning.length === 0) return;
    await awaitCatchingUp(this.#run, returning, rejoin, this.#holds.failovers.usualMs);
    if (rejoin.isVictim) this.#busyNode = returning[0];
  }

  /** The steps go on past the time limit until the required ones are taken, and a failover has been tested. */
  #mayBeginStep({ isRequired }: Pick<Turn, 'isRequired'>): boolean {
    const { time, request, pacing, nemesis, cluster } = this.#run;
    const taken = this.#stepsTaken;
    if (taken === request.plan.steps?.stepsMax || request.hasTimeForStep?.(taken) === false) return false;
    const hasTimeLeft = time.now() <= (request.plan.timeLimitMs + pacing.extraMs) * NANOS_PER_MS;
    if (hasTimeLeft) return true;
    // If the nodes did not become ready in time, each further step would wait just as long.
    if (isRequired && this.#wereNodesReady) return true;
    // A fault without a fixed length is an attack: it lasts until another node has taken over.
    const plansAttack = request.schedule.some(({ keepsLength }) => !keepsLength);
    const testsFailover = pacing.takeover === 'failover' && plansAttack;
    return testsFailover && !hasAttackedLeader(nemesis.records, cluster.nodes);
  }

  /** A Raft follower can vote as soon as it is back, but a primary's standby must catch up before it takes over. */
  get #mustRejoinFirst(): boolean {
    const { leaders, pacing } = this.#run;
    const { usualMs, misses, survivals } = this.#holds.failovers;
    const isSlow = usualMs > SLOW_FAILOVER_MS && !leaders.hasManyLeaders;
    // If no leader is known, the previous victim may be the only other replica of the next victim's data.
    const missesOften = misses > MISSES_PER_SURVIVAL_MAX.toRejoinFirst * survivals;
    const canAwaitReady = pacing.readyLimitMs > 0;
    return canAwaitReady && (!leaders.hasSeenLeader || isSlow || missesOften);
  }

  /** The serving node may only have forwarded the request to the leader. So a known leader takes precedence. */
  #pickVictim(): NodeId {
    const { leaders } = this.#run;
    const leading = leaders.listLeading().filter((node) => !this.#away.includes(node));
    const candidates = leaders.hasManyLeaders ? leading : leading.slice(0, 1);
    const servingLeader = leading.find((node) => node === this.#servingNode);
    const leader = servingLeader ?? this.#attackOrder.find((node) => candidates.includes(node));
    return this.#busyNode ?? leader ?? this.#servingNode ?? this.#attackOrder[0];
  }

  /** Waits until the nodes that the step's faults have spared serve. After a miss, it may heal the faults early. */
  async #awaitSurvival({ seed, mainId, ids, limitFailovers, syncsMax }: Survival): Promise<void> {
    const { faults, pacing } = this.#run;
    const { failovers } = this.#holds;
    const fault = mainId === undefined ? undefined : faults.active.get(mainId);
    const wasServing = this.#missesInARow === 0;
    const victims = this.#listVictims(ids);
    this.#away = victims;
    const request = { fault, victims, limitFailovers, isPatient: pacing.takeover === 'failover' };
    const { isReached, limitMs, waitedMs, successor } = await this.#awaitService(request, seed, syncsMax);
    // The successor goes to the end of the order too, because its only replica may be the victim, which is behind.
    const attackedLast = successor === undefined ? victims : [...victims, successor];
    const spared = this.#attackOrder.filter((node) => !attackedLast.includes(node));
    this.#attackOrder = [...spared, ...attackedLast];

    const hasTimedOut = !isReached && waitedMs >= limitMs;
    // `Holds` keeps these statistics itself, except in a wait for an update.
    if (pacing.takeover === 'update') {
      if (hasTimedOut) failovers.addMiss(limitMs);
      if (isReached && victims.length > 0) failovers.survivals++;
      if (isReached && wasServing && this.#servingNode !== this.victim) failovers.addFailover(waitedMs);
    }
    if (isReached || this.#clock.ended.aborted) return;
    const needsAllNodes = failovers.misses > MISSES_PER_SURVIVAL_MAX.toHealAfterMiss * failovers.survivals;
    if (hasTimedOut && needsAllNodes && this.#missesInARow < pacing.missesMax) {
      // Bring the victims back. Other faults go on, such as maintenance that the next step should interrupt.
      await faults.healAll((record) => takesNodesAway(record) || record.effect?.links !== undefined);
      this.#away = [];
      const secondWait = await this.#awaitService({ victims: [], limitMs }, `${seed}/again`);
      if (secondWait.isReached && this.#servingNode)
        this.#load.sendUpdates?.(this.#servingNode, createRandom(seed).fork('restored'));
    }
    if (this.#hasStalled()) await this.#restoreCluster();
  }

  #hasStalled(): boolean {
    if (this.#missesInARow === 0) return false;
    const { pacing, time } = this.#run;
    const limitNs = UNSERVED_FAILOVERS_MAX * this.#holds.failovers.usualMs * NANOS_PER_MS;
    return this.#missesInARow >= pacing.missesMax || time.now() - this.#lastServedNs >= limitNs;
  }

  #listVictims(ids: readonly number[]): NodeId[] {
    const { faults, ledger, cluster, pacing } = this.#run;
    const records = ids.flatMap((id) => faults.active.get(id)?.logged?.record ?? []);
    // A node that is only slow may go on acknowledging updates, so a wait for an update does not count it as a victim.
    const counted = records.filter((record) =>
      pacing.takeover === 'update' ? takesNodesAway(record) : record.effect?.links === undefined,
    );
    const victims = new Set(counted.flatMap((record) => findVictims(record, [this.victim])));
    // Cuts of single links name no victim, but together they can cut all outgoing links of the attacked node.
    const cutOutgoingLinks = ledger.cutLinks().filter(({ from }) => from === this.victim);
    if (cutOutgoingLinks.length >= cluster.nodes.length - 1) victims.add(this.victim);
    return [...victims];
  }

  /** Waits until the other nodes serve, or until the simulator's record shows the middle of a failover. */
  async #awaitService(
    request: Omit<HoldRequest, 'event'>,
    seed: string,
    syncsMax = Infinity,
  ): ReturnType<Holds['hold']> {
    const { pacing, time } = this.#run;
    const random = createRandom(seed).fork('wait');
    const ended = new Bell();
    using watch = watchFailover(this.#run, this.#load, { victims: request.victims, syncsMax, random, ended });
    const event = pacing.takeover;
    const firstAsked = this.#firstAsked;
    const outcome = await this.#holds.hold({ ...request, event, firstAsked, random, ended });
    this.#missesInARow = outcome.isReached ? 0 : this.#missesInARow + 1;
    if (outcome.isReached) this.#lastServedNs = time.now();
    this.#busyNode = undefined;
    // Only an update shows which node has the role that the next step should attack.
    if (event !== 'update') return outcome;
    this.#servingNode = outcome.isReached ? outcome.servingNode : undefined;
    if (!outcome.isReached) this.#busyNode = watch.busyNode;
    this.#firstAsked = this.#servingNode ?? watch.deadNode ?? this.#firstAsked;
    return outcome;
  }

  async #restoreCluster(): Promise<void> {
    await this.#run.faults.healAll();
    await this.#awaitReady();
    await this.#restoreService();
  }

  /** If the system does not serve within the recovery limit, the steps end, and the closing phase judges that. */
  async #restoreService(): Promise<void> {
    const { faults, request, time } = this.#run;
    await faults.healAll();
    this.#away = [];
    const limitMs = request.plan.recoveryLimitMs ?? FAILOVER_LIMIT_MS;
    const { isReached } = await this.#awaitService({ victims: [], limitMs }, String(time.now()));
    if (!isReached) this.#clock.ended.ring();
  }

  async #awaitReady(): Promise<void> {
    const { cluster, pacing } = this.#run;
    if (pacing.readyLimitMs === 0) return;
    const limit = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(pacing.readyLimitMs)]);
    // An error means that the runtime has failed. It is ignored here, because the next fault's probes report it.
    const whyNotReady = await cluster.awaitReady?.(limit).catch(() => undefined);
    this.#wereNodesReady = whyNotReady === undefined;
  }

  /** Lets the clients work until the next step. After a miss, no node serves, so the next step follows at once. */
  async #work({ ms, failovers, series, leavesVictimBehind }: Work): Promise<void> {
    if (this.#missesInARow > 0) return;
    this.#load.beginWork?.();
    if (leavesVictimBehind === true) return this.#leaveVictimBehind();
    if (this.#servingNode !== undefined) await this.#load.readData?.(this.#servingNode);
    if (series !== undefined && this.#servingNode !== undefined) {
      this.#busyNode = await provokeNewActivity(this.#run, this.#load, this.#servingNode, series);
      if (this.#busyNode !== undefined) return this.#clock.sleep(series.restMs);
    }
    await this.#clock.sleep(Math.max(ms, failovers * this.#holds.failovers.usualMs));
  }

  async #leaveVictimBehind(): Promise<void> {
    const { service, request, kind, clients } = this.#run;
    const wantedSuccesses = service.total.successes + LEFT_BEHIND.successes;
    const limitMs = LEFT_BEHIND.share * request.plan.timeLimitMs;
    await this.#run.until(() => service.total.successes >= wantedSuccesses, this.#clock.ended, { limitMs });
    if (kind.routing.takesSides !== true) return;
    sendClientsTo(clients.workers, this.#away, this.#run.listClientNodes());
    await this.#clock.sleep(LEFT_BEHIND.visitMs);
  }
}
