/**
 * The first part of the recovery audit (audit.ts). The workload's *final operations* should have read every key back
 * after the faults. A key that they have missed could hide a lost write. So this part runs them again on each *unread*
 * key that has an acknowledged write, until the recovery limit.
 */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Generator } from '../../../generator/generator.ts';
import { type Operation, isClient } from '../../../history/operation.ts';
import type { Outage } from '../../../history/recovery.ts';
import type { NodeId } from '../../../node/program.ts';
import type { ServiceRecord } from '../../phases/audit/service-record.ts';
import { isRead } from '../../../history/reads.ts';
import type { UnreadKey } from '../../phases/unread-keys.ts';
import type { OperationSink } from '../interpreter.ts';
import type { LiveRun } from '../live-run.ts';
import { beginFinalOperations } from '../phases.ts';
import { describeFailure } from './outages.ts';
import { findServingNode } from './visit.ts';

/** The pause between two tries of the final operations, in which the system may recover. */
const PAUSE_MS = 2000;

export class ReadBack {
  readonly #run: LiveRun;
  readonly #record: ServiceRecord;
  readonly #nodes: readonly NodeId[];

  /** @param nodes the members that serve clients */
  constructor(run: LiveRun, record: ServiceRecord, nodes: readonly NodeId[]) {
    this.#run = run;
    this.#record = record;
    this.#nodes = nodes;
  }

  /** The written keys on which the final operations have neither succeeded nor been rightly refused. */
  listUnread(): UnreadKey[] {
    return this.#run.finalPhase
      .listUnread()
      .filter(({ key, failure }) => this.#record.isWritten(key) && !this.#isRightlyRefused(failure));
  }

  /** Retries the unread keys. Returns an outage for each key on which the retries still fail at the limit. */
  async retry(limitMs: number): Promise<Outage[]> {
    const run = this.#run;
    const begunNs = run.time.now();
    const remainingMs = (): number => limitMs - (run.time.now() - begunNs) / NANOS_PER_MS;
    while (this.listUnread().length > 0 && remainingMs() > 0 && !run.clientsStopped.aborted) {
      const keys = this.listUnread().map(({ key }) => key);
      const final = beginFinalOperations(run, { keys, limitMs: remainingMs() });
      if (final === undefined) break;
      await this.#runAtAnyNode(final);
      if (this.listUnread().length > 0) await run.time.sleep(PAUSE_MS, run.clientsStopped);
    }
    // Without a recovery limit, nothing has been retried.
    if (limitMs === 0) return [];
    return this.listUnread().flatMap(({ key, failure }) => {
      const hasFailedInRetry = failure !== undefined && failure.time >= begunNs;
      return hasFailedInRetry ? [this.#describeOutage(key, failure, begunNs)] : [];
    });
  }

  #isRightlyRefused(failure: Operation | undefined): boolean {
    if (failure === undefined) return false;
    // A refusal that is normal for the system does not excuse a read. A read of a key may be refused normally before
    // the key's first write, but the same refusal after a write means that the data is gone.
    return this.#record.isServed(failure) || (!isRead(failure) && this.#record.isNormalRefusal(failure));
  }

  /** After each failure, moves the client to the next node, because some clients never move by themselves. */
  async #runAtAnyNode(final: Generator): Promise<void> {
    const run = this.#run;
    const nodes = this.#nodes;
    const { workers } = run.clients;
    const record: OperationSink['record'] = (entry) => {
      const operation = run.sink.record(entry);
      const isCompletion = isClient(operation) && operation.type !== 'invoke';
      if (isCompletion && !this.#record.isServed(operation)) {
        // A thread's processes are numbered in steps of the number of threads.
        const worker = workers[operation.process % workers.length];
        const failedNode = operation.node ?? worker.node;
        const nextIndex = failedNode === undefined ? 0 : nodes.indexOf(failedNode) + 1;
        worker.pin(nodes[nextIndex % nodes.length]);
      }
      return operation;
    };
    await run.interpret(final, { timeoutMs: run.finalPhase.timeoutMs, sink: { record } });
  }

  #describeOutage(key: UnreadKey['key'], failure: Operation, begunNs: number): Outage {
    const activity = this.#record.activities.find(
      (candidate) => candidate.f === failure.f && candidate.findKey(key)?.failing !== undefined,
    );
    const keyRecord = activity?.findKey(key);
    // The error at the node that should serve says more than a follower's refusal, unless it predates the retries.
    const servingNode = activity && findServingNode(this.#run, activity, this.#nodes);
    const tallyAtServingNode = servingNode === undefined ? undefined : keyRecord?.nodes.get(servingNode);
    const atServingNode = tallyAtServingNode?.failing?.last;
    const quoted = atServingNode !== undefined && atServingNode.time >= begunNs ? atServingNode : failure;
    return { ...describeFailure(quoted, keyRecord), isUnread: true };
  }
}
