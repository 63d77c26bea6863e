/**
 * Lets the preload script see the requests that tests send with Hono's `app.request` and `testClient`. Both call
 * `app.fetch`, which needs no server. This file wraps that function, so that a request waits for its *turn* to be
 * recorded, like a request to a real server (servers.ts). The harness can then send *copies* of it for races.
 *
 * `fetch` is a field of each application, so there is no prototype to patch. Nor is there one module to patch, because
 * Hono may be loaded by Node, Jest, Vite or a bundle. What all those ways share is that Hono's constructor calls
 * `Object.assign(this, options)` after it has set its fields. So `Object.assign` is patched to spot new applications.
 */
import { AsyncResource } from 'node:async_hooks';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { types } from 'node:util';
import vm from 'node:vm';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { BodyCollector, isEventStream } from '../../record/exchange.ts';
import type { PreloadSettings } from '../protocol.ts';
import { requestContexts } from './context.ts';
import type { Servers } from './servers.ts';
import { type TappedExchange, decodeResponse } from './tap.ts';

// Saved at load time, because the tests may fake their timers.
const { clearTimeout, setTimeout } = globalThis;
/** An object with all of these own fields is taken for a Hono application. */
const HONO_FIELDS = ['_basePath', 'routes', 'fetch'];

/** Calls the application's real `fetch`, with the bindings that the test has passed. */
type Respond = (request: Request) => Promise<Response>;

interface Hono {
  fetch: (request: Request, ...bindingsAndContext: unknown[]) => Response | Promise<Response>;
}

const wrappedApplications = new WeakSet<object>();

export function watchHono(servers: Servers, { lateMsMax }: PreloadSettings): void {
  function patchAssign(objectClass: ObjectConstructor): void {
    objectClass.assign = new Proxy(objectClass.assign, {
      apply(assign, _, args) {
        const target = Reflect.apply(assign, undefined, args) as object;
        if (isHono(target)) wrapFetch(target, servers, lateMsMax);
        return target;
      },
    });
  }
  patchAssign(Object);
  // Jest, and Vitest's vm pools, run each test file in a new context, which has its own `Object`.
  wrapMethod(vm, 'createContext', (_, _args, create) => {
    const sandbox = create() as vm.Context;
    const objectClass = vm.runInContext('({}).constructor', sandbox) as ObjectConstructor;
    const isPatched = types.isProxy(objectClass.assign);
    if (!isPatched) patchAssign(objectClass);
    return sandbox;
  });
  // Makes `import { createContext } from 'node:vm'` see the patch.
  syncBuiltinESMExports();
}

/** It runs for every call of `Object.assign`. A proxy is skipped, because looking at it would run the user's traps. */
function isHono(target: object): target is Hono {
  return !types.isProxy(target) && HONO_FIELDS.every((name) => Object.hasOwn(target, name));
}

/** @param bodyTimeoutMs how long to wait for the end of a body, which may be an endless stream */
function wrapFetch(app: Hono, servers: Servers, bodyTimeoutMs: number): void {
  if (wrappedApplications.has(app)) return;
  wrappedApplications.add(app);
  const { fetch } = app;
  app.fetch = (request, ...args) => {
    // @hono/node-server passes Node's response as the binding `outgoing`. servers.ts has seen such a request already.
    const [bindings] = args;
    const isFromServer = 'outgoing' in Object(bindings);
    const isFromTest = !isFromServer && !servers.isCalledByApplication;
    // A request whose body has been read cannot be cloned for the recording.
    if (!isFromTest || request.bodyUsed) return fetch(request, ...args);
    return respondInTurn(request, async (sent) => fetch(sent, ...args), servers, bodyTimeoutMs);
  };
}

/** Holds the request back until its turn, and withholds the response until the harness has recorded the request. */
async function respondInTurn(
  request: Request,
  respond: Respond,
  servers: Servers,
  bodyTimeoutMs: number,
): Promise<Response> {
  const url = new URL(request.url);
  const requestClone = request.clone();
  // The application must start in the test's asynchronous context, although the harness's call triggers the start.
  // The test may have put something for the application, such as a user, into an AsyncLocalStorage.
  let startInTestContext!: (work: () => Promise<Response>) => void;
  const response = new Promise<Response>((resolve) => {
    startInTestContext = AsyncResource.bind((work) => resolve(work()));
  });
  const headers = { host: url.host, ...Object.fromEntries(request.headers) };
  await servers.serveInTurn({
    head: { method: request.method, path: url.pathname + url.search, headers },
    handleCopy(incoming, outgoing) {
      // A copy's Host header normally carries the host of its URL. But a Host header that the test has set may differ.
      const host = request.headers.has('host') ? url.host : incoming.headers.host;
      serveCopy(`${url.protocol}//${host}`, incoming, outgoing, respond).catch((error: unknown) => {
        outgoing.writeHead(500).end(`uncaught ${String(error)}`);
      });
    },
    start: (context) =>
      startInTestContext(() => (context ? requestContexts.run(context, respond, request) : respond(request))),
    exchange: readExchange(requestClone, response, bodyTimeoutMs),
  });
  return response;
}

async function readExchange(
  request: Request,
  pendingResponse: Promise<Response>,
  bodyTimeoutMs: number,
): Promise<TappedExchange> {
  const notResendable = { requestBody: Buffer.alloc(0) };
  // An error is recorded as the status 500. The test still gets the error itself.
  const response = await pendingResponse.catch(() => new Response(null, { status: 500 }));
  if (response.bodyUsed || isEventStream(response.headers.get('content-type'))) return notResendable;
  const messages = [request, response.clone()];
  const [requestBody, responseBody] = await Promise.all(
    messages.map((message) => readBody(message, bodyTimeoutMs)),
  );
  if (requestBody === undefined || responseBody === undefined) return notResendable;
  if (requestBody.isTooLarge) return notResendable;
  return {
    requestBody: requestBody.bytes,
    response: decodeResponse(response.status, toNodeHeaders(response), responseBody.bytes),
  };
}

/** Returns undefined if the stream fails or does not end in time. It may be waiting for the test, which waits too. */
async function readBody({ body }: Request | Response, timeoutMs: number): Promise<BodyCollector | undefined> {
  const chunks = new BodyCollector();
  if (body === null) return chunks;
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), timeoutMs);
  const reader = body.getReader();
  stop.signal.addEventListener('abort', () => void reader.cancel().catch(() => undefined));
  try {
    while (!chunks.isTooLarge) {
      const { done, value } = await reader.read();
      if (done) break;
      chunks.add(value);
    }
    const hasTimedOut = stop.signal.aborted;
    return hasTimedOut ? undefined : chunks;
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}

/** A copy arrives through a `node:http` server (copies.ts), so it is translated to a `Request`, and the result back. */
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
  outgoing.writeHead(response.status, toNodeHeaders(response)).end(bytes);
}

/** `Object.fromEntries` alone would keep only the last of several cookies. */
function toNodeHeaders({ headers }: Response): OutgoingHttpHeaders {
  const cookies = headers.getSetCookie();
  const nodeHeaders: OutgoingHttpHeaders = Object.fromEntries(headers);
  if (cookies.length > 0) nodeHeaders['set-cookie'] = cookies;
  return nodeHeaders;
}
