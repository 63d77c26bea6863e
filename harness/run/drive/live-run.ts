/**
 * The state of a run that is under way. `LiveRun` creates the clients, the nemesis, and the parts that follow the
 * history (recovery, failovers, the audit's record), and connects them. Every new entry of the history passes through
 * `#record`, which hands the entry to each of these parts.
 *
 * drive.ts creates one `LiveRun` for each run, and passes it to the phases (phases.ts). Several parts need each other,
 * so the constructor gives them callbacks that look the other part up later.
 */
import type { UsageError } from '../../base/errors.ts';
import { isJsonObject, type Json } from '../../base/json.ts';
import { NANOS_PER_MS, type Time, fromNow } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import { createLedger } from '../../cluster/ledger.ts';
import { Workers } from '../../generator/context.ts';
import type { Generator } from '../../generator/generator.ts';
import type { Problem } from '../../history/checker.ts';
import { ANSWER } from '../../history/errors.ts';
import { SERVICES } from '../../history/external/background.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import { RECOVERY } from '../../history/recovery.ts';
import type { Cut } from '../../history/time-up.ts';
import type { NodeId } from '../../node/program.ts';
import { Instances, isMild } from '../application/instances.ts';
import { ServiceRecord } from '../phases/audit/service-record.ts';
import { listRepeatable } from '../target/define-workload.ts';
import { type Clients, createClients } from './clients.ts';
import { EarlyStopper } from './early-stop.ts';
import { Failovers } from './failovers.ts';
import type { DriveRequest, LiveCounts } from './request.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { createRemovalFamily } from '../phases/removal.ts';
import { Triggers } from '../faults/trigger-watch.ts';
import { type OperationSink, UNRECORDED_INDEX, interpret } from './interpreter.ts';
import { type Kind, findKind } from '../kind.ts';
import { FinalPhase } from '../phases/final.ts';
import { planProgress, type ProgressPlan } from '../phases/progress.ts';
import { Recovery } from '../phases/recovery.ts';
import { listNodesWithoutClients } from '../target/target.ts';

/** Milliseconds between two probes of a node whose state triggers a fault. A simulated probe costs no real time. */
const TRIGGER_POLL_MS = { real: 20, simulated: 3 };

