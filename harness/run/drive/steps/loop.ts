/**
 * The main phase of a run in steps. A *step* is a fault, a wait until some node serves, and a few operations that would
 * show damage. The next step's fault replaces the previous fault, and mostly hits the node that has just served. So a
 * run has dozens of failovers, and spends hardly any operation on a cluster in which nothing happens.
 *
 * The loop knows no protocol and needs no `leads`. It uses only the nemesis, the clients and the cluster's clock. If
 * the cluster has a record, the loop also sees when a node changes a file.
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
import { LONG_WAIT_MS, Tempo } from './tempo.ts';

/** The loop heals all faults if no node has served for `steps` steps, or for `failovers` times the failover time. */
const UNSERVED_MAX = { steps: 8, failovers: 6 };
/** No step begins later than this after the plan's time limit. */
const PROLONGED_MS_MAX = 90_000;
/** The first writes of a bulk show what the nodes usually do. */
const BULK_WRITES = { usual: 5, most: 300 };

export class StepLoop {
  readonly load: Load;
  readonly dispatcher: Dispatcher;
  readonly #run: LiveRun;
  readonly #settings: StepSettings;
  readonly #faults: StepFaults;
  readonly #random: Random;
  readonly #tempo = new Tempo();
  /** The node that the next step attacks. */
  #focus: NodeId;
  /** The node that the next wait asks first. */
  #firstAsked: NodeId | undefined;
  #unservedSteps = 0;
  #servedNs = 0;
  /** Whether a whole bulk has changed nothing in what the nodes do. */
  #isBulkUseless = false;
  /** Ends the loop's present wait. */
  #interrupt = new Bell();
  #isStopped = false;

