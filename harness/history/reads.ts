/**
 * Recognises the operations that only read, without knowing the workload. Such operations are safe to repeat after the
 * faults, and they leave nothing that a fault could lose.
 */
import type { Json } from '../base/json.ts';
import type { Operation } from './operation.ts';

/** The argument with which a workload tells its checker that a read is a final one. It means nothing to the system. */
export const FINAL = 'final';

/** Returns an argument or a result, or null for `FINAL`. A function without a result keeps its argument. */
export function withoutFinalMark(value: Json): Json {
  return value === FINAL ? null : value;
}

/** Operations such as `dequeue` are not listed, because they change what they read. */
const READ_FUNCTIONS = ['read', 'get', 'scan', 'contains'];

/** Whether the operation only reads: by its name, or as a transaction with only reads, such as `[['r', 1, null]]`. */
export function isRead({ f, value }: Pick<Operation, 'f' | 'value'>): boolean {
  const isReadMicroOp = (microOp: Json): boolean => Array.isArray(microOp) && microOp[0] === 'r';
  return READ_FUNCTIONS.includes(f) || (f === 'txn' && Array.isArray(value) && value.every(isReadMicroOp));
}
