/**
 * The main phase of a simulated run *in steps* (docs/guides/steps.md). A *step* is a fault, a wait until some node
 * serves, and a few operations that would show damage. A node *serves* when it acknowledges an update. The next step's
 * fault replaces the previous fault, and mostly hits the node that has just served. So a run has dozens of failovers,
 * and spends hardly any operation on a cluster in which nothing happens.
 *
 * ../phases.ts starts the loop. The loop decides when faults begin and which node they attack. faults.ts injects them,
 * and a `Load` sends the operations. The loop knows no protocol, and needs no `leads` function. If the simulator keeps
 * a record of the nodes' activity (`Cluster.record`), the loop also sees when a node changes a file.
 */
import { type Random, createRandom } from '../../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../../base/time.ts';
import type { Activity } from '../../../cluster/cluster.ts';
import { isSteppable } from '../../../generator/steppable.ts';
import type { StepSettings } from '../../../store/step-settings.ts';
import type { NodeId } from '../../../node/program.ts';
import { type ScheduledFault, groupSteps } from '../../faults/schedule.ts';
import { createGenerator } from '../../operations.ts';
import type { LiveRun } from '../live-run.ts';
import { ChosenLoad } from './chosen-load.ts';
import { Dispatcher } from './dispatcher.ts';
import { StepFaults } from './faults.ts';
import type { Load, ServiceWait } from './load.ts';
import { SteadyLoad } from './steady-load.ts';
import { drawTiming } from './timing.ts';
import { DEFAULT_WAIT_MS, FailoverStats } from './failover-stats.ts';

/**
 * The system has stalled if no node has served in `steps` steps in a row, or for `failovers` times the usual time of a
 * failover. The loop then heals all faults, because more faults would test nothing.
 */
const UNSERVED_MAX = { steps: 8, failovers: 6 };
/** Slow failovers prolong a run, but no step begins more than this long after the plan's time limit. */
const EXTRA_TIME_MS_MAX = 90_000;
/**
 * Some steps add *bulk writes*, to provoke rare work such as a compaction. The first `baseline` writes show what the
 * nodes normally do to their files. The loop gives up after `max` writes.
 */
const BULK_WRITES = { baseline: 5, max: 300 };
/** After the last step, the clients try their operations this many times in the time of one failover. */
const FINAL_EXERCISES_PER_FAILOVER = 4;

export class StepLoop {
  readonly load: Load;
  readonly dispatcher: Dispatcher;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #faults: StepFaults;
  readonly #random: Random;
  readonly #failoverStats = new FailoverStats();
  /** The node that the next step attacks. */
  #nodeToAttack: NodeId;
  /** The node that the next wait asks first. */
  #firstAsked: NodeId | undefined;
  /** The number of waits in a row in which no node has served. */
  #unservedSteps = 0;
  /** When a node last served. */
  #servedNs = 0;
  /** Whether a full series of bulk writes has provoked no new activity. Later steps then skip their bulk writes. */
  #isBulkUseless = false;
  /** Rings to end the loop's current sleep. */
  #interrupt = new Bell();
  #isStopped = false;

  constructor(run: LiveRun, settings: StepSettings) {
    const { plan, workload } = run.request;
    this.#run = run;
    this.#settings = settings;
    this.#random = createRandom(settings.seed);
    this.#nodeToAttack = run.cluster.nodes[0];
    this.dispatcher = new Dispatcher(run.time, () => run.wakeInterpreter());
    this.#faults = new StepFaults(run, this.dispatcher);
    const { concurrency, timeLimitMs } = plan;
    const work = createGenerator(workload, 'generator', { concurrency, timeLimitMs });
    this.load =
      isSteppable(work) && !settings.isSteady
        ? new ChosenLoad(run, settings, this.dispatcher, work.operationsOnKey)
        : new SteadyLoad(run, this.dispatcher);
  }

