/**
 * Many APIs refuse a call by returning false: a lock that is taken, a queue that is full. Such a call had no effect, so
 * the built-in models and checkers get it as `fail`. A user's own model or checker sees the result as it is.
 *
 * False stays a result where it can be one: of a read, `contains` or `cas`, of an update that repeats its argument, and
 * of a take from a container that may hold false.
 */
import { isUpdate } from '../../harness/history/formats/fields/vocabulary.ts';
import type { History, Operation } from '../../harness/history/operation.ts';

const TAKING_FUNCTIONS: ReadonlySet<string> = new Set(['dequeue', 'pop', 'poll', 'drain', 'generate']);

/** Turns refusals into failures, entry by entry. */
export class Refusals {
  /** The processes whose latest argument is false. */
  readonly #sendingFalse = new Set<Operation['process']>();
  /** Whether any client has sent false so far. From then on, a container may hold it as an element. */
  #mayHoldFalse = false;

  mark(entry: Operation): Operation {
    const { process, type, f, value } = entry;
    // A program that formats all results as text writes "false".
    const isFalse = value === false || value === 'false';
    if (type === 'invoke') {
      if (isFalse) this.#sendingFalse.add(process);
      else if (this.#mayHoldFalse) this.#sendingFalse.delete(process);
      this.#mayHoldFalse ||= isFalse;
      return entry;
    }
    if (!isFalse || type !== 'ok') return entry;
    if (f === 'cas') return { ...entry, value: false };
    const isChange = isUpdate(f) || f === 'txn';
    const isRefusedChange = isChange && !this.#sendingFalse.has(process);
    const isRefusedTake = !isChange && TAKING_FUNCTIONS.has(f) && !this.#mayHoldFalse;
    const isRefused = isRefusedChange || isRefusedTake;
    return isRefused ? { ...entry, type: 'fail' } : entry;
  }
}

export function markRefusals(history: History): History {
  const refusals = new Refusals();
  return history.map((entry) => refusals.mark(entry));
}
