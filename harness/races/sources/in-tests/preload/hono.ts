/**
 * Hono's `app.request` and `testClient` call `app.fetch`, which needs no server. That method is a field of each
 * application, and Hono may be loaded by Node, Jest, Vite or a bundle. What all those ways share is that its
 * constructor ends with `Object.assign(this, options)`, so applications are found there.
 */
import { AsyncResource } from 'node:async_hooks';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { types } from 'node:util';
import vm from 'node:vm';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { Body, isEventStream } from '../../record/exchange.ts';
import type { Settings } from '../protocol.ts';
import { context } from './context.ts';
import type { Servers } from './servers.ts';
import { type Ending, readResponse } from './tap.ts';

// Tests may fake their timers.
const { clearTimeout, setTimeout } = globalThis;
const FIELDS = ['_basePath', 'routes', 'fetch'];

type Respond = (request: Request) => Promise<Response>;

interface Hono {
  fetch: (request: Request, ...rest: unknown[]) => Response | Promise<Response>;
}

export function watchHono(servers: Servers, { lateMsMax }: Settings): void {
  function watchRealm(objects: ObjectConstructor): void {
    objects.assign = new Proxy(objects.assign, {
      apply(assign, _, args) {
        const target = Reflect.apply(assign, undefined, args) as object;
        if (isHono(target)) watchApplication(target, servers, lateMsMax);
        return target;
      },
    });
  }
  watchRealm(Object);
  // Jest, and Vitest's vm pools, give each test file its own `Object`.
  wrapMethod(vm, 'createContext', (_, _args, create) => {
    const sandbox = create() as vm.Context;
    const objects = vm.runInContext('({}).constructor', sandbox) as ObjectConstructor;
    if (!types.isProxy(objects.assign)) watchRealm(objects);
    return sandbox;
  });
  syncBuiltinESMExports();
}

const watched = new WeakSet<object>();

function isHono(target: object): target is Hono {
  return !types.isProxy(target) && FIELDS.every((name) => Object.hasOwn(target, name));
}

function watchApplication(app: Hono, servers: Servers, waitMs: number): void {
  if (watched.has(app)) return;
  watched.add(app);
  const { fetch } = app;
  app.fetch = (request, ...rest) => {
    // @hono/node-server passes Node's request as a binding. The server has seen that request already.
    const isOfServer = 'outgoing' in Object(rest[0]);
    const isOfTest = !isOfServer && !servers.isInternal;
    if (!isOfTest || request.bodyUsed) return fetch(request, ...rest);
    return respondInTurn(request, async (sent) => fetch(sent, ...rest), servers, waitMs);
  };
}

async function respondInTurn(
  request: Request,
  respond: Respond,
  servers: Servers,
  waitMs: number,
): Promise<Response> {
  const url = new URL(request.url);
  const sent = request.clone();
  let start!: (work: () => Promise<Response>) => void;
  // The test may have put something for the application into an AsyncLocalStorage.
  const responded = new Promise<Response>(
    (resolve) => (start = AsyncResource.bind((work) => resolve(work()))),
  );
  const headers = { host: url.host, ...Object.fromEntries(request.headers) };
  await servers.admit({
    head: { method: request.method, path: url.pathname + url.search, headers },
    handle(incoming, outgoing) {
      // The test's own Host header need not be the host of its URL.
      const host = request.headers.has('host') ? url.host : incoming.headers.host;
      serveCopy(`${url.protocol}//${host}`, incoming, outgoing, respond).catch((error: unknown) => {
        outgoing.writeHead(500).end(`uncaught ${String(error)}`);
      });
    },
    start: (store) => start(() => (store ? context.run(store, respond, request) : respond(request))),
    ended: readEnding(sent, responded, waitMs),
  });
  return responded;
}

async function readEnding(sent: Request, responded: Promise<Response>, waitMs: number): Promise<Ending> {
  const unfinished = { body: Buffer.alloc(0) };
  // The test gets the error itself.
  const response = await responded.catch(() => new Response(null, { status: 500 }));
  if (response.bodyUsed || isEventStream(response.headers.get('content-type'))) return unfinished;
  const [body, received] = await Promise.all([sent, response.clone()].map((part) => readBody(part, waitMs)));
  if (body === undefined || received === undefined || body.isTooLarge) return unfinished;
  return { body: body.bytes, response: readResponse(response.status, listHeaders(response), received.bytes) };
}

/** Undefined for a stream that does not end, perhaps because it waits for the test. */
async function readBody({ body }: Request | Response, waitMs: number): Promise<Body | undefined> {
  const chunks = new Body();
  if (body === null) return chunks;
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), waitMs);
  const reader = body.getReader();
  late.signal.addEventListener('abort', () => void reader.cancel().catch(() => undefined));
  try {
    while (!chunks.isTooLarge) {
      const { done, value } = await reader.read();
      if (done) break;
      chunks.add(value);
    }
    return late.signal.aborted ? undefined : chunks;
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    late.abort();
  }
}

async function serveCopy(
  origin: string,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  respond: Respond,
): Promise<void> {
  const { method = 'GET', url = '/' } = incoming;
  const headers = incoming.headers as Record<string, string>;
  const body = await buffer(incoming);
  const response = await respond(
    new Request(origin + url, { method, headers, body: body.length > 0 ? body : null }),
  );
  const bytes = Buffer.from(await response.arrayBuffer());
  outgoing.writeHead(response.status, listHeaders(response)).end(bytes);
}

function listHeaders({ headers }: Response): OutgoingHttpHeaders {
  const cookies = headers.getSetCookie();
  return { ...Object.fromEntries(headers), ...(cookies.length > 0 ? { 'set-cookie': cookies } : {}) };
}
