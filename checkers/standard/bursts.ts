/**
 * A *burst* is the errors of one brief outage, as when a leader gets no CPU and all waiting requests fail together.
 * Their number tells how many clients were waiting, and not how often the system fails. So the check `errors` leaves
 * out the largest burst of each function.
 *
 * A burst ends when the node of its first error serves again: a call that began after that error succeeds there. So
 * errors that alternate with successes are many small bursts, however short the run is.
 */
import type { Operation } from '../../harness/history/operation.ts';

/** An outage whose errors continue for this long is not brief. */
export const BURST_NS = 2e9;

export interface EndedCall {
  readonly invoke: Operation;
  readonly completion: Operation;
}

export interface Burst {
  readonly errors: Set<Operation>;
  /** Whether the node was seen to serve again. */
  readonly hasEnded: boolean;
}

/** A burst while it is being collected. `endNs` is when the node of its first error served again. */
interface OpenBurst {
  readonly first: Operation;
  readonly errors: Set<Operation>;
  endNs?: number;
}

function belongsTo({ first, endNs = Infinity }: OpenBurst, { invoke, completion }: EndedCall): boolean {
  return invoke.time < endNs && completion.time - first.time < BURST_NS;
}

/** @param calls those of one function, of which `errors` has the completions that count */
export function findLargestBurst(calls: readonly EndedCall[], errors: ReadonlySet<Operation>): Burst {
  const bursts: OpenBurst[] = [];
  for (const call of calls.toSorted((a, b) => a.completion.index - b.completion.index)) {
    const { invoke, completion } = call;
    const current = bursts.at(-1);
    if (errors.has(completion)) {
      if (current !== undefined && belongsTo(current, call)) current.errors.add(completion);
      else bursts.push({ first: completion, errors: new Set([completion]) });
    } else if (completion.type === 'ok' && current !== undefined) {
      const { first } = current;
      if (invoke.index > first.index && completion.node === first.node) current.endNs ??= completion.time;
    }
  }
  const largest = bursts.sort((a, b) => b.errors.size - a.errors.size).at(0);
  if (largest === undefined) return { errors: new Set(), hasEnded: true };
  return { errors: largest.errors, hasEnded: largest.endNs !== undefined };
}
