/**
 * Drives a running cluster through a test: `run` has the phases in order. Clients and nemesis work on the cluster, with
 * pauses in which it recovers (phases/); all faults are healed; if the plan asks for it, a minority is removed and the
 * rest must make progress; then the workload's final operations read everything that was used. A violation that is
 * found on the way ends the clients' work, and only healing follows. Failures of the harness itself become problems of
 * the run, and the history is kept in any case.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { plainClient } from '../client/client.ts';
import { Impatience } from '../client/impatience.ts';
import { type TargetBugWatch, TargetBugDetector } from '../client/mistakes.ts';
import { ResultValidator } from '../client/results.ts';
import { withResultValidation } from '../outside/client.ts';
import { getSignatures } from './define-workload.ts';
import { ClientWorker } from '../client/worker.ts';
import type { Abilities, Cluster } from '../cluster/cluster.ts';
import type { SystemAccess } from '../cluster/access.ts';
import type { FaultLedger } from '../cluster/fault.ts';
import { createLedger } from '../cluster/ledger.ts';
import { messageOf, UsageError } from '../base/errors.ts';
import { Workers } from '../generator/context.ts';
import { clients, clientsAndNemesis, rate, timeLimit } from '../generator/index.ts';
import type { Generator } from '../generator/generator.ts';
import { withHabits } from '../generator/habits.ts';
import { withDeadline } from '../generator/time.ts';
import { ASSERTIONS, type Broken } from '../history/assertions.ts';
import type { Problem } from '../history/checker.ts';
import { ANSWER } from '../history/errors.ts';
import { type Operation, isClient } from '../history/operation.ts';
import { PROGRESS_START, PROGRESS_STOP } from '../history/progress.ts';
import type { Recorder } from '../history/recorder.ts';
import { RECOVERY, UNHEALTHY } from '../history/recovery.ts';
import { isJsonObject, defined, type JsonObject } from '../base/json.ts';
import { createRandom } from '../base/random.ts';
import type { RunFacts } from '../store/running.ts';
import { Bell, NANOS_PER_MS, type Time, fromNow } from '../base/time.ts';
import type { Follower } from './checks/follow.ts';
import { type OperationSink, interpret } from './interpreter.ts';
import { watchInvariants } from './invariants.ts';
import { Nemesis } from './faults/nemesis.ts';
import type { NemesisPart } from './faults/nemesis-spec.ts';
import { describeViolation, stopsAtFailure } from './checks/online-checks.ts';
import { BackgroundWork } from './application/background.ts';
import { Instances } from './application/instances.ts';
import { findProblemAfterHealing, watchNodes, watchRuntime } from './cluster-health.ts';
import { FinalPhase } from './phases/final.ts';
import { planProgress, fetchStatuses, type ProgressPlan, type ProgressRequest } from './phases/progress.ts';
import { Recovery } from './phases/recovery.ts';
import type { EarlyStop, FaultRecord } from '../store/results.ts';
import { type GivenFault, scheduleGenerator } from './faults/schedule.ts';
import { type ScheduledOperation, createGenerator, scriptGenerator } from './operations.ts';
import type { Target } from './target.ts';
import { Triggers } from './faults/triggers.ts';

/** Time that a change of members gets to finish after all faults are healed. */
const SETTLE_LIMIT_MS = 10_000;
/** Milliseconds between two probes of a node whose state triggers a fault. A simulated probe costs no real time. */
const POLL_MS = { real: 20, simulated: 3 };

export interface LiveCounts {
  readonly elapsedMs: number;
  readonly limitMs: number;
  /** Operations that ended `ok`, and those that did not. */
  readonly succeeded: number;
  readonly failed: number;
  /** Descriptions of the active faults. */
  readonly faults: readonly string[];
}

export interface RunObserver {
  /** One line for people about the step that begins now. A routine step stays on screen only with `--verbose`. */
  phase(line: string, kind?: 'routine'): void;
  /** Clients are at work from now until the next phase. */
  live(read: () => LiveCounts): void;
}

export interface RunSetup extends ProgressRequest {
  /** The fault families of the schedule. */
  readonly nemesis: readonly NemesisPart[];
  /** Exactly these client operations, in place of what the workload would generate. */
  readonly operations?: readonly ScheduledOperation[];
  /** Ends the test early; what was recorded is kept. */
  readonly signal: AbortSignal;
  readonly observer: RunObserver;
}

