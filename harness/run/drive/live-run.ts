/**
 * The state of a run that is under way, which all phases share: its parts, the signals that end it, and what one phase
 * has found out for a later one. `record` is the only way into the history, and informs every part that follows it.
 */
import type { Json } from '../../base/json.ts';
import { Bell, type Interruption, NANOS_PER_MS, type Time, fromNow } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import { createLedger } from '../../cluster/ledger.ts';
import type { Generator } from '../../generator/generator.ts';
import type { Problem } from '../../history/checker.ts';
import { ANSWER } from '../../history/errors.ts';
import { SERVICES } from '../../history/external/background.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import { ServiceRecord } from '../../history/service/record.ts';
import { RepeatLog, type Repeats } from '../../history/service/repeats.ts';
import { LEADER_TERMS, type LeaderTerm } from '../../history/terms.ts';
import type { Cut } from '../../history/time-up.ts';
import type { NodeId } from '../../node/program.ts';
import type { Leadership } from '../../store/results.ts';
import { Instances } from '../application/instances.ts';
import { LeaderWatch } from '../faults/leader-watch.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { createRemovalFamily } from './closing/removal.ts';
import { type Kind, findKind, hasLeader } from '../kind.ts';
import { type Pacing, findPacing } from '../script/pacing.ts';
import { listNodesWithoutClients } from '../target/target.ts';
import { type Clients, createClients } from './clients.ts';
import { EarlyStopper } from './early-stop.ts';
import { Faults, INSTANT_MS } from './faults.ts';
import { type InterpreterOptions, interpret } from './interpreter.ts';
import type { DriveRequest, LiveCounts } from './request.ts';
import { Threads, UNRECORDED_INDEX } from './threads.ts';

/** The gap between two polls grows to the time waited so far divided by this number, so a long wait has few polls. */
const POLL_GAP_DIVISOR = 20;

type NewEntry = Omit<Operation, 'index'>;

interface WaitOptions {
  readonly limitMs?: number;
  /** The condition is tested after each entry of the history, and at least this often. */
  readonly pollMs?: number;
  /** Whether the gap between two polls stays the same, however long the wait lasts. */
  readonly isSteady?: boolean;
  readonly poll?: () => void;
}

export class LiveRun {
  readonly request: DriveRequest;
  readonly cluster: Cluster;
  readonly kind: Kind;
  readonly isSimulated: boolean;
  readonly time: Time;
  /** The wall-clock time at which `time` started, in milliseconds since the epoch. */
  readonly startedMs: number;
  readonly recorder: Recorder;
  readonly pacing: Pacing;

  readonly clients: Clients;
  readonly threads: Threads;
  readonly nemesis: Nemesis;
  readonly faults: Faults;
  /** Tracks the cluster's current members, and the nodes and links that active faults affect. */
  readonly ledger: FaultLedger;
  readonly service: ServiceRecord;
  readonly repeatLog = new RepeatLog();
  readonly leaders: LeaderWatch;
  /** Tracks whether each instance has recovered. Undefined unless the system is an application. */
  readonly instances: Instances | undefined;
  readonly earlyStopper: EarlyStopper;

  /** Aborts when the test must end: the user has interrupted it, the runtime has gone away, or the time is up. */
  readonly stopped: AbortSignal;
  /** Aborts with `stopped`, and also at a violation. No client operation follows, but the faults are still healed. */
  readonly clientsStopped: AbortSignal;
  /** Why and when the run was cut short (cut.ts). Undefined if it was not. The history ignores later entries. */
  cut: { readonly value: Cut; readonly time: number } | undefined;
  /** The error that has aborted the run, such as that of an invariant that throws. drive.ts rethrows it. */
  #failure: { readonly error: unknown } | undefined;
  readonly problems: Problem[] = [];
  /** What the current phase is doing, in words that follow "while" in the message about a run that was cut short. */
  activity = 'the clients were working';

  // The phases run one after another. Each field below is written by the file that its comment names.
  /** Whether all members were running and connected after the latest healing (closing/heal.ts). */
  isHealthy = true;
  /** Whether the members were the original nodes, with no change pending, at the latest healing (closing/heal.ts). */
  hasOriginalMembers = true;
  /** The id of the next removal (closing/heal.ts). The main phase's script has all lower ids. */
  nextFaultId: number;
  /** Whether the main phase has ended although the system had not recovered (main-phase.ts). */
  hasGivenUp = false;
  /** Whether the audit takes a minority of the nodes away (main-phase.ts). Undefined if the seed decides that. */
  wantsRemoval: boolean | undefined;
  /** When the clients' work is expected to end (main-phase.ts). */
  findLimitMs = (): number => this.request.plan.timeLimitMs;
  /** The summary of the operations that the audit has sent without recording them (closing/audit.ts). */
  repeats: Repeats | undefined;
  /** The names of the invariants on the nodes' statuses, once they have been tested (watcher.ts). */
  watchedInvariants: readonly string[] | undefined;

