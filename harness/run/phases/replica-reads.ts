/**
 * Repeats the final reads of an external system at each node that has not served them. The *final reads* end a run by
 * reading every key (final.ts, which owns this class). A workload reads a key at whichever node its client happens to
 * use, but a lost write may show on only one replica. To the checkers, the repeats are ordinary reads.
 */
import { getOrInsert } from '../../base/collections.ts';
import { canonical, defined } from '../../base/json.ts';
import { NANOS_PER_SECOND } from '../../base/time.ts';
import type { Invocation } from '../../client/client.ts';
import { type Generator, fromFunction, onThreads } from '../../generator/index.ts';
import type { Operation, ProcessId } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import { isRead } from '../../history/reads.ts';

/** Only this many client threads read, because each of them opens a connection to each node. */
const READERS_MAX = 8;
/** The reads at a real node end after `max` failures that each took at least `minNs`. More keys could cost minutes. */
const SLOW_FAILURES = { max: 4, minNs: NANOS_PER_SECOND };

interface Read {
  readonly invocation: Invocation;
  readonly servedBy: Set<NodeId>;
}

export class ReplicaReads {
  /** The reads that some node has served, by the canonical JSON of their invocation. */
  readonly #reads = new Map<string, Read>();
  /** The latest invocation of each process. */
  readonly #invocations = new Map<ProcessId, Operation>();
  /** The outcomes since the latest call of `begin`, which are all at one node. */
  #outcomes = { successes: 0, failures: 0, slowFailures: 0 };
  readonly #isSimulated: boolean;

  constructor(isSimulated: boolean) {
    this.#isSimulated = isSimulated;
  }

  /** Takes each entry of a client in the final phase. */
  add(entry: Operation): void {
    if (entry.type === 'invoke') {
      this.#invocations.set(entry.process, entry);
      return;
    }
    const invoke = this.#invocations.get(entry.process);
    if (entry.type === 'ok') {
      this.#outcomes.successes++;
      if (invoke !== undefined && entry.node !== undefined) this.#addSuccess(invoke, entry.node);
    } else {
      this.#outcomes.failures++;
      if (invoke !== undefined && entry.time - invoke.time >= SLOW_FAILURES.minNs)
        this.#outcomes.slowFailures++;
    }
  }

  #addSuccess(invoke: Operation, node: NodeId): void {
    if (!isRead(invoke)) return;
    const invocation = { f: invoke.f, value: invoke.value, ...defined({ key: invoke.key }) };
    const read = getOrInsert(this.#reads, canonical(invocation), (): Read => ({
      invocation,
      servedBy: new Set(),
    }));
    read.servedBy.add(node);
  }

  /** The reads that other nodes have served, and this node has not. */
  listMissing(node: NodeId): Invocation[] {
    return [...this.#reads.values()].flatMap(({ invocation, servedBy }) =>
      servedBy.has(node) ? [] : invocation,
    );
  }

  /**
   * Returns a generator that tries each missing read once. The caller must send its operations to the node. It gives up
   * as soon as failures outnumber successes, as they do at a standby that serves no reads.
   */
  begin(node: NodeId): Generator {
    const missing = this.listMissing(node);
    this.#outcomes = { successes: 0, failures: 0, slowFailures: 0 };
    return onThreads(
      (thread) => thread !== 'nemesis' && thread < READERS_MAX,
      fromFunction((index) => (this.#shouldGiveUp() ? undefined : missing.at(index))),
    );
  }

  #shouldGiveUp(): boolean {
    const { successes, failures, slowFailures } = this.#outcomes;
    // Waiting costs nothing in the simulator, so slow failures do not end the reads there.
    const isTooSlow = !this.#isSimulated && slowFailures >= SLOW_FAILURES.max;
    return failures > successes || isTooSlow;
  }
}
