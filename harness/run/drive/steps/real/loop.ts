/**
 * The loop of steps on real nodes. It takes the same steps as ../loop.ts, but nothing shows it what the nodes do, and
 * each second counts. So it lets the pace (faults/pace.ts) say when a failover is over, and ends by the clock.
 *
 * A step is either an *attack*, whose fault lasts until the next step, or a *turn*, whose faults all have a length.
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
import { Rotation } from './rotation.ts';

/** The clients first give the system something to lose, and show whether it has a leader. */
const WARM_UP_MS = 200;
/** The load from a failover to the next fault. A bulk outlasts the usual timers of flushes and snapshots. */
const DWELL_MS = { brief: { low: 100, high: 400 }, bulk: { low: 1200, high: 2500 } };
/** The long step ends after this many successes, or after this share of the time limit. */
const LONG_STEP = { successes: 20_000, share: 0.8, pollMs: 100, visitMs: 500 };
/** The reads that a candidate gets in the time of one failover, if the step watches the election closely. */
const POLLS_PER_FAILOVER = 2000;

export class RealStepLoop {
  readonly dispatcher: Dispatcher;
  readonly generator: Generator;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #faults: StepFaults;
  readonly #rotation: Rotation;
  /** Undefined if the workload's own generator runs. */
  readonly #bursts: BurstLoad | undefined;
  readonly #stopped = new AbortController();
  /** Aborts when no step may go on. */
  readonly #over: AbortSignal;
  /** False if the latest wait for all nodes has run out. Each further step would wait as long. */
  #wereNodesReady = true;

