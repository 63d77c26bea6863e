/**
 * A register with compare-and-set. A `cas` that completed `ok` found the expected value, unless its result is
 * false: then it observed that the register held another value.
 *
 * A `cas` that completed `fail` did not happen and carries no information, because Jepsen's clients report `fail`
 * both for a mismatch and for a refused connection.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { registerAttempt, registerMonitor } from '../linearizable/monitors/register/monitor.ts';
import { casAccess, changesNothing, missed, readAccess } from './register.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, pairOf } from './model.ts';

const FUNCTIONS = { read: ['read'], write: ['write'], cas: ['cas'] };

/** The model of a register with compare-and-set. It starts with `init`, or nil. */
export const casRegister = defineModel<Json>({
  name: 'cas-register',
  summary: 'a single value with read, write and compare-and-set',
  operations: { read: 'returns the value', write: 'sets the value', cas: 'takes [expected, next]' },
  init: (value = null) => value,
  step(value, operation) {
    const { f, argument, result } = operation;
    if (f === 'write') return argument;
    if (f === 'read') return result === undefined || equal(result, value) ? value : undefined;
    const [expected, next] = pairOf(operation);
    if (missed(operation)) return equal(expected, value) ? undefined : value;
    return equal(expected, value) ? next : undefined;
  },
  pure: (operation) => operation.f === 'read' || changesNothing(operation),
  blind: ({ f }) => f === 'write',
  cell(operation) {
    if (operation.f === 'write') return { leaves: operation.argument };
    return operation.f === 'read' ? readAccess(operation) : casAccess(operation);
  },
  monitors: [registerMonitor(FUNCTIONS), registerAttempt(FUNCTIONS)],
  describe(operation) {
    const { f, argument, result } = operation;
    if (f === 'read') return `read → ${show(result)}`;
    if (f === 'write') return `write ${show(argument)}`;
    const [expected, next] = pairOf(operation);
    return `cas ${show(expected)} → ${show(next)}${missed(operation) ? ' (did not match)' : ''}`;
  },
});
