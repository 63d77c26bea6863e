/**
 * Decides linearizability of fenced locks in O(n log n). Each acquire returns a fencing token greater than all before
 * it, so the tokens give the order of the completed acquires. An acquire takes effect after the invocation of every
 * acquire with a lower token, and before the return of every acquire with a higher one. Within these narrower bounds
 * the lock is a mutex, and the schedule by earliest deadlines (schedule.ts) performs the acquires in order of their
 * tokens. A crashed acquire holds the lock with an unknown token, so it may be anywhere in the order or be left out.
 */
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';
import type { Calls } from '../../calls.ts';
import { acquiresOf } from './monitor.ts';
import { explainStuck, scheduleLock, type Permits, type LockOperations } from './schedule.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';

interface InitialState {
  readonly permits: Permits;
  readonly token: number;
}

/** Reads the state of the model `fenced-lock`. */
function parseInitialState(state: unknown): InitialState | undefined {
  if (!isJsonObject(state)) return undefined;
  const { held, token = null } = state;
  if (typeof held !== 'boolean' || !(token === null || typeof token === 'number')) return undefined;
  return { permits: { held: held ? 1 : 0, total: 1 }, token: token ?? -Infinity };
}

/** Completed acquires by ascending token, and the token of each call. */
interface Tokens {
  readonly byToken: Int32Array;
  readonly tokens: Float64Array;
}

/** Undefined if a token is not a number. */
function tokensOf(calls: Calls, acquires: Uint8Array): Tokens | undefined {
  const tokens = new Float64Array(calls.length);
  const completed = new Int32Array(calls.length);
  let count = 0;
  for (let call = 0; call < calls.length; call++) {
    if (acquires[call] === 0 || calls.hasCrashed(call)) continue;
    const token: Json = calls.values.at(calls.columns.result[call]);
    if (typeof token !== 'number') return undefined;
    tokens[call] = token;
    completed[count++] = call;
  }
  return {
    byToken: completed.subarray(0, count).sort((a, b) => tokens[a] - tokens[b]),
    tokens,
  };
}

/** Finds tokens that are wrong regardless of timing: one that is not above the initial token, or one given twice. */
function findReusedToken({ byToken, tokens }: Tokens, initialToken: number): MonitorVerdict | undefined {
  const lowest = byToken.at(0);
  if (lowest !== undefined && tokens[lowest] <= initialToken) {
    return invalid(
      [lowest],
      `the token ${tokens[lowest]} is not greater than the previous token, ${initialToken}`,
    );
  }
  for (let at = 1; at < byToken.length; at++) {
    const a = byToken[at - 1];
    const b = byToken[at];
    if (tokens[a] === tokens[b]) return invalid([a, b], `the token ${tokens[a]} was granted twice`);
  }
  return undefined;
}

/** The operations for the schedule: completed acquires by token, with their narrower bounds; then all others. */
interface BoundedOperations extends LockOperations {
  /** The call that each operation stands for. */
  readonly calls: Int32Array;
}

function narrowByTokens(calls: Calls, acquires: Uint8Array, byToken: Int32Array): BoundedOperations {
  const { invoked, returned } = calls.columns;
  const order = new Int32Array(calls.length);
  order.set(byToken);
  let place = byToken.length;
  for (let call = 0; call < calls.length; call++) {
    if (acquires[call] === 0 || calls.hasCrashed(call)) order[place++] = call;
  }
  const kinds = new Uint8Array(order.length);
  const earliest = new Int32Array(order.length);
  const latest = new Int32Array(order.length);
  for (let at = 0; at < order.length; at++) {
    const call = order[at];
    earliest[at] = invoked[call];
    latest[at] = returned[call];
    kinds[at] = acquires[call];
  }
  // An acquire cannot precede the invocation of one with a lower token, nor follow the return of one with a higher one.
  for (let at = 1; at < byToken.length; at++) {
    earliest[at] = Math.max(earliest[at], earliest[at - 1]);
  }
  for (let at = byToken.length - 2; at >= 0; at--) {
    latest[at] = Math.min(latest[at], latest[at + 1]);
  }
  return { calls: order, acquires: kinds, earliest, latest };
}

/** An acquire that began after another one had returned a higher token. */
function findTokenOutOfOrder(
  { columns }: Calls,
  { byToken, tokens }: Tokens,
  { earliest, latest }: BoundedOperations,
): MonitorVerdict | undefined {
  const late = byToken.findIndex((_, at) => earliest[at] > latest[at]);
  if (late === -1) return undefined;
  // The narrowed bounds are positions of other acquires, and these two contradict each other.
  const lower = columns.invoked.indexOf(earliest[late]);
  const higher = columns.returned.indexOf(latest[late]);
  return invalid(
    [lower, higher],
    `the token ${tokens[lower]} was granted to an acquire that began after ${tokens[higher]} was granted`,
  );
}

function check(calls: Calls, initial: unknown): MonitorVerdict {
  const start = parseInitialState(initial);
  if (start === undefined) return inapplicable('the initial state is not that of a fenced lock');
  const acquires = acquiresOf(calls);
  if (typeof acquires === 'string') return inapplicable(`${acquires} is not a lock operation`);
  const tokens = tokensOf(calls, acquires);
  if (tokens === undefined) return inapplicable('a token is not a number');
  const operations = narrowByTokens(calls, acquires, tokens.byToken);
  const misplaced = findReusedToken(tokens, start.token) ?? findTokenOutOfOrder(calls, tokens, operations);
  if (misplaced !== undefined) return misplaced;
  const { done, stuck } = scheduleLock(operations, start.permits);
  const order = (): number[] => done.map((operation) => operations.calls[operation]);
  if (stuck === undefined) return { valid: true, order };
  return explainStuck(calls, acquires, start.permits, order(), operations.calls[stuck]);
}

/** A monitor for locks whose acquires return fencing tokens. It always applies if the tokens are numbers. */
export const fencedLockMonitor: Monitor = { name: 'fenced-lock-deadlines', check };
