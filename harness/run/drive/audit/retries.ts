/**
 * Sends the audit's demands to the nodes, and retries those that fail, with growing pauses.
 *
 * Only final reads join the history. A repeated write has the value of an earlier write, and checkers would take it for
 * a duplicate. So the audit repeats writes last, and outside the history.
 */
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { type Generator, fromFunction, onThreads } from '../../../generator/index.ts';
import { describeErrorKind } from '../../../history/errors.ts';
import { type Operation, type ProcessId, isClient } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { OperationSink } from '../interpreter.ts';
import type { LiveRun } from '../live-run.ts';
import type { Demand } from '../../phases/audit/demands.ts';
import { type Activity, type ServiceRecord, toInvocation } from '../../phases/audit/service-record.ts';

/** Each thread opens a connection to each node. */
const THREADS_MAX = 4;
/** The pause after a round doubles, from the first value to the second. */
export const PAUSE_MS = { first: 50, most: 2000 };
/** Log entries have whole milliseconds. This gap sets those of the repeats apart from the earlier entries. */
const LOG_GAP_MS = 2;

export interface RetryOptions {
  readonly nodes: readonly NodeId[];
  /** How long the retries go on while no demand is met. */
  readonly limitMs: number;
  /** Whether the operations join the history. */
  readonly isRecorded: boolean;
  /** Whether the first success ends the retries. One served key shows that a failover has happened. */
  readonly needsOnlyOne?: boolean;
  /** On real nodes: no attempt begins after this time, even if demands are still being met. */
  readonly lastNs?: number;
}

/** A demand with the failure of its latest attempt, or with its invocation if `lastNs` came before an attempt. */
export interface Unmet {
  readonly demand: Demand;
  readonly failure: Operation;
}

/** The demands that are not met yet, each with its failure in the present round. */
type Open = Map<Demand, Operation | undefined>;

export class Retries {
  attempts = 0;
  /** When the first operation outside the history began. */
  repeatedNs: number | undefined;
  #rounds = 0;
  readonly #run: LiveRun;
  readonly #record: ServiceRecord;

  constructor(run: LiveRun, record: ServiceRecord) {
    this.#run = run;
    this.#record = record;
  }