  readonly #stop = new AbortController();
  readonly #conditionTests = new Set<() => void>();
  #succeeded = 0;
  #failed = 0;

  /** Some parts need a part that is created after them. They get a callback, which they call only later. */
  constructor(request: DriveRequest, cluster: Cluster, recorder: Recorder) {
    const { plan, target, workload, runtime } = request;
    this.request = request;
    this.cluster = cluster;
    this.recorder = recorder;
    this.kind = findKind(target, runtime);
    this.isSimulated = runtime.simulates === true;
    this.pacing = findPacing(runtime);
    this.nextFaultId = request.schedule.reduce((unusedId, { id }) => Math.max(unusedId, id + 1), 0);
    this.time = fromNow(cluster.time);
    this.startedMs = cluster.time.wall();

    this.earlyStopper = new EarlyStopper(request, {
      now: () => this.time.now(),
      isCut: () => this.cut !== undefined,
    });
    this.stopped = AbortSignal.any([request.signal, this.#stop.signal]);
    this.clientsStopped = AbortSignal.any([this.stopped, this.earlyStopper.signal]);

    const { time, kind } = this;
    const service = new ServiceRecord(workload.mayFail);
    const application = cluster.system?.application;
    this.service = service;
    this.instances =
      application &&
      new Instances(application, service, workload, plan.operationTimeoutMs, target.allowedErrors);
    this.ledger = createLedger(
      cluster,
      target.membership,
      kind.followsLeader ? () => this.leaders.find() : undefined,
    );
    const rolesOrOutcomes = hasLeader(target) ? 'roles' : 'outcomes';
    this.leaders = new LeaderWatch({
      ledger: this.ledger,
      time,
      service,
      source: kind.reportsRoles || kind.followsLeader ? rolesOrOutcomes : 'none',
      timeoutMs: plan.operationTimeoutMs,
      entriesPerSurvey: this.pacing.entriesPerSurvey,
      recordTerm: (node, term) => this.#recordTerm(node, term),
      wasRerouted: ({ index }) => this.clients.exchanges?.wasRerouted(index) === true,
    });
    this.nemesis = this.#createNemesis();
    const record = (entry: NewEntry, isRecorded: boolean): Operation =>
      isRecorded ? this.record(entry) : this.#trackUnrecorded(entry);
    const listLeading = (): NodeId[] => this.leaders.listLeading();
    this.faults = new Faults({ nemesis: this.nemesis, time, record, listLeading });
    this.clients = createClients(request, kind, this.ledger, {
      time,
      isCalm: () => service.faults.isFaultFree,
      found: (error) => this.fail(error),
    });
    const batches = kind.batchesHistory && !this.isSimulated ? recorder : undefined;
    this.threads = new Threads({ seed: plan.seed, time, clients: this.clients.workers, record, batches });
  }

  #createNemesis(): Nemesis {
    const { request, cluster, time, ledger, instances } = this;
    const families = request.nemesis.map(({ family }) => family);
    return new Nemesis({
      families: [...families, createRemovalFamily([...families, ...(request.families ?? [])])],
      ledger,
      time,
      abilities: request.runtime.abilities,
      lacks: () => cluster.lacks,
      // On real nodes, probes that overlap other faults would fail too often.
      probesAside: this.isSimulated,
      isSingleNode: () => ledger.members().length === 1,
      whyNotKill: (nodes, restarts) => {
        // A device serves also while it is offline, so its operations do not show whether it has recovered.
        if (request.workload.background?.devices) return undefined;
        return instances?.whyNotKill(nodes, this.nemesis.records, restarts, time.now());
      },
      onRecordChanged: (index, record) => request.onFacts?.({ faults: { [index]: record } }),
    });
  }

  /** Adds an entry to the history, and tells every part that follows the history. Use it instead of `recorder`. */
  record(entry: NewEntry): Operation {
    if (this.cut !== undefined) return this.#recordAfterCut(entry, this.cut.time);
    // Some refusals of an application are normal responses, such as "sold out". An `ANSWER` entry tells the checkers
    // so, and must precede the first refusal of its kind.
    const refusalKind = this.instances?.findNewNormalRefusal(entry);
    if (refusalKind !== undefined) this.recordMarker(ANSWER, refusalKind, entry.time);
    const operation = this.recorder.record(entry);
    if (operation.type === 'ok') this.#succeeded++;
    else if (isClient(operation) && operation.type !== 'invoke') this.#failed++;
    this.request.onEntryRecorded?.();
    this.service.add(operation);
    this.instances?.add(operation);
    this.leaders.add(operation);
    this.request.follower?.add(operation);
    this.earlyStopper.add(operation);
    if (operation.type !== 'invoke') for (const test of this.#conditionTests) test();
    return operation;
  }

  /** The checkers must not see the audit's removals and repeated writes, but the audit needs their outcomes. */
  #trackUnrecorded(entry: NewEntry): Operation {
    const unrecorded = { ...entry, index: UNRECORDED_INDEX };
    if (this.cut !== undefined) return unrecorded;
    this.service.add(unrecorded);
    this.repeatLog.add(unrecorded);
    this.leaders.add(unrecorded);
    return unrecorded;
  }

  /** Drops every entry but `SERVICES`, by which the checkers recognise the history of an application. */
  #recordAfterCut(entry: NewEntry, cutNs: number): Operation {
    const isAboutServices = entry.process === 'nemesis' && entry.f === SERVICES;
    if (isAboutServices) return this.recorder.record({ ...entry, time: cutNs });
    return { ...entry, index: UNRECORDED_INDEX };
  }

