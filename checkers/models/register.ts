/**
 * A register: one value that clients read and write. Every read returns the value of the latest write.
 * The other models of a single value share the functions below.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { registerMonitor } from '../linearizable/monitors/register/monitor.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, pairOf, type CellAccess } from './model.ts';
import type { ModelOperation } from './operation.ts';

/** The model of a register. It starts with `init`, or nil. */
export const register = defineModel<Json>({
  name: 'register',
  summary: 'a single value with read and write',
  operations: { read: 'returns the value', write: 'sets the value' },
  init: (value = null) => value,
  step(value, { f, argument, result }) {
    if (f === 'write') return argument;
    return result === undefined || equal(result, value) ? value : undefined;
  },
  pure: ({ f }) => f === 'read',
  blind: ({ f }) => f === 'write',
  cell: (operation) => (operation.f === 'write' ? { leaves: operation.argument } : readAccess(operation)),
  monitors: [registerMonitor({ read: ['read'], write: ['write'] })],
  describe: ({ f, argument, result }) =>
    f === 'read' ? `read → ${show(result)}` : `write ${show(argument)}`,
});

/** Whether a `cas` reported a mismatch. Such a `cas` is an observation and changes nothing. */
export function missed({ f, result }: ModelOperation): boolean {
  return f === 'cas' && result === false;
}

/** Whether the operation is a `cas` that did not match, or that replaces a value by itself. */
export function changesNothing(operation: ModelOperation): boolean {
  return operation.f === 'cas' && (missed(operation) || equal(...pairOf(operation)));
}

/** A read needs the value that it returned. A read without a response needs nothing. */
export function readAccess({ result }: ModelOperation): CellAccess {
  return result === undefined ? {} : { needs: result };
}

export function casAccess(operation: ModelOperation): CellAccess {
  const [expected, next] = pairOf(operation);
  if (missed(operation)) return { lacks: expected };
  return equal(expected, next) ? { needs: expected } : { needs: expected, leaves: next };
}
