/**
 * The main phase of a run *in steps* on real nodes. ../../main-phase.ts starts it. A *step* injects a fault, waits
 * until the system serves again, and then runs a *burst* of operations at full speed (bursts.ts). An *attack* takes one
 * node, the *victim*, away until the next step. Any other step is *timed*, and heals its faults itself (step-kind.ts).
 *
 * Unlike the simulator's loop (../loop.ts), this loop cannot see inside the nodes, and each second costs real time. So
 * only the history shows when a failover is over (waits.ts), and the steps end at the time limit.
 */
import { type Random, createRandom, logBetween } from '../../../../base/random.ts';
import { NANOS_PER_MS } from '../../../../base/time.ts';
import type { Generator } from '../../../../generator/generator.ts';
import { clientsAndNemesis } from '../../../../generator/index.ts';
import { isSteppable } from '../../../../generator/steppable.ts';
import type { StepSettings } from '../../../../store/step-settings.ts';
import { type ScheduledFault, groupSteps } from '../../../faults/schedule.ts';
import { createGenerator } from '../../../operations.ts';
import type { LiveRun } from '../../live-run.ts';
import { sendClientsTo } from '../../sides.ts';
import { Dispatcher } from '../dispatcher.ts';
import { StepFaults } from '../faults.ts';
import { BurstLoad, TEAM_SIZE } from './bursts.ts';
import { AttackPlanner } from './attack-planner.ts';
import { type StepKind, findStepKind, stopsService } from './step-kind.ts';
import { Waits } from './waits.ts';

/** The time before the first step in which the clients write some data, and show whether the system has a leader. */
const WARM_UP_MS = 200;
/** The length of the burst that ends a step. A long burst outlasts the usual timers for flushes and snapshots. */
const BURST_MS = { brief: { low: 100, high: 400 }, long: { low: 1200, high: 2500 } };
/**
 * One step of a run may keep its victim away until the victim needs a snapshot. That step's burst ends after
 * `successes` operations, or after `share` of the time limit, which is tested every `pollMs`. Clients then visit the
 * victim for `visitMs`.
 */
const LONG_STEP = { successes: 20_000, share: 0.8, pollMs: 100, visitMs: 500 };
/**
 * A pause of the majority should last until the leader steps down. A leader without its majority mostly does so in less
 * time than a failover takes, so the pause lasts at least this share of the fastest failover.
 */
