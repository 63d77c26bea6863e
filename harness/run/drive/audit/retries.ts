/**
 * Sends the demands of the recovery audit (audit.ts) to the nodes, and retries the demands that fail. A *demand* is an
 * operation of the run that must succeed once more (phases/audit/demands.ts). The retries come in *rounds*: each round
 * visits every node, and tries the open demands there.
 *
 * Only final reads join the history. A repeated write has the value of an earlier write, and checkers would take it for
 * a duplicate. So the audit repeats writes last, and does not record them.
 */
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { type Generator, fromFunction, onThreads } from '../../../generator/index.ts';
import { describeErrorKind } from '../../../history/errors.ts';
import { type Operation, type ProcessId, isClient } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import { type OperationSink, UNRECORDED_INDEX } from '../interpreter.ts';
import type { LiveRun } from '../live-run.ts';
import type { Demand } from '../../phases/audit/demands.ts';
import { type Activity, type ServiceRecord, toInvocation } from '../../phases/audit/service-record.ts';

/** Only this many client threads send demands, because each of them opens a connection to each node. */
const THREADS_MAX = 4;
/** The pause after a round without progress. It starts at `first`, and doubles up to `max`. */
export const PAUSE_MS = { first: 50, max: 2000 };
/**
 * Checkers ignore what the nodes log during unrecorded operations. Log entries have whole milliseconds, so a gap of
 * this length before and after `repeatedNs` tells those entries from earlier entries.
 */
const LOG_GAP_MS = 2;

export interface RetryOptions {
  /** The nodes to send the demands to. */
  readonly nodes: readonly NodeId[];
  /** How long the retries go on while no demand is met. */
  readonly limitMs: number;
  /** Whether the operations join the history. */
  readonly isRecorded: boolean;
  /** Whether the first success ends the retries. One served key shows that a failover has happened. */
  readonly needsOnlyOne?: boolean;
  /** On real nodes, no attempt begins after this time of the test's clock, even if demands are still being met. */
  readonly deadlineNs?: number;
}

/** A demand with its latest failure. If the deadline came before any attempt, `failure` is the invocation. */
export interface UnmetDemand {
  readonly demand: Demand;
  readonly failure: Operation;
}

/**
 * The demands that are not met yet. Each maps to its failure in the current round, or to undefined before a failure.
 */
type OpenDemands = Map<Demand, Operation | undefined>;

export class Retries {
  /** The number of operations that have been sent for demands. */
  attempts = 0;
  /** When the first unrecorded operation began. Undefined if all operations were recorded. */
  repeatedNs: number | undefined;
  #rounds = 0;
  readonly #run: LiveRun;
  readonly #record: ServiceRecord;

  constructor(run: LiveRun, record: ServiceRecord) {
    this.#run = run;
    this.#record = record;
  }

