/**
 * Several registers with transactions. Each operation is a list of reads and writes that take effect together, in
 * order, so a read sees the earlier writes of its own transaction.
 *
 * The steps are Jepsen's: `["read", key, value]` and `["write", key, value]`, or `r` and `w` for short.
 */
import { equal, ownField, type JsonObject } from '../../harness/base/json.ts';
import { unwrittenMonitor, type RegisterStep } from '../linearizable/monitors/unwritten.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';
import { initialObject, transactionReader } from './transactions.ts';

const transaction = transactionReader<RegisterStep>(
  '["read", key, nil] and ["write", key, value]',
  (f, register, value) => {
    if (f === 'read' || f === 'r') return { kind: 'read', register, value };
    return f === 'write' || f === 'w' ? { kind: 'write', register, value } : undefined;
  },
);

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
  init: (value) => initialObject('multi-register', '{"x": 0, "y": 0}', value),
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
