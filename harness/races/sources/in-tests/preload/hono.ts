/**
 * Lets the preload script see the requests of Hono's `app.request` and `testClient`, which call `app.fetch` directly.
 *
 * `fetch` is a field of each application, so there is no prototype to patch, and no single module either, because Hono
 * may be loaded by Node, Jest, Vite or a bundle. But its constructor always ends in `Object.assign(this, options)`, so
 * `Object.assign` is patched to spot new applications.
 */
import { AsyncResource } from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import { types } from 'node:util';
import vm from 'node:vm';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import type { PreloadSettings } from '../protocol.ts';
import { type OriginalContext, requestContexts } from './context.ts';
import { type Respond, readExchange, serveCopy } from './fetch-messages.ts';
import type { Originals } from './originals.ts';

/** An object with all of these own fields is taken for a Hono application. */
const HONO_FIELDS = ['_basePath', 'routes', 'fetch'];

interface Hono {
  fetch: (request: Request, ...bindingsAndContext: unknown[]) => Response | Promise<Response>;
}

const wrappedApplications = new WeakSet<object>();

export function watchHono(originals: Originals, { lateMsMax }: PreloadSettings): void {
  function patchAssign(objectClass: ObjectConstructor): void {
    objectClass.assign = new Proxy(objectClass.assign, {
      apply(assign, _, args) {
        const target = Reflect.apply(assign, undefined, args) as object;
        if (isHono(target)) wrapFetch(target, originals, lateMsMax);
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
function wrapFetch(app: Hono, originals: Originals, bodyTimeoutMs: number): void {
  if (wrappedApplications.has(app)) return;
  wrappedApplications.add(app);
  const { fetch } = app;
  app.fetch = (request, ...args) => {
    // @hono/node-server passes Node's response as the binding `outgoing`. servers.ts has seen such a request already.
    const [bindings] = args;
    const isFromServer = 'outgoing' in Object(bindings);
    const isFromTest = !isFromServer && !originals.isCalledByApplication;
    // A request whose body has been read cannot be cloned for the recording.
    if (!isFromTest || request.bodyUsed) return fetch(request, ...args);
    return recordAndRespond(request, async (sent) => fetch(sent, ...args), originals, bodyTimeoutMs);
  };
}

/** Holds the request back until the harness asks for it, and the response until the harness has recorded both. */
async function recordAndRespond(
  request: Request,
  respond: Respond,
  originals: Originals,
  bodyTimeoutMs: number,
): Promise<Response> {
  const url = new URL(request.url);
  const requestClone = request.clone();
  let resolveResponse: (response: Promise<Response>) => void;
  const response = new Promise<Response>((resolve) => (resolveResponse = resolve));
  // The harness's call triggers the start, but `bind` makes it run in the test's asynchronous context. The test may
  // have put something for the application, such as a user, into an AsyncLocalStorage.
  const start = AsyncResource.bind((context: OriginalContext | undefined) =>
    resolveResponse(context ? requestContexts.run(context, respond, request) : respond(request)),
  );
  const headers = { host: url.host, ...Object.fromEntries(request.headers) };
  await originals.record({
    head: { method: request.method, path: url.pathname + url.search, headers },
    handleCopy(incoming, outgoing) {
      // A copy's Host header normally carries the host of its URL. But a Host header that the test has set may differ.
      const host = request.headers.has('host') ? url.host : incoming.headers.host;
      serveCopy(`${url.protocol}//${host}`, incoming, outgoing, respond).catch((error: unknown) => {
        outgoing.writeHead(500).end(`uncaught ${String(error)}`);
      });
    },
    start,
    exchange: readExchange(requestClone, response, bodyTimeoutMs),
  });
  return response;
}
