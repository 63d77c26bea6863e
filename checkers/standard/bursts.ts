/**
 * A *burst* is the errors of one brief outage, as when a leader gets no CPU and all waiting requests fail together.
 * Their number tells how many clients were waiting, and not how often the system fails. So the check `errors` leaves
 * out the largest burst of each function.
 *
 * A burst ends when the node of its first error serves again: a call that began after that error succeeds there. So
 * errors that alternate with successes are many small bursts, however short the run is.
 */
import type { Operation } from '../../harness/history/operation.ts';

/** An outage whose errors go on for this long is not brief. */
export const BURST_NS = 2e9;

export interface EndedCall {
  readonly invoke: Operation;
  readonly completion: Operation;
}

export interface Burst {
  /** The completions with errors. */
  readonly errors: Set<Operation>;
  /** Whether the node was seen to serve again. */
  readonly hasEnded: boolean;
}

/** @param calls those of one function, of which `errors` has the completions that count */
export function findLargestBurst(calls: readonly EndedCall[], errors: ReadonlySet<Operation>): Burst {
  let largest: Burst = { errors: new Set(), hasEnded: true };
  let current: { readonly first: Operation; readonly errors: Set<Operation>; endNs?: number } | undefined;
  const finish = (): void => {
    if (current !== undefined && current.errors.size > largest.errors.size)
      largest = { errors: current.errors, hasEnded: current.endNs !== undefined };
  };
  for (const { invoke, completion } of calls.toSorted((a, b) => a.completion.index - b.completion.index)) {
    if (errors.has(completion)) {
      const isLater = (first: Operation, endNs = Infinity): boolean =>
        invoke.time >= endNs || completion.time - first.time >= BURST_NS;
      if (current === undefined || isLater(current.first, current.endNs)) {
        finish();
        current = { first: completion, errors: new Set() };
      }
      current.errors.add(completion);
    } else if (completion.type === 'ok' && current !== undefined) {
      const { first } = current;
      if (invoke.index > first.index && completion.node === first.node) current.endNs ??= completion.time;
    }
  }
  finish();
  return largest;
}