  /** Takes the steps, and then keeps the clients at work until the run has seen whether the system recovers. */
  async run(): Promise<void> {
    const { request, recovery, time } = this.#run;
    const deadlineNs = (request.plan.timeLimitMs + EXTRA_TIME_MS_MAX) * NANOS_PER_MS;
    // The steps replace the time limit. This bound matters only if the loop is stuck.
    recovery.setWorkEnd(2 * deadlineNs);
    let isServing = await this.#exercise();
    for (const step of groupSteps(request.schedule)) {
      if (!isServing || this.#isStopped || time.now() > deadlineNs) break;
      // Each step has its own random stream, so that it keeps its timing when shrinking removes other steps.
      await this.#takeStep(step, this.#random.fork(step[0].start));
      if (this.#hasStalled) isServing = await this.#healAndAwaitService();
    }
    if (isServing) await this.#exercise();
    recovery.setWorkEnd(time.now());
    this.#run.wakeInterpreter();
    while (!this.#isStopped) {
      await this.#exercise();
      await this.#sleep(this.#failoverStats.failoverMs / FINAL_EXERCISES_PER_FAILOVER);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#interrupt.ring();
    this.#run.cluster.record?.watch(undefined);
  }

  get #hasStalled(): boolean {
    const unservedMs = (this.#run.time.now() - this.#servedNs) / NANOS_PER_MS;
    const isLong =
      this.#unservedSteps > 0 && unservedMs >= UNSERVED_MAX.failovers * this.#failoverStats.failoverMs;
    return isLong || this.#unservedSteps >= UNSERVED_MAX.steps;
  }

  /** Injects the step's faults, waits for a node that serves, and chooses the node for the next step to attack. */
  async #takeStep(step: readonly ScheduledFault[], random: Random): Promise<void> {
    const { time, nemesis, failovers } = this.#run;
    const timing = drawTiming(this.#settings, random);
    const attacked = this.#nodeToAttack;
    const wasServing = this.#unservedSteps === 0;
    // If no node has served, the attacked node is in the middle of a failover. It then always gets an update, and the
    // fault follows at once.
    if (timing.updatesFirst || !wasServing) this.load.sendUpdates?.(attacked, random.fork('provoke'));
    if (timing.updateToFaultMs > 0 && wasServing) await this.#sleep(timing.updateToFaultMs);

    const begunNs = time.now();
    const victims = await this.#faults.replace(
      step,
      attacked,
      timing.overlapFailovers * this.#failoverStats.failoverMs,
    );
    const hitsLeader = victims.includes(attacked) && failovers.leaders.listLeading().includes(attacked);
    const isOnlyFault = nemesis.inForce.length === 1;
    const limitMs = this.#failoverStats.chooseLimitMs(timing.waitFailovers, hitsLeader && isOnlyFault);
    const survivor = await this.#awaitService(victims, limitMs, random, timing.syncsMax);

    const waitedMs = (time.now() - begunNs) / NANOS_PER_MS;
    const isServing = survivor !== undefined;
    const hasTimedOut = !isServing && waitedMs >= limitMs;
    const hasFailedOver = wasServing && isServing && survivor !== attacked;
    this.#failoverStats.add({
      waitedMs,
      hasTimedOut,
      hasFailedOver,
      hasSurvived: isServing && victims.length > 0,
    });
    const mustRestoreNodes = hasTimedOut && this.#failoverStats.needsAllNodes;
    const servingNode = mustRestoreNodes ? await this.#restoreNodes(limitMs, random) : survivor;
    if (servingNode === undefined) return;

    const sawNewActivity = timing.addsBulkWrites && (await this.#writeUntilNewActivity(servingNode));
    await this.#sleep(
      sawNewActivity ? timing.afterNewActivityMs : timing.dwellFailovers * this.#failoverStats.failoverMs,
    );
    if (!sawNewActivity) this.#nodeToAttack = this.#findLeader(servingNode, victims);
  }

