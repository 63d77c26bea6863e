/**
 * Drives a running cluster through a test: `run` has the phases in order. Clients and nemesis work on the cluster, with
 * pauses in which it recovers (phases/); all faults are healed; if the plan asks for it, a minority is removed and the
 * rest must make progress; then the workload's final operations read everything that was used. A violation that is
 * found on the way ends the clients' work (early-stop.ts), and only healing follows. Failures of the harness become
 * problems of the run, and the history is kept in any case. A run whose real time is up is cut short (cut.ts).
 */
import { messageOf, UsageError } from '../../base/errors.ts';
import { isJsonObject, defined, type Json, type JsonObject } from '../../base/json.ts';
import { Bell, NANOS_PER_MS, type Time, fromNow } from '../../base/time.ts';
import { capitalized } from '../../base/words.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import { createLedger } from '../../cluster/ledger.ts';
import { Workers } from '../../generator/context.ts';
import type { Generator } from '../../generator/generator.ts';
import { clients, clientsAndNemesis, timeLimit } from '../../generator/index.ts';
import { withDeadline } from '../../generator/time.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Problem } from '../../history/checker.ts';
import { ANSWER } from '../../history/errors.ts';
import { SERVICES } from '../../history/external/background.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import { PROGRESS_START, PROGRESS_STOP } from '../../history/progress.ts';
import type { Recorder } from '../../history/recorder.ts';
import { RECOVERY, UNHEALTHY } from '../../history/recovery.ts';
import { CUT, type Cut } from '../../history/time-up.ts';
import type { NodeId } from '../../node/program.ts';
import { BackgroundWork } from '../application/background.ts';
import { Instances } from '../application/instances.ts';
import { describeViolation } from '../checks/online-checks.ts';
import { assertWithinReach } from '../checks/requirements.ts';
import { type Clients, createClients } from './clients.ts';
import { CutWatch } from './cut.ts';
import { EarlyStopper } from './early-stop.ts';
import { Failovers } from './failovers.ts';
import { findProblemAfterHealing, watchNodes, watchRuntime } from '../cluster-health.ts';
import { type DriveOutcome, type DriveRequest, type LiveCounts, moveToHost } from './request.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { scheduleGenerator } from '../faults/schedule.ts';
import { Triggers } from '../faults/triggers.ts';
import { type OperationSink, interpret } from './interpreter.ts';
import { type Watcher, watchInvariants } from './invariants.ts';
import { type Kind, findKind } from '../kind.ts';
import { listNodesWithoutClients } from '../target.ts';
import { scriptGenerator } from '../operations.ts';
import { readDevices } from '../phases/devices.ts';
import { FinalPhase } from '../phases/final.ts';
import { planProgress, fetchStatuses, type ProgressPlan } from '../phases/progress.ts';
import { Recovery } from '../phases/recovery.ts';

/** Time that a change of members gets to finish after all faults are healed. */
const SETTLE_LIMIT_MS = 10_000;
/** Milliseconds between two probes of a node whose state triggers a fault. A simulated probe costs no real time. */
const POLL_MS = { real: 20, simulated: 3 };

/**
 * Drives a healthy cluster through the test. Rejects with a HarnessError when the test cannot go on, as with a full
 * disk, and with a UsageError that names the line when the target itself is wrong.
 */
export async function drive(
  request: DriveRequest,
  cluster: Cluster,
  recorder: Recorder,
): Promise<DriveOutcome> {
  if (cluster.enter === undefined) return new Drive(request, cluster, recorder).run();
  const hosted = moveToHost(request, cluster);
  return cluster.enter(() => new Drive(hosted, cluster, recorder).run());
}

