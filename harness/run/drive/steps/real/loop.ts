/**
 * The main phase of a run *in steps* on real nodes. ../../phases.ts starts it. A *step* injects a fault, waits until
 * the system serves again, and then runs a *burst* of operations at full speed (bursts.ts). There are two kinds of
 * step:
 *
 * - An *attack* takes one node away, mostly the leader, and keeps it away until the next step.
 * - A *timed step* has faults with a fixed length (`keepsLength`), and heals them itself. Examples are a restart of all
 *   nodes, a pause of the majority, and a fault of any other type on its planned nodes (`keepsNodes`).
 *
 * Unlike the simulator's loop (../loop.ts), this loop cannot see inside the nodes, and each second costs real time. So
 * `Pace` (faults/pace.ts) decides from the history when a failover is over, and the steps end at the time limit.
 */
import { type Random, createRandom, logBetween } from '../../../../base/random.ts';
import { NANOS_PER_MS } from '../../../../base/time.ts';
import type { Generator } from '../../../../generator/generator.ts';
import { clientsAndNemesis } from '../../../../generator/index.ts';
import { isSteppable } from '../../../../generator/steppable.ts';
import type { Hold } from '../../../../store/results.ts';
import type { StepSettings } from '../../../../store/step-settings.ts';
import { ALL_READY_LIMIT_MS, FAILOVER_LIMIT_MS } from '../../../faults/pace.ts';
import { type ScheduledFault, groupSteps } from '../../../faults/schedule.ts';
import { createGenerator } from '../../../operations.ts';
import type { LiveRun } from '../../live-run.ts';
import { sendClientsTo } from '../../sides.ts';
import { Dispatcher } from '../dispatcher.ts';
import { StepFaults } from '../faults.ts';
import { BurstLoad, CLIENTS_PER_NODE_MIN } from './bursts.ts';
import { AttackPlanner } from './attack-planner.ts';

/** The time before the first step in which the clients write some data, and show whether the system has a leader. */
const WARM_UP_MS = 200;
/**
 * The length of the burst between a failover and the next fault. `bulk` outlasts usual timers for flushes and
 * snapshots.
 */
const DWELL_MS = { brief: { low: 100, high: 400 }, bulk: { low: 1200, high: 2500 } };
/**
 * One step of a run may keep its victim away until the victim needs a snapshot. That step's burst ends after
 * `successes` operations, or after `share` of the time limit, which is tested every `pollMs`. Clients then visit the
 * victim for `visitMs`.
 */
const LONG_STEP = { successes: 20_000, share: 0.8, pollMs: 100, visitMs: 500 };
/** The number of reads that each node gets in the time of one failover, if the step watches the election closely. */
const POLLS_PER_FAILOVER = 2000;

export class RealStepLoop {
  readonly dispatcher: Dispatcher;
  /** Yields all operations of the main phase, including the nemesis's. */
  readonly generator: Generator;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #faults: StepFaults;
  readonly #attackPlanner: AttackPlanner;
  /** Undefined if the loop cannot choose the operations. The workload's own generator runs then. */
  readonly #bursts: BurstLoad | undefined;
  readonly #stopped = new AbortController();
  /** Aborts when the loop is stopped, or when the search's time for this phase is up. */
  readonly #ended: AbortSignal;
  /** False if the latest wait for all nodes has timed out. Each further step would wait just as long. */
  #wereNodesReady = true;

