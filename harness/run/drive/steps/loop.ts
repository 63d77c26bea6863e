/**
 * The main phase of a simulated run *in steps* (docs/guides/steps.md). A *step* is a fault, a wait until some node
 * serves, and a few operations that would show damage. A node *serves* when it acknowledges an update. The next step's
 * fault replaces the previous fault, and mostly hits the node that has just served. So a run has dozens of failovers,
 * and spends hardly any operation on a cluster in which nothing happens.
 *
 * ../main-phase.ts starts the loop. The loop decides when faults begin and which node they attack. faults.ts injects
 * them, and a `Load` sends the operations. The loop knows no protocol, and need not be told which node leads.
 */
import { type Random, createRandom } from '../../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../../base/time.ts';
import { isSteppable } from '../../../generator/steppable.ts';
import type { StepSettings } from '../../../store/step-settings.ts';
import type { NodeId } from '../../../node/program.ts';
import { type ScheduledFault, groupSteps } from '../../faults/schedule.ts';
import { createGenerator } from '../../operations.ts';
import type { LiveRun } from '../live-run.ts';
import { BulkWrites } from './bulk-writes.ts';
import { ChosenLoad } from './chosen-load.ts';
import { Dispatcher } from './dispatcher.ts';
import { FailoverWatch } from './failover-watch.ts';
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
/** After the last step, the clients try their operations this many times in the time of one failover. */
const FINAL_EXERCISES_PER_FAILOVER = 4;

export class StepLoop {
  readonly load: Load;
  readonly dispatcher: Dispatcher;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #faults: StepFaults;
  readonly #bulkWrites: BulkWrites;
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
    this.#bulkWrites = new BulkWrites(run.cluster, this.load);
  }

  /** Takes the steps, and then keeps the clients at work until the run has seen whether the system recovers. */
  async run(): Promise<void> {
    const { request, recovery, time } = this.#run;
    const deadlineNs = (request.plan.timeLimitMs + EXTRA_TIME_MS_MAX) * NANOS_PER_MS;
    // The last step ends the work. Twice the deadline leaves time for that step, and still ends a loop that is stuck.
    recovery.setWorkEnd(2 * deadlineNs);
    let isServing = await this.#exercise();
    for (const step of groupSteps(request.schedule)) {
      if (!isServing || this.#isStopped || time.now() > deadlineNs) break;
      // Each step has its own random stream, so that it keeps its timing when shrinking removes other steps.
      await this.#takeStep(step, this.#random.fork(step[0].start));
      if (this.#hasStalled) isServing = await this.#healAndAwaitService();
    }
    if (isServing) await this.#exercise();
    // The run's last wait for recovery begins now. It needs operations until the main phase calls `stop`.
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
    const { time } = this.#run;
    const stats = this.#failoverStats;
    const timing = drawTiming(this.#settings, random);
    const attacked = this.#nodeToAttack;

    // 1. Send an update for the fault to interrupt. If no node has served in the previous step, the attacked node is in
    // the middle of a failover. It then always gets an update, and the fault follows at once.
    const wasServing = this.#unservedSteps === 0;
    if (timing.updatesFirst || !wasServing) this.load.sendUpdates?.(attacked, random.fork('provoke'));
    if (timing.updateToFaultMs > 0 && wasServing) await this.#sleep(timing.updateToFaultMs);

    // 2. Inject the faults, and wait for a node that serves.
    const begunNs = time.now();
    const victims = await this.#faults.replace(step, attacked, timing.overlapFailovers * stats.failoverMs);
    const limitMs = stats.chooseLimitMs(timing.waitFailovers, this.#hitsOnlyLeader(attacked, victims));
    const survivor = await this.#awaitService(victims, limitMs, random, timing.syncsMax);

    // 3. Learn from the wait. A system that cannot lose a node gets all its nodes back.
    const waitedMs = (time.now() - begunNs) / NANOS_PER_MS;
    const isServing = survivor !== undefined;
    const hasTimedOut = !isServing && waitedMs >= limitMs;
    const hasFailedOver = wasServing && isServing && survivor !== attacked;
    stats.add({ waitedMs, hasTimedOut, hasFailedOver, hasSurvived: isServing && victims.length > 0 });
    const servingNode =
      hasTimedOut && stats.needsAllNodes ? await this.#restoreNodes(limitMs, random) : survivor;
    if (servingNode === undefined) return;

    // 4. Pause, and aim the next step: at a node that bulk writes have made do rare work, or else at the leader.
    const activeNode = timing.addsBulkWrites
      ? await this.#bulkWrites.provokeNewActivity(servingNode)
      : undefined;
    await this.#sleep(
      activeNode === undefined ? timing.dwellFailovers * stats.failoverMs : timing.afterNewActivityMs,
    );
    this.#nodeToAttack = activeNode ?? this.#findLeader(servingNode, victims);
  }

  /** Whether exactly one fault is active, and has taken a known leader away. */
  #hitsOnlyLeader(attacked: NodeId, victims: readonly NodeId[]): boolean {
    const { nemesis, failovers } = this.#run;
    const hitsLeader = victims.includes(attacked) && failovers.leaders.listLeading().includes(attacked);
    return hitsLeader && nemesis.inForce.length === 1;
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
   * if the wait ends first: at its limit, or in the middle of a failover (failover-watch.ts).
   *
   * @param victims the nodes that faults have stopped or cut off
   * @param syncsMax the number of syncs to disk after which the wait ends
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
      // A step may wait several times, and a drawn label gives each wait a stream of its own.
      random: random.fork(random.next()),
      ended: new Bell(),
    };
    const watch = new FailoverWatch({ wait, syncsMax, load: this.load, ledger, random });
    cluster.record?.watch((activity) => watch.add(activity));
    this.load.seekServingNode(wait);
    await this.#sleep(limitMs, wait.ended);
    wait.ended.ring();
    cluster.record?.watch(undefined);
    this.#noteWaitOutcome(wait.servingNode, watch);
    return wait.servingNode;
  }

  #noteWaitOutcome(servingNode: NodeId | undefined, watch: FailoverWatch): void {
    if (servingNode === undefined) this.#unservedSteps++;
    else {
      this.#unservedSteps = 0;
      this.#servedNs = this.#run.time.now();
    }
    this.#nodeToAttack = servingNode ?? watch.nodeToAttack;
    this.#firstAsked = servingNode ?? watch.deadNode ?? this.#firstAsked;
  }

  /** Sleeps until the time is over, the bell rings, or the loop is stopped. */
  async #sleep(ms: number, interrupt = new Bell()): Promise<void> {
    this.#interrupt = interrupt;
    if (!this.#isStopped) await this.#run.time.sleep(ms, interrupt);
  }
}
