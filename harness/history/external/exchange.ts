/**
 * What an operation has really sent and received. The history has only what the client's function returned, which is
 * wrong if the function has a bug. A run keeps the exchanges in a file of their own, so its history stays the same.
 */
import { type Json, equal } from '../../base/json.ts';
import { firstIndexWhere } from '../../base/searching.ts';
import { plural } from '../../base/words.ts';

/**
 * One HTTP request with its response. For any other protocol, all traffic of an operation on one connection. Times are
 * in nanoseconds since the start of the test.
 */
export interface Exchange {
  /** The node at the address that was dialled. Absent if no node has that address. */
  readonly node?: string | undefined;
  /** `host:port`. Present only if no node has that address. */
  readonly address?: string | undefined;
  readonly start: number;
  /** When the response or the error arrived. Absent if neither did, and for a response in another protocol. */
  readonly end?: number | undefined;
  /** Absent unless the protocol is HTTP. */
  readonly method?: string | undefined;
  readonly path?: string | undefined;
  /** The names of the request's unusual headers, such as `if-match`. No value of a header is kept. */
  readonly headers?: readonly string[] | undefined;
  /** The start of the request's body. It ends with `CUT` if the body is longer. */
  readonly body?: string | undefined;
  readonly status?: number | undefined;
  /** The start of the response's body. */
  readonly response?: string | undefined;
  readonly error?: string | undefined;
  /** False if the request got no connection. */
  readonly isSent: boolean;
  /** Present unless the protocol is HTTP. A round trip is a write that follows a read, or the first write. */
  readonly traffic?:
    | { readonly sent: number; readonly received: number; readonly roundTrips: number }
    | undefined;
}

/** One line of `exchanges.jsonl`. */
export interface OperationExchanges {
  /** The history's index of the invocation. */
  readonly operation: number;
  readonly exchanges: readonly Exchange[];
  /** The number of exchanges that were left out between the first and the last ones. */
  readonly omitted?: number | undefined;
}

export const CUT = '…';

const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS'];

export function hasResponse({ status, traffic }: Exchange): boolean {
  return status !== undefined || (traffic?.received ?? 0) > 0;
}

/** Whether the request may have changed data, judging only by its method. */
export function mayHaveWritten({ method = '', isSent }: Exchange): boolean {
  return isSent && !SAFE_METHODS.includes(method);
}

export function hasServerError({ status = 0 }: Exchange): boolean {
  return status >= 500;
}

/** Removes the redirects, except a final one. After a write, 302 and 303 mean success, so they are kept. */
export function withoutRedirects(exchanges: readonly Exchange[]): readonly Exchange[] {
  if (exchanges.length < 2) return exchanges;
  const isRedirect = (exchange: Exchange): boolean =>
    (mayHaveWritten(exchange) ? [307, 308] : [301, 302, 303, 307, 308]).includes(exchange.status ?? 0);
  return exchanges.filter((exchange) => exchange === exchanges.at(-1) || !isRedirect(exchange));
}

/** Whether a result contains data from the system, and is not just empty, `true` or a copy of the argument. */
export function hasData(result: Json, argument: Json): boolean {
  return !isBlank(result) && result !== true && !equal(result, argument);
}

/** Whether a result has no data in it, like those that a function returns in place of an error. */
export function isBlank(result: Json): boolean {
  return typeof result === 'object' && result !== null ? Object.keys(result).length === 0 : !result;
}

/** @param stored sorted by operation */
export function findExchanges(
  stored: readonly OperationExchanges[] = [],
  operation: number,
): OperationExchanges | undefined {
  const found = stored.at(firstIndexWhere(0, stored.length, (at) => stored[at].operation >= operation));
  return found?.operation === operation ? found : undefined;
}

/** The node of the last response. Undefined if a driver has had responses from several nodes, in an unknown order. */
export function findResponder(exchanges: readonly Exchange[]): string | undefined {
  const answered = withoutRedirects(exchanges).filter(hasResponse);
  const last = answered.at(-1);
  const isOrderKnown = last?.traffic === undefined;
  return isOrderKnown || answered.every(({ node }) => node === last.node) ? last?.node : undefined;
}

/** The request without its numbers, which are keys and values. Empty for a protocol other than HTTP. */
export function nameRequest({ method, path }: Exchange): string {
  return path === undefined ? '' : `${method} ${path.split('?', 1)[0].replaceAll(/[^/]*\d[^/]*/g, '#')}`;
}

export function describeDestination({ node, address }: Exchange): string {
  return node ?? address ?? 'an unknown address';
}

/** `PUT /colour`, or `31 bytes`. */
export function describeRequest({ method, path, traffic }: Exchange): string {
  if (traffic === undefined) return `${method} ${path}`;
  return traffic.sent === 0 ? 'connect' : plural(traffic.sent, 'byte');
}

/** `200`, `5 bytes`, or what happened in place of a response. */
export function describeOutcome(exchange: Exchange): string {
  const { status, traffic, error, isSent } = exchange;
  if (!hasResponse(exchange)) return [isSent ? 'no response' : 'not sent', error].filter(Boolean).join(': ');
  const response = status === undefined ? plural(traffic?.received ?? 0, 'byte') : String(status);
  return error === undefined ? response : `${response}, then ${error}`;
}

/** `PUT /colour to n2 → not sent: n2 is down`. */
export function describeExchange(exchange: Exchange): string {
  return `${describeRequest(exchange)} to ${describeDestination(exchange)} → ${describeOutcome(exchange)}`;
}