  constructor(run: LiveRun, settings: StepSettings) {
    const { plan, workload, workUp } = run.request;
    const { concurrency, timeLimitMs } = plan;
    const random = createRandom(settings.seed);
    const dispatcher = new Dispatcher(run.time, () => run.wakeInterpreter());
    const work = createGenerator(workload, 'generator', { concurrency, timeLimitMs });
    const hasEnoughClients = concurrency >= CLIENTS_PER_NODE_MIN * run.listClientNodes().length;
    const mayChooseOperations = !settings.isSteady && hasEnoughClients;
    // Bursts do not suit operations with a follow-up (`after`), such as locks, which need the workload's own timing.
    if (mayChooseOperations && isSteppable(work) && work.operationsOnKey(0).after === undefined)
      this.#bursts = new BurstLoad(run, dispatcher, work.operationsOnKey, random.fork('keys'));
    this.dispatcher = dispatcher;
    this.generator = this.#bursts ? dispatcher : clientsAndNemesis(run.failovers.createWork(), dispatcher);
    this.#run = run;
    this.#settings = settings;
    this.#ended = AbortSignal.any([this.#stopped.signal, ...(workUp === undefined ? [] : [workUp])]);
    this.#attackPlanner = new AttackPlanner(run, random.fork('victims'));
    this.#faults = new StepFaults(run, dispatcher, {
      planWait: () => this.#attackPlanner.planWait(),
      onInjected: (victims) => this.#bursts?.noteFault(victims),
      beforeHealing: async (victims) => this.#bursts?.readAtReturningNodes(victims),
    });
  }

  /** Takes the steps. The clients then go on until the run has seen whether the system recovers. */
  async run(): Promise<void> {
    const { request, recovery, time } = this.#run;
    const { seed, stepsMin = 0 } = this.#settings;
    recovery.setWorkEnd(Infinity);
    this.#bursts?.start();
    await time.sleep(WARM_UP_MS, this.#ended);
    const isWarm = this.#run.liveCounts().succeeded > 0;
    let isServing = await this.#awaitService();
    // A system that was slow to start has no data yet, so it gets the warm-up again.
    if (!isWarm) await time.sleep(WARM_UP_MS, this.#ended);
    for (const [index, step] of groupSteps(request.schedule).entries()) {
      const isTimeUp = time.now() > request.plan.timeLimitMs * NANOS_PER_MS;
      // The steps go on past the time limit until there have been `stepsMin`, and a failover has been tested.
      const lacksSteps = index < stepsMin && this.#wereNodesReady;
      const lacksFailover = this.#hasAttacks && !this.#attackPlanner.hasTestedFailover;
      const mayContinue = !isTimeUp || lacksSteps || lacksFailover;
      if (!isServing || !mayContinue || this.#ended.aborted) break;
      isServing = await this.#takeStep(step, createRandom(seed).fork(step[0].start));
    }
    this.#bursts?.endBurst();
    await this.#faults.healAll();
    // Only the audit's removal of nodes can fail a system that does not fail over. But after many failovers with
    // bursts, that removal would show nothing new.
    if (this.#attackPlanner.hasMissedFailover) this.#run.needsRemoval = true;
    else if (this.#bursts !== undefined && this.#attackPlanner.hasManyFailovers)
      this.#run.needsRemoval = false;
    recovery.setWorkEnd(time.now());
    this.#run.wakeInterpreter();
  }

  stop(): void {
    this.#stopped.abort();
    this.#bursts?.stop();
  }

  get #hasAttacks(): boolean {
    return this.#run.request.schedule.some(({ keepsLength }) => !keepsLength);
  }

  /** Returns whether the system serves after the step. */
  async #takeStep(step: readonly ScheduledFault[], random: Random): Promise<boolean> {
    const { burstShare, bulkShare, longStep } = this.#settings;
    const isTimed = step.every(({ keepsLength }) => keepsLength);
    // If the run has attacks, only they get long bursts, because their victim is away and must catch up later.
    const isBulk = random.chance(bulkShare) && (!isTimed || !this.#hasAttacks);
    const dwellMs = logBetween(random, isBulk ? DWELL_MS.bulk : DWELL_MS.brief);
    // A restart of all nodes hits hardest while the previous victim is still behind. Any other timed step needs all
    // nodes back, because a missing node would hide the step's effect.
    const isRestart = step.every(({ start, end, keepsNodes }) => end === start && !keepsNodes);
    const needsAllNodes = (isTimed && !isRestart) || this.#attackPlanner.needsAllNodes;
    if (this.#attackPlanner.away.length > 0 && needsAllNodes) {
      if (!(await this.#restoreCluster())) return false;
      await this.#burst(DWELL_MS.brief.low);
    }
    const watchesClosely = random.chance(burstShare);
    const isServing = await (isTimed
      ? this.#takeTimedStep(step, watchesClosely)
      : this.#attack(step, watchesClosely));
    if (!isServing) return false;
    const dwell = step[0].start === longStep ? this.#leaveVictimBehind() : this.#burst(dwellMs);
    const hasStoppedService = isTimed && stopsService(step);
    await Promise.all([dwell, hasStoppedService ? this.#awaitNodes() : undefined]);
    return true;
  }

  /**
   * Takes a node away, and waits for the failover. If none comes, heals the cluster. Returns whether the system serves.
   */
  async #attack(step: readonly ScheduledFault[], watchesClosely: boolean): Promise<boolean> {
    const { nemesis } = this.#run;
    const recordIndex = nemesis.records.length;
    await this.#faults.replace(step, this.#attackPlanner.pickVictim());
    this.#beginElection(watchesClosely);
    await this.#awaitHoldEnd();
    const record = nemesis.records.at(recordIndex);
    if (record !== undefined) this.#attackPlanner.add(record);
    if (record?.hold?.isReached === true) return true;
    return this.#restoreCluster();
  }

  /** Injects the faults, and heals them after their planned length. Returns whether the system serves afterwards. */
  async #takeTimedStep(step: readonly ScheduledFault[], watchesClosely: boolean): Promise<boolean> {
    const plannedMs = Math.max(...step.map(({ start, end }) => end - start));
    const leader = this.#attackPlanner.pickVictim();
    for (const fault of step) await this.#faults.inject(fault, leader);
    // The fault should last until the leader steps down. A leader without its majority mostly does so in less time than
    // a failover takes, so half of that time is the minimum.
    const minMs = stopsService(step) ? this.#attackPlanner.fastestMs / 2 : 0;
    if (plannedMs > 0) await this.#run.time.sleep(Math.max(plannedMs, minMs), this.#ended);
    await this.#faults.healAll();
    this.#beginElection(watchesClosely);
    // If service has stopped, the burst should begin as soon as service returns, before all nodes are ready.
    return stopsService(step) ? this.#awaitService() : this.#restoreCluster();
  }

  /** Ends the burst, so that the nodes have the CPU for their election. Polls are at least 1 ms apart. */
  #beginElection(watchesClosely: boolean): void {
    if (this.#bursts === undefined) return;
    this.#bursts.endBurst();
    if (watchesClosely)
      this.#bursts.pollGapMs = Math.max(1, this.#attackPlanner.fastestMs / POLLS_PER_FAILOVER);
  }

  #burst(ms: number): Promise<void> {
    this.#bursts?.beginBurst();
    return this.#run.time.sleep(ms, this.#ended);
  }

  /** Lets the victim fall so far behind that it needs a snapshot, and then sends clients to it. */
  async #leaveVictimBehind(): Promise<void> {
    const { time, request } = this.#run;
    const wantedSuccesses = this.#run.liveCounts().succeeded + LONG_STEP.successes;
    const deadlineNs = time.now() + LONG_STEP.share * request.plan.timeLimitMs * NANOS_PER_MS;
    const needsMoreLoad = (): boolean =>
      this.#run.liveCounts().succeeded < wantedSuccesses && time.now() < deadlineNs;
    while (needsMoreLoad() && !this.#ended.aborted) await this.#burst(LONG_STEP.pollMs);
    if (this.#run.kind.routing.takesSides !== true) return;
    sendClientsTo(this.#run.clients.workers, this.#attackPlanner.away, this.#run.listClientNodes());
    await this.#burst(LONG_STEP.visitMs);
  }

  /** Heals all faults, and waits for all nodes. Returns whether the system serves. */
  async #restoreCluster(): Promise<boolean> {
    this.#bursts?.endBurst();
    await this.#faults.healAll();
    await this.#awaitNodes();
    return this.#awaitService();
  }

  /** Waits until all nodes are ready, or until the limit for that. */
  async #awaitNodes(): Promise<void> {
    const limit = AbortSignal.any([this.#ended, AbortSignal.timeout(ALL_READY_LIMIT_MS)]);
    // An error means that the runtime has failed. It is ignored here, because the next fault's probes report it.
    const problem = await this.#run.cluster.awaitReady?.(limit).catch(() => undefined);
    this.#wereNodesReady = problem === undefined;
    this.#attackPlanner.noteRestored();
  }

  /** Waits until each common operation has succeeded. Returns false if the recovery limit comes first. */
  async #awaitService(): Promise<boolean> {
    const { failovers, request } = this.#run;
    const limitMs = request.plan.recoveryLimitMs ?? FAILOVER_LIMIT_MS;
    let outcome: Hold | undefined;
    // A hold without victims waits only for the successes.
    failovers.pace.hold({ limitMs }, [], (hold) => (outcome = hold));
    await this.#awaitHoldEnd();
    return outcome?.isReached === true && !this.#ended.aborted;
  }

  /** Waits until the pace ends its current hold. Ends the hold early if the loop has to end. */
  async #awaitHoldEnd(): Promise<void> {
    const { pace } = this.#run.failovers;
    const stop = (): void => pace.stop();
    if (this.#ended.aborted) stop();
    this.#ended.addEventListener('abort', stop);
    await pace.awaitEnd();
    this.#ended.removeEventListener('abort', stop);
  }
}

/** Whether a timed step hits all nodes or their majority. Only the timed faults of other types keep their nodes. */
function stopsService(timedStep: readonly ScheduledFault[]): boolean {
  return timedStep[0].keepsNodes !== true;
}
