/**
 * Decides the outcome of a request from what the user's function has returned or thrown. A request is `refused` by a
 * 4xx status, a GraphQL error or a redirect back to its form, and has `failed` on a 5xx status, a timeout or a crash.
 * The function may use any HTTP client, so responses and errors are recognised by their fields.
 */
import { attempt } from '../../base/attempt.ts';
import { messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { isProgrammingError } from '../../base/mistake.ts';
import { hidePasswords } from '../../base/passwords.ts';
import { toRoute } from '../../databases/route.ts';
import type { Visit } from '../../external/visit.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import type { Operation } from '../../history/operation.ts';
import { Refusal } from '../../node/program.ts';

const MESSAGE_LENGTH_MAX = 200;
/** The value of `ProfileData.redirects` for a request that succeeds without a redirect. */
export const NO_REDIRECT = '';
const GRAPHQL_FIELDS = ['errors', 'data', 'extensions'];

/** A request or an operation that has succeeded, in the form that the target's invariants get. `f` is its name. */
export type Success = Pick<Operation, 'f' | 'key' | 'value'>;

export interface Redirect {
  /** The redirect's target without ids and without the values of its query, such as `/orders/:id?error`. */
  readonly route: string;
  /** Whether the redirect was the response to a method that writes, such as POST. */
  readonly isAfterWrite: boolean;
}

export interface Response {
  readonly outcome: RequestOutcome;
  /** The request's successful calls of `operations`. If a successful request has made none, the request itself. */
  readonly successes: readonly Success[];
  /** What the request has returned, as JSON. Present only if it has succeeded. */
  readonly result?: string;
  /** The last redirect that the request has got. Present only if it has succeeded. */
  readonly redirect?: Redirect | undefined;
  /** Whether no response has come. The instance may have crashed, or may still be working. */
  readonly isLost: boolean;
  /** The error, if it points to a bug in the user's function for the request, as a ReferenceError does. */
  readonly bug?: unknown;
}

interface FinishedCall {
  readonly name: string;
  /** The calls of `operations` that have succeeded. If there are none, a successful request adds itself here. */
  readonly successes: Success[];
  /** The record of the HTTP requests that the function has sent through `user(name)`. */
  readonly visit: Visit;
}

export function classifyResult(result: unknown, { name, successes, visit }: FinishedCall): Response {
  const status = findStatus(result);
  const bodyText = findBodyText(result);
  if (isHttpResponse(result) && isErrorStatus(status)) {
    const message = bodyText === undefined ? `status ${status}` : `status ${status}: ${bodyText}`;
    const outcome = createOutcome(isClientError(status) ? 'refused' : 'failed', message);
    return { outcome, successes, isLost: false };
  }
  const graphqlError = findGraphqlError(result);
  if (graphqlError !== undefined)
    return { outcome: createOutcome('refused', graphqlError), successes, isLost: false };

  // A request that has called no operation counts as one operation itself, so that invariants learn of its success.
  if (successes.length === 0) successes.push({ f: name, value: (result ?? null) as Json });
  // The headers of an HTTP response differ each time, so only its status and body are kept for comparison.
  const comparable = bodyText === undefined ? result : [status, bodyText];
  return {
    outcome: { type: 'ok' },
    // A result that cannot be turned into JSON, such as a circular object, is not compared.
    result: attempt(() => JSON.stringify(comparable ?? null)) ?? '',
    redirect: readRedirect(visit),
    successes,
    isLost: false,
  };
}

/** A timeout counts as an error too. */
export function classifyError(error: unknown, successes: readonly Success[]): Response {
  // axios has the status in `error.response`.
  const status = findStatus(error) ?? findStatus(readField(error, 'response'));
  const isRefused = error instanceof Refusal || isClientError(status);
  // `fetch` reports a network error as a TypeError too, but that error has a cause.
  const isBug = isProgrammingError(error) && readField(error, 'cause') === undefined;
  return {
    outcome: createOutcome(isRefused ? 'refused' : 'failed', messageOf(error)),
    successes,
    isLost: !isRefused && status === undefined,
    bug: isBug ? error : undefined,
  };
}

/**
 * Returns the response's outcome, but turns a success into a refusal if it has led to an unusual page. An HTML form
 * reports an error by redirecting somewhere else, or by showing itself again without a redirect.
 *
 * @param successRoute where the request redirects to when it does its work, or `NO_REDIRECT`. Undefined if unknown.
 */
export function checkRedirect(
  { outcome, redirect }: Response,
  successRoute: string | undefined,
): RequestOutcome {
  if (outcome.type !== 'ok' || successRoute === undefined) return outcome;
  const route = redirect?.route ?? NO_REDIRECT;
  if (route === successRoute) return outcome;
  return {
    type: 'refused',
    message: redirect === undefined ? `it did not redirect to ${successRoute}` : `it redirected to ${route}`,
  };
}

function readRedirect({ redirect }: Visit): Redirect | undefined {
  if (redirect === undefined) return undefined;
  // The base only lets a relative location be parsed.
  const url = URL.parse(redirect.location, 'http://localhost');
  if (url === null) return undefined;
  const parameterNames = [...new Set(url.searchParams.keys())].map(toRoute).sort().join('&');
  const query = parameterNames === '' ? '' : `?${parameterNames}`;
  return { route: toRoute(url.pathname) + query, isAfterWrite: redirect.isAfterWrite };
}

function createOutcome(type: 'refused' | 'failed', text: string): RequestOutcome {
  const oneLine = text.replaceAll(/\s+/g, ' ');
  return { type, message: hidePasswords(oneLine).slice(0, MESSAGE_LENGTH_MAX).trim() };
}

const isErrorStatus = (status: number | undefined): boolean => status !== undefined && status >= 400;
const isClientError = (status: number | undefined): boolean =>
  status !== undefined && status >= 400 && status < 500;

/** Reads a field of any value that the user's code has produced, even of `null`. */
function readField(value: unknown, field: string): unknown {
  return (Object(value) as Record<string, unknown>)[field];
}

function findStatus(value: unknown): number | undefined {
  const status = readField(value, 'status');
  return typeof status === 'number' ? status : undefined;
}

/** Returns the body of an HTTP response that has it as a string. In a response of `fetch`, `text` is a method. */
function findBodyText(result: unknown): string | undefined {
  const text = readField(result, 'text');
  return typeof text === 'string' ? text : undefined;
}

/** Returns the first message of a body such as `{ errors: [{ message }] }`. GraphQL sends that with status 200. */
function findGraphqlError(body: unknown): string | undefined {
  const errors = readField(body, 'errors');
  const message = Array.isArray(errors) ? readField(errors[0], 'message') : undefined;
  if (typeof message !== 'string') return undefined;
  const fields = Object.keys(body ?? {});
  return fields.every((field) => GRAPHQL_FIELDS.includes(field)) ? message : undefined;
}

/**
 * Whether the value is a whole response, as `fetch`, axios and `user(name).request` return it. A `status` is not enough
 * to tell, because a parsed body may have a field of that name.
 */
function isHttpResponse(value: unknown): boolean {
  return ['headers', 'text'].some((field) => field in Object(value));
}
