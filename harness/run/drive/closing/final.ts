/**
 * Performs the workload's `finalGenerator` after all faults are healed. Its operations read every key that was used, so
 * that the checkers can see lost writes. A missed key could hide such a write, so the audit retries each *unread* key.
 */
import { type Json, canonical } from '../../../base/json.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import { withDeadline } from '../../../generator/time.ts';
import { intercept } from '../../../generator/wrapper.ts';
import type { Operation } from '../../../history/operation.ts';
import { isRead } from '../../../history/reads.ts';
import type { ServiceRecord } from '../../../history/service/record.ts';
import { toKeyId } from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import { createGenerator } from '../../operations.ts';
import { listNodesWithoutClients } from '../../target/target.ts';
import type { LiveRun } from '../live-run.ts';

const DEFAULT_PHASE_MS = 15_000;
/** A longer timeout for final operations stretches the phase to this many timeouts, so that a read can be retried. */
const TIMEOUTS_PER_PHASE = 3;
/**
 * Final generators retry without a pause, so a system that refuses at once would get millions of operations. After this
 * many failures in a row, each further failure pauses all threads for `pauseNs`.
 */
const BACK_OFF = { failures: 100, pauseNs: 50 * NANOS_PER_MS };
/** The pause between two tries of the unread keys, and the length of one try if there are more keys than clients. */
const RETRY_MS = 2000;

export interface UnreadKey {
  /** Undefined stands for all operations without a key. */
  readonly key: Json | undefined;
  /** The latest failure of a final operation on the key. Undefined if none has reached the key. */
  readonly failure: Operation | undefined;
}

/** The timeout of one final operation. Undefined if the plan's usual timeout applies. */
export function findFinalTimeoutMs({ request: { plan }, kind }: LiveRun): number | undefined {
  const minMs = kind.finalReadTimeoutMsMin;
  return plan.finalTimeoutMs ?? (minMs === undefined ? undefined : Math.max(minMs, plan.operationTimeoutMs));
}

export class FinalOperations {
  /** The outcomes since the final operations began, without those that the history lacks. */
  readonly served: ServiceRecord;
  /** The keys with an acknowledged write before the final operations, by `toKeyId`. */
  readonly written = new Set<string>();
  /** Each final read that has succeeded, with the nodes that have served it. */
  readonly reads = new Map<string, { readonly invoke: Operation; readonly nodes: Set<NodeId | undefined> }>();
  readonly #run: LiveRun;
  /** The used keys on which no final operation has succeeded yet, by `toKeyId`. */
  readonly #unread = new Map<string, UnreadKey>();
  /** Whether the time limit, and not the workload, has ended the latest final operations. */
  #wasOutOfTime = false;
  /** Whether a final operation has had a key. If none has, a single operation may have read all keys. */
  #hasKeys = false;

  constructor(run: LiveRun) {
    this.#run = run;
    for (const activity of run.service.activities)
      for (const [id, { key, successes }] of activity.keys) {
        this.#unread.set(id, { key, failure: undefined });
        if (!activity.isRead && successes > 0) this.written.add(id);
      }
    this.served = run.service.openWindow(({ invoke }) => invoke.index >= 0);
  }

