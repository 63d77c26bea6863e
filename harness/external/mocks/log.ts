/**
 * The log of an `httpMock`: each writing call is an inserted row. An undo makes the mock forget the calls, so that
 * invariants do not see them. What the user's handler remembers is out of its reach.
 */
import { HarnessError, messageOf } from '../../base/errors.ts';
import { type JsonObject, canonical, defined } from '../../base/json.ts';
import { asPromise, oneAtATime } from '../../base/settle.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import { HttpClient } from '../http/client.ts';
import type { Change, ServiceLog } from '../../databases/change.ts';
import { toRoute } from '../../databases/route.ts';
import { RECEIVED_PATH, type ReceivedRequest } from '../../databases/http/received.ts';

const TIMEOUT_MS = 60_000;
const READING_METHODS = ['GET', 'HEAD', 'OPTIONS'];
const IDEMPOTENT_METHODS = ['PUT', 'DELETE'];
const IDEMPOTENCY_HEADERS = ['idempotency-key', 'x-idempotency-key', 'paypal-request-id'];

interface LoggedCall {
  readonly change?: Change;
  /** The route and the idempotency key. */
  readonly identity?: string | undefined;
  /** The method, path, query and body of a PUT or DELETE. Calls with equal content count as one change. */
  readonly content?: string | undefined;
}

export function findIdempotencyKey(headers: ReceivedRequest['headers']): string | undefined {
  return IDEMPOTENCY_HEADERS.map((header) => headers[header]).find(Boolean);
}

export function openMockLog({ name, address }: DatabaseAddress): Promise<ServiceLog> {
  const client = new HttpClient();
  const serially = oneAtATime();
  /**
   * One entry for each call that the mock has received, so that positions match. Reads and retries have no `change`.
   */
  const loggedCalls: LoggedCall[] = [];
  /** The identities seen so far. A real provider carries out only the first call with an idempotency key. */
  const identities = new Set<string | undefined>();

  async function send(method: string, position: number, body = ''): Promise<ReceivedRequest[]> {
    try {
      const { request } = client.to(() => ({ address, dial: address }), performance.now() + TIMEOUT_MS);
      return JSON.parse(
        (await request('', `${RECEIVED_PATH}${position}`, { method, body })).text,
      ) as ReceivedRequest[];
    } catch (error) {
      throw new HarnessError(`${name}: could not log the mock's calls: ${messageOf(error)}`, {
        cause: error,
      });
    }
  }

  function add({ method, path, query, headers, body, repeated }: ReceivedRequest): void {
    const idempotencyKey = findIdempotencyKey(headers);
    const call = {
      path,
      query: { ...query, ...repeated?.query },
      body: repeated?.body === undefined ? body : { ...(body as JsonObject), ...repeated.body },
    };
    const after = { ...call, ...defined({ idempotencyKey }) };
    const table = `${method} ${toRoute(path)}`;
    const identity = idempotencyKey === undefined ? undefined : `${table} ${idempotencyKey}`;
    if (READING_METHODS.includes(method) || identities.has(identity)) {
      loggedCalls.push({});
      return;
    }
    if (identity !== undefined) identities.add(identity);
    const content = IDEMPOTENT_METHODS.includes(method) ? canonical([method, call]) : undefined;
    loggedCalls.push({
      identity,
      content,
      change: { kind: 'call', service: name, table, key: [], before: null, after },
    });
  }

  const mark = (): Promise<number> =>
    serially(async () => {
      for (const request of await send('GET', loggedCalls.length)) add(request);
      return loggedCalls.length;
    });

  return Promise.resolve({
    mark,
    read: (since) => mark().then((end) => listChanges(loggedCalls.slice(since, end))),
    undo: (to) =>
      serially(async () => {
        await send('DELETE', to);
        for (const { identity } of loggedCalls.splice(to)) identities.delete(identity);
      }),
    async prepareRedo(since) {
      const calls = await serially(() => send('GET', since));
      return async () => {
        await serially(() => send('POST', since, JSON.stringify(calls)));
      };
    },
    close: () => asPromise(() => client.close()),
  });
}

/** Merges repeated PUTs and DELETEs, but only within this range: another call may have reversed an earlier one. */
function listChanges(loggedCalls: readonly LoggedCall[]): Change[] {
  const repetitions = Map.groupBy(loggedCalls, (logged) => logged.content ?? logged);
  return [...repetitions.values()].flatMap(([{ change }]) => change ?? []);
}