  /**
   * Retries the demands until they are met or the time runs out. Returns the demands that failed in the last round. The
   * result is empty if the clients were stopped meanwhile.
   */
  async retry(demands: readonly Demand[], options: RetryOptions): Promise<UnmetDemand[]> {
    const { time, clientsStopped, request, isSimulated } = this.#run;
    const open: OpenDemands = new Map(demands.map((demand) => [demand, undefined]));
    const openAllowed = options.needsOnlyOne === true ? Math.max(0, demands.length - 1) : 0;
    const isOver = (): boolean => open.size <= openAllowed || clientsStopped.aborted;
    // On real nodes, reads that time out cost seconds for each key, so a deadline applies. In the simulator, waiting is
    // free, and a deadline would change the replay of stored runs.
    const isLate = (): boolean => !isSimulated && time.now() > (options.deadlineNs ?? Infinity);
    const endsVisit = (): boolean => isLate() || (!isSimulated && isOver());
    if (!isOver() && !options.isRecorded) await this.#markFirstUnrecorded();
    let progressNs = time.now();
    let pauseMs = PAUSE_MS.first;
    while (!isOver()) {
      const openBefore = open.size;
      this.#rounds++;
      const isLastRound = time.now() - progressNs >= options.limitMs * NANOS_PER_MS;
      const [firstDemand] = open.keys();
      const servingNode = this.findServingNode(firstDemand.activity, options.nodes);
      for (const demand of open.keys()) open.set(demand, undefined);
      const nodesInOrder = options.nodes.toSorted(
        (a, b) => Number(b === servingNode) - Number(a === servingNode),
      );
      for (const node of nodesInOrder) if (!isOver()) await this.#visit(node, open, options, endsVisit);
      if (isOver()) break;
      if (open.size < openBefore && !isLate()) {
        progressNs = time.now();
        pauseMs = PAUSE_MS.first;
        continue;
      }
      // A demand that the deadline has kept from being tried is unmet too.
      if (isLate()) return [...open].map(([demand, failure = demand.invoke]) => ({ demand, failure }));
      if (isLastRound) return [...open].flatMap(([demand, failure]) => (failure ? { demand, failure } : []));
      // Tell the user about the wait once, just before the pause reaches its maximum.
      if (pauseMs < PAUSE_MS.max && 2 * pauseMs >= PAUSE_MS.max)
        request.observer.phase(
          `retrying ${firstDemand.invoke.f} for up to ${formatDuration(options.limitMs)}`,
        );
      await time.sleep(pauseMs, clientsStopped);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max);
    }
    return [];
  }

  /**
   * Runs final operations. After each failure, it moves the client to the next node, because some clients never move.
   */
  async runAtAnyNode(final: Generator, nodes: readonly NodeId[]): Promise<void> {
    const run = this.#run;
    const { workers } = run.clients;
    const record: OperationSink['record'] = (entry) => {
      const operation = run.sink.record(entry);
      const isCompletion = isClient(operation) && operation.type !== 'invoke';
      if (isCompletion && !this.#record.isServed(operation)) {
        // A thread's processes are numbered in steps of the number of threads.
        const worker = workers[operation.process % workers.length];
        const failedAt = nodes.indexOf(operation.node ?? worker.node ?? '');
        worker.pin(nodes[(failedAt + 1) % nodes.length]);
      }
      return operation;
    };
    await run.interpret(final, run.finalPhase.timeoutMs, { record });
  }

  /**
   * The node among `nodes` that should serve this kind of operation: the leader, or else the node that served it last.
   */
  findServingNode({ servingNode }: Activity, nodes: readonly NodeId[]): NodeId | undefined {
    return [...this.#run.failovers.leaders.listLeading(), servingNode].find((node) =>
      nodes.includes(node ?? ''),
    );
  }

  async #markFirstUnrecorded(): Promise<void> {
    if (this.repeatedNs !== undefined) return;
    await this.#run.time.sleep(LOG_GAP_MS);
    this.repeatedNs = this.#run.time.now();
    await this.#run.time.sleep(LOG_GAP_MS);
  }

  /**
   * Tries each demand that this node may serve once, and removes the met demands from `open`. Gives up as soon as
   * failures outnumber successes, as they do at a follower.
   */
  async #visit(
    node: NodeId,
    open: OpenDemands,
    { isRecorded, nodes }: RetryOptions,
    endsVisit: () => boolean,
  ): Promise<void> {
    const run = this.#run;
    const due = [...open.keys()].filter((demand) => demand.node === undefined || demand.node === node);
    if (due.length === 0) return;
    const running = new Map<ProcessId, Demand>();
    let begun = 0;
    let successesMinusFailures = 0;
    const addCompletion = (demand: Demand, completion: Operation): void => {
      // A follower's refusal says little, so the outcome at the node that should serve takes precedence.
      const responsibleNode = demand.node ?? this.findServingNode(demand.activity, nodes);
      const isResponsible = responsibleNode === undefined || responsibleNode === node;
      const failsDifferently =
        demand.symptom !== undefined && describeErrorKind(completion) !== demand.symptom;
      const isMet = this.#record.isServed(completion) || (isResponsible && failsDifferently);
      successesMinusFailures += isMet ? 1 : -1;
      if (isMet) open.delete(demand);
      else if (isResponsible || open.get(demand) === undefined) open.set(demand, completion);
    };
    const record: OperationSink['record'] = (entry) => {
      const operation = isRecorded ? run.sink.record(entry) : { ...entry, index: UNRECORDED_INDEX };
      if (!isRecorded) this.#record.add(operation);
      const demand = running.get(entry.process);
      if (entry.type === 'invoke') running.set(entry.process, due[begun++]);
      else if (demand !== undefined) addCompletion(demand, operation);
      return operation;
    };
    // The failing invocation may have a bad value, so every second round sends an invocation that once succeeded.
    const pickInvocation = ({ invoke, control = invoke }: Demand): Operation =>
      this.#rounds % 2 === 0 ? control : invoke;
    const attempts = fromFunction((index) => {
      const isDone = successesMinusFailures < 0 || index >= due.length || endsVisit();
      return isDone ? undefined : toInvocation(pickInvocation(due[index]));
    });
    for (const worker of run.clients.workers.slice(0, THREADS_MAX)) worker.pin(node);
    // A final read gets a longer timeout, because it may return everything that the test has written.
    const timeoutMs = due[0].isFinalRead ? run.finalPhase.timeoutMs : undefined;
    const threads = onThreads((thread) => thread !== 'nemesis' && thread < THREADS_MAX, attempts);
    await run.interpret(threads, timeoutMs, { record });
    this.attempts += begun;
  }
}