  /** Returns the demands that failed in the last round, if the time ran out. Empty if the run has ended meanwhile. */
  async retry(demands: readonly Demand[], options: RetryOptions): Promise<Unmet[]> {
    const { time, clientsStopped, request, isSimulated } = this.#run;
    const open: Open = new Map(demands.map((demand) => [demand, undefined]));
    const enough = options.needsOnlyOne === true ? Math.max(0, demands.length - 1) : 0;
    const isOver = (): boolean => open.size <= enough || clientsStopped.aborted;
    // If a third of the reads time out, each further key costs seconds. Simulated time is free, and stored runs keep
    // it.
    const isLate = (): boolean => !isSimulated && time.now() > (options.lastNs ?? Infinity);
    const endsVisit = (): boolean => isLate() || (!isSimulated && isOver());
    if (!isOver() && !options.isRecorded) await this.#beginRepeats();
    let advancedNs = time.now();
    let pauseMs = PAUSE_MS.first;
    while (!isOver()) {
      const { size } = open;
      this.#rounds++;
      const isLast = time.now() - advancedNs >= options.limitMs * NANOS_PER_MS;
      const [first] = open.keys();
      const server = this.findServer(first.activity, options.nodes);
      for (const demand of open.keys()) open.set(demand, undefined);
      for (const node of options.nodes.toSorted((a, b) => Number(b === server) - Number(a === server)))
        if (!isOver()) await this.#visit(node, open, options, endsVisit);
      if (isOver()) break;
      if (open.size < size && !isLate()) {
        advancedNs = time.now();
        pauseMs = PAUSE_MS.first;
        continue;
      }
      if (isLate()) return [...open].map(([demand, failure = demand.invoke]) => ({ demand, failure }));
      if (isLast) return [...open].flatMap(([demand, failure]) => (failure ? { demand, failure } : []));
      if (pauseMs < PAUSE_MS.most && 2 * pauseMs >= PAUSE_MS.most)
        request.observer.phase(`retrying ${first.invoke.f} for up to ${formatDuration(options.limitMs)}`);
      await time.sleep(pauseMs, clientsStopped);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.most);
    }
    return [];
  }

  /** Runs final operations. A client that fails goes on at the next node, because some clients never move. */
  async runAtAnyNode(final: Generator, nodes: readonly NodeId[]): Promise<void> {
    const run = this.#run;
    const { workers } = run.clients;
    const record: OperationSink['record'] = (entry) => {
      const operation = run.sink.record(entry);
      if (isClient(operation) && operation.type !== 'invoke' && !this.#record.isServed(operation)) {
        const worker = workers[operation.process % workers.length];
        worker.pin(nodes[(nodes.indexOf(operation.node ?? worker.node ?? '') + 1) % nodes.length]);
      }
      return operation;
    };
    await run.interpret(final, run.finalPhase.timeoutMs, { record });
  }

  /** The node that should serve the operation: the leader, or else the node that served it last. */
  findServer({ server }: Activity, nodes: readonly NodeId[]): NodeId | undefined {
    return [...this.#run.failovers.leaders.listLeading(), server].find((node) => nodes.includes(node ?? ''));
  }

  async #beginRepeats(): Promise<void> {
    if (this.repeatedNs !== undefined) return;
    await this.#run.time.sleep(LOG_GAP_MS);
    this.repeatedNs = this.#run.time.now();
    await this.#run.time.sleep(LOG_GAP_MS);
  }

  /** Tries the node's demands once. Gives up when most of them fail, as they do at a follower. */
  async #visit(
    node: NodeId,
    open: Open,
    { isRecorded, nodes }: RetryOptions,
    endsVisit: () => boolean,
  ): Promise<void> {
    const run = this.#run;
    const due = [...open.keys()].filter((demand) => (demand.node ?? node) === node);
    if (due.length === 0) return;
    const running = new Map<ProcessId, Demand>();
    let begun = 0;
    let balance = 0;
    const settle = (demand: Demand, completion: Operation): void => {
      // A follower's refusal says less than the outcome at the leader.
      const isResponsible = node === (demand.node ?? this.findServer(demand.activity, nodes) ?? node);
      const hasChanged = demand.symptom !== undefined && describeErrorKind(completion) !== demand.symptom;
      const isMet = this.#record.isServed(completion) || (isResponsible && hasChanged);
      balance += isMet ? 1 : -1;
      if (isMet) open.delete(demand);
      else if (isResponsible || open.get(demand) === undefined) open.set(demand, completion);
    };
    const record: OperationSink['record'] = (entry) => {
      const operation = isRecorded ? run.sink.record(entry) : { ...entry, index: -1 };
      if (!isRecorded) this.#record.add(operation);
      const demand = running.get(entry.process);
      if (entry.type === 'invoke') running.set(entry.process, due[begun++]);
      else if (demand !== undefined) settle(demand, operation);
      return operation;
    };
    const pick = ({ invoke, control = invoke }: Demand): Operation =>
      this.#rounds % 2 === 0 ? control : invoke;
    const attempts = fromFunction((index) =>
      balance < 0 || index >= due.length || endsVisit() ? undefined : toInvocation(pick(due[index])),
    );
    for (const worker of run.clients.workers.slice(0, THREADS_MAX)) worker.pin(node);
    // A final read may return all that the test has written.
    const timeoutMs = due[0].isFinalRead ? run.finalPhase.timeoutMs : undefined;
    const threads = onThreads((thread) => thread !== 'nemesis' && thread < THREADS_MAX, attempts);
    await run.interpret(threads, timeoutMs, { record });
    this.attempts += begun;
  }
}