class Drive {
  readonly #request: DriveRequest;
  readonly #cluster: Cluster;
  readonly #recorder: Recorder;
  readonly #sink: OperationSink;
  /** The test's clock: it starts when the clients do. */
  readonly #time: Time;
  readonly #startedMs: number;
  readonly #ledger: FaultLedger;
  readonly #nemesis: Nemesis;
  readonly #triggers: Triggers;
  readonly #recovery: Recovery;
  readonly #failovers: Failovers;
  readonly #kind: Kind;
  readonly #isSimulated: boolean;
  readonly #instances: Instances | undefined;
  /** Undefined when the plan asks for no progress phase. */
  readonly #progress: ProgressPlan | undefined;
  readonly #workers: Workers;
  readonly #clients: Clients;
  readonly #problems: Problem[] = [];
  readonly #stop = new AbortController();
  readonly #stopper: EarlyStopper;
  /** Aborts when the test must end: the user interrupted it, or the runtime went away. */
  readonly #stopped: AbortSignal;
  /** Aborts when clients must stop: also at a violation, after which all faults are healed and no operation follows. */
  readonly #clientsStopped: AbortSignal;
  /** What the run is doing, in words that follow "while". */
  #phase = 'the clients were working';
  /** Present once the run was cut short. What happens from then on is not part of it. */
  #cut: { readonly value: Cut; readonly time: number; readonly outcome: DriveOutcome } | undefined;
  #watched: readonly string[] | undefined;
  /** The bug in the target that keeps it from being tested. */
  #targetError: UsageError | undefined;
  readonly #finalPhase: FinalPhase;
  /** Whether the cluster was healthy, with settled members, when the faults were last healed. */
  #isHealthy = true;
  #succeeded = 0;
  #failed = 0;

  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, nemesis, schedule, follower, runtime } = request;
    this.#kind = findKind(target, runtime);
    this.#isSimulated = runtime.simulates === true;
    this.#request = request;
    this.#stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.#stopper = new EarlyStopper(request, {
      now: () => this.#time.now(),
      isCut: () => this.#cut !== undefined,
      noteRestart: (time, endsMainPhase) => this.#recovery.noteRestart(time, endsMainPhase),
    });
    this.#clientsStopped = AbortSignal.any([this.#stopped, this.#stopper.signal]);
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#time = fromNow(cluster.time);
    this.#startedMs = cluster.time.wall();
    const { application } = cluster.system ?? {};
    const instances =
      application &&
      new Instances(application, request.workload, plan.operationTimeoutMs, target.allowedErrors);
    this.#instances = instances;
    this.#sink = {
      record: (entry) => {
        // The entry about services says that the history is an application's.
        if (this.#cut !== undefined)
          return entry.process === 'nemesis' && entry.f === SERVICES
            ? recorder.record({ ...entry, time: this.#cut.time })
            : { ...entry, index: -1 };
        const answer = instances?.findNewAnswer(entry, this.#nemesis.records);
        if (answer !== undefined) this.#recordMarker(ANSWER, answer, entry.time);
        const operation = this.#countOperation(recorder.record(entry));
        request.recorded?.();
        instances?.add(operation);
        this.#recovery.add(operation);
        this.#failovers.add(operation);
        follower?.add(operation);
        this.#stopper.add(operation);
        return operation;
      },
    };
    this.#finalPhase = new FinalPhase(plan, request.workload, this.#kind);
    this.#progress = planProgress(request);
    const extra = this.#progress === undefined ? [] : [this.#progress];
    const isCalm = (): boolean => this.#nemesis.inForce.length === 0;
    const findLeader = plan.followsLeader === true ? () => this.#failovers.leaders.find() : undefined;
    this.#ledger = createLedger(cluster, target.membership, findLeader);
    const failovers = new Failovers(request, {
      kind: this.#kind,
      ledger: this.#ledger,
      time: this.#time,
      workers: () => this.#clients.workers,
      isCalm,
      recovery: () => this.#recovery,
    });
    this.#failovers = failovers;
    this.#nemesis = new Nemesis({
      families: [...nemesis, ...extra].map(({ family }) => family),
      schedule: [...schedule, ...extra.map(({ fault }) => fault)],
      ledger: this.#ledger,
      time: this.#time,
      abilities: runtime.abilities,
      lacks: () => cluster.lacks,
      probesAside: plan.probesAside,
      // A simulated history must stay as it was released.
      isLone: () => !this.#isSimulated && this.#ledger.members().length === 1,
      // A device serves also while it is offline, so its operations do not show whether it has recovered.
      whyNotKill: (nodes, restarts) =>
        request.workload.background?.devices
          ? undefined
          : instances?.whyNotKill(nodes, this.#nemesis.records, restarts, this.#time.now()),
      pace: failovers.pace,
      isLeaderless: () => !failovers.leaders.hasSeenLeader,
      injected: failovers.onInjected.bind(failovers),
      healing: failovers.onHealing.bind(failovers),
      changed: (place, record) => request.note?.({ faults: { [place]: record } }),
    });
    this.#recovery = new Recovery({
      plan,
      mayFail: request.workload.mayFail,
      nemesis: this.#nemesis,
      pace: failovers.pace,
      // Loading code takes no virtual time, and a simulated history must stay as it was released.
      startsCold: instances !== undefined && !this.#isSimulated && schedule.length > 0,
      instances,
      // If a start fails, `#heal` tries again and reports it.
      startMembers: (lags) => {
        const starting = this.#ledger.settleMembers(0).catch(() => undefined);
        return starting.then(() => instances?.giveWayTo(lags, this.#time));
      },
      record: (wait) => this.#recordMarker(RECOVERY, wait),
      report: (line) => this.#announce(line, 'routine'),
    });
    const answerMs = plan.followsLeader === true ? plan.operationTimeoutMs : undefined;
    const pollMs = this.#isSimulated ? POLL_MS.simulated : POLL_MS.real;
    this.#triggers = new Triggers(schedule, cluster, this.#time, pollMs, answerMs);
    this.#workers = new Workers(plan.concurrency, plan.seed);
    this.#clients = createClients(request, this.#kind, this.#ledger, {
      time: this.#time,
      isCalm,
      found: (targetError) => this.#abortForTargetError(targetError),
    });
  }

  async run(): Promise<DriveOutcome> {
    const { signal, follower, note, plan, nemesis, runtime } = this.#request;
    const families = nemesis.map(({ family }) => family);
    assertWithinReach(plan.requires ?? [], this.#cluster.lacks, families, runtime);
    note?.({ startedMs: this.#startedMs });
    const keyPrefix = this.#cluster.system?.keyPrefix ?? '';
    const stopEarly = (): void => {
      if (follower?.found === undefined) return;
      const { index, ...found } = follower.found;
      this.#stopper.stop({ ...found, operation: index, why: describeViolation(follower.found, keyPrefix) });
    };
    follower?.signal.addEventListener('abort', stopEarly);
    const watcher = this.#createWatcher();
    const watched = watchRuntime(this.#cluster, this.#stopped, (error) => {
      const refused = error instanceof UsageError;
      const title = refused ? 'The test cannot go on' : "The cluster's runtime went away during the test";
      this.#addProblem(title, messageOf(error));
      this.#stop.abort();
    });
    const cutWatch = new CutWatch(this.#request, this.#cluster, this.#kind, {
      describePhase: () => (this.#recovery.isWaiting ? 'it waited for the system to recover' : this.#phase),
      cut: (value) => this.#cutShort(value),
    });
    const clientWarnings: string[] = [];
    try {
      await watcher.start?.();
      await this.#runMainPhase();
      this.#request.worked?.();
      this.#phase = 'the faults were being healed';
      if (!cutWatch.hasFrozen) await this.#heal();
      for (const node of this.#stopsAtExit && !this.#clientsStopped.aborted ? this.#ledger.members() : [])
        if ((await this.#cluster.state(node)) === 'down') this.#onExit(node);
      this.#phase = 'it waited for progress or background work';
      if (!this.#clientsStopped.aborted) await this.#runProgressPhase();
      if (!this.#clientsStopped.aborted) await watcher.drain?.(this.#clientsStopped);
      this.#phase = 'it made its final operations and checks of the data';
      if (!this.#clientsStopped.aborted && this.#request.final !== false) await this.#runFinalPhase();
      await watcher.finish?.(this.#clientsStopped);
      if (this.#targetError !== undefined) throw this.#targetError;
      if (!signal.aborted && this.#cut === undefined)
        clientWarnings.push(...this.#clients.results.conclude(this.#stopper.violation !== undefined));
    } catch (error) {
      // Some faults recur until they are healed, so heal them before the cluster stops.
      for (const { f, id } of this.#nemesis.healing) await this.#nemesis.perform(f, id);
      // A frozen database fails the first check of an invariant.
      if (!cutWatch.hasFrozen) throw error;
    } finally {
      cutWatch.stop();
      this.#stop.abort();
      for (const worker of this.#clients.workers) worker.close();
      follower?.signal.removeEventListener('abort', stopEarly);
      await watched;
      await this.#failovers.leaders.stop();
      await watcher.stop?.();
    }
    if (this.#cut === undefined) return this.#buildOutcome(clientWarnings);
    const { time, value, outcome } = this.#cut;
    this.#recorder.record({ process: 'nemesis', type: 'info', f: CUT, time, value });
    // Nodes that are not frozen were healed meanwhile, and their logs need the faults' whole records.
    return cutWatch.hasFrozen ? outcome : this.#buildOutcome([]);
  }

  #buildOutcome(clientWarnings: readonly string[]): DriveOutcome {
    if (this.#request.signal.aborted)
      this.#addProblem('Interrupted', 'The run was stopped before its time limit.');
    for (const failure of this.#nemesis.failures) this.#addProblem('A fault operation failed', failure);
    this.#nemesis.maskLacking();
    const { lacks } = this.#cluster;
    const leftOut = [...new Set(Object.values(lacks ?? {}))].map((why) => `${capitalized(why)}.`);
    return {
      startedMs: this.#startedMs,
      faults: [...this.#nemesis.records],
      leaders: this.#failovers.listLeaders(),
      happened: this.#nemesis.happened,
      problems: [...this.#problems],
      notes: [...clientWarnings, ...(this.#cluster.notes ?? []), ...leftOut],
      keyPrefix: this.#cluster.system?.keyPrefix ?? '',
      ...defined({ lacks, watched: this.#watched, stopped: this.#stopper.violation }),
    };
  }

  #cutShort(value: Cut): void {
    this.#cut = { value, time: this.#time.now(), outcome: this.#buildOutcome([]) };
    this.#request.observer.phase(value.why, 'routine');
    this.#stop.abort();
  }

  /** Node programs show their statuses. An external system shows its data, and what it does in the background. */
  #createWatcher(): Watcher {
    const { target, plan, note, observer } = this.#request;
    const { system } = this.#cluster;
    const mistake = (targetError: UsageError): void => this.#abortForTargetError(targetError);
    if (target.system === undefined)
      return watchInvariants({
        cluster: this.#cluster,
        target,
        watched: (names) => {
          this.#watched = names;
          note?.({ watched: names });
        },
        goesOn: plan.known !== undefined,
        broken: (value) =>
          this.#stopper.onAssertionFailed(value, this.#recordMarker(ASSERTIONS, value).index),
        mistake,
        signal: this.#stopped,
      });
    // The nodes of a Maelstrom program show nothing but their messages.
    if (system === undefined) return {};
    return new BackgroundWork({
      ...this.#request,
      system,
      recorder: this.#recorder,
      time: this.#time,
      record: (event) =>
        this.#sink.record({ ...event, process: 'nemesis', type: 'info', time: this.#time.now() }),
      findCutOff: (node) => this.#instances?.findCutOff(node, this.#nemesis.records),
      stopEarly: (violation) => this.#stopper.stop(violation),
      mistake,
      progress: (line) => observer.phase(line, 'routine'),
    });
  }

  get #stopsAtExit(): boolean {
    return (
      this.#isSimulated && this.#kind.simulator?.stopsAtExit === true && this.#request.plan.failFast === true
    );
  }

  #onExit(node: NodeId): void {
    const mayBeExcused =
      this.#cluster.system?.supervised?.includes(node) === true ||
      this.#nemesis.records.some(({ nodes, errors }) => errors !== undefined && nodes.includes(node));
    if (!mayBeExcused) this.#stopper.onExit(node);
  }

  #abortForTargetError(targetError: UsageError): void {
    this.#targetError = targetError;
    this.#stop.abort();
  }

  /** Clients at their rate and the nemesis by its schedule, until the time limit. */
  async #runMainPhase(): Promise<void> {
    const { schedule, observer, operations } = this.#request;
    const recovery = this.#recovery;
    const faults = scheduleGenerator(schedule, this.#triggers, recovery, this.#nemesis, this.#failovers.pace);
    const work = operations === undefined ? this.#failovers.createWork() : scriptGenerator(operations);
    const everything = clientsAndNemesis(work, faults);
    observer.live(() => this.#liveCounts());
    const finished = new Bell();
    const watched = this.#triggers.watch(finished);
    if (!this.#isSimulated)
      void watchNodes(this.#ledger, finished, (node) =>
        this.#announce(`${node} has exited on its own; see nodes/${node}/node.log in the run's directory`),
      );
    else if (this.#stopsAtExit) void watchNodes(this.#ledger, finished, (node) => this.#onExit(node));
    try {
      await this.#interpret(withDeadline(everything, ({ time, free }) => recovery.until(time, free)));
    } finally {
      this.#clients.impatience?.end();
      this.#failovers.pace.stop();
      finished.ring();
      await watched;
      await recovery.starting;
    }
  }

  /** Prints a line while the clients go on. */
  #announce(line: string, kind?: 'routine'): void {
    this.#request.observer.phase(line, kind);
    this.#request.observer.live(() => this.#liveCounts());
  }

  /** Heals all active faults, and requires that the cluster is healthy afterwards. */
  async #heal(): Promise<void> {
    this.#request.observer.phase('healing all faults', 'routine');
    for (const { f, id } of this.#nemesis.healing) await this.#performNemesisOperation(f, id, {});
    if (this.#stopped.aborted) return;
    const view = await this.#ledger.settleMembers(SETTLE_LIMIT_MS);
    const unhealthy = await findProblemAfterHealing(this.#cluster, this.#ledger.members(), {
      isHealed: this.#nemesis.inForce.length === 0,
      limitMs: this.#request.plan.recoveryLimitMs ?? 0,
      signal: this.#stopped,
      hasCrashed: (node) => this.#stopper.hasCrashed(node),
    });
    if (this.#cut !== undefined) return;
    this.#isHealthy = unhealthy === undefined && view?.pending !== true;
    if (unhealthy === undefined) this.#nemesis.confirmAllHealed();
    else if (unhealthy.blamesSystem)
      this.#recordMarker(UNHEALTHY, { nodes: unhealthy.nodes, why: unhealthy.why });
    else
      this.#addProblem(
        'The cluster was not whole after all faults were healed',
        `${unhealthy.why}; see the nodes' logs.`,
      );
  }

  /** Removes a minority until the other nodes have made progress or the time is up, and then restores it. */
  async #runProgressPhase(): Promise<void> {
    // Progress is claimed only for a majority of a healthy cluster.
    if (this.#progress === undefined || !this.#isHealthy || this.#problems.length > 0) return;
    // Skip the phase if the members have changed: the majority was picked from the original nodes.
    if (this.#ledger.members().toSorted().join() !== this.#cluster.nodes.toSorted().join()) return;
    const { start, generator } = this.#progress;
    const { id } = this.#progress.fault;
    this.#request.observer.phase(
      `checking that ${start.alone.join(' ')} make progress without the other nodes`,
      'routine',
    );
    await this.#performNemesisOperation(PROGRESS_START, id, start);
    await this.#interpret(timeLimit(start.limitMs, clients(generator)));
    if (!this.#clientsStopped.aborted) {
      const nodes = await fetchStatuses(this.#cluster, this.#request.target);
      const confirmed = start.away.length === 0 || this.#nemesis.isConfirmed(id);
      await this.#performNemesisOperation(PROGRESS_STOP, id, { confirmed, nodes });
    }
    await this.#heal();
  }

  /** Performs an operation of the nemesis that no generator asked for, and records it like any other. */
  async #performNemesisOperation(f: string, id: number, extra: JsonObject): Promise<void> {
    const base = { process: 'nemesis', type: 'info', f } as const;
    this.#sink.record({ ...base, time: this.#time.now(), value: { id, ...extra } });
    const outcome = await this.#nemesis.perform(f, id);
    this.#sink.record({ ...base, time: this.#time.now(), ...outcome });
  }

  #recordMarker(f: string, value: Json, time = this.#time.now()): Operation {
    return this.#sink.record({ process: 'nemesis', type: 'info', f, time, value });
  }

  async #runFinalPhase(): Promise<void> {
    const readAt = (node: NodeId, reads: Generator): Promise<void> => {
      for (const worker of this.#clients.workers) worker.pin(node);
      return this.#interpret(reads, this.#finalPhase.timeoutMs);
    };
    const { devices } = this.#request.workload.background ?? {};
    if (devices !== undefined)
      await readDevices(devices, {
        nodes: this.#cluster.system?.entries ?? this.#ledger.members(),
        recorder: this.#recorder,
        time: this.#time,
        isSimulated: this.#isSimulated,
        pollsOnce: this.#request.plan.pollsOnce,
        signal: this.#clientsStopped,
        readAt,
        progress: (line) => this.#request.observer.phase(line, 'routine'),
      });
    const withoutClients = listNodesWithoutClients(this.#request.target, this.#request.plan.variant);
    const final = this.#finalPhase.begin(this.#ledger.members(), this.#time.now(), withoutClients);
    if (final === undefined) return;
    this.#request.observer.phase('running final operations on the healed cluster', 'routine');
    await this.#interpret(final, this.#finalPhase.timeoutMs);
    const { entries = [] } = this.#cluster.system ?? {};
    const gaps = await this.#finalPhase.readEveryReplica(entries, readAt);
    // A follower need not serve reads, and the checkers have those of the other nodes.
    if (!this.#clientsStopped.aborted) for (const gap of gaps) this.#request.observer.phase(gap, 'routine');
  }

  async #interpret(generator: Generator, timeoutMs?: number): Promise<void> {
    await interpret({
      generator,
      workers: this.#workers,
      time: this.#time,
      sink: this.#sink,
      clients: this.#clients.workers,
      timeoutMs,
      batches: this.#kind.batchesHistory && !this.#isSimulated ? this.#recorder : undefined,
      nemesis: {
        perform: (f, value) =>
          this.#nemesis.perform(f, isJsonObject(value) && typeof value['id'] === 'number' ? value['id'] : -1),
      },
      listen: (wake) => {
        this.#nemesis.listen(wake);
        this.#failovers.pace.listen(wake);
        return this.#triggers.listen(wake);
      },
      signal: this.#clientsStopped,
    });
    if (this.#targetError !== undefined) throw this.#targetError;
  }

  #countOperation(operation: Operation): Operation {
    if (!isClient(operation)) return operation;
    this.#finalPhase.add(operation);
    if (operation.type === 'invoke') return operation;
    if (operation.type === 'ok') this.#succeeded++;
    else this.#failed++;
    this.#triggers.completed();
    return operation;
  }

  #liveCounts(): LiveCounts {
    return {
      elapsedMs: this.#time.now() / NANOS_PER_MS,
      limitMs: this.#recovery.endNs / NANOS_PER_MS,
      succeeded: this.#succeeded,
      failed: this.#failed,
      faults: this.#nemesis.inForce,
    };
  }

  #addProblem(title: string, explanation: string): void {
    this.#request.observer.phase(`${title}: ${explanation}`);
    this.#problems.push({ title, explanation });
  }
}
