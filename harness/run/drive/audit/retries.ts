/**
 * Sends the demands of the recovery audit (audit.ts) to the nodes, and retries the demands that fail. A *demand* is an
 * operation of the run that must succeed once more (phases/audit/demands.ts). The retries come in *rounds*: each round
 * visits every node, and tries the open demands there (visit.ts).
 *
 * Only final reads join the history. A repeated write has the value of an earlier write, and checkers would take it for
 * a duplicate. So the audit repeats writes last, and does not record them.
 */
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { fromFunction, onThreads } from '../../../generator/index.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Demand } from '../../phases/audit/demands.ts';
import type { ServiceRecord } from '../../phases/audit/service-record.ts';
import type { LiveRun } from '../live-run.ts';
import { OpenDemands, type UnmetDemand } from './open-demands.ts';
import { Visit, findServingNode } from './visit.ts';

/** Only this many client threads send demands, because each of them opens a connection to each node. */
const THREADS_MAX = 4;
/** The pause after a round without progress. It starts at `first`, and doubles up to `max`. */
const PAUSE_MS = { first: 50, max: 2000 };
/**
 * Checkers ignore what the nodes log during unrecorded operations. Log entries have whole milliseconds, so a gap of
 * this length before and after `firstUnrecordedNs` tells those entries from earlier entries.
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

export class Retries {
  /** The number of operations that have been sent for demands. */
  attempts = 0;
  /** When the first unrecorded operation began. Undefined if all operations were recorded. */
  firstUnrecordedNs: number | undefined;
  /** The demands that were still open when the retries gave up, whether or not the last round had tried them. */
  abandoned: readonly UnmetDemand[] = [];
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
    const { time, clientsStopped, isSimulated } = this.#run;
    const open = new OpenDemands(demands);
    this.abandoned = [];
    const mayStayOpen = options.needsOnlyOne === true ? Math.max(0, demands.length - 1) : 0;
    const isOver = (): boolean => open.size <= mayStayOpen || clientsStopped.aborted;
    // On real nodes, reads that time out cost seconds for each key, so a visit ends as early as it can. In the
    // simulator, waiting is free, and a shorter visit would change the replay of stored runs.
    const mustEndVisit = (): boolean => !isSimulated && (this.#isPastDeadline(options) || isOver());
    if (!isOver() && !options.isRecorded) await this.#markFirstUnrecorded();

    let lastProgressNs = time.now();
    let pauseMs = PAUSE_MS.first;
    while (!isOver()) {
      const { size: openBefore, first: firstDemand } = open;
      const isLastRound = time.now() - lastProgressNs >= options.limitMs * NANOS_PER_MS;
      this.#rounds++;
      open.beginRound();
      for (const node of this.#sortServingNodeFirst(options.nodes, firstDemand))
        if (!isOver()) await this.#visit(node, open, options, mustEndVisit);

      if (isOver()) break;
      if (this.#isPastDeadline(options)) return open.listAll();
      if (open.size < openBefore) {
        lastProgressNs = time.now();
        pauseMs = PAUSE_MS.first;
        continue;
      }
      if (isLastRound) {
        this.abandoned = open.listAll();
        return open.listFailed();
      }
      this.#announceLongWait(pauseMs, firstDemand, options);
      await time.sleep(pauseMs, clientsStopped);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max);
    }
    return [];
  }

  #isPastDeadline({ deadlineNs }: RetryOptions): boolean {
    return !this.#run.isSimulated && deadlineNs !== undefined && this.#run.time.now() > deadlineNs;
  }

  #sortServingNodeFirst(nodes: readonly NodeId[], { activity }: Demand): NodeId[] {
    const servingNode = findServingNode(this.#run, activity, nodes);
    return nodes.toSorted((a, b) => Number(b === servingNode) - Number(a === servingNode));
  }

  /** Tells the user about the wait once: at the last pause that is shorter than the maximum. */
  #announceLongWait(pauseMs: number, { invoke }: Demand, { limitMs }: RetryOptions): void {
    if (pauseMs < PAUSE_MS.max && 2 * pauseMs >= PAUSE_MS.max)
      this.#run.request.observer.phase(`retrying ${invoke.f} for up to ${formatDuration(limitMs)}`);
  }

  async #markFirstUnrecorded(): Promise<void> {
    if (this.firstUnrecordedNs !== undefined) return;
    await this.#run.time.sleep(LOG_GAP_MS);
    this.firstUnrecordedNs = this.#run.time.now();
    await this.#run.time.sleep(LOG_GAP_MS);
  }

  async #visit(
    node: NodeId,
    open: OpenDemands,
    { isRecorded, nodes }: RetryOptions,
    mustEnd: () => boolean,
  ): Promise<void> {
    const run = this.#run;
    // The failing invocation may have a bad value, so every second round sends an invocation that once succeeded.
    const prefersSuccessfulInvoke = this.#rounds % 2 === 0;
    const serviceRecord = this.#record;
    const visit = new Visit({
      run,
      serviceRecord,
      open,
      node,
      nodes,
      isRecorded,
      prefersSuccessfulInvoke,
      mustEnd,
    });
    if (visit.demands.length === 0) return;
    const operations = fromFunction((index) => visit.findInvocation(index));
    for (const worker of run.clients.workers.slice(0, THREADS_MAX)) worker.pin(node);
    // A final read gets a longer timeout, because it may return everything that the test has written.
    const timeoutMs = visit.demands[0].isFinalRead ? run.finalPhase.timeoutMs : undefined;
    const generator = onThreads((thread) => thread !== 'nemesis' && thread < THREADS_MAX, operations);
    await run.interpret(generator, { timeoutMs, sink: visit });
    this.attempts += visit.attempts;
  }
}
