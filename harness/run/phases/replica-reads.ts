/**
 * Repeats the final reads of an external system at each node that has not served them. A workload reads a key at
 * whichever node its client happens to use, but a loss may show on only one replica. Checkers see ordinary reads.
 */
import { getOrInsert } from '../../base/collections.ts';
import { type Json, canonical, defined } from '../../base/json.ts';
import { NANOS_PER_SECOND } from '../../base/time.ts';
import type { Invocation } from '../../client/client.ts';
import { type Generator, fromFunction, onThreads } from '../../generator/index.ts';
import type { Operation, ProcessId } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';

/** Other final operations, such as `dequeue`, change what they read. */
const READS = ['read', 'get', 'scan', 'contains'];
/** Each reader opens a connection to each node. */
const READERS_MAX = 8;
/** A real node's turn ends after this many failures that took this long. Further keys would cost minutes. */
const SLOW_FAILURES = { most: 4, leastNs: NANOS_PER_SECOND };

interface Read {
  readonly invocation: Invocation;
  readonly servedBy: Set<NodeId>;
}

export class ReplicaReads {
  /** The reads that some node has served, by their canonical form. */
  readonly #reads = new Map<string, Read>();
  readonly #open = new Map<ProcessId, Operation>();
  /** Successes less failures, at the node whose turn it is. */
  #balance = 0;
  #slowFailures = 0;
  readonly #slowFailuresMax: number;

  /** Simulated time is free, so a simulated node gets all its reads. */
  constructor(isSimulated: boolean) {
    this.#slowFailuresMax = isSimulated ? Infinity : SLOW_FAILURES.most;
  }

  /** Takes each entry of a client in the final phase. */
  add(entry: Operation): void {
    if (entry.type === 'invoke') {
      this.#open.set(entry.process, entry);
      return;
    }
    this.#balance += entry.type === 'ok' ? 1 : -1;
    const invoke = this.#open.get(entry.process);
    if (invoke === undefined) return;
    if (entry.type !== 'ok' && entry.time - invoke.time >= SLOW_FAILURES.leastNs) this.#slowFailures++;
    if (entry.type !== 'ok' || entry.node === undefined || !isRead(invoke)) return;
    const invocation = { f: invoke.f, value: invoke.value, ...defined({ key: invoke.key }) };
    const read = getOrInsert(this.#reads, canonical(invocation), (): Read => ({
      invocation,
      servedBy: new Set(),
    }));
    read.servedBy.add(entry.node);
  }

  listMissing(node: NodeId): Invocation[] {
    return [...this.#reads.values()].flatMap(({ invocation, servedBy }) =>
      servedBy.has(node) ? [] : invocation,
    );
  }

  /** Tries each missing read once. Gives up when most fail, as they do at a standby that serves no reads. */
  begin(node: NodeId): Generator {
    const missing = this.listMissing(node);
    this.#balance = 0;
    this.#slowFailures = 0;
    const hasGivenUp = (): boolean => this.#balance < 0 || this.#slowFailures >= this.#slowFailuresMax;
    return onThreads(
      (thread) => thread !== 'nemesis' && thread < READERS_MAX,
      fromFunction((index) => (hasGivenUp() ? undefined : missing.at(index))),
    );
  }
}

export function isRead({ f, value }: Operation): boolean {
  const isReadStep = (step: Json): boolean => Array.isArray(step) && step[0] === 'r';
  return READS.includes(f) || (f === 'txn' && Array.isArray(value) && value.every(isReadStep));
}