  /** Records an entry that is neither a client's operation nor a fault, such as the outcome of the audit. */
  recordMarker(f: string, value: Json, time = this.time.now()): Operation {
    return this.record({ process: 'nemesis', type: 'info', f, time, value });
  }

  #recordTerm(node: NodeId, term: LeaderTerm): void {
    const isSupervised = (this.cluster.system?.supervised?.length ?? 0) > 0;
    const value = { ...term, ...(isSupervised && { isSupervised }) };
    try {
      this.record({ process: 'nemesis', type: 'info', f: LEADER_TERMS, time: this.time.now(), value, node });
    } catch (error) {
      // Writing the history can fail, as on a full disk. No caller awaits the request that has returned the term, so
      // the error would be an unhandled rejection, which ends the process.
      this.fail(error);
    }
  }

  interpret(generator: Generator, options: Partial<InterpreterOptions> = {}): Promise<void> {
    const { threads, time, clientsStopped } = this;
    return interpret(generator, { threads, time, signal: clientsStopped, ...options });
  }

  /** Waits until the condition holds, the limit passes, or `ended` aborts. Returns whether the condition was met. */
  async until(holds: () => boolean, ended: Interruption, options: WaitOptions = {}): Promise<boolean> {
    const { limitMs = Infinity, pollMs = 1000, isSteady, poll } = options;
    const { time } = this;
    const sinceNs = time.now();
    const conditionMet = new Bell();
    // This bell cuts the current sleep short, whether the condition is met or `ended` aborts.
    const wakeUp = new Bell();
    const wake = (): void => wakeUp.ring();
    const test = (): void => {
      if (!wakeUp.aborted && holds()) conditionMet.ring();
    };
    conditionMet.addEventListener('abort', wake);
    ended.addEventListener('abort', wake);
    this.#conditionTests.add(test);
    while (!wakeUp.aborted && !ended.aborted) {
      poll?.();
      test();
      const waitedMs = (time.now() - sinceNs) / NANOS_PER_MS;
      if (waitedMs >= limitMs) break;
      const gapMs = isSteady ? pollMs : Math.max(pollMs, waitedMs / POLL_GAP_DIVISOR);
      await time.sleep(Math.min(gapMs, limitMs - waitedMs), wakeUp);
    }
    this.#conditionTests.delete(test);
    ended.removeEventListener('abort', wake);
    // The next event gets a later time than its cause, so that a replay from the recorded times keeps their order.
    await time.sleep(INSTANT_MS);
    return conditionMet.aborted;
  }

  /** Runs work in the background. If it rejects, as for a bug in the workload, the run fails with that error. */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.fail(error));
  }

  /** Each node that has led so far. Undefined if no node was seen to lead, or if no other node could take over. */
  listLeaders(): Leadership[] | undefined {
    const { plan, target } = this.request;
    const mayFailOver = plan.nodes.length > 1 && target.hasNoElections !== true;
    return this.leaders.hasSeenLeader && mayFailOver ? [...this.leaders.leaderships] : undefined;
  }

  listClientNodes(): readonly NodeId[] {
    const withoutClients = listNodesWithoutClients(this.request.target, this.request.plan.variant);
    const servesClients = (node: NodeId): boolean => !withoutClients.includes(node);
    return this.cluster.system?.entries ?? this.ledger.members().filter(servesClients);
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

  abort(): void {
    this.#stop.abort();
  }

  /** Ends the test because its real time is up. The history ends at this moment. */
  cutShort(value: Cut): void {
    this.cut = { value, time: this.time.now() };
    this.request.observer.phase(value.why, 'routine');
    this.#stop.abort();
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#stop.abort();
  }

  rethrowFailure(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  addProblem(title: string, explanation: string): void {
    this.request.observer.phase(`${title}: ${explanation}`);
    this.problems.push({ title, explanation });
  }

  announce(line: string, kind?: 'routine'): void {
    this.request.observer.phase(line, kind);
    this.request.observer.live(() => this.liveCounts());
  }

  liveCounts(): LiveCounts {
    return {
      elapsedMs: this.time.now() / NANOS_PER_MS,
      limitMs: this.findLimitMs(),
      succeeded: this.#succeeded,
      failed: this.#failed,
      faults: this.nemesis.inForce,
    };
  }
}
