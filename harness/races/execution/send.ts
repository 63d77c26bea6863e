/** Calls the target's code: `requests` once for each cluster, and then the requests that it returns. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { atFunction, describeThrown, describeValue, isProgrammingError } from '../../base/mistake.ts';
import { hidePasswords } from '../../base/passwords.ts';
import { within } from '../../base/settle.ts';
import type { Access, SystemAccess } from '../../cluster/access.ts';
import { forwardToInstance } from '../../external/app/instance-client.ts';
import { CONTROL_PORT } from '../../external/app/instance-protocol.ts';
import { toRoute } from '../../databases/route.ts';
import type { Call } from '../../external/clients/client.ts';
import { type Visit, duringVisit } from '../../external/visit.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import type { Operation } from '../../history/operation.ts';
import { Refusal } from '../../node/program.ts';
import type { RaceRequest, Requests, RequestsContext } from '../../external/app/requests.ts';

const MESSAGE_MAX = 200;

/** What has succeeded, as invariants get it. */
export type Success = Pick<Operation, 'f' | 'key' | 'value'>;

export interface Redirect {
  /** Without ids and the values of its query: `/orders/:id?error`. */
  readonly route: string;
  readonly isAfterWrite: boolean;
}

export interface Response {
  readonly outcome: RequestOutcome;
  /** The operations of `start` that the request has called, or else the request itself. */
  readonly successes: readonly Success[];
  /** What it has returned, as JSON. */
  readonly result?: string;
  /** Present if it has succeeded after a redirect. */
  readonly redirect?: Redirect | undefined;
  /** Whether the instance has not responded. It may have crashed, or still be at work. */
  readonly isLost: boolean;
  /** Present if the request's own code is wrong. */
  readonly bug?: unknown;
}

const calls = new AsyncLocalStorage<{ readonly access: Access; readonly successes: Success[] }>();

const operations = new Proxy<RequestsContext['operations']>(
  {},
  { get: (_, f) => (typeof f === 'string' && f !== 'then' ? perform.bind(undefined, f) : undefined) },
);

async function perform(f: string, call: { key?: string; value?: Json } = {}): Promise<unknown> {
  const { access, successes } = calls.getStore() ?? {};
  const { key = '', value = null, ...rest } = Object(call) as typeof call;
  if (access === undefined || !(CONTROL_PORT in access.reach))
    throw new TypeError(`operations.${f}: the application has no start function; use user(name)`);
  if (typeof call !== 'object' || Object.keys(rest).length > 0)
    throw new TypeError(`operations.${f}: expected { key, value }, got ${describeValue(call)}`);
  const result = await forwardToInstance([f], [])[f]?.({ ...access, key, value } as Call);
  successes?.push({ f, key, value: (result as Json | undefined) ?? value });
  return result;
}

/** Makes the starting state. Rejects with a UsageError if the target's function fails. */
export async function prepareRequests(
  prepare: Requests,
  system: SystemAccess,
  timeoutMs: number,
): Promise<{ requests: Readonly<Record<string, RaceRequest>>; successes: Success[] }> {
  const access = system.access(system.entries[0], timeoutMs);
  const successes: Success[] = [];
  const call = (): unknown => duringVisit({ access, harmless: 0 }, () => prepare({ ...access, operations }));
  let requests: unknown;
  try {
    requests = await within(timeoutMs, calls.run({ access, successes }, call));
  } catch (error) {
    throw new UsageError(`requests failed: ${hidePasswords(describeThrown(error, prepare))}`, {
      cause: error,
    });
  }
  const entries =
    typeof requests === 'object' && !Array.isArray(requests) ? Object.entries({ ...requests }) : [];
  const expected = "a function for each request, such as { pay: () => ann.post('/pay') }";
  if (entries.length === 0)
    throw new UsageError(
      `requests: expected ${expected}, got ${describeValue(requests)}${atFunction(prepare)}`,
    );
  for (const [name, request] of entries) {
    if (typeof request === 'function') continue;
    // A request that was sent by mistake may still reject.
    for (const [, sent] of entries) Promise.resolve(sent).catch(() => undefined);
    throw new UsageError(`requests: "${name}" is not a function; return ${expected}${atFunction(prepare)}`);
  }
  return { requests: requests as Record<string, RaceRequest>, successes };
}

/** Never rejects. Each request begins with the cookies of the starting state, whatever others have done to theirs. */
export async function send(name: string, request: RaceRequest, access: Access): Promise<Response> {
  const successes: Success[] = [];
  const visit: Visit = { access, harmless: 0, jars: new Map() };
  const call = (): unknown => duringVisit(visit, () => request(access));
  try {
    const result = await within(access.timeoutMs, calls.run({ access, successes }, call));
    const status = findStatus(result);
    if ((status ?? 0) >= 400 && isResponse(result)) {
      const text = typeof result.text === 'string' ? `: ${result.text}` : '';
      return toResponse(
        isClientError(status) ? 'refused' : 'failed',
        `status ${status}${text}`,
        successes,
        false,
      );
    }
    const complaint = findGraphqlError(result);
    if (complaint !== undefined) return toResponse('refused', complaint, successes, false);
    if (successes.length === 0) successes.push({ f: name, value: (result ?? null) as Json });
    // The headers of a whole response differ each time.
    const body = isResponse(result) && typeof result.text === 'string' ? [status, result.text] : result;
    const json = attempt(() => JSON.stringify(body ?? null)) ?? '';
    return { outcome: { type: 'ok' }, result: json, redirect: readRedirect(visit), successes, isLost: false };
  } catch (error) {
    const status = findStatus(error) ?? findStatus((error as { response?: unknown } | null)?.response);
    const isRefused = error instanceof Refusal || isClientError(status);
    const isLost = !isRefused && status === undefined;
    // `fetch` reports a network error as a TypeError with a cause.
    const bug = isProgrammingError(error) && (error as Error).cause === undefined ? error : undefined;
    return { ...toResponse(isRefused ? 'refused' : 'failed', messageOf(error), successes, isLost), bug };
  }
}

function readRedirect({ redirect }: Visit): Redirect | undefined {
  const url = redirect && URL.parse(redirect.location, 'http://localhost');
  if (!url) return undefined;
  const names = [...new Set(url.searchParams.keys())].map(toRoute).sort().join('&');
  return { route: toRoute(url.pathname) + (names && `?${names}`), isAfterWrite: redirect.isAfterWrite };
}

function toResponse(
  type: 'refused' | 'failed',
  text: string,
  successes: Success[],
  isLost: boolean,
): Response {
  const message = hidePasswords(text.replaceAll(/\s+/g, ' ')).slice(0, MESSAGE_MAX).trim();
  return { outcome: { type, message }, successes, isLost };
}

const isClientError = (status = 0): boolean => status >= 400 && status < 500;

function findStatus(value: unknown): number | undefined {
  const { status } = Object(value) as { status?: unknown };
  return typeof status === 'number' ? status : undefined;
}

/** GraphQL responds to a failure with 200. */
function findGraphqlError(body: unknown): string | undefined {
  const { errors, data: _data, extensions: _extensions, ...rest } = Object(body) as Record<string, unknown>;
  const { message } = Object(Array.isArray(errors) && errors[0]) as { message?: unknown };
  return typeof message === 'string' && Object.keys(rest).length === 0 ? message : undefined;
}

/** As `fetch`, axios and a user's `request` return it. A body may have a `status` of its own. */
function isResponse(value: unknown): value is { readonly text?: unknown } {
  return ['headers', 'text'].some((field) => field in Object(value));
}
