/**
 * Sends the audit's demands to the nodes, and retries those that fail, with growing pauses.
 *
 * Only final reads join the history. A repeated write has the value of an earlier write, and checkers would take it for
 * a duplicate. So the audit repeats writes last, and outside the history.
 */
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import { fromFunction, onThreads } from '../../generator/index.ts';
import { describeErrorKind } from '../../history/errors.ts';
import type { Operation, ProcessId } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { OperationSink } from '../drive/interpreter.ts';
import type { LiveRun } from '../drive/live-run.ts';
import type { Demand } from './demands.ts';
import { type ServiceRecord, toInvocation } from './service-record.ts';

/** Each thread opens a connection to each node. */
const THREADS_MAX = 4;
/** The pause after a round doubles, from the first value to the second. */
export const PAUSE_MS = { first: 50, most: 2000 };
/** A shorter wait needs no progress line. */
const QUIET_NS = 2000 * NANOS_PER_MS;
/** Log entries have whole milliseconds. This gap sets those of the repeats apart from the earlier entries. */
const LOG_GAP_MS = 2;

export interface RetryOptions {
  readonly nodes: readonly NodeId[];
  /** How long a demand is retried, from its first failure. */
  readonly limitMs: number;
  /** Whether the operations join the history. */
  readonly isRecorded: boolean;
  /** Whether the retries end as soon as any demand is met. */
  readonly needsOnlyOne?: boolean;
}

/** A demand that is not met yet. */
export interface Unmet {
  readonly demand: Demand;
  /** When the first attempt that failed began, and the completion of the latest. */
  failed?: { readonly sinceNs: number; last: Operation };
}

export class Retries {
  attempts = 0;
  /** When the first operation outside the history began. */
  repeatedNs: number | undefined;
  readonly #run: LiveRun;
  readonly #record: ServiceRecord;

  constructor(run: LiveRun, record: ServiceRecord) {
    this.#run = run;
    this.#record = record;
  }

  /** Returns the demands that still fail when the time of one of them is up. Empty if the run has ended meanwhile. */
  async retry(demands: readonly Demand[], options: RetryOptions): Promise<Required<Unmet>[]> {
    const { time, clientsStopped } = this.#run;
    const open = new Set(demands.map((demand): Unmet => ({ demand })));
    const isOver = (): boolean =>
      open.size === 0 ||
      clientsStopped.aborted ||
      (options.needsOnlyOne === true && open.size < demands.length);
    if (!isOver() && !options.isRecorded) await this.#beginRepeats();
    let quietUntilNs = time.now() + QUIET_NS;
    for (let pauseMs = PAUSE_MS.first; !isOver(); pauseMs = Math.min(2 * pauseMs, PAUSE_MS.most)) {
      const expiredNs = time.now() - options.limitMs * NANOS_PER_MS;
      // The node that served last is the likeliest leader.
      const [{ demand: first }] = open;
      const isServer = (node: NodeId): number => Number(node === first.activity.server);
      for (const node of options.nodes.toSorted((a, b) => isServer(b) - isServer(a)))
        if (!isOver()) await this.#visit(node, open, options.isRecorded);
      if (isOver()) break;
      const failing = [...open].filter((unmet): unmet is Required<Unmet> => unmet.failed !== undefined);
      if (failing.some(({ failed }) => failed.sinceNs <= expiredNs)) return failing;
      if (time.now() >= quietUntilNs) {
        quietUntilNs = Infinity;
        const { f } = failing.at(0)?.demand.invoke ?? first.invoke;
        this.#run.request.observer.phase(
          `retrying ${f} for up to ${formatDuration(options.limitMs)}`,
          'routine',
        );
      }
      await time.sleep(pauseMs, clientsStopped);
    }
    return [];
  }

  async #beginRepeats(): Promise<void> {
    if (this.repeatedNs !== undefined) return;
    await this.#run.time.sleep(LOG_GAP_MS);
    this.repeatedNs = this.#run.time.now();
    await this.#run.time.sleep(LOG_GAP_MS);
  }

  /** Tries the node's demands once. Gives up when most of them fail, as they do at a follower. */
  async #visit(node: NodeId, open: Set<Unmet>, isRecorded: boolean): Promise<void> {
    const run = this.#run;
    const due = [...open].filter(({ demand }) => (demand.node ?? node) === node);
    if (due.length === 0) return;
    const running = new Map<ProcessId, { readonly unmet: Unmet; readonly invokedNs: number }>();
    let begun = 0;
    let balance = 0;
    const sink: OperationSink = {
      record: (entry) => {
        const operation = isRecorded ? run.sink.record(entry) : { ...entry, index: -1 };
        if (!isRecorded) this.#record.add(operation);
        const attempt = running.get(entry.process);
        if (entry.type === 'invoke')
          running.set(entry.process, { unmet: due[begun++], invokedNs: entry.time });
        else if (attempt !== undefined) {
          const { unmet, invokedNs } = attempt;
          const isMet = this.#meets(operation, unmet.demand, node);
          balance += isMet ? 1 : -1;
          if (isMet) open.delete(unmet);
          else
            unmet.failed = {
              sinceNs: unmet.failed?.sinceNs ?? invokedNs,
              last: this.#pickFailure(operation, unmet, node),
            };
        }
        return operation;
      },
    };
    const attempts = fromFunction((index) =>
      balance < 0 || index >= due.length ? undefined : toInvocation(due[index].demand.invoke),
    );
    for (const worker of run.clients.workers.slice(0, THREADS_MAX)) worker.pin(node);
    // A final read may return all that the test has written.
    const timeoutMs = due[0].demand.isFinalRead ? run.finalPhase.timeoutMs : undefined;
    const threads = onThreads((thread) => thread !== 'nemesis' && thread < THREADS_MAX, attempts);
    await run.interpret(threads, timeoutMs, sink);
    this.attempts += begun;
  }

  #meets(completion: Operation, demand: Demand, node: NodeId): boolean {
    if (this.#record.isServed(completion)) return true;
    const { symptom } = demand;
    return symptom !== undefined && isResponsible(demand, node) && describeErrorKind(completion) !== symptom;
  }

  /** The failure that a report should show. A follower's refusal says less than the error of the leader. */
  #pickFailure(latest: Operation, { demand, failed }: Unmet, node: NodeId): Operation {
    return failed === undefined || isResponsible(demand, node) ? latest : failed.last;
  }
}

function isResponsible({ node, activity }: Demand, asked: NodeId): boolean {
  return asked === (node ?? activity.server ?? asked);
}
