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

interface Effect {
  readonly change?: Change;
  /** The route and the idempotency key. */
  readonly identity?: string | undefined;
  /** Of a PUT or DELETE: what a repetition has in common with it. */
  readonly content?: string | undefined;
}

export function findIdempotencyKey(headers: ReceivedRequest['headers']): string | undefined {
  return IDEMPOTENCY_HEADERS.map((header) => headers[header]).find(Boolean);
}

export function openMockLog({ name, address }: DatabaseAddress): Promise<ServiceLog> {
  const client = new HttpClient();
  const inTurn = oneAtATime();
  /** One for each call that the mock knows, so that both count alike. Some calls have no effect. */
  const effects: Effect[] = [];
  /** Those of the calls with an idempotency key. A provider carries out only the first, whatever the bodies. */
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
      effects.push({});
      return;
    }
    if (identity !== undefined) identities.add(identity);
    const content = IDEMPOTENT_METHODS.includes(method) ? canonical([method, call]) : undefined;
    effects.push({
      identity,
      content,
      change: { kind: 'call', service: name, table, key: [], before: null, after },
    });
  }

  const mark = (): Promise<number> =>
    inTurn(async () => {
      for (const request of await send('GET', effects.length)) add(request);
      return effects.length;
    });

  return Promise.resolve({
    mark,
    read: (since) => mark().then((end) => listChanges(effects.slice(since, end))),
    undo: (to) =>
      inTurn(async () => {
        await send('DELETE', to);
        for (const { identity } of effects.splice(to)) identities.delete(identity);
      }),
    async prepareRedo(since) {
      const calls = await inTurn(() => send('GET', since));
      return async () => {
        await inTurn(() => send('POST', since, JSON.stringify(calls)));
      };
    },
    close: () => asPromise(() => client.close()),
  });
}

/** A PUT or DELETE from before the position hides no later one, because another call may have reversed it. */
function listChanges(effects: readonly Effect[]): Change[] {
  const alike = Map.groupBy(effects, (effect) => effect.content ?? effect);
  return [...alike.values()].flatMap(([{ change }]) => change ?? []);
}