  constructor(run: LiveRun, settings: StepSettings) {
    const { plan, workload } = run.request;
    this.#run = run;
    this.#settings = settings;
    this.#random = createRandom(settings.seed);
    this.#focus = run.cluster.nodes[0];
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
    const lastNs = (request.plan.timeLimitMs + PROLONGED_MS_MAX) * NANOS_PER_MS;
    // The steps end long before this time, unless the system is stuck.
    recovery.setWorkEnd(2 * lastNs);
    let serves = await this.#exercise();
    for (const step of groupSteps(request.schedule)) {
      if (!serves || this.#isStopped || time.now() > lastNs) break;
      await this.#take(step, this.#random.fork(step[0].start));
      if (this.#hasStalled) serves = await this.#awaitCalmService();
    }
    if (serves) await this.#exercise();
    recovery.setWorkEnd(time.now());
    this.#run.wakeInterpreter();
    while (!this.#isStopped) {
      await this.#exercise();
      await this.#sleep(this.#tempo.failoverMs / 4);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#interrupt.ring();
    this.#run.cluster.record?.watch(undefined);
  }

  get #hasStalled(): boolean {
    const unservedMs = (this.#run.time.now() - this.#servedNs) / NANOS_PER_MS;
    const isLong = this.#unservedSteps > 0 && unservedMs >= UNSERVED_MAX.failovers * this.#tempo.failoverMs;
    return isLong || this.#unservedSteps >= UNSERVED_MAX.steps;
  }

  async #take(step: readonly ScheduledFault[], random: Random): Promise<void> {
    const { time, nemesis, failovers } = this.#run;
    const timing = drawTiming(this.#settings, random);
    const attacked = this.#focus;
    const wasServing = this.#unservedSteps === 0;
    // A node that has not served yet is in the middle of its work, so it always gets an update, and the fault at once.
    if (timing.provokes || !wasServing) this.load.provoke?.(attacked, random.fork('provoke'));
    if (timing.leadMs > 0 && wasServing) await this.#sleep(timing.leadMs);
    const begunNs = time.now();
    const victims = await this.#faults.replace(step, attacked, timing.overlap * this.#tempo.failoverMs);
    const hitsLeader = victims.includes(attacked) && failovers.leaders.listLeading().includes(attacked);
    const limitMs = this.#tempo.chooseLimitMs(timing.patience, hitsLeader && nemesis.inForce.length === 1);
    const survivor = await this.#awaitService(victims, limitMs, random, timing.syncsMax);
    const waitedMs = (time.now() - begunNs) / NANOS_PER_MS;
    const serves = survivor !== undefined;
    const hasRunOut = !serves && waitedMs >= limitMs;
    const hasFailedOver = wasServing && serves && survivor !== attacked;
    this.#tempo.add({ waitedMs, hasRunOut, hasFailedOver, hasSurvived: serves && victims.length > 0 });
    const server =
      hasRunOut && this.#tempo.needsAllNodes ? await this.#restoreNodes(limitMs, random) : survivor;
    if (server === undefined) return;
    const hasNews = timing.addsBulk && (await this.#writeUntilNews(server));
    await this.#sleep(hasNews ? timing.afterNewsMs : timing.dwell * this.#tempo.failoverMs);
    if (!hasNews) this.#focus = this.#findLeader(server, victims);
  }

  /** The server may only have forwarded the request. That shows if the nodes say who leads. */
  #findLeader(server: NodeId, victims: readonly NodeId[]): NodeId {
    const leaders = this.#run.failovers.leaders.listLeading().filter((node) => !victims.includes(node));
    return leaders.includes(server) ? server : (leaders.at(0) ?? server);
  }

  /** Lets the step's extras and the next step meet a cluster that works. Returns the node that serves. */
  async #restoreNodes(limitMs: number, random: Random): Promise<NodeId | undefined> {
    await this.#faults.restoreNodes();
    const server = await this.#awaitService([], limitMs, random);
    if (server !== undefined) this.load.provoke?.(server, random);
    return server;
  }

  /** Returns whether a node serves once all faults are healed. */
  async #exercise(): Promise<boolean> {
    const serves = await this.#awaitCalmService();
    if (serves) await this.load.exercise(this.#focus);
    return serves;
  }

  async #awaitCalmService(): Promise<boolean> {
    await this.#faults.healAll();
    const limitMs = this.#run.request.plan.recoveryLimitMs ?? LONG_WAIT_MS;
    return (await this.#awaitService([], limitMs, this.#random)) !== undefined;
  }

  /**
   * Returns the node that serves, and chooses the focus of the next step. The wait ends without a server at its limit,
   * when a node dies at a crash point, or when the nodes have synced `syncsMax` times.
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
      failoverMs: this.#tempo.failoverMs,
      random: random.fork(random.next()),
      ended: new Bell(),
    };
    let focus = random.pick(ledger.members());
    const syncers: NodeId[] = [];
    cluster.record?.watch(({ node, what }) => {
      if (what === 'synced' && !victims.includes(node)) {
        this.load.noteActive?.(node);
        if (syncers.at(-1) === node || syncers.push(node) < syncsMax) return;
        focus = node;
        wait.ended.ring();
      } else if (what === 'died') {
        this.#firstAsked = node;
        // Only the nodes that got its last message know what it has forgotten.
        const witnesses = ledger.members().filter((other) => other !== node && !victims.includes(other));
        if (witnesses.length > 0) focus = random.pick(witnesses);
        wait.ended.ring();
      }
    });
    this.load.seekServer(wait);
    await this.#sleep(limitMs, wait.ended);
    wait.ended.ring();
    cluster.record?.watch(undefined);
    this.#unservedSteps = wait.server === undefined ? this.#unservedSteps + 1 : 0;
    this.#focus = wait.server ?? focus;
    this.#firstAsked = wait.server ?? this.#firstAsked;
    if (wait.server !== undefined) this.#servedNs = this.#run.time.now();
    return wait.server;
  }

  /** Adds data until a node does something to its files that the first writes did not cause. Returns whether it did. */
  async #writeUntilNews(server: NodeId): Promise<boolean> {
    const { record, time } = this.#run.cluster;
    if (this.#isBulkUseless || this.load.addData === undefined) return false;
    const lastNs = time.now() + LONG_WAIT_MS * NANOS_PER_MS;
    const usual = new Set<string>();
    const news: Activity[] = [];
    let writes = 0;
    record?.watch((activity) => {
      const name = `${activity.what} ${activity.file}`;
      if (writes < BULK_WRITES.usual) usual.add(name);
      else if (!usual.has(name)) news.push(activity);
    });
    while (
      news.length === 0 &&
      time.now() < lastNs &&
      writes < BULK_WRITES.most &&
      (await this.load.addData(server))
    )
      writes++;
    record?.watch(undefined);
    this.#isBulkUseless = writes === BULK_WRITES.most;
    this.#focus = news.at(0)?.node ?? server;
    return news.length > 0;
  }

  async #sleep(ms: number, interrupt = new Bell()): Promise<void> {
    this.#interrupt = interrupt;
    if (!this.#isStopped) await this.#run.time.sleep(ms, interrupt);
  }
}
