/**
 * The parts of a run that is under way, connected to each other: the clients, the nemesis, and everything that follows
 * the history. The phases (phases.ts) work with these parts, and drive.ts puts the phases in order.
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
import { Triggers } from '../faults/triggers.ts';
import { type OperationSink, interpret } from './interpreter.ts';
import { type Kind, findKind } from '../kind.ts';
import { FinalPhase } from '../phases/final.ts';
import { planProgress, type ProgressPlan } from '../phases/progress.ts';
import { Recovery } from '../phases/recovery.ts';
import { listNodesWithoutClients } from '../target/target.ts';

/** Milliseconds between two probes of a node whose state triggers a fault. A simulated probe costs no real time. */
const POLL_MS = { real: 20, simulated: 3 };

export class LiveRun {
  readonly request: DriveRequest;
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly sink: OperationSink;
  /** The test's clock: it starts when the clients do. */
  readonly time: Time;
  readonly startedMs: number;
  readonly ledger: FaultLedger;
  readonly nemesis: Nemesis;
  readonly triggers: Triggers;
  readonly recovery: Recovery;
  readonly failovers: Failovers;
  readonly kind: Kind;
  readonly isSimulated: boolean;
  readonly instances: Instances | undefined;
  /** Undefined when the plan has no audit. */
  readonly service: ServiceRecord | undefined;
  /** Undefined when the plan asks for no progress phase. */
  readonly progress: ProgressPlan | undefined;
  readonly clients: Clients;
  readonly problems: Problem[] = [];
  readonly stopper: EarlyStopper;
  /** Aborts when the test must end: the user interrupted it, or the runtime went away. */
  readonly stopped: AbortSignal;
  /** Aborts when clients must stop: also at a violation, after which all faults are healed and no operation follows. */
  readonly clientsStopped: AbortSignal;
  /** Present once the run was cut short. What happens from then on is not part of it. */
  cut: { readonly value: Cut; readonly time: number } | undefined;
  /** The bug in the target that keeps it from being tested. */
  targetError: UsageError | undefined;
  readonly finalPhase: FinalPhase;
  /** Whether all members were running and connected when the faults were last healed. */
  isHealthy = true;
  /** Whether the members were then the original nodes, with no change pending. */
  hasOriginalMembers = true;
  /** Whether the audit should take a minority away. Undefined unless the steps have shown that; chance decides then. */
  needsRemoval: boolean | undefined;
  watchedInvariants: readonly string[] | undefined;
  /** Makes the present interpreter ask its generator again. */
  wakeInterpreter = (): void => undefined;
  readonly #workers: Workers;
  readonly #stop = new AbortController();
  #succeeded = 0;
  #failed = 0;

  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, schedule, runtime } = request;
    this.kind = findKind(target, runtime);
    this.isSimulated = runtime.simulates === true;
    this.request = request;
    this.stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.stopper = new EarlyStopper(request, {
      now: () => this.time.now(),
      isCut: () => this.cut !== undefined,
      noteRestart: (time, endsMainPhase) => this.recovery.noteRestart(time, endsMainPhase),
    });
    this.clientsStopped = AbortSignal.any([this.stopped, this.stopper.signal]);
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
    const isCalm = (): boolean => this.nemesis.inForce.length === 0;
    const { mayFail = [] } = request.workload;
    const repeatable = listRepeatable(request.workload);
    const hasHadFault = (): boolean => !this.nemesis.records.every(isMild);
    this.service = plan.audit && new ServiceRecord({ mayFail, repeatable }, { isCalm, hasHadFault });
    const findLeader = plan.followsLeader === true ? () => this.failovers.leaders.find() : undefined;
    this.ledger = createLedger(cluster, target.membership, findLeader);
    this.failovers = new Failovers(request, {
      kind: this.kind,
      ledger: this.ledger,
      time: this.time,
      workers: () => this.clients.workers,
      isCalm,
      recovery: () => this.recovery,
    });
    this.nemesis = this.#createNemesis();
    this.recovery = this.#createRecovery();
    const answerMs = plan.followsLeader === true ? plan.operationTimeoutMs : undefined;
    const pollMs = this.isSimulated ? POLL_MS.simulated : POLL_MS.real;
    this.triggers = new Triggers(schedule, cluster, this.time, pollMs, answerMs);
    this.#workers = new Workers(plan.concurrency, plan.seed);
    this.clients = createClients(request, this.kind, this.ledger, {
      time: this.time,
      isCalm,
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
      // A simulated history must stay as it was released.
      isLone: () => !this.isSimulated && this.ledger.members().length === 1,
      // A device serves also while it is offline, so its operations do not show whether it has recovered.
      whyNotKill: (nodes, restarts) =>
        request.workload.background?.devices
          ? undefined
          : instances?.whyNotKill(nodes, this.nemesis.records, restarts, this.time.now()),
      pace: failovers.pace,
      isLeaderless: () => !failovers.leaders.hasSeenLeader,
      injected: failovers.onInjected.bind(failovers),
      healing: failovers.onHealing.bind(failovers),
      changed: (place, record) => request.note?.({ faults: { [place]: record } }),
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
      // Loading code takes no virtual time, and a simulated history must stay as it was released.
      startsCold: instances !== undefined && !this.isSimulated && schedule.length > 0,
      instances,
      isOwed: this.service?.isOwed.bind(this.service),
      // If a start fails, the healing phase tries again and reports it.
      startMembers: (lags) => {
        const starting = this.ledger.settleMembers(0).catch(() => undefined);
        return starting.then(() => instances?.giveWayTo(lags, this.time));
      },
      record: (wait) => this.recordMarker(RECOVERY, wait),
      report: (line) => this.announce(line, 'routine'),
    });
  }

  /** Adds an entry to the history, and tells every part that follows the history. */
  #record(entry: Parameters<OperationSink['record']>[0]): Operation {
    // The entry about services says that the history is an application's.
    if (this.cut !== undefined)
      return entry.process === 'nemesis' && entry.f === SERVICES
        ? this.recorder.record({ ...entry, time: this.cut.time })
        : { ...entry, index: -1 };
    const answer = this.instances?.findNewAnswer(entry, this.nemesis.records);
    if (answer !== undefined) this.recordMarker(ANSWER, answer, entry.time);
    const operation = this.#countOperation(this.recorder.record(entry));
    this.request.recorded?.();
    this.instances?.add(operation);
    this.service?.add(operation);
    this.recovery.add(operation);
    this.failovers.add(operation);
    this.request.follower?.add(operation);
    this.stopper.add(operation);
    return operation;
  }

  #countOperation(operation: Operation): Operation {
    if (!isClient(operation)) return operation;
    this.finalPhase.add(operation);
    if (operation.type === 'invoke') return operation;
    if (operation.type === 'ok') this.#succeeded++;
    else this.#failed++;
    this.triggers.completed();
    return operation;
  }

  recordMarker(f: string, value: Json, time = this.time.now()): Operation {
    return this.sink.record({ process: 'nemesis', type: 'info', f, time, value });
  }

  async interpret(generator: Generator, timeoutMs?: number, sink = this.sink): Promise<void> {
    await interpret({
      generator,
      workers: this.#workers,
      time: this.time,
      sink,
      clients: this.clients.workers,
      timeoutMs,
      batches: this.kind.batchesHistory && !this.isSimulated ? this.recorder : undefined,
      nemesis: {
        perform: (f, value) =>
          this.nemesis.perform(f, isJsonObject(value) && typeof value['id'] === 'number' ? value['id'] : -1),
      },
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
    const without = listNodesWithoutClients(this.request.target, this.request.plan.variant);
    return this.cluster.system?.entries ?? this.ledger.members().filter((node) => !without.includes(node));
  }

  get stopsAtExit(): boolean {
    return (
      this.isSimulated && this.kind.simulator?.stopsAtExit === true && this.request.plan.failFast === true
    );
  }

  onExit(node: NodeId): void {
    const mayBeExcused =
      this.cluster.system?.supervised?.includes(node) === true ||
      this.nemesis.records.some(({ nodes, errors }) => errors !== undefined && nodes.includes(node));
    if (!mayBeExcused) this.stopper.onExit(node);
  }

  /** Ends the test, with the clients' work and everything that watches it. */
  abort(): void {
    this.#stop.abort();
  }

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

  /** Prints a line while the clients go on. */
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
