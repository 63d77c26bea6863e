/**
 * The contract by which a search in steps (harness/steps) chooses a workload's operations. It is a part of the
 * generator and not of the workload, so that a copy of a workload with another generator does not inherit it.
 */
import type { Json } from '../base/json.ts';
import type { Operation } from '../history/operation.ts';
import type { Generator } from './generator.ts';

/** The operations on one key. The search picks their time and their client, and passes no events to the generators. */
export interface KeyOperations {
  /** The key that each operation gets. Omit it if the workload has no keys. */
  readonly key?: Json;
  /** Operations that change the key. A node counts as serving when one of them succeeds. The search may skip some. */
  readonly updates: Generator;
  /** Operations that would show a lost or stale update. */
  readonly reads: Generator;
  /** Returns what the same client must do next after a success, such as the `release` of a lock. It must end. */
  readonly after?: ((success: Operation) => Generator | undefined) | undefined;
}

export interface Steppable extends Generator {
  readonly operationsOnKey: (index: number) => KeyOperations;
}

/**
 * Lets a search in steps choose when and where each operation runs. Tests and all other runs use `generator`.
 *
 * @param operationsOnKey returns the operations on the key with this number, counted from 0
 * @example
 * const updates = fromFunction((index) => ({ f: 'write', value: index }));
 * const reads = repeat(op('read'));
 * const generator = steppable(onKey(0, mix(updates, reads)), (key) => ({ key, updates, reads }));
 */
export function steppable(
  generator: Generator,
  operationsOnKey: (index: number) => KeyOperations,
): Generator {
  const marked: Steppable = {
    next: (context) => generator.next(context),
    update: (context, event, thread) => generator.update(context, event, thread),
    operationsOnKey,
  };
  return marked;
}

export function isSteppable(generator: Generator): generator is Steppable {
  return 'operationsOnKey' in generator;
}
