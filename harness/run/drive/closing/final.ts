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
import { UNRECORDED_INDEX } from '../threads.ts';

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

/** In a retry, a client moves to the next of the `nodes` after each failure, which some clients never do unasked. */
type Pass = { readonly kind: 'first' } | { readonly kind: 'retry'; readonly nodes: readonly NodeId[] };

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
    this.served = run.service.openWindow(({ invoke }) => invoke.index !== UNRECORDED_INDEX);
  }

  /** Returns false if the workload has no final operations. */
  perform(): Promise<boolean> {
    const { plan, workload } = this.#run.request;
    const timeoutsMs = TIMEOUTS_PER_PHASE * (findFinalTimeoutMs(this.#run) ?? 0);
    const workloadLimitMs = workload.finalLimitMs ?? Math.max(DEFAULT_PHASE_MS, timeoutsMs);
    // The user's timeout overrides a limit of the workload that is too short for it.
    const limitMs = Math.max(workloadLimitMs, plan.finalTimeoutMs ? timeoutsMs : 0);
    return this.#runPass([...this.#unread.values()], limitMs, { kind: 'first' });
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
    const written = [...this.#unread].filter(([id]) => this.written.has(id));
    return written.map(([, unread]) => unread).filter(isUnread);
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
      const extensionMs = hasUntriedKey ? pacing.countingMs : 0;
      if (leftMs + extensionMs <= 0) return;
      // Short passes give each key a turn, even if all clients hang on other keys.
      const takesTurns = unread.length > request.plan.concurrency || leftMs <= 0;
      await this.#runPass(unread, takesTurns ? RETRY_MS : leftMs, { kind: 'retry', nodes });
      if (!this.#wasOutOfTime && this.listUnread().length > 0) await time.sleep(RETRY_MS, clientsStopped);
    }
  }

  /** Runs the final generator once, for these keys. Returns false if the workload has none. */
  async #runPass(unread: readonly UnreadKey[], limitMs: number, pass: Pass): Promise<boolean> {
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
    if (pass.kind === 'first') observer.phase('running final operations on the healed cluster', 'routine');

    const timeoutMs = findFinalTimeoutMs(run);
    const timeoutNs = Math.round((timeoutMs ?? plan.operationTimeoutMs) * NANOS_PER_MS);
    const invocations = new Map<number, Operation>();
    let deadlineNs = run.time.now() + Math.round(limitMs * NANOS_PER_MS);
    let pausedUntilNs = 0;
    let failuresInARow = 0;
    const observe = (entry: Operation, thread: number): void => {
      const { type, key, time } = entry;
      this.#hasKeys ||= key !== undefined;
      if (type === 'invoke') return void invocations.set(thread, entry);
      // A long run has more keys than any fixed time allows for, so each newly read key grants one more timeout.
      const readsNewKey = type === 'ok' && key !== undefined && this.#unread.has(toKeyId(key));
      if (readsNewKey) deadlineNs = Math.max(deadlineNs, time + timeoutNs);
      this.#addOutcome(invocations.get(thread) ?? entry, entry);
      failuresInARow = run.service.isServed(entry) ? 0 : failuresInARow + 1;
      if (failuresInARow > BACK_OFF.failures) pausedUntilNs = time + BACK_OFF.pauseNs;
      if (failuresInARow > 0 && pass.kind === 'retry') this.#moveToNextNode(thread, entry, pass.nodes);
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

  #addOutcome(invoke: Operation, completion: Operation): void {
    const { type, key, node } = completion;
    const keyId = toKeyId(key);
    if (type === 'ok') this.#unread.delete(keyId);
    else if (this.#unread.has(keyId)) this.#unread.set(keyId, { key, failure: completion });
    if (type !== 'ok' || !isRead(invoke)) return;
    const readId = canonical([invoke.f, invoke.value, invoke.key ?? null]);
    this.reads.getOrInsert(readId, { invoke, nodes: new Set() }).nodes.add(node);
  }

  #moveToNextNode(thread: number, failure: Operation, nodes: readonly NodeId[]): void {
    const worker = this.#run.clients.workers[thread];
    const failedNode = failure.node ?? worker.node;
    const nextIndex = failedNode === undefined ? 0 : nodes.indexOf(failedNode) + 1;
    worker.pin(nodes[nextIndex % nodes.length]);
  }
}
