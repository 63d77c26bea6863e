/**
 * Intercepts the requests that reach an application in this process through `node:http`, `node:https`, or the `inject`
 * of Fastify or hapi. A request from a test is held back, so that the harness can record it. Copies, nested requests
 * and anything else during a race pass at once, and so does a request that another hook has already seen.
 */
import { channel } from 'node:diagnostics_channel';
import http, { type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import https from 'node:https';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { isRacing } from '../shared-files.ts';
import { runInContext } from './context.ts';
import { passedRequests } from './copies.ts';
import type { NestedRequests } from './nested-requests.ts';
import type { Originals } from './originals.ts';
import { Tap } from './tap.ts';

/** Fastify publishes each new instance here. Node drops a diagnostics channel unless a variable refers to it. */
const FASTIFY_CHANNEL = channel('fastify.initialization');

interface Fastify {
  addHook(
    name: 'onRequest',
    hook: (request: { raw: IncomingMessage }, reply: { raw: ServerResponse }, done: () => void) => void,
  ): unknown;
  /** Fastify's entry point for a request. */
  readonly routing: RequestListener;
}

export class Servers {
  readonly #directory: string;
  readonly #originals: Originals;
  readonly #nestedRequests: NestedRequests;

  constructor(directory: string, originals: Originals, nestedRequests: NestedRequests) {
    this.#directory = directory;
    this.#originals = originals;
    this.#nestedRequests = nestedRequests;
  }

  /** Call it once. */
  installHooks(): void {
    this.#hookNodeServers();
    this.#hookFastify();
    this.#nestedRequests.watchClients();
  }

  /** Intercepts a made-up request that is about to be passed to `handle` without a server, as by hapi's `inject`. */
  interceptInjected(incoming: IncomingMessage, outgoing: ServerResponse, handle: RequestListener): void {
    if (this.#originals.isCalledByApplication) passedRequests.add(incoming);
    this.#intercept(incoming, outgoing, () => handle(incoming, outgoing), handle);
  }

  /** Patches `emit`, because Node's diagnostics channel for servers can watch a request, but cannot make it wait. */
  #hookNodeServers(): void {
    for (const { Server } of [http, https])
      wrapMethod<http.Server>(Server.prototype, 'emit', (server, [event, ...args], emit) => {
        if (event !== 'request') return emit();
        const [incoming, outgoing] = args as Parameters<RequestListener>;
        this.#intercept(incoming, outgoing, emit, (...copy) => server.emit('request', ...copy));
        return true;
      });
  }

  /** Fastify's `inject` uses no server, so each new instance gets an `onRequest` hook, ahead of the application's. */
  #hookFastify(): void {
    FASTIFY_CHANNEL.subscribe((message) => {
      const { fastify } = message as { fastify: Fastify };
      fastify.addHook('onRequest', ({ raw }, reply, done) => {
        // If a route has called `inject` itself, this hook still runs in that route's context.
        this.#nestedRequests.noteSent(raw.method, raw.url);
        this.#intercept(raw, reply.raw, done, fastify.routing);
      });
    });
  }

  /**
   * @param proceed passes this request on to the application
   * @param handleCopy passes another request to the same application
   */
  #intercept(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    proceed: () => unknown,
    handleCopy: RequestListener,
  ): void {
    const { method = 'GET', url = '/' } = incoming;
    // Fastify's `rewriteUrl` changes `url`, and keeps what the client has sent in `originalUrl`.
    const { originalUrl: path = url } = incoming as { originalUrl?: string };
    const isNested = this.#nestedRequests.takeArrival(method, url);
    const mustPass = isNested || passedRequests.has(incoming);
    const isFromTest = !mustPass && !isRacing(this.#directory);
    passedRequests.add(incoming);
    if (!isFromTest) return void proceed();
    const tap = new Tap(incoming, outgoing);
    const recording = this.#originals.record({
      head: { method, path, headers: readHeaders(incoming) },
      handleCopy,
      start(context) {
        if (context === undefined) proceed();
        else runInContext(incoming, context, proceed);
      },
      exchange: tap.exchange,
    });
    void recording.then(() => tap.release());
  }
}

/** Leaves out HTTP/2's pseudo-headers, such as `:path`. `inject` allows numbers, which become strings. */
function readHeaders({ headers }: IncomingMessage): Record<string, string> {
  const entries = Object.entries(headers).filter(([name]) => !name.startsWith(':'));
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}