  /** Returns false if the workload has no final operations. */
  perform(): Promise<boolean> {
    const { plan, workload } = this.#run.request;
    const timeoutsMs = TIMEOUTS_PER_PHASE * (findFinalTimeoutMs(this.#run) ?? 0);
    // The user's timeout overrides a limit of the workload that is too short for it.
    const limitMs = workload.finalLimitMs ?? Math.max(DEFAULT_PHASE_MS, timeoutsMs);
    return this.#read([...this.#unread.values()], Math.max(limitMs, plan.finalTimeoutMs ? timeoutsMs : 0));
  }

  /**
   * The written keys on which the final operations have neither succeeded nor been rightly refused. A workload may skip
   * keys on purpose, so a key that none has reached is listed only if they ran out of time.
   */
  listUnread(): UnreadKey[] {
    const { service } = this.#run;
    const isUnread = ({ key, failure }: UnreadKey): boolean => {
      if (failure === undefined) return this.#wasOutOfTime && this.#hasKeys && key !== undefined;
      // A read may be refused normally before the key's first write, but afterwards that means that the data is gone.
      const isRightlyRefused = !isRead(failure) && service.isNormalRefusal(failure);
      return !service.isServed(failure) && !isRightlyRefused;
    };
    return [...this.#unread].flatMap(([id, unread]) =>
      this.written.has(id) && isUnread(unread) ? unread : [],
    );
  }

  /**
   * Retries the unread keys until the limit, at all nodes. Clients can hang on a few keys, so the keys that were tried
   * longest ago come first. If some key has had no retry at all, the limit is extended by `countingMs`.
   */
  async readBack(limitMs: number, nodes: readonly NodeId[]): Promise<void> {
    const { time, clientsStopped, pacing, request } = this.#run;
    const begunNs = time.now();
    const findTriedNs = ({ failure }: UnreadKey): number => failure?.time ?? 0;
    while (limitMs > 0 && !clientsStopped.aborted) {
      const unread = this.listUnread().sort((a, b) => findTriedNs(a) - findTriedNs(b));
      const leftMs = limitMs - (time.now() - begunNs) / NANOS_PER_MS;
      if (unread.length === 0) return;
      const hasUntriedKey = findTriedNs(unread[0]) < begunNs;
      if (leftMs + (hasUntriedKey ? pacing.countingMs : 0) <= 0) return;
      const takesTurns = unread.length > request.plan.concurrency || leftMs <= 0;
      await this.#read(unread, takesTurns ? RETRY_MS : leftMs, nodes);
      if (!this.#wasOutOfTime && this.listUnread().length > 0) await time.sleep(RETRY_MS, clientsStopped);
    }
  }

  /** @param rotation if present, a client moves to the next of these nodes after each failure */
  async #read(unread: readonly UnreadKey[], limitMs: number, rotation?: readonly NodeId[]): Promise<boolean> {
    const run = this.#run;
    const { workload, target, plan, observer } = run.request;
    const nodes = run.ledger.members();
    const withoutClients = listNodesWithoutClients(target, plan.variant);
    const final = createGenerator(workload, 'finalGenerator', {
      concurrency: plan.concurrency,
      keys: unread.map(({ key }) => key).filter((key) => key !== undefined),
      nodes,
      clientNodes: nodes.filter((node) => !withoutClients.includes(node)),
    });
    if (final === undefined) return false;
    if (rotation === undefined) observer.phase('running final operations on the healed cluster', 'routine');

    const timeoutMs = findFinalTimeoutMs(run);
    const timeoutNs = Math.round((timeoutMs ?? plan.operationTimeoutMs) * NANOS_PER_MS);
    const invocations = new Map<number, Operation>();
    let deadlineNs = run.time.now() + Math.round(limitMs * NANOS_PER_MS);
    let pausedUntilNs = 0;
    let failuresInARow = 0;
    const observe = (entry: Operation, thread: number): void => {
      const { type, key, time, node = run.clients.workers[thread].node } = entry;
      const id = toKeyId(key);
      this.#hasKeys ||= key !== undefined;
      if (type === 'invoke') return void invocations.set(thread, entry);
      if (type === 'ok') {
        this.#addRead(invocations.get(thread) ?? entry, entry.node);
        // A long run has more keys than any fixed time allows for, so each newly read key grants one more timeout.
        const wasUnread = this.#unread.delete(id);
        if (wasUnread && key !== undefined) deadlineNs = Math.max(deadlineNs, time + timeoutNs);
      } else if (this.#unread.has(id)) this.#unread.set(id, { key, failure: entry });
      failuresInARow = run.service.isServed(entry) ? 0 : failuresInARow + 1;
      if (failuresInARow > BACK_OFF.failures) pausedUntilNs = time + BACK_OFF.pauseNs;
      // Some clients never change their node after a failure.
      if (failuresInARow > 0 && rotation !== undefined) {
        const position = node === undefined ? -1 : rotation.indexOf(node);
        run.clients.workers[thread].pin(rotation[(position + 1) % rotation.length]);
      }
    };
    const withBackOff = intercept(final, (inner, context) =>
      context.time < pausedUntilNs ? { until: pausedUntilNs } : inner.next(context),
    );
    const limited = withDeadline(withBackOff, ({ time }) => {
      this.#wasOutOfTime = time >= deadlineNs;
      return deadlineNs;
    });
    await run.interpret(limited, { timeoutMs, observe });
    return true;
  }

  #addRead(invoke: Operation, node: NodeId | undefined): void {
    if (!isRead(invoke)) return;
    const id = canonical([invoke.f, invoke.value, invoke.key ?? null]);
    this.reads.getOrInsert(id, { invoke, nodes: new Set() }).nodes.add(node);
  }
}