export interface DriveRequest extends RunSetup {
  /** Whether the workload's final operations follow; they do unless this is false. */
  readonly final?: boolean;
  /** The runtime's abilities, each native or emulated. Each fault record says which. */
  readonly abilities?: Abilities;
  /** Whether a probe of a node costs no real time, so that triggers can poll more often. */
  readonly simulated?: boolean;
  /** Sees each entry, and ends the clients' work when it finds a violation. */
  readonly follower?: Follower | undefined;
  /** Receives parts of the outcome as soon as they are known, in case the test is killed. */
  readonly note?: (facts: RunFacts) => void;
  /** Called when the clients' work has ended, before healing and the final operations. */
  readonly worked?: () => void;
}

/** Everything that a test produces besides its history. */
export interface DriveOutcome {
  /** Milliseconds since the epoch at the start of the test's clock. */
  readonly startedMs: number;
  /** The names of the target's `invariants`. Present only if they were tested. */
  readonly watched?: readonly string[];
  readonly faults: readonly FaultRecord[];
  /** The same faults as a schedule that can be given to another run. */
  readonly happened: readonly GivenFault[];
  readonly problems: readonly Problem[];
  readonly notes: readonly string[];
  readonly keyPrefix: string;
  /** Present if a violation ended it early. */
  readonly stopped?: EarlyStop;
}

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
  // Progress lines need real timers.
  const { observer } = request;
  const phase = AsyncLocalStorage.bind(observer.phase.bind(observer));
  const live = AsyncLocalStorage.bind(observer.live.bind(observer));
  const target = (cluster.target ?? request.target) as Target;
  const workload = target.workloads.find(({ name }) => name === request.workload.name) ?? request.workload;
  return cluster.enter(() =>
    new Drive({ ...request, target, workload, observer: { phase, live } }, cluster, recorder).run(),
  );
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
  /** Present for an external system. */
  readonly #background: BackgroundWork | undefined;
  /** Undefined when the plan asks for no progress phase. */
  readonly #progress: ProgressPlan | undefined;
  readonly #workers: Workers;
  readonly #clients: readonly ClientWorker[];
  readonly #impatience: Impatience | undefined;
  readonly #problems: Problem[] = [];
  readonly #stop = new AbortController();
  readonly #violated = new AbortController();
  /** Aborts when the test must end: the user interrupted it, or the runtime went away. */
  readonly #stopped: AbortSignal;
  /** Aborts when clients must stop: also at a violation, after which all faults are healed and no operation follows. */
  readonly #clientsStopped: AbortSignal;
  #earlyStop: EarlyStop | undefined;
  #watched: readonly string[] | undefined;
  /** The bug in the target that keeps it from being tested. */
  #targetError: UsageError | undefined;
  readonly #results: ResultValidator;
  readonly #finalPhase: FinalPhase;
  /** Whether the cluster was healthy, with settled members, when the faults were last healed. */
  #isHealthy = true;
  #succeeded = 0;
  #failed = 0;

  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, nemesis, schedule, follower, abilities = new Map() } = request;
    this.#request = request;
    this.#stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.#clientsStopped = AbortSignal.any([this.#stopped, this.#violated.signal]);
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#time = fromNow(cluster.time);
    this.#startedMs = cluster.time.wall();
    const { system } = cluster;
    const instances =
      system?.application &&
      new Instances(system.application, request.workload, plan.operationTimeoutMs, target.allowedErrors);
    this.#background = system && this.#createBackground(system, recorder, instances);
    this.#sink = {
      record: (entry) => {
        const answer = instances?.findNewAnswer(entry, this.#nemesis.records);
        if (answer !== undefined)
          this.#sink.record({ process: 'nemesis', type: 'info', f: ANSWER, time: entry.time, value: answer });
        const operation = this.#countOperation(recorder.record(entry));
        instances?.add(operation);
        this.#recovery.add(operation);
        follower?.add(operation);
        return operation;
      },
    };
    this.#finalPhase = new FinalPhase(plan, request.workload, cluster.system !== undefined);
    this.#progress = planProgress(request);
    const extra = this.#progress === undefined ? [] : [this.#progress];
    this.#ledger = createLedger(cluster, target.membership);
    this.#nemesis = new Nemesis({
      families: [...nemesis, ...extra].map(({ family }) => family),
      schedule: [...schedule, ...extra.map(({ fault }) => fault)],
      ledger: this.#ledger,
      time: this.#time,
      abilities,
      probesAside: plan.probesAside,
      // A simulated history must stay as it was released.
      isLone: () => request.simulated !== true && this.#ledger.members().length === 1,
      whyNotKill: (nodes, restarts) =>
        instances?.whyNotKill(nodes, this.#nemesis.records, restarts, this.#time.now()),
      changed: (place, record) => request.note?.({ faults: { [place]: record } }),
    });
    this.#recovery = new Recovery({
      plan,
      mayFail: request.workload.mayFail,
      nemesis: this.#nemesis,
      instances,
      // If a start fails, `#heal` tries again and reports it.
      startMembers: (lags) => {
        const starting = this.#ledger.settleMembers(0).catch(() => undefined);
        return instances === undefined
          ? starting
          : starting.then(() => instances.giveWayTo(lags, this.#time));
      },
      record: (wait) => this.#recordMarker(RECOVERY, wait),
      report: (line) => this.#announce(line, 'routine'),
    });
    const pollMs = request.simulated === true ? POLL_MS.simulated : POLL_MS.real;
    this.#triggers = new Triggers(schedule, cluster, this.#time, pollMs);
    const factory =
      target.variants?.[plan.variant ?? '']?.client ??
      target.client ??
      request.workload.client ??
      plainClient;
    this.#workers = new Workers(plan.concurrency, plan.seed);
    const { habits } = plan;
    this.#impatience =
      habits && new Impatience(habits, this.#time, createRandom(plan.seed).fork('impatience'));
    const watch: TargetBugWatch = {
      time: this.#time,
      isCalm: () => this.#nemesis.inForce.length === 0,
      found: (targetError) => this.#abortForTargetError(targetError),
    };
    const signatures = getSignatures(request.workload);
    this.#results = new ResultValidator(signatures ?? {}, watch);
    const workerOptions = {
      impatience: this.#impatience,
      crowded: habits?.crowd?.node,
      // A workload without signatures may keep a session across keys.
      mayReturn: cluster.system && signatures && watch.isCalm,
      cluster,
      factory: withResultValidation(factory, this.#results),
      timeoutMs: plan.operationTimeoutMs,
      random: createRandom(plan.seed).fork('clients'),
      call: this.#ledger.callAsClient.bind(this.#ledger),
      reaches: plan.localClients === true ? this.#ledger.reaches.bind(this.#ledger) : undefined,
      nodes: () => this.#ledger.members(),
      mistakes: new TargetBugDetector(watch),
    };
    this.#clients = Array.from(
      { length: plan.concurrency },
      (_, thread) => new ClientWorker(thread, workerOptions),
    );
  }

  async run(): Promise<DriveOutcome> {
    const { signal, follower, note } = this.#request;
    note?.({ startedMs: this.#startedMs });
    const keyPrefix = this.#cluster.system?.keyPrefix ?? '';
    const stopEarly = (): void => {
      if (follower?.found === undefined) return;
      const { index, ...found } = follower.found;
      this.#stopEarly({ ...found, operation: index, why: describeViolation(follower.found, keyPrefix) });
    };
    follower?.signal.addEventListener('abort', stopEarly);
    const checkInvariantsAtEnd = watchInvariants({
      cluster: this.#cluster,
      target: this.#request.target,
      watched: (names) => {
        this.#watched = names;
        note?.({ watched: names });
      },
      goesOn: this.#request.plan.known !== undefined,
      broken: (value) => this.#onAssertionFailed(value),
      mistake: (targetError) => this.#abortForTargetError(targetError),
      signal: this.#stopped,
    });
    const watched = watchRuntime(this.#cluster, this.#stopped, (error) => {
      const refused = error instanceof UsageError;
      const title = refused ? 'The test cannot go on' : "The cluster's runtime went away during the test";
      this.#addProblem(title, messageOf(error));
      this.#stop.abort();
    });
    const clientWarnings: string[] = [];
    try {
      if (this.#background !== undefined) await this.#background.start();
      await this.#runMainPhase();
      this.#request.worked?.();
      await this.#heal();
      if (!this.#clientsStopped.aborted) await this.#runProgressPhase();
      if (!this.#clientsStopped.aborted && this.#background)
        await this.#background.drain(this.#clientsStopped);
      if (!this.#clientsStopped.aborted && this.#request.final !== false) await this.#runFinalPhase();
      if (this.#background !== undefined) await this.#background.finish(this.#clientsStopped);
      await checkInvariantsAtEnd();
      if (this.#targetError !== undefined) throw this.#targetError;
      if (!signal.aborted) clientWarnings.push(...this.#results.conclude(this.#earlyStop !== undefined));
    } catch (error) {
      // Some faults recur until they are healed, so heal them before the cluster stops.
      for (const { f, id } of this.#nemesis.healing) await this.#nemesis.perform(f, id);
      throw error;
    } finally {
      this.#stop.abort();
      for (const client of this.#clients) client.close();
      follower?.signal.removeEventListener('abort', stopEarly);
      await watched;
      if (this.#background !== undefined) await this.#background.stop();
    }
    if (signal.aborted) this.#addProblem('Interrupted', 'The run was stopped before its time limit.');
    for (const failure of this.#nemesis.failures) this.#addProblem('A fault operation failed', failure);
    return {
      startedMs: this.#startedMs,
      faults: this.#nemesis.records,
      happened: this.#nemesis.happened,
      problems: this.#problems,
      notes: [...clientWarnings, ...(this.#cluster.notes ?? [])],
      keyPrefix,
      ...defined({ watched: this.#watched, stopped: this.#earlyStop }),
    };
  }

  #createBackground(system: SystemAccess, recorder: Recorder, instances?: Instances): BackgroundWork {
    return new BackgroundWork({
      ...this.#request,
      system,
      recorder,
      time: this.#time,
      record: (event) =>
        this.#sink.record({ ...event, process: 'nemesis', type: 'info', time: this.#time.now() }),
      findCutOff: (node) => instances?.findCutOff(node, this.#nemesis.records),
      stopEarly: (violation) => this.#stopEarly(violation),
      mistake: (targetError) => this.#abortForTargetError(targetError),
      progress: (line) => this.#request.observer.phase(line, 'routine'),
    });
  }

  /** A violation was found: no more operations begin, and those in flight still end. */
  #stopEarly(violation: Omit<EarlyStop, 'time'>): void {
    if (this.#earlyStop !== undefined) return;
    this.#earlyStop = { ...violation, time: this.#time.now() };
    this.#request.observer.phase(`stopping: ${violation.why}`, 'routine');
    this.#violated.abort();
  }

  #onAssertionFailed(value: Broken): void {
    const { target, plan } = this.#request;
    const { index } = this.#recordMarker(ASSERTIONS, value);
    if (value.unconfirmed !== true && stopsAtFailure(ASSERTIONS, target, plan))
      this.#stopEarly({
        checker: ASSERTIONS,
        operation: index,
        why: `the invariant "${value.broken}" is broken`,
      });
  }

  #abortForTargetError(targetError: UsageError): void {
    this.#targetError = targetError;
    this.#stop.abort();
  }

  /** Clients at their rate and the nemesis by its schedule, until the time limit. */
  async #runMainPhase(): Promise<void> {
    const { schedule, observer } = this.#request;
    const recovery = this.#recovery;
    const faults = scheduleGenerator(schedule, this.#triggers, recovery, this.#nemesis);
    const everything = clientsAndNemesis(this.#createClientGenerator(), faults);
    observer.live(() => this.#liveCounts());
    const finished = new Bell();
    const watched = this.#triggers.watch(finished);
    if (this.#request.simulated !== true)
      void watchNodes(this.#ledger, finished, (node) =>
        this.#announce(`${node} has exited on its own; see nodes/${node}/node.log in the run's directory`),
      );
    try {
      await this.#interpret(withDeadline(everything, ({ time, free }) => recovery.until(time, free)));
    } finally {
      this.#impatience?.end();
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

  /** The given operations, or the workload's at its rate. */
  #createClientGenerator(): Generator {
    const { plan, workload, operations } = this.#request;
    if (operations !== undefined) return scriptGenerator(operations);
    const { concurrency, timeLimitMs, habits } = plan;
    const options = { concurrency, timeLimitMs, contention: habits?.contention, keyLife: habits?.keyLife };
    const varies = this.#cluster.system !== undefined;
    const work = createGenerator(workload, 'generator', { ...options, varies });
    const paced = plan.rate === undefined ? work : rate(plan.rate, work);
    return habits === undefined ? paced : withHabits(habits, paced);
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
    });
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

  #recordMarker(f: string, value: JsonObject): Operation {
    return this.#sink.record({ process: 'nemesis', type: 'info', f, time: this.#time.now(), value });
  }

  async #runFinalPhase(): Promise<void> {
    const final = this.#finalPhase.begin(this.#ledger.members(), this.#time.now());
    if (final === undefined) return;
    this.#request.observer.phase('running final operations on the healed cluster', 'routine');
    await this.#interpret(final, this.#finalPhase.timeoutMs);
    if (this.#cluster.system === undefined) return;
    const gaps = await this.#finalPhase.readEveryReplica(this.#cluster.system, (node, reads) => {
      for (const client of this.#clients) client.pin(node);
      return this.#interpret(reads, this.#finalPhase.timeoutMs);
    });
    if (!this.#clientsStopped.aborted) for (const gap of gaps) this.#request.observer.phase(gap);
  }

  async #interpret(generator: Generator, timeoutMs?: number): Promise<void> {
    await interpret({
      generator,
      workers: this.#workers,
      time: this.#time,
      sink: this.#sink,
      clients: this.#clients,
      timeoutMs,
      batches:
        this.#cluster.system === undefined || this.#request.simulated === true ? undefined : this.#recorder,
      nemesis: {
        perform: (f, value) =>
          this.#nemesis.perform(f, isJsonObject(value) && typeof value['id'] === 'number' ? value['id'] : -1),
      },
      listen: (wake) => {
        this.#nemesis.listen(wake);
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
