/**
 * The *final operations* of a run come from the workload's `finalGenerator`. After all faults are healed, they read
 * every key that was used, so that the checkers can see lost writes.
 *
 * `FinalPhase` follows the history, and creates the generator of the final operations with its time limit.
 * drive/phases.ts performs the operations, and the audit (drive/audit/audit.ts) retries the keys that remain unread.
 * If the nodes are replicas, the successful reads are then repeated at each node, so that a stale replica shows too.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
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
import { type FinalLimits, chooseFinalLimits } from './final-limits.ts';
import { ReplicaReads } from './replica-reads.ts';
import { type UnreadKey, UnreadKeys } from './unread-keys.ts';

/**
 * Final generators retry without a pause, so a system that refuses at once would get millions of operations. After this
 * many failures in a row, each further failure pauses all threads for `pauseNs`.
 */
const BACK_OFF = { failures: 100, pauseNs: 50 * NANOS_PER_MS };

export interface FinalRequest {
  /** The cluster's current members. */
  readonly nodes: readonly string[];
  /** The members that take requests from clients. */
  readonly clientNodes: readonly string[];
  readonly nowNs: number;
  readonly retry?: FinalRetry | undefined;
}

/** Restricts a repetition of the final operations to some keys, and to its own time limit. */
export interface FinalRetry {
  readonly keys: readonly UnreadKey['key'][];
  readonly limitMs: number;
}

/** A node that has not served some of the final reads that other nodes have served. */
export interface ReplicaGap {
  readonly node: string;
  readonly missingReads: number;
}

export class FinalPhase {
  /** The timeout of one final operation. Undefined if the plan's usual timeout applies. */
  readonly timeoutMs: number | undefined;
  readonly #plan: TestPlan;
  readonly #workload: Workload;
  readonly #limits: FinalLimits;
  readonly #unread = new UnreadKeys();
  /** Undefined unless the nodes are replicas, each of which should serve the final reads. */
  readonly #replicas: ReplicaReads | undefined;
  #hasBegun = false;
  /**
   * Whether the time limit, and not the workload, has ended the final operations. The generator asks for its deadline
   * before each operation and before it ends, so the flag is settled once the operations are over.
   */
  #wasOutOfTime = false;
  #failuresInARow = 0;
  /** No final operation begins before this time; see `BACK_OFF`. */
  #pausedUntilNs = 0;

  constructor(plan: TestPlan, workload: Workload, kind: Kind, isSimulated: boolean) {
    this.#plan = plan;
    this.#workload = workload;
    this.#replicas = kind.hasReplicas ? new ReplicaReads(isSimulated) : undefined;
    this.#limits = chooseFinalLimits(plan, workload, kind);
    this.timeoutMs = this.#limits.timeoutMs;
  }

  /** Takes each entry of a client, from the start of the run. */
  add(entry: Operation): void {
    if (this.#hasBegun) {
      this.#replicas?.add(entry);
      this.#updateBackOff(entry);
      this.#unread.addFinalEntry(entry);
    } else if (entry.type === 'invoke') this.#unread.addUsed(entry.key);
  }

  #updateBackOff(entry: Operation): void {
    // Stored runs whose plan has no audit were made without the back-off, and must replay unchanged.
    if (entry.type === 'invoke' || this.#plan.audit === undefined) return;
    // A refused `cas` or `dequeue` is a normal response.
    const isResponse = entry.type === 'ok' || (isRefused(entry) && MAY_FAIL.includes(entry.f));
    this.#failuresInARow = isResponse ? 0 : this.#failuresInARow + 1;
    if (this.#failuresInARow > BACK_OFF.failures) this.#pausedUntilNs = entry.time + BACK_OFF.pauseNs;
  }

  listUnread(): UnreadKey[] {
    return this.#unread.list({ wasOutOfTime: this.#wasOutOfTime });
  }

  /** Returns the final operations with their time limit, or undefined if the workload has none. */
  begin({ nodes, clientNodes, nowNs, retry }: FinalRequest): Generator | undefined {
    const { concurrency } = this.#plan;
    const keys = (retry?.keys ?? this.#unread.keys).filter((key) => key !== undefined);
    const final = createGenerator(this.#workload, 'finalGenerator', {
      concurrency,
      keys,
      nodes,
      clientNodes,
    });
    if (final === undefined) return undefined;
    this.#hasBegun = true;
    const limitMs = retry?.limitMs ?? this.#limits.phaseMs;
    const endNs = nowNs + Math.round(limitMs * NANOS_PER_MS);
    const withBackOff = intercept(clients(final), (inner, context) =>
      context.time < this.#pausedUntilNs ? { until: this.#pausedUntilNs } : inner.next(context),
    );
    return withDeadline(withBackOff, ({ time }) => {
      const deadlineNs = this.#extendDeadline(endNs);
      this.#wasOutOfTime = time >= deadlineNs;
      return deadlineNs;
    });
  }

  /** A long run has more keys than any fixed time allows for, so each newly read key grants one more timeout. */
  #extendDeadline(endNs: number): number {
    const { lastReadNs } = this.#unread;
    if (lastReadNs === undefined) return endNs;
    const timeoutNs = Math.round((this.timeoutMs ?? this.#plan.operationTimeoutMs) * NANOS_PER_MS);
    return Math.max(endNs, lastReadNs + timeoutNs);
  }

  /**
   * Repeats the successful final reads at each node that has not served them. Returns the nodes that still have
   * not served them all.
   *
   * @param readAt performs the reads at the given node
   */
  async readEveryReplica(
    clientNodes: readonly string[],
    readAt: (node: string, reads: Generator) => Promise<void>,
  ): Promise<ReplicaGap[]> {
    const replicas = this.#replicas;
    if (replicas === undefined || clientNodes.length < 2) return [];
    const gaps: ReplicaGap[] = [];
    for (const node of clientNodes) {
      if (replicas.listMissing(node).length === 0) continue;
      await readAt(node, replicas.begin(node));
      const missing = replicas.listMissing(node).length;
      if (missing > 0) gaps.push({ node, missingReads: missing });
    }
    return gaps;
  }
}
