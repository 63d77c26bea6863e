/**
 * The state of a run that is under way, which all phases share. drive.ts creates one `LiveRun` for each run. It holds:
 *
 * - the run's parts, such as the clients, the nemesis and the waits for recovery (wiring.ts creates the larger ones);
 * - the only way into the history, `sink`, which hands each entry to every part that follows the history;
 * - the signals that end the run, and what one phase has found out for a later phase.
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
import { type Instances, isMild } from '../application/instances.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import type { Triggers } from '../faults/trigger-watch.ts';
import { type Kind, findKind } from '../kind.ts';
import type { ServiceRecord } from '../phases/audit/service-record.ts';
import { FinalPhase } from '../phases/final.ts';
import { planProgress, type ProgressPlan } from '../phases/progress.ts';
import type { Recovery } from '../phases/recovery.ts';
import { listNodesWithoutClients } from '../target/target.ts';
import { type Clients, createClients } from './clients.ts';
import { EarlyStopper } from './early-stop.ts';
import { Failovers } from './failovers.ts';
import { type OperationSink, UNRECORDED_INDEX, interpret } from './interpreter.ts';
import type { DriveRequest, LiveCounts } from './request.ts';
import {
  createInstances,
  createNemesis,
  createRecovery,
  createServiceRecord,
  createTriggers,
} from './wiring.ts';

/** No fault has this id, so the nemesis finds nothing to inject or heal for it. */
const UNKNOWN_FAULT_ID = -1;

interface InterpretOptions {
  /** Replaces the plan's timeout for each client operation. */
  readonly timeoutMs?: number | undefined;
  /** Replaces the run's `sink`, to observe the entries or to keep them out of the history. */
  readonly sink?: OperationSink;
}

export class LiveRun {
  readonly request: DriveRequest;
  readonly cluster: Cluster;
  /** The traits of this kind of system: node program, server or application. */
  readonly kind: Kind;
  readonly isSimulated: boolean;
  /** The test's clock: it starts when the clients do. */
  readonly time: Time;
  /** The wall-clock time at which `time` started, in milliseconds since the epoch. */
  readonly startedMs: number;
  readonly recorder: Recorder;
  /** Adds an entry to the history, and tells the parts that follow the history. Use it instead of `recorder`. */
  readonly sink: OperationSink = { record: (entry) => this.#record(entry) };

  readonly clients: Clients;
  readonly nemesis: Nemesis;
  /** Tracks the cluster's current members, and the nodes and links that active faults affect. */
  readonly ledger: FaultLedger;
  /** Watches for the events that some faults of the schedule wait for. */
  readonly triggers: Triggers;
  readonly recovery: Recovery;
  readonly failovers: Failovers;
  /** Tracks whether each instance has recovered. Undefined unless the system is an application. */
  readonly instances: Instances | undefined;
  /** What each node has served on each key. Undefined if the plan has no audit. */
  readonly serviceRecord: ServiceRecord | undefined;
  /** Undefined when the plan asks for no progress phase. */
  readonly progress: ProgressPlan | undefined;
  readonly finalPhase: FinalPhase;
  readonly earlyStopper: EarlyStopper;

  /** Aborts when the test must end: the user has interrupted it, the runtime has gone away, or the time is up. */
  readonly stopped: AbortSignal;
  /** Aborts with `stopped`, and also at a violation. No client operation follows, but the faults are still healed. */
  readonly clientsStopped: AbortSignal;
  /** Why and when the run was cut short (cut.ts). Undefined if it was not. The history ignores later entries. */
  cut: { readonly value: Cut; readonly time: number } | undefined;
  /** A bug in the target that has aborted the run, such as an invariant that throws. drive.ts rethrows the error. */
  targetError: UsageError | undefined;
  /** The reasons why the harness could not run the test properly, such as an interruption. */
  readonly problems: Problem[] = [];

  /** Whether all members were running and connected after the latest healing (`heal` in phases.ts). */
  isHealthy = true;
  /** Whether the members were the original nodes, with no change pending, after the latest healing. */
  hasOriginalMembers = true;
  /** Whether the audit takes a minority of the nodes away. steps/real/loop.ts may decide that from its failovers. */
  auditRemoval: 'needed' | 'needless' | 'chosen-by-seed' = 'chosen-by-seed';
  /** The names of the invariants on the nodes' statuses. Undefined until watcher.ts has tested them. */
  watchedInvariants: readonly string[] | undefined;

  readonly #threads: Workers;
  readonly #stop = new AbortController();
  #wakeInterpreter: (() => void) | undefined;
  /** The numbers of client operations that have ended with `ok`, and with any other outcome. */
  #succeeded = 0;
  #failed = 0;

  /** Some parts need a part that is created after them. They get a callback, which they call only later. */
  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, runtime } = request;
    this.request = request;
    this.cluster = cluster;
    this.recorder = recorder;
    this.kind = findKind(target, runtime);
    this.isSimulated = runtime.simulates === true;
    this.time = fromNow(cluster.time);
    this.startedMs = cluster.time.wall();