  /** The serving node may only have forwarded the request to the leader. So a known leader takes precedence. */
  #findLeader(servingNode: NodeId, victims: readonly NodeId[]): NodeId {
    const leaders = this.#run.failovers.leaders.listLeading().filter((node) => !victims.includes(node));
    return leaders.includes(servingNode) ? servingNode : (leaders.at(0) ?? servingNode);
  }

  /** Brings all nodes back, so that the next step meets a cluster that works. Returns the node that serves, if any. */
  async #restoreNodes(limitMs: number, random: Random): Promise<NodeId | undefined> {
    await this.#faults.restoreNodes();
    const servingNode = await this.#awaitService([], limitMs, random);
    if (servingNode !== undefined) this.load.sendUpdates?.(servingNode, random);
    return servingNode;
  }

  /**
   * Heals all faults, waits for a node that serves, and tries each kind of operation. Returns whether a node serves.
   */
  async #exercise(): Promise<boolean> {
    const isServing = await this.#healAndAwaitService();
    if (isServing) await this.load.exercise(this.#nodeToAttack);
    return isServing;
  }

  /** Returns whether a node serves within the recovery limit. */
  async #healAndAwaitService(): Promise<boolean> {
    await this.#faults.healAll();
    const limitMs = this.#run.request.plan.recoveryLimitMs ?? DEFAULT_WAIT_MS;
    return (await this.#awaitService([], limitMs, this.#random)) !== undefined;
  }

  /**
   * Waits for a node that serves, and returns it. Also chooses the node for the next step to attack. Returns undefined
   * if the wait ends first: at its limit, when a node dies at a crash point, or after `syncsMax` syncs to disk.
   *
   * @param victims the nodes that faults have stopped or cut off
   */
  async #awaitService(
    victims: readonly NodeId[],
    limitMs: number,
    random: Random,
    syncsMax = Infinity,
  ): Promise<NodeId | undefined> {
    const { cluster, ledger } = this.#run;
    const wait: ServiceWait = {
      victims,
      firstAsked: this.#firstAsked,
      failoverMs: this.#failoverStats.failoverMs,
      random: random.fork(random.next()),
      ended: new Bell(),
    };
    let nodeToAttack = random.pick(ledger.members());
    const syncedNodes: NodeId[] = [];
    cluster.record?.watch(({ node, what }) => {
      if (what === 'synced' && !victims.includes(node)) {
        this.load.noteSync?.(node);
        // Several syncs in a row at one node count once.
        if (syncedNodes.at(-1) === node) return;
        syncedNodes.push(node);
        if (syncedNodes.length < syncsMax) return;
        nodeToAttack = node;
        wait.ended.ring();
      } else if (what === 'died') {
        this.#firstAsked = node;
        // Only the nodes that got the dead node's last message know what it has forgotten, so attack such a node.
        const witnesses = ledger.members().filter((member) => member !== node && !victims.includes(member));
        if (witnesses.length > 0) nodeToAttack = random.pick(witnesses);
        wait.ended.ring();
      }
    });
    this.load.seekServingNode(wait);
    await this.#sleep(limitMs, wait.ended);
    wait.ended.ring();
    cluster.record?.watch(undefined);
    this.#unservedSteps = wait.servingNode === undefined ? this.#unservedSteps + 1 : 0;
    this.#nodeToAttack = wait.servingNode ?? nodeToAttack;
    this.#firstAsked = wait.servingNode ?? this.#firstAsked;
    if (wait.servingNode !== undefined) this.#servedNs = this.#run.time.now();
    return wait.servingNode;
  }

  /**
   * Writes until a node does something to its files that the first writes did not cause, such as creating a snapshot.
   * Returns whether that happened. If so, the next step attacks that node.
   */
  async #writeUntilNewActivity(servingNode: NodeId): Promise<boolean> {
    const { record, time } = this.#run.cluster;
    if (this.#isBulkUseless || this.load.addData === undefined) return false;
    const deadlineNs = time.now() + DEFAULT_WAIT_MS * NANOS_PER_MS;
    const baseline = new Set<string>();
    const newActivities: Activity[] = [];
    let writes = 0;
    record?.watch((activity) => {
      const name = `${activity.what} ${activity.file}`;
      if (writes < BULK_WRITES.baseline) baseline.add(name);
      else if (!baseline.has(name)) newActivities.push(activity);
    });
    const needsMoreWrites = (): boolean =>
      newActivities.length === 0 && time.now() < deadlineNs && writes < BULK_WRITES.max;
    while (needsMoreWrites() && (await this.load.addData(servingNode))) writes++;
    record?.watch(undefined);
    this.#isBulkUseless = writes === BULK_WRITES.max;
    this.#nodeToAttack = newActivities.at(0)?.node ?? servingNode;
    return newActivities.length > 0;
  }

  async #sleep(ms: number, interrupt = new Bell()): Promise<void> {
    this.#interrupt = interrupt;
    if (!this.#isStopped) await this.#run.time.sleep(ms, interrupt);
  }
}
