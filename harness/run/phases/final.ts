/**
 * The *final operations* of a run come from the workload's `finalGenerator`. After all faults are healed, they read
 * every key that was used, so that the checkers can see lost writes.
 *
 * `FinalPhase` collects the used keys from the history, gives the final operations a time limit, and tracks which keys
 * they have not read. drive/phases.ts performs the operations, and the audit (drive/audit/audit.ts) retries the unread
 * keys.
 */
import { type Json, canonical } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { plural } from '../../base/words.ts';
import type { Generator } from '../../generator/generator.ts';
import { clients } from '../../generator/index.ts';
import { withDeadline } from '../../generator/time.ts';
import { intercept } from '../../generator/wrapper.ts';
import { isRefused } from '../../history/errors.ts';
import type { Operation } from '../../history/operation.ts';
import { MAY_FAIL } from '../../history/stalls.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Kind } from '../kind.ts';
import { createGenerator } from '../operations.ts';
import type { Workload } from '../target/workload.ts';
import { ReplicaReads } from './replica-reads.ts';

/** The default time limit for all final operations together. */
const LIMIT_MS = 15_000;
/** The time limit allows for this many timeouts, so that a read that has timed out can be tried again. */
const TRIES = 3;

/**
 * Final generators retry without a pause, so a system that refuses at once would get millions of operations. After this
 * many failures in a row, each further failure pauses all threads for `pauseNs`.
 */
const BACK_OFF = { failures: 100, pauseNs: 50 * NANOS_PER_MS };

export interface UnreadKey {
  /** The key. Undefined stands for all operations without a key. */
  readonly key: Json | undefined;
  /** The latest failure of a final operation on the key. Undefined if no final operation has reached the key. */
  readonly failure: Operation | undefined;
}

export class FinalPhase {
  /** The timeout of one final operation. Undefined if the plan's usual timeout applies. */
  readonly timeoutMs: number | undefined;
  readonly #plan: TestPlan;
  readonly #workload: Workload;
  /** The used keys on which no final operation has succeeded yet, by their canonical JSON. */
  readonly #unread = new Map<string, Json | undefined>();
  /** The latest failure of a final operation on each key, by the key's canonical JSON. */
  readonly #failures = new Map<string, Operation>();
  /** Undefined unless the nodes are replicas, each of which should serve the final reads. */
  readonly #replicas: ReplicaReads | undefined;
  #hasBegun = false;
  /** When a final operation last succeeded on a key that was unread. */
  #lastReadNs = -Infinity;
  /** Whether the final operations have reached their time limit. */
  #wasOutOfTime = false;
  /** Whether any final operation has had a key. If not, a single operation may have read all keys. */
  #hasKeys = false;
  #failuresInARow = 0;
  /** No final operation begins before this time; see `BACK_OFF`. */
  #pausedUntilNs = 0;

  constructor(
    plan: TestPlan,
    workload: Workload,
    { hasReplicas, finalTimeoutMs: minTimeoutMs }: Kind,
    isSimulated: boolean,
  ) {
    this.#plan = plan;
    this.#workload = workload;
    this.#replicas = hasReplicas ? new ReplicaReads(isSimulated) : undefined;
    this.timeoutMs = plan.finalTimeoutMs ?? (minTimeoutMs && Math.max(minTimeoutMs, plan.operationTimeoutMs));
  }