export class LiveRun {
  readonly request: DriveRequest;
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  /** Adds an entry to the history, and tells the parts that follow the history. Use it instead of `recorder`. */
  readonly sink: OperationSink;
  /** The test's clock: it starts when the clients do. */
  readonly time: Time;
  /** The wall-clock time at which `time` started, in milliseconds since the epoch. */
  readonly startedMs: number;
  /** Tracks the cluster's current members, and the nodes and links that active faults affect. */
  readonly ledger: FaultLedger;
  readonly nemesis: Nemesis;
  readonly triggers: Triggers;
  readonly recovery: Recovery;
  readonly failovers: Failovers;
  /** The traits of this kind of system: node program, server or application. */
  readonly kind: Kind;
  readonly isSimulated: boolean;
  /** Tracks whether each instance has recovered. Undefined unless the system is an application. */
  readonly instances: Instances | undefined;
  /** What each node has served on each key. Undefined if the plan has no audit. */
  readonly serviceRecord: ServiceRecord | undefined;
  /** Undefined when the plan asks for no progress phase. */
  readonly progress: ProgressPlan | undefined;
  readonly clients: Clients;
  /** The reasons why the harness could not run the test properly, such as an interruption. */
  readonly problems: Problem[] = [];
  readonly earlyStopper: EarlyStopper;
  /** Aborts when the test must end: the user has interrupted it, the runtime has gone away, or the time is up. */
  readonly stopped: AbortSignal;
  /**
   * Aborts with `stopped`, and also at a violation. No client operation follows then, but the faults are still healed.
   */
  readonly clientsStopped: AbortSignal;
  /** Why and when the run was cut short (cut.ts). Undefined if it was not. The history ignores later entries. */
  cut: { readonly value: Cut; readonly time: number } | undefined;
  /** A bug in the target that has aborted the run, such as an invariant that throws. drive.ts rethrows the error. */
  targetError: UsageError | undefined;
  readonly finalPhase: FinalPhase;
  /** Whether all members were running and connected when the faults were last healed. */
  isHealthy = true;
  /** Whether the members were the original nodes, with no change pending, when the faults were last healed. */
  hasOriginalMembers = true;
  /**
   * Whether the audit should remove a minority of the nodes. steps/real/loop.ts sets it from the failovers that it has
   * seen. If it is undefined, the seed decides.
   */
  needsRemoval: boolean | undefined;
  /** The names of the invariants on the nodes' statuses. Undefined until the invariants have been tested. */
  watchedInvariants: readonly string[] | undefined;
  /** Makes the running interpreter ask its generator for an operation again. */
  wakeInterpreter = (): void => undefined;
  readonly #threads: Workers;
  readonly #stop = new AbortController();
  /** The numbers of client operations that have ended with `ok`, and with any other outcome. */
  #succeeded = 0;
  #failed = 0;

  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, schedule, runtime } = request;
    this.kind = findKind(target, runtime);
    this.isSimulated = runtime.simulates === true;
    this.request = request;
    this.stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.earlyStopper = new EarlyStopper(request, {
      now: () => this.time.now(),
      isCut: () => this.cut !== undefined,
      noteRestart: (time, endsMainPhase) => this.recovery.noteRestart(time, endsMainPhase),
    });
    this.clientsStopped = AbortSignal.any([this.stopped, this.earlyStopper.signal]);
    this.cluster = cluster;
    this.recorder = recorder;
    this.time = fromNow(cluster.time);
    this.startedMs = cluster.time.wall();
    const { application } = cluster.system ?? {};
    this.instances =
      application &&
      new Instances(application, request.workload, plan.operationTimeoutMs, target.allowedErrors);
    this.sink = { record: (entry) => this.#record(entry) };
    this.finalPhase = new FinalPhase(plan, request.workload, this.kind, this.isSimulated);
    this.progress = planProgress(request);
    const isFaultFree = (): boolean => this.nemesis.inForce.length === 0;
    const { mayFail = [] } = request.workload;
    const repeatable = listRepeatable(request.workload);
    const hasHadFault = (): boolean => !this.nemesis.records.every(isMild);
    this.serviceRecord =
      plan.audit && new ServiceRecord({ mayFail, repeatable }, { isFaultFree, hasHadFault });
    const findLeader = plan.followsLeader === true ? () => this.failovers.leaders.find() : undefined;
    this.ledger = createLedger(cluster, target.membership, findLeader);
    this.failovers = new Failovers(request, {
      kind: this.kind,
      ledger: this.ledger,
      time: this.time,
      workers: () => this.clients.workers,
      isFaultFree,
      recovery: () => this.recovery,
    });
    this.nemesis = this.#createNemesis();
    this.recovery = this.#createRecovery();
    const roleTimeoutMs = plan.followsLeader === true ? plan.operationTimeoutMs : undefined;
    const pollMs = this.isSimulated ? TRIGGER_POLL_MS.simulated : TRIGGER_POLL_MS.real;
    this.triggers = new Triggers(schedule, cluster, this.time, pollMs, roleTimeoutMs);
    this.#threads = new Workers(plan.concurrency, plan.seed);
    this.clients = createClients(request, this.kind, this.ledger, {
      time: this.time,
      isCalm: isFaultFree,
      found: (targetError) => this.abortForTargetError(targetError),
    });
  }

  #createNemesis(): Nemesis {
    const { request, cluster, instances, failovers } = this;
    const { plan, nemesis, schedule, runtime } = request;
    const families = nemesis.map(({ family }) => family);
    return new Nemesis({
      families: [...families, createRemovalFamily([...families, ...(request.families ?? [])])],
      schedule,
      ledger: this.ledger,
      time: this.time,
      abilities: runtime.abilities,
      lacks: () => cluster.lacks,
      probesAside: plan.probesAside,
      // A simulated run does not skip the faults that need two nodes, because that would change stored runs.
      isSingleNode: () => !this.isSimulated && this.ledger.members().length === 1,
      // A device serves also while it is offline, so its operations do not show whether it has recovered.
      whyNotKill: (nodes, restarts) => {
        if (request.workload.background?.devices) return undefined;
        return instances?.whyNotKill(nodes, this.nemesis.records, restarts, this.time.now());
      },
      pace: failovers.pace,
      isLeaderless: () => !failovers.leaders.hasSeenLeader,
      onInjected: failovers.onInjected.bind(failovers),
      onHealing: failovers.onHealing.bind(failovers),
      onRecordChanged: (index, record) => request.note?.({ faults: { [index]: record } }),
    });
  }

  #createRecovery(): Recovery {
    const { request, instances, failovers } = this;
    const { plan, schedule } = request;
    return new Recovery({
      plan,
      mayFail: request.workload.mayFail,
      nemesis: this.nemesis,
      pace: failovers.pace,
      // A simulated application has no slow start, because loading code takes no virtual time.
      startsCold: instances !== undefined && !this.isSimulated && schedule.length > 0,
      instances,
      isOwed: this.serviceRecord?.isOwed.bind(this.serviceRecord),
      // If a start fails, the healing phase tries again and reports it.
      startMembers: (lags) => {
        const starting = this.ledger.settleMembers(0).catch(() => undefined);
        return starting.then(() => instances?.delayOtherInstances(lags, this.time));
      },
      record: (wait) => this.recordMarker(RECOVERY, wait),
      report: (line) => this.announce(line, 'routine'),
    });
  }

  /** Adds an entry to the history, and tells every part that follows the history. */
  #record(entry: Omit<Operation, 'index'>): Operation {
    if (this.cut !== undefined) {
      // After a cut, only the entry about services is kept, because it marks the history as an application's.
      const isAboutServices = entry.process === 'nemesis' && entry.f === SERVICES;
      if (isAboutServices) return this.recorder.record({ ...entry, time: this.cut.time });
      return { ...entry, index: UNRECORDED_INDEX };
    }
    // The history must mark a kind of refusal as a normal response before the first refusal of that kind.
    const refusalKind = this.instances?.findNewNormalRefusal(entry, this.nemesis.records);
    if (refusalKind !== undefined) this.recordMarker(ANSWER, refusalKind, entry.time);
    const operation = this.recorder.record(entry);
    if (isClient(operation)) this.#addClientEntry(operation);
    this.request.recorded?.();
    this.instances?.add(operation);
    this.serviceRecord?.add(operation);
    this.recovery.add(operation);
    this.failovers.add(operation);
    this.request.follower?.add(operation);
    this.earlyStopper.add(operation);
    return operation;
  }

  #addClientEntry(operation: Operation): void {
    this.finalPhase.add(operation);
    if (operation.type === 'invoke') return;
    if (operation.type === 'ok') this.#succeeded++;
    else this.#failed++;
    this.triggers.countOperation();
  }

  /** Records an entry that is neither a client's operation nor a fault, such as the outcome of the audit. */
  recordMarker(f: string, value: Json, time = this.time.now()): Operation {
    return this.sink.record({ process: 'nemesis', type: 'info', f, time, value });
  }

  /**
   * Performs the generator's operations until the generator ends or the clients are stopped.
   *
   * @param timeoutMs replaces the plan's timeout for each client operation
   */
  async interpret(generator: Generator, timeoutMs?: number, sink = this.sink): Promise<void> {
    await interpret({
      generator,
      workers: this.#threads,
      time: this.time,
      sink,
      clients: this.clients.workers,
      timeoutMs,
      batches: this.kind.batchesHistory && !this.isSimulated ? this.recorder : undefined,
      nemesis: { perform: (f, value) => this.nemesis.perform(f, readFaultId(value)) },
      listen: (wake) => {
        this.wakeInterpreter = wake;
        this.nemesis.listen(wake);
        this.failovers.pace.listen(wake);
        return this.triggers.listen(wake);
      },
      signal: this.clientsStopped,
    });
    if (this.targetError !== undefined) throw this.targetError;
  }

  /** The members that clients send their requests to. */
  listClientNodes(): readonly NodeId[] {
    const withoutClients = listNodesWithoutClients(this.request.target, this.request.plan.variant);
    return (
      this.cluster.system?.entries ?? this.ledger.members().filter((node) => !withoutClients.includes(node))
    );
  }

  /** Whether the run stops as soon as a node exits on its own. That saves CPU time in simulated runs of servers. */
  get stopsAtExit(): boolean {
    if (!this.isSimulated || this.request.plan.failFast !== true) return false;
    return this.kind.simulator?.stopsAtExit === true;
  }

  /** Call when a node has exited on its own. Stops the clients, unless the checkers may excuse the exit. */
  onExit(node: NodeId): void {
    const restartsOnExit = this.cluster.system?.supervised?.includes(node) === true;
    const hadFaultThatAllowsExit = this.nemesis.records.some(
      ({ nodes, errors }) => errors !== undefined && nodes.includes(node),
    );
    if (!restartsOnExit && !hadFaultThatAllowsExit) this.earlyStopper.onExit(node);
  }

  /** Ends the test, with the clients' work and everything that watches it. */
  abort(): void {
    this.#stop.abort();
  }

  /** Ends the test because its real time is up. The history ends at this moment. */
  cutShort(value: Cut): void {
    this.cut = { value, time: this.time.now() };
    this.request.observer.phase(value.why, 'routine');
    this.#stop.abort();
  }

  abortForTargetError(targetError: UsageError): void {
    this.targetError = targetError;
    this.#stop.abort();
  }

  addProblem(title: string, explanation: string): void {
    this.request.observer.phase(`${title}: ${explanation}`);
    this.problems.push({ title, explanation });
  }

  /** Prints a line, and then shows the clients' live counts again. */
  announce(line: string, kind?: 'routine'): void {
    this.request.observer.phase(line, kind);
    this.request.observer.live(() => this.liveCounts());
  }

  liveCounts(): LiveCounts {
    const { endNs } = this.recovery;
    return {
      elapsedMs: this.time.now() / NANOS_PER_MS,
      limitMs: endNs === Infinity ? this.request.plan.timeLimitMs : endNs / NANOS_PER_MS,
      succeeded: this.#succeeded,
      failed: this.#failed,
      faults: this.nemesis.inForce,
    };
  }
}

/** The id in the value of a nemesis operation. Without an id it returns -1, for which the nemesis finds no fault. */
function readFaultId(value: Json): number {
  return isJsonObject(value) && typeof value['id'] === 'number' ? value['id'] : -1;
}
