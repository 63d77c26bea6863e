/**
 * Several registers with transactions. Each operation is a list of reads and writes that take effect together, in
 * order, so a read sees the earlier writes of its own transaction.
 *
 * The steps are Jepsen's: `["read", key, value]` and `["write", key, value]`, or `r` and `w` for short.
 */
import { UsageError } from '../../harness/base/errors.ts';
import {
  canonical,
  equal,
  isJsonObject,
  ownField,
  type Json,
  type JsonObject,
} from '../../harness/base/json.ts';
import { unwrittenMonitor, type RegisterStep } from '../linearizable/monitors/unwritten.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

function microOperation(item: Json): RegisterStep {
  if (Array.isArray(item) && item.length === 3) {
    const [kind, key, value] = item as unknown as readonly [Json, Json, Json];
    const register = typeof key === 'string' ? key : canonical(key);
    if (kind === 'read' || kind === 'r') return { kind: 'read', register, value };
    if (kind === 'write' || kind === 'w') return { kind: 'write', register, value };
  }
  throw new UsageError(`txn takes a list of ["read", key, nil] and ["write", key, value], not ${show(item)}`);
}

/** The transaction with the results of its reads. A crashed transaction has only its arguments. */
function transaction({ argument, result }: ModelOperation): readonly RegisterStep[] {
  const list = result ?? argument;
  if (!Array.isArray(list)) throw new UsageError(`txn takes a list, not ${show(list)}`);
  return list.map((item) => microOperation(item as Json));
}

/** Whether the first transaction writes to no register that the second one uses. */
function leavesAlone(first: readonly RegisterStep[], second: readonly RegisterStep[]): boolean {
  const touched = new Set(second.map(({ register }) => register));
  return !first.some(({ kind, register }) => kind === 'write' && touched.has(register));
}

/** The model of several registers. `init` is an object from register to value, and the others start with nil. */
export const multiRegister = defineModel<JsonObject>({
  name: 'multi-register',
  summary: 'several registers, read and written in transactions',
  operations: {
    txn: 'takes [["read", key, nil], ["write", key, value], …], returns it with the values read',
  },
  init(value = null) {
    if (value === null) return {};
    if (isJsonObject(value)) return value;
    throw new UsageError(
      `the initial value of multi-register must be an object such as {"x": 0, "y": 0}, not ${show(value)}`,
    );
  },
  step(registers, operation) {
    let next = registers;
    for (const { kind, register, value } of transaction(operation)) {
      if (kind === 'write') next = { ...next, [register]: value };
      else if (operation.result !== undefined && !equal(ownField(next, register) ?? null, value))
        return undefined;
    }
    return next;
  },
  monitors: [unwrittenMonitor(transaction)],
  pure: (operation) => transaction(operation).every(({ kind }) => kind === 'read'),
  commutes: (a, b) =>
    leavesAlone(transaction(a), transaction(b)) && leavesAlone(transaction(b), transaction(a)),
  describe(operation) {
    const crashed = operation.result === undefined;
    const parts = transaction(operation).map(({ kind, register, value }) =>
      kind === 'write'
        ? `write ${register} = ${show(value)}`
        : `read ${register} → ${crashed ? '?' : show(value)}`,
    );
    return `txn(${parts.join(', ')})`;
  },
});