  /** Takes each entry of a client, from the start of the run. */
  add(entry: Operation): void {
    const { type, key, time } = entry;
    if (!this.#hasBegun) {
      if (type === 'invoke') this.#unread.set(canonical(key ?? null), key);
      return;
    }
    this.#replicas?.add(entry);
    this.#countFailure(entry);
    this.#hasKeys ||= key !== undefined;
    const keyId = canonical(key ?? null);
    if (type === 'invoke' || !this.#unread.has(keyId)) return;
    if (type === 'ok') {
      this.#unread.delete(keyId);
      if (key !== undefined) this.#lastReadNs = time;
    } else this.#failures.set(keyId, entry);
  }

  #countFailure(entry: Operation): void {
    // Stored runs whose plan has no audit were made without the back-off, and must replay unchanged.
    if (entry.type === 'invoke' || this.#plan.audit === undefined) return;
    // A refused `cas` or `dequeue` is a normal response.
    const isResponse = entry.type === 'ok' || (isRefused(entry) && MAY_FAIL.includes(entry.f));
    this.#failuresInARow = isResponse ? 0 : this.#failuresInARow + 1;
    if (this.#failuresInARow > BACK_OFF.failures) this.#pausedUntilNs = entry.time + BACK_OFF.pauseNs;
  }

  /**
   * The keys on which no final operation has succeeded, each with its latest failure. A key without a failure is listed
   * only if the phase ran out of time, because a workload may skip keys.
   */
  listUnread(): UnreadKey[] {
    return [...this.#unread].flatMap(([keyId, key]) => {
      const failure = this.#failures.get(keyId);
      const isMissed = this.#wasOutOfTime && this.#hasKeys && key !== undefined;
      return failure !== undefined || isMissed ? { key, failure } : [];
    });
  }

  /**
   * Returns the final operations with their time limit, or undefined if the workload has none.
   *
   * @param nodes the cluster's current members
   * @param withoutClients the members that take no requests from clients
   * @param retry the keys and the time limit, if this call repeats the final operations on some keys
   */
  begin(
    nodes: readonly string[],
    nowNs: number,
    withoutClients: readonly string[] = [],
    retry?: { readonly keys: readonly (Json | undefined)[]; readonly limitMs: number },
  ): Generator | undefined {
    const { concurrency, finalTimeoutMs = 0, operationTimeoutMs } = this.#plan;
    const keys = (retry?.keys ?? [...this.#unread.values()]).filter((key) => key !== undefined);
    const clientNodes = nodes.filter((node) => !withoutClients.includes(node));
    const final = createGenerator(this.#workload, 'finalGenerator', {
      concurrency,
      keys,
      nodes,
      clientNodes,
    });
    if (final === undefined) return undefined;
    this.#hasBegun = true;
    const defaultLimitMs = this.#workload.finalLimitMs ?? Math.max(LIMIT_MS, TRIES * (this.timeoutMs ?? 0));
    const limitMs = retry?.limitMs ?? Math.max(defaultLimitMs, TRIES * finalTimeoutMs);
    const endNs = nowNs + Math.round(limitMs * NANOS_PER_MS);
    // A long run has more keys than any fixed time allows for, so each newly read key extends the deadline.
    const graceNs = Math.round((this.timeoutMs ?? operationTimeoutMs) * NANOS_PER_MS);
    const paced = intercept(clients(final), (inner, context) =>
      context.time < this.#pausedUntilNs ? { until: this.#pausedUntilNs } : inner.next(context),
    );
    return withDeadline(paced, ({ time }) => {
      const deadlineNs = Math.max(endNs, this.#lastReadNs + graceNs);
      this.#wasOutOfTime = time >= deadlineNs;
      return deadlineNs;
    });
  }

  /**
   * Repeats the successful final reads at each node that has not served them. Returns a sentence for each node that
   * still has not served them all.
   *
   * @param readAt performs the reads at the given node
   */
  async readEveryReplica(
    clientNodes: readonly string[],
    readAt: (node: string, reads: Generator) => Promise<void>,
  ): Promise<string[]> {
    const replicas = this.#replicas;
    if (replicas === undefined || clientNodes.length < 2) return [];
    const gaps: string[] = [];
    for (const node of clientNodes) {
      if (replicas.listMissing(node).length === 0) continue;
      await readAt(node, replicas.begin(node));
      const missing = replicas.listMissing(node).length;
      if (missing > 0)
        gaps.push(`${node} did not serve ${plural(missing, 'final read')} that other nodes served`);
    }
    return gaps;
  }
}
