/** The contract of a rule for client hints (client-hints.ts), and the tests on a call that several rules share. */
import { equal } from '../../../base/json.ts';
import type { Signatures } from '../../../client/signature.ts';
import type { Problem } from '../../../history/checker.ts';
import type { Exchange } from '../../../history/external/exchange.ts';
import type { Operation } from '../../../history/operation.ts';
import { isRead } from '../../../history/reads.ts';

/** A finished operation with its exchanges. Its argument and its result are without the mark of a final read. */
export interface RecordedCall {
  readonly invoke: Operation;
  readonly completion: Operation;
  readonly exchanges: readonly Exchange[];
}

export interface RuleContext {
  readonly problem: Problem;
  readonly signatures: Signatures;
  /** All operations whose exchanges were kept. */
  readonly calls: readonly RecordedCall[];
  readonly callsByFunction: ReadonlyMap<string, readonly RecordedCall[]>;
}

/** Returns the text of a hint, which follows the name of the call's function. Undefined if the rule sees no sign. */
export type Rule = (call: RecordedCall, context: RuleContext) => string | undefined;

/** The advice for a function that has returned data without a successful request. */
export const CACHE_HINT = 'If the client has a cache, the result came from there.';

/** A problem may name an operation by the history index of its invocation or of its completion. */
export function hasIndex({ invoke, completion }: RecordedCall, index: number | undefined): boolean {
  return invoke.index === index || completion.index === index;
}

/** Whether the operation is known to write. One without an argument, such as `dequeue`, may have nothing to change. */
export function isWrite(invoke: Operation): boolean {
  return invoke.value !== null && !isRead(invoke);
}

export function listCallsOfFunction({ invoke }: RecordedCall, context: RuleContext): readonly RecordedCall[] {
  return context.callsByFunction.get(invoke.f) ?? [];
}

export function haveSameKey(a: Operation, b: Operation): boolean {
  return equal(a.key ?? null, b.key ?? null);
}

/** For other protocols, an exchange has only the amount of its `traffic`. */
export function isHttp({ traffic }: Exchange): boolean {
  return traffic === undefined;
}

export function isAccepted({ status }: Exchange): boolean {
  return status !== undefined && status < 300;
}

/** Whether the request has an unusual header, which may hold a condition, an id or a key. Only names are recorded. */
export function hasCustomHeader({ headers = [] }: Exchange): boolean {
  return headers.some((name) => name !== 'authorization');
}
