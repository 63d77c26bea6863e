/**
 * `httpMock`: a function of the user's as a service, such as a payment provider. It runs in a process of its own, so
 * whatever it remembers begins anew with each run. It is a bystander and not a node: a kill would erase that memory,
 * and a correct retry would then look like a second charge. Only the proxy in front of it injects faults.
 */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer, json as readJson } from 'node:stream/consumers';
import { attempt, tryParseJson } from '../../base/attempt.ts';
import { decodeBody } from '../../base/content-coding.ts';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { describeValue } from '../../base/mistake.ts';
import { UNCAUGHT } from '../../history/external/background.ts';
import { RECEIVED_PATH, type ReceivedRequest } from '../../databases/http/received.ts';
import type { System } from '../system.ts';
import { describeUncaught } from '../uncaught.ts';
import { INSTANCE_PORT, formatEvent } from './instance-protocol.ts';

/** The body goes out whole, whatever the handler's response says about it. */
const FRAMING_HEADERS = ['content-length', 'transfer-encoding'];

type Handler = (request: Request) => Response | Promise<Response>;

/**
 * Defines an HTTP service for an application's `uses`, whose responses come from your function. Invariants can read
 * what it has received, and the `statements` faults delay its requests and lose its responses. An error in the function
 * fails the run.
 * @example
 * const payments = httpMock(() => Response.json({ id: 'ch_1', paid: true }));
 * const system = app({ uses: { payments }, image: 'shop', env: ({ payments }) => ({ PAY_URL: payments.url }) });
 */
export function httpMock(handler: Handler): System<typeof INSTANCE_PORT> {
  if (typeof handler !== 'function')
    throw new UsageError('httpMock: expected a function from a Request to a Response');
  return {
    kind: 'service',
    command: 'node',
    image: { debian: [] },
    ports: [INSTANCE_PORT],
    protocol: 'http',
    async main({ host, port }, process) {
      const received: ReceivedRequest[] = [];
      const server = process.getBuiltinModule('node:http').createServer((request, response) => {
        respond(request, response, handler, received).catch((error: unknown) => {
          process.stdout.write(formatEvent(UNCAUGHT, describeUncaught(error)));
          response.writeHead(500).end();
        });
      });
      // Never close an idle connection. A request that is sent at that moment would fail without an injected fault.
      server.keepAliveTimeout = 0;
      await once(server.listen(port, host), 'listening');
    },
  };
}

async function respond(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  handler: Handler,
  received: ReceivedRequest[],
): Promise<void> {
  const { method = 'GET', url: target = '/' } = incoming;
  if (target.startsWith(RECEIVED_PATH)) {
    const position = Number(target.slice(RECEIVED_PATH.length));
    if (method === 'POST')
      for (const call of (await readJson(incoming)) as ReceivedRequest[]) received.push(call);
    outgoing.end(JSON.stringify(method === 'DELETE' ? received.splice(position) : received.slice(position)));
    return;
  }
  const bytes = await buffer(incoming).catch(() => undefined);
  // A fault has cut the request off.
  if (bytes === undefined) return;
  const url = new URL(
    target.startsWith('/') ? `http://${incoming.headers.host ?? 'localhost'}${target}` : target,
  );
  const headers = Object.fromEntries(
    Object.entries(incoming.headersDistinct).map(([name, values = []]) => [name, values.join(', ')]),
  );
  const text = String(attempt(() => decodeBody(bytes, headers['content-encoding'])) ?? bytes);
  received.push({ method, path: url.pathname, headers, ...parseContent(url, text, headers) });
  const hasBody = bytes.length > 0 && method !== 'GET' && method !== 'HEAD';
  const response: unknown = await handler(
    new Request(url, { method, headers, ...(hasBody && { body: bytes }) }),
  );
  if (!(response instanceof Response))
    throw new TypeError(`the handler of httpMock returned ${describeValue(response)}; return a Response`);
  const body = Buffer.from(await response.arrayBuffer());
  for (const [name, value] of response.headers)
    if (!FRAMING_HEADERS.includes(name)) outgoing.appendHeader(name, value);
  // A response of `fetch` still has the header, although its body is decoded.
  if (attempt(() => decodeBody(body, response.headers.get('content-encoding'))) === undefined)
    outgoing.removeHeader('content-encoding');
  outgoing.statusCode = response.status;
  outgoing.end(body);
}

function parseContent(
  { searchParams }: URL,
  text: string,
  headers: ReceivedRequest['headers'],
): Pick<ReceivedRequest, 'query' | 'body' | 'repeated'> {
  const json = text === '' ? null : tryParseJson(text);
  const isForm = headers['content-type']?.startsWith('application/x-www-form-urlencoded') === true;
  const form = isForm && json === undefined ? new URLSearchParams(text) : undefined;
  const repeated = defined({ query: findRepeated(searchParams), body: form && findRepeated(form) });
  return {
    query: Object.fromEntries(searchParams),
    body: form === undefined ? (json === undefined ? text : json) : Object.fromEntries(form),
    ...(Object.keys(repeated).length > 0 && { repeated }),
  };
}

function findRepeated(fields: URLSearchParams): Record<string, string[]> | undefined {
  const repeated = [...Map.groupBy(fields, ([name]) => name)]
    .filter(([, own]) => own.length > 1)
    .map(([name, own]) => [name, own.map(([, value]) => value)] as const);
  return repeated.length === 0 ? undefined : Object.fromEntries(repeated);
}