    this.earlyStopper = new EarlyStopper(request, {
      now: () => this.time.now(),
      isCut: () => this.cut !== undefined,
      noteRestart: (time, endsMainPhase) => this.recovery.noteRestart(time, endsMainPhase),
    });
    this.stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.clientsStopped = AbortSignal.any([this.stopped, this.earlyStopper.signal]);

    const isFaultFree = (): boolean => this.nemesis.inForce.length === 0;
    const hasHadFault = (): boolean => !this.nemesis.records.every(isMild);
    const findLeader = plan.followsLeader === true ? () => this.failovers.leaders.find() : undefined;
    this.instances = createInstances(request, cluster);
    this.finalPhase = new FinalPhase(plan, request.workload, this.kind, this.isSimulated);
    this.progress = planProgress(request);
    this.serviceRecord = createServiceRecord(request, { isFaultFree, hasHadFault });
    this.ledger = createLedger(cluster, target.membership, findLeader);
    this.failovers = new Failovers(request, {
      kind: this.kind,
      ledger: this.ledger,
      time: this.time,
      workers: () => this.clients.workers,
      isFaultFree,
      recovery: () => this.recovery,
    });

    const { time, isSimulated, instances, serviceRecord, ledger, failovers } = this;
    const baseParts = { request, cluster, time, isSimulated, instances, serviceRecord, ledger, failovers };
    this.nemesis = createNemesis(baseParts);
    this.recovery = createRecovery(baseParts, {
      nemesis: this.nemesis,
      record: (wait) => this.recordMarker(RECOVERY, wait),
      report: (line) => this.announce(line, 'routine'),
    });
    this.triggers = createTriggers(baseParts);
    this.#threads = new Workers(plan.concurrency, plan.seed);
    this.clients = createClients(request, this.kind, ledger, {
      time,
      isCalm: isFaultFree,
      found: (targetError) => this.abortForTargetError(targetError),
    });
  }

  /** Adds an entry to the history, and tells every part that follows the history. */
  #record(entry: Omit<Operation, 'index'>): Operation {
    if (this.cut !== undefined) return this.#recordAfterCut(entry, this.cut.time);
    // Some refusals of an application are normal responses, such as "sold out". An `ANSWER` entry tells the checkers
    // so, and must precede the first refusal of its kind.
    const refusalKind = this.instances?.findNewNormalRefusal(entry, this.nemesis.records);
    if (refusalKind !== undefined) this.recordMarker(ANSWER, refusalKind, entry.time);
    const operation = this.recorder.record(entry);
    if (isClient(operation)) this.#addClientEntry(operation);
    this.request.onEntryRecorded?.();
    this.instances?.add(operation);
    this.serviceRecord?.add(operation);
    this.recovery.add(operation);
    this.failovers.add(operation);
    this.request.follower?.add(operation);
    this.earlyStopper.add(operation);
    return operation;
  }

  /** Drops every entry but `SERVICES`, by which the checkers recognise the history of an application. */
  #recordAfterCut(entry: Omit<Operation, 'index'>, cutNs: number): Operation {
    const isAboutServices = entry.process === 'nemesis' && entry.f === SERVICES;
    return isAboutServices
      ? this.recorder.record({ ...entry, time: cutNs })
      : { ...entry, index: UNRECORDED_INDEX };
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

  /** Performs the generator's operations until the generator ends or the clients are stopped. */
  async interpret(
    generator: Generator,
    { timeoutMs, sink = this.sink }: InterpretOptions = {},
  ): Promise<void> {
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
        this.#wakeInterpreter = wake;
        this.nemesis.listen(wake);
        this.failovers.pace.listen(wake);
        return this.triggers.listen(wake);
      },
      signal: this.clientsStopped,
    });
    if (this.targetError !== undefined) throw this.targetError;
  }

  /** Makes the running interpreter ask its generator for an operation again. */
  wakeInterpreter(): void {
    this.#wakeInterpreter?.();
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
    return this.kind.simulator?.stopsWhenNodeExits === true;
  }

  /** Call when a node has exited on its own. Stops the clients, unless the checkers may excuse the exit. */
  onExit(node: NodeId): void {
    const restartsOnExit = this.cluster.system?.supervised?.includes(node) === true;
    // A fault with `errors` is expected to cause errors in its nodes, which may rightly exit then.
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
    // A run in steps on real nodes does not know its end until its last step.
    const isEndKnown = endNs !== Infinity;
    return {
      elapsedMs: this.time.now() / NANOS_PER_MS,
      limitMs: isEndKnown ? endNs / NANOS_PER_MS : this.request.plan.timeLimitMs,
      succeeded: this.#succeeded,
      failed: this.#failed,
      faults: this.nemesis.inForce,
    };
  }
}

/** The id of the fault in the value of a nemesis operation. */
function readFaultId(value: Json): number {
  return isJsonObject(value) && typeof value['id'] === 'number' ? value['id'] : UNKNOWN_FAULT_ID;
}
