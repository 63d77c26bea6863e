/** The last phase of a run: the workload's final operations read every key that was used. This file times them. */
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

/** Default time limit for all final operations together. */
const LIMIT_MS = 15_000;
/** The phase has time for this many timeouts, so that a read that has timed out is tried again. */
const TRIES = 3;

/**
 * Final generators retry without a pause, so a system that refuses at once would get millions of operations. After so
 * many failures in a row, each further failure stops all threads for a moment.
 */
const BACK_OFF = { failures: 100, pauseNs: 50 * NANOS_PER_MS };

export interface UnreadKey {
  /** Undefined stands for all operations without a key. */
  readonly key: Json | undefined;
  readonly failure: Operation | undefined;
}

export class FinalPhase {
  /** The timeout of one final operation. Undefined if it is that of all other operations. */
  readonly timeoutMs: number | undefined;
  readonly #plan: TestPlan;
  readonly #workload: Workload;
  /** The keys that were used, by their canonical form. In the phase, those that it has not read yet. */
  readonly #unread = new Map<string, Json | undefined>();
  /** The latest failure in the phase, for each of those keys that has had one. */
  readonly #failures = new Map<string, Operation>();
  readonly #replicas: ReplicaReads | undefined;
  #hasBegun = false;
  #lastReadNs = -Infinity;
  #wasOutOfTime = false;
  /** Whether the final operations have keys. Otherwise one of them may read all keys. */
  #hasKeys = false;
  #failuresInARow = 0;
  #pausedUntilNs = 0;

  constructor(
    plan: TestPlan,
    workload: Workload,
    { hasReplicas, finalTimeoutMs: leastMs }: Kind,
    isSimulated: boolean,
  ) {
    this.#plan = plan;
    this.#workload = workload;
    this.#replicas = hasReplicas ? new ReplicaReads(isSimulated) : undefined;
    this.timeoutMs = plan.finalTimeoutMs ?? (leastMs && Math.max(leastMs, plan.operationTimeoutMs));
  }

  /** Takes each entry of a client, from the start of the run. */
  add(entry: Operation): void {
    const { type, key, time } = entry;
    if (this.#hasBegun) {
      this.#replicas?.add(entry);
      this.#countFailure(entry);
      this.#hasKeys ||= key !== undefined;
      const name = canonical(key ?? null);
      if (type === 'ok' && this.#unread.delete(name) && key !== undefined) this.#lastReadNs = time;
      if (type !== 'invoke' && this.#unread.has(name)) this.#failures.set(name, entry);
    } else if (type === 'invoke') this.#unread.set(canonical(key ?? null), key);
  }

  #countFailure(entry: Operation): void {
    // A run without an audit is older, and must repeat as it was recorded.
    if (entry.type === 'invoke' || this.#plan.audit === undefined) return;
    const isResponse = entry.type === 'ok' || (isRefused(entry) && MAY_FAIL.includes(entry.f));
    this.#failuresInARow = isResponse ? 0 : this.#failuresInARow + 1;
    if (this.#failuresInARow > BACK_OFF.failures) this.#pausedUntilNs = entry.time + BACK_OFF.pauseNs;
  }

  /**
   * The keys on which no final operation has succeeded, each with its latest failure. A key without a failure is listed
   * only if the phase ran out of time, because a workload may skip keys.
   */
  listUnread(): UnreadKey[] {
    return [...this.#unread].flatMap(([name, key]) => {
      const failure = this.#failures.get(name);
      const isMissed = this.#wasOutOfTime && this.#hasKeys && key !== undefined;
      return failure !== undefined || isMissed ? { key, failure } : [];
    });
  }

  /**
   * Returns the final operations with their time limit, or undefined if the workload has none.
   *
   * @param again the keys and the time of a further try
   */
  begin(
    nodes: readonly string[],
    nowNs: number,
    withoutClients: readonly string[] = [],
    again?: { readonly keys: readonly (Json | undefined)[]; readonly limitMs: number },
  ): Generator | undefined {
    const { concurrency, finalTimeoutMs = 0, operationTimeoutMs } = this.#plan;
    const keys = (again?.keys ?? [...this.#unread.values()]).filter((key) => key !== undefined);
    const clientNodes = nodes.filter((node) => !withoutClients.includes(node));
    const final = createGenerator(this.#workload, 'finalGenerator', {
      concurrency,
      keys,
      nodes,
      clientNodes,
    });
    if (final === undefined) return undefined;
    this.#hasBegun = true;
    const usualLimitMs = this.#workload.finalLimitMs ?? Math.max(LIMIT_MS, TRIES * (this.timeoutMs ?? 0));
    const endNs =
      nowNs + Math.round((again?.limitMs ?? Math.max(usualLimitMs, TRIES * finalTimeoutMs)) * NANOS_PER_MS);
    // A long run has more keys than any fixed time allows for, so the reads go on while they reach further keys.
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
   * Follows the final operations with their reads at every other node. Returns a sentence for each node that has not
   * served them all.
   */
  async readEveryReplica(
    entries: readonly string[],
    readAt: (node: string, reads: Generator) => Promise<void>,
  ): Promise<string[]> {
    const replicas = this.#replicas;
    if (replicas === undefined || entries.length < 2) return [];
    const gaps: string[] = [];
    for (const node of entries) {
      if (replicas.listMissing(node).length === 0) continue;
      await readAt(node, replicas.begin(node));
      const { length } = replicas.listMissing(node);
      if (length > 0)
        gaps.push(`${node} did not serve ${plural(length, 'final read')} that other nodes served`);
    }
    return gaps;
  }
}
