/**
 * Calls the user's code in a search for races. A target has a function such as this:
 *
 *     async requests({ user }) {
 *       const ann = user('ann');
 *       await ann.post('/orders');
 *       return { pay: () => ann.post('/pay'), cancel: () => ann.post('/cancel') };
 *     }
 *
 * `prepareRequests` calls that function once for each cluster, and `send` calls one of the returned functions. Both
 * run the user's code in a context that directs the HTTP requests of `user(name)` to one instance.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { UsageError } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { atFunction, describeThrown, describeValue } from '../../base/mistake.ts';
import { within } from '../../base/settle.ts';
import type { Access, SystemAccess } from '../../cluster/access.ts';
import { forwardToInstance } from '../../external/app/instance-client.ts';
import { CONTROL_PORT } from '../../external/app/instance-protocol.ts';
import type { Call } from '../../external/clients/client.ts';
import { type Visit, duringVisit } from '../../external/visit.ts';
import type { RaceRequest, Requests, RequestsContext } from '../../external/app/requests.ts';
import { type Response, type Success, classifyError, classifyResult } from './response.ts';

/** The running call of the user's code: the instance that it is meant for, and the operations that have succeeded. */
const currentCall = new AsyncLocalStorage<{ readonly access: Access; readonly successes: Success[] }>();

/**
 * The `operations` that the user's code gets. `operations.buy(…)` runs the function `buy` that the application's
 * `start` has returned inside an instance. Only the instance knows those names, so any name is accepted here, except
 * for `then`, which would make the object look like a promise.
 */
const operations = new Proxy<RequestsContext['operations']>(
  {},
  {
    get: (_, name) =>
      typeof name === 'string' && name !== 'then' ? performOperation.bind(undefined, name) : undefined,
  },
);

async function performOperation(
  name: string,
  argument: { key?: string; value?: Json } = {},
): Promise<unknown> {
  const { access, successes } = currentCall.getStore() ?? {};
  // The user may pass anything. `Object` makes it safe to destructure.
  const { key = '', value = null, ...unknownFields } = Object(argument) as typeof argument;
  if (access === undefined || !(CONTROL_PORT in access.reach))
    throw new TypeError(`operations.${name}: the application has no start function; use user(name)`);
  if (typeof argument !== 'object' || Object.keys(unknownFields).length > 0)
    throw new TypeError(`operations.${name}: expected { key, value }, got ${describeValue(argument)}`);
  const runInInstance = forwardToInstance([name], [])[name];
  const result = await runInInstance?.({ ...access, key, value } as Call);
  successes?.push({ f: name, key, value: (result as Json | undefined) ?? value });
  return result;
}

/**
 * Calls the target's `requests` function on the first instance. Returns the requests by name, and the operations that
 * have succeeded during the setup. Rejects with a UsageError if the function fails or returns something else.
 */
export async function prepareRequests(
  setUp: Requests,
  system: SystemAccess,
  timeoutMs: number,
): Promise<{ requests: Readonly<Record<string, RaceRequest>>; successes: Success[] }> {
  const access = system.access(system.entries[0], timeoutMs);
  const successes: Success[] = [];
  const call = (): unknown => duringVisit({ access, harmless: 0 }, () => setUp({ ...access, operations }));
  let requests: unknown;
  try {
    requests = await within(timeoutMs, currentCall.run({ access, successes }, call));
  } catch (error) {
    throw new UsageError(`requests failed: ${describeThrown(error, setUp)}`, { cause: error });
  }
  assertRequests(requests, setUp);
  return { requests, successes };
}

function assertRequests(returned: unknown, setUp: Requests): asserts returned is Record<string, RaceRequest> {
  const isObject = typeof returned === 'object' && !Array.isArray(returned);
  const entries = isObject ? Object.entries({ ...returned }) : [];
  const expected = "a function for each request, such as { pay: () => ann.post('/pay') }";
  if (entries.length === 0)
    throw new UsageError(
      `requests: expected ${expected}, got ${describeValue(returned)}${atFunction(setUp)}`,
    );
  for (const [name, request] of entries) {
    if (typeof request === 'function') continue;
    // With `pay: ann.post('/pay')`, the request is already under way. Its rejection must not crash this process.
    for (const [, value] of entries) Promise.resolve(value).catch(() => undefined);
    throw new UsageError(`requests: "${name}" is not a function; return ${expected}${atFunction(setUp)}`);
  }
}

/** Runs one request against the instance of `access`. Never rejects: an error becomes the response's outcome. */
export async function send(name: string, request: RaceRequest, access: Access): Promise<Response> {
  const successes: Success[] = [];
  // With `jars`, the request works on copies of the users' cookies, so a logout does not affect later requests.
  const visit: Visit = { access, harmless: 0, jars: new Map() };
  const call = (): unknown => duringVisit(visit, () => request(access));
  try {
    const result = await within(access.timeoutMs, currentCall.run({ access, successes }, call));
    return classifyResult(result, { name, successes, visit });
  } catch (error) {
    return classifyError(error, successes);
  }
}