const STEP_DOWN_SHARE = 0.5;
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
  readonly #waits: Waits;

  constructor(run: LiveRun, settings: StepSettings) {
    const { plan, workload, mainPhaseTimeUp } = run.request;
    const { concurrency, timeLimitMs } = plan;
    const random = createRandom(settings.seed);
    const dispatcher = new Dispatcher(run.time, () => run.wakeInterpreter());
    const work = createGenerator(workload, 'generator', { concurrency, timeLimitMs });
    const hasEnoughClients = concurrency >= TEAM_SIZE * run.listClientNodes().length;
    const mayChooseOperations = !settings.isSteady && hasEnoughClients;
    // Bursts do not suit operations with a follow-up (`after`), such as locks, which need the workload's own timing.
    if (mayChooseOperations && isSteppable(work) && work.operationsOnKey(0).after === undefined)
      this.#bursts = new BurstLoad(run, dispatcher, work.operationsOnKey, random.fork('keys'));
    this.dispatcher = dispatcher;
    this.generator = this.#bursts ? dispatcher : clientsAndNemesis(run.failovers.createWork(), dispatcher);
    this.#run = run;
    this.#settings = settings;
    this.#ended = AbortSignal.any([
      this.#stopped.signal,
      ...(mainPhaseTimeUp === undefined ? [] : [mainPhaseTimeUp]),
    ]);
    this.#attackPlanner = new AttackPlanner(run, random.fork('victims'));
    this.#waits = new Waits(run, this.#ended, () => this.#attackPlanner.noteRestored());
    this.#faults = new StepFaults(run, dispatcher, {
      planWait: () => this.#attackPlanner.planWait(),
      onInjected: (victims) => this.#bursts?.noteFault(victims),
      beforeHealing: async (victims) => this.#bursts?.readAtReturningNodes(victims),
    });
  }

  /** Takes the steps. The clients then go on until the run has seen whether the system recovers. */
  async run(): Promise<void> {
    const { request, recovery, time } = this.#run;
    // The end is not known until the last step.
    recovery.setWorkEnd(Infinity);
    this.#bursts?.start();
    await time.sleep(WARM_UP_MS, this.#ended);
    const isWarm = this.#run.liveCounts().succeeded > 0;
    let isServing = await this.#waits.awaitService();
    // A system that was slow to start has no data yet, so it gets the warm-up again.
    if (!isWarm) await time.sleep(WARM_UP_MS, this.#ended);
    for (const [stepsTaken, step] of groupSteps(request.schedule).entries()) {
      if (!isServing || !this.#mayTakeAnotherStep(stepsTaken)) break;
      isServing = await this.#takeStep(step, createRandom(this.#settings.seed).fork(step[0].start));
    }
    this.#bursts?.endBurst();
    await this.#faults.healAll();
    this.#run.auditRemoval = this.#chooseAuditRemoval();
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

  /** The steps go on past the time limit until there have been `stepsMin`, and a failover has been tested. */
  #mayTakeAnotherStep(stepsTaken: number): boolean {
    if (this.#ended.aborted) return false;
    const hasTime = this.#run.time.now() <= this.#run.request.plan.timeLimitMs * NANOS_PER_MS;
    // If the nodes did not become ready in time, each further step would wait just as long.
    const lacksSteps = stepsTaken < (this.#settings.stepsMin ?? 0) && this.#waits.wereNodesReady;
    const lacksFailover = this.#hasAttacks && !this.#attackPlanner.hasAttackedLeader;
    return hasTime || lacksSteps || lacksFailover;
  }

  /**
   * The audit, at the end of the run, can take a minority away once more. Only that removal can fail a system that does
   * not fail over. But after many failovers with bursts, it would show nothing new.
   */
  #chooseAuditRemoval(): LiveRun['auditRemoval'] {
    if (this.#attackPlanner.hasMissedFailover) return 'needed';
    return this.#bursts !== undefined && this.#attackPlanner.hasManyFailovers ? 'needless' : 'chosen-by-seed';
  }

  /** Returns whether the system serves after the step. */
  async #takeStep(step: readonly ScheduledFault[], random: Random): Promise<boolean> {
    const kind = findStepKind(step);
    const burstMs = this.#drawBurstMs(kind, random);
    const watchesClosely = random.chance(this.#settings.burstShare);
    if (this.#attackPlanner.away.length > 0 && this.#needsAllNodes(kind)) {
      if (!(await this.#restoreCluster())) return false;
      await this.#burst(BURST_MS.brief.low);
    }
    const isServing = await (kind === 'attack'
      ? this.#attack(step, watchesClosely)
      : this.#takeTimedStep(step, kind, watchesClosely));
    if (!isServing) return false;
    const isLongStep = step[0].start === this.#settings.longStep;
    const burst = isLongStep ? this.#leaveVictimBehind() : this.#burst(burstMs);
    // After a step that has stopped the service, the last nodes become ready during the burst.
    await Promise.all([burst, stopsService(kind) ? this.#waits.awaitNodes() : undefined]);
    return true;
  }

  #drawBurstMs(kind: StepKind, random: Random): number {
    // If the run has attacks, only they get long bursts, because their victim is away and must catch up later.
    const mayBeLong = kind === 'attack' || !this.#hasAttacks;
    const isLong = random.chance(this.#settings.bulkShare) && mayBeLong;
    return logBetween(random, isLong ? BURST_MS.long : BURST_MS.brief);
  }

  /**
   * Whether the previous victim must rejoin before this step. A restart hits hardest while that victim is still behind.
   * In the other timed steps, a missing node would hide the step's effect.
   */
  #needsAllNodes(kind: StepKind): boolean {
    return kind === 'outage' || kind === 'disturbance' || this.#attackPlanner.needsAllNodes;
  }

  /** Takes a node away, and waits for a failover. Without one, heals the cluster. Returns whether the system serves. */
  async #attack(step: readonly ScheduledFault[], watchesClosely: boolean): Promise<boolean> {
    const { nemesis } = this.#run;
    const recordIndex = nemesis.records.length;
    await this.#faults.replace(step, this.#attackPlanner.pickVictim());
    this.#beginElection(watchesClosely);
    await this.#waits.awaitHoldEnd();
    // There is no record if the nemesis has skipped the fault.
    const record = nemesis.records.at(recordIndex);
    if (record !== undefined) this.#attackPlanner.add(record);
    const hasFailedOver = record?.hold?.isReached === true;
    return hasFailedOver || this.#restoreCluster();
  }

  /** Injects the faults, and heals them after their planned length. Returns whether the system serves afterwards. */
  async #takeTimedStep(
    step: readonly ScheduledFault[],
    kind: StepKind,
    watchesClosely: boolean,
  ): Promise<boolean> {
    const plannedMs = Math.max(...step.map(({ start, end }) => end - start));
    const leader = this.#attackPlanner.pickVictim();
    for (const fault of step) await this.#faults.inject(fault, leader);
    const minMs = kind === 'outage' ? this.#attackPlanner.fastestMs * STEP_DOWN_SHARE : 0;
    if (plannedMs > 0) await this.#run.time.sleep(Math.max(plannedMs, minMs), this.#ended);
    await this.#faults.healAll();
    this.#beginElection(watchesClosely);
    // If service has stopped, the burst should begin as soon as service returns, before all nodes are ready.
    return stopsService(kind) ? this.#waits.awaitService() : this.#restoreCluster();
  }

  /**
   * Ends the burst, so that the nodes have the CPU for their election.
   *
   * @param watchesClosely whether the clients poll the nodes rapidly all through the election, at least 1 ms apart
   */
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
    await this.#waits.awaitNodes();
    return this.#waits.awaitService();
  }
}