  constructor(run: LiveRun, settings: StepSettings) {
    const { plan, workload, workUp } = run.request;
    const { concurrency, timeLimitMs } = plan;
    const random = createRandom(settings.seed);
    const dispatcher = new Dispatcher(run.time, () => run.wakeInterpreter());
    const work = createGenerator(workload, 'generator', { concurrency, timeLimitMs });
    const hasClients = concurrency >= CLIENTS_PER_NODE_MIN * run.listClientNodes().length;
    // A client that holds a lock or a delivery has to keep to the workload's own timing.
    if (!settings.isSteady && hasClients && isSteppable(work) && work.operationsOnKey(0).after === undefined)
      this.#bursts = new BurstLoad(run, dispatcher, work.operationsOnKey, random.fork('keys'));
    this.dispatcher = dispatcher;
    this.generator = this.#bursts ? dispatcher : clientsAndNemesis(run.failovers.createWork(), dispatcher);
    this.#run = run;
    this.#settings = settings;
    this.#over = AbortSignal.any([this.#stopped.signal, ...(workUp === undefined ? [] : [workUp])]);
    this.#rotation = new Rotation(run, random.fork('victims'));
    this.#faults = new StepFaults(run, dispatcher, {
      planWait: () => this.#rotation.planWait(),
      injected: (victims) => this.#bursts?.noteFault(victims),
      healing: async (victims) => this.#bursts?.askReturning(victims),
    });
  }

  /** Takes the steps. The clients then go on until the run has seen whether the system recovers. */
  async run(): Promise<void> {
    const { request, recovery, time } = this.#run;
    const { seed, stepsMin = 0 } = this.#settings;
    recovery.setWorkEnd(Infinity);
    this.#bursts?.start();
    await time.sleep(WARM_UP_MS, this.#over);
    const isWarm = this.#run.liveCounts().succeeded > 0;
    let serves = await this.#awaitService();
    if (!isWarm) await time.sleep(WARM_UP_MS, this.#over);
    for (const [index, step] of groupSteps(request.schedule).entries()) {
      const isTimeUp = time.now() > request.plan.timeLimitMs * NANOS_PER_MS;
      const isOwed =
        (index < stepsMin && this.#wereNodesReady) || (this.#hasAttacks && !this.#rotation.hasTestedFailover);
      if (!serves || (isTimeUp && !isOwed) || this.#over.aborted) break;
      serves = await this.#take(step, createRandom(seed).fork(step[0].start));
    }
    this.#bursts?.endBurst();
    await this.#faults.healAll();
    // Only the audit can fail a system that does not fail over. Its reads at a new leader add nothing to the bursts.
    if (this.#rotation.hasMissedFailover) this.#run.needsRemoval = true;
    else if (this.#bursts !== undefined && this.#rotation.hasManyFailovers) this.#run.needsRemoval = false;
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
  async #take(step: readonly ScheduledFault[], random: Random): Promise<boolean> {
    const { burstShare, bulkShare, longStep } = this.#settings;
    const isTurn = step.every(({ keepsLength }) => keepsLength);
    // A bulk is worth more while a victim is away, because that node then has to catch up.
    const isBulk = random.chance(bulkShare) && (!isTurn || !this.#hasAttacks);
    const dwellMs = logBetween(random, isBulk ? DWELL_MS.bulk : DWELL_MS.brief);
    // A restart of all nodes hits hardest while a node is behind. Any other turn would be hidden by the lack of that
    // node.
    const isRestart = step.every(({ start, end, keepsNodes }) => end === start && !keepsNodes);
    const needsAllNodes = (isTurn && !isRestart) || this.#rotation.needsWholeCluster;
    if (this.#rotation.away.length > 0 && needsAllNodes) {
      if (!(await this.#restoreCluster())) return false;
      await this.#burst(DWELL_MS.brief.low);
    }
    const watchesClosely = random.chance(burstShare);
    const serves = await (isTurn ? this.#takeTurn(step, watchesClosely) : this.#attack(step, watchesClosely));
    if (!serves) return false;
    const dwell = step[0].start === longStep ? this.#outrunVictim() : this.#burst(dwellMs);
    const hasStoppedService = isTurn && step[0].keepsNodes !== true;
    await Promise.all([dwell, hasStoppedService ? this.#awaitNodes() : undefined]);
    return true;
  }

  async #attack(step: readonly ScheduledFault[], watchesClosely: boolean): Promise<boolean> {
    const { nemesis } = this.#run;
    const { length } = nemesis.records;
    await this.#faults.replace(step, this.#rotation.pickVictim(), 0);
    this.#beginElection(watchesClosely);
    await this.#awaitPace();
    const record = nemesis.records.at(length);
    if (record !== undefined) this.#rotation.add(record);
    return record?.hold?.isReached === true || this.#restoreCluster();
  }

  async #takeTurn(step: readonly ScheduledFault[], watchesClosely: boolean): Promise<boolean> {
    const plannedMs = Math.max(...step.map(({ start, end }) => end - start));
    const leader = this.#rotation.pickVictim();
    for (const fault of step) await this.#faults.inject(fault, leader);
    // A leader without its majority mostly gives up sooner than other nodes would replace it.
    const leastMs = step[0].keepsNodes === true ? 0 : this.#rotation.fastestMs / 2;
    if (plannedMs > 0) await this.#run.time.sleep(Math.max(plannedMs, leastMs), this.#over);
    await this.#faults.healAll();
    this.#beginElection(watchesClosely);
    // A fault of the majority stops all service, so the burst belongs to the moment at which service returns.
    return step[0].keepsNodes === true ? this.#restoreCluster() : this.#awaitService();
  }

  #beginElection(watchesClosely: boolean): void {
    if (this.#bursts === undefined) return;
    this.#bursts.endBurst();
    if (watchesClosely) this.#bursts.pollGapMs = Math.max(1, this.#rotation.fastestMs / POLLS_PER_FAILOVER);
  }

  #burst(ms: number): Promise<void> {
    this.#bursts?.beginBurst();
    return this.#run.time.sleep(ms, this.#over);
  }

  /** Lets the victim fall so far behind that it needs a snapshot, and then sends clients to it. */
  async #outrunVictim(): Promise<void> {
    const { time, request } = this.#run;
    const enough = this.#run.liveCounts().succeeded + LONG_STEP.successes;
    const lastNs = time.now() + LONG_STEP.share * request.plan.timeLimitMs * NANOS_PER_MS;
    while (this.#run.liveCounts().succeeded < enough && time.now() < lastNs && !this.#over.aborted)
      await this.#burst(LONG_STEP.pollMs);
    if (this.#run.kind.routing.takesSides !== true) return;
    sendClientsTo(this.#run.clients.workers, this.#rotation.away, this.#run.listClientNodes());
    await this.#burst(LONG_STEP.visitMs);
  }

  /** Heals all faults, and waits for all nodes. Returns whether the system serves. */
  async #restoreCluster(): Promise<boolean> {
    this.#bursts?.endBurst();
    await this.#faults.healAll();
    await this.#awaitNodes();
    return this.#awaitService();
  }

  async #awaitNodes(): Promise<void> {
    const limit = AbortSignal.any([this.#over, AbortSignal.timeout(ALL_READY_LIMIT_MS)]);
    // The probes of the next fault report a runtime that has failed.
    const problem = await this.#run.cluster.awaitReady?.(limit).catch(() => undefined);
    this.#wereNodesReady = problem === undefined;
    this.#rotation.noteRestored();
  }

  async #awaitService(): Promise<boolean> {
    const { failovers, request } = this.#run;
    const limitMs = request.plan.recoveryLimitMs ?? FAILOVER_LIMIT_MS;
    let outcome: Hold | undefined;
    failovers.pace.hold({ limitMs }, [], (hold) => (outcome = hold));
    await this.#awaitPace();
    return outcome?.isReached === true && !this.#over.aborted;
  }

  async #awaitPace(): Promise<void> {
    const { pace } = this.#run.failovers;
    const stop = (): void => pace.stop();
    if (this.#over.aborted) stop();
    this.#over.addEventListener('abort', stop);
    await pace.awaitEnd();
    this.#over.removeEventListener('abort', stop);
  }
}
