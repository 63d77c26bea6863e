/**
 * Intercepts the requests that the user's tests send to an application in this process, so that the harness can record
 * them one at a time (../run.ts). Each such *original* request goes through these steps:
 *
 * 1. A hook holds the request back, and announces it to the harness.
 * 2. When it is the request's *turn*, the harness calls `serve`. The application gets the request unchanged.
 * 3. The response is withheld (tap.ts) until the harness has read what the request has changed in the databases.
 *
 * Other requests pass at once: *copies*, which the harness sends for races (copies.ts), and *nested* requests, which
 * the application sends to itself or to a stub while it serves an original. A nested request must not wait for a turn,
 * because the original that has the turn is waiting for it.
 *
 * This file hooks into `node:http`, `node:https` and Fastify. hapi.ts and hono.ts add their frameworks through it.
 */
import { createHook } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import http, { type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import https from 'node:https';
import { type PreloadSettings, type RequestHead, type ServedRequest, isRacing } from '../protocol.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import {
  type MockedCall,
  type RequestContext,
  findOriginal,
  requestContexts,
  runInContext,
} from './context.ts';
import { type Copies, passedRequests } from './copies.ts';
import { Tap, type TappedExchange } from './tap.ts';

// Saved at load time, because the tests may fake it.
const { queueMicrotask } = globalThis;
// Node drops a diagnostics channel, with its subscribers, unless a variable refers to it.
/** Fastify publishes each new instance here. */
const FASTIFY_CHANNEL = channel('fastify.initialization');
/** `http.request` and `fetch` publish each outgoing request here. */
const CLIENT_CHANNELS = [channel('http.client.request.start'), channel('undici:request:create')];

/** The part of a Fastify instance that this file uses. */
interface Fastify {
  addHook(
    name: 'onRequest',
    hook: (request: { raw: IncomingMessage }, reply: { raw: ServerResponse }, done: () => void) => void,
  ): unknown;
  /** Fastify's entry point for a request. */
  readonly routing: RequestListener;
}

/** An original request that a hook is holding back. */
interface HeldRequest {
  readonly head: RequestHead;
  /** Passes a copy of the request to the same application. */
  readonly handleCopy: RequestListener;
  /** Passes the request itself to the application. The context is undefined if the request is not recorded. */
  readonly start: (context: RequestContext | undefined) => void;
  /** Resolves when the application has responded. */
  readonly exchange: Promise<TappedExchange>;
}

/** Tells the harness about a held request. Resolves when the client may have the response. */
type Announce = (id: number, head: RequestHead) => Promise<void>;

/** Creating an instance installs the hooks, so a process has only one. */
export class Servers {
  readonly #settings: PreloadSettings;
  readonly #copies: Copies;
  readonly #announce: Announce;
  /** For each request that waits for its turn, by its id: the function that serves it. */
  readonly #waitingRequests = new Map<number, () => Promise<ServedRequest>>();
  /** The nested requests that the latest original has sent, and that have not arrived yet, by `toRequestLine`. */
  #nestedRequests: Set<string> | undefined;
  /** The contexts of the originals whose clients have not got their responses yet. */
  readonly #activeContexts = new WeakSet<RequestContext>();
  #lastId = 0;

  constructor(settings: PreloadSettings, copies: Copies, announce: Announce) {
    this.#settings = settings;
    this.#copies = copies;
    this.#announce = announce;
    this.#hookNodeServers();
    this.#hookFastify();
    this.#hookClients();
  }

  /** Gives a waiting request its turn. The harness calls it once for each request that it records. */
  serve(id: number): Promise<ServedRequest> {
    const serve = this.#waitingRequests.get(id) as () => Promise<ServedRequest>;
    this.#waitingRequests.delete(id);
    return serve();
  }

  /** Intercepts a made-up request that is about to be passed to `handle` without a server, as by hapi's `inject`. */
  interceptInjected(incoming: IncomingMessage, outgoing: ServerResponse, handle: RequestListener): void {
    if (this.isCalledByApplication) passedRequests.add(incoming);
    this.#intercept(incoming, outgoing, () => handle(incoming, outgoing), handle);
  }

  /** Whether the running code is the application at work on a request, and not a test. */
  get isCalledByApplication(): boolean {
    const context = requestContexts.getStore();
    // No test runs during a race.
    if (context === undefined) return isRacing(this.#settings.directory);
    // An original's context alone proves nothing, because a test's callback may inherit it along with the response.
    return context.copy !== undefined || this.#activeContexts.has(context);
  }

  /** Announces the request, and starts it in its turn. Resolves when the client may have the response. */
  async serveInTurn(held: HeldRequest): Promise<void> {
    const id = ++this.#lastId;
    const cleanups: (() => unknown)[] = [];
    this.#waitingRequests.set(id, () => this.#record(id, held, cleanups));
    await this.#announce(id, held.head);
    for (const cleanUp of cleanups) cleanUp();
    const wasNeverServed = this.#waitingRequests.delete(id);
    if (wasNeverServed) queueMicrotask(() => held.start(undefined));
  }

  /** Starts the request and observes it. It adds to `cleanups` what must be done when the request's turn is over. */
  async #record(id: number, held: HeldRequest, cleanups: (() => unknown)[]): Promise<ServedRequest> {
    const { head, handleCopy, start, exchange } = held;
    const mockedCalls: MockedCall[] = [];
    const timers: NodeJS.Timeout[] = [];
    const context = { timers, mockedCalls };
    cleanups.push(collectTimers(timers), this.#copies.mockedCalls.watch());
    this.#nestedRequests = new Set();
    this.#activeContexts.add(context);
    // A slow request can lose its turn before it has responded, and then stays active until it does.
    cleanups.push(() => exchange.then(() => this.#activeContexts.delete(context)));
    // In a microtask, an error that the application throws stays uncaught, instead of rejecting the harness's call.
    queueMicrotask(() => start(context));
    const { requestBody, response } = await exchange;
    this.#copies.keepOriginal(id, {
      request: { ...head, body: requestBody },
      handle: handleCopy,
      mockedCalls,
    });
    const lateMs = findLongestDelayMs(timers, this.#settings.lateMsMax);
    return { body: requestBody.toString('base64'), response, lateMs };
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
        // A route may call `inject` itself.
        this.#noteIfNested(raw.method, raw.url);
        this.#intercept(raw, reply.raw, done, fastify.routing);
      });
    });
  }

  /** A request loses its sender's context on the way through a socket, so nested requests are noted as they leave. */
  #hookClients(): void {
    for (const clientChannel of CLIENT_CHANNELS)
      clientChannel.subscribe((message) => {
        const { method, path } = (message as { request: RequestHead }).request;
        this.#noteIfNested(method, path);
      });
  }

  #noteIfNested(method: string | undefined, url: string | undefined): void {
    if (findOriginal()) this.#nestedRequests?.add(toRequestLine(method, url));
  }

  /** @param proceed passes this request on to the application */
  #intercept(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    proceed: () => unknown,
    handleCopy: RequestListener,
  ): void {
    const { method = 'GET', url = '/' } = incoming;
    // Fastify's `rewriteUrl` changes `url`, and keeps what the client has sent in `originalUrl`.
    const { originalUrl: path = url } = incoming as { originalUrl?: string };
    const isNested = this.#nestedRequests?.delete(toRequestLine(method, url)) === true;
    const mustPass = isNested || passedRequests.has(incoming);
    const isOriginal = !mustPass && !isRacing(this.#settings.directory);
    passedRequests.add(incoming);
    if (!isOriginal) return void proceed();
    const tap = new Tap(incoming, outgoing);
    void this.serveInTurn({
      head: { method, path, headers: readHeaders(incoming) },
      handleCopy,
      start(context) {
        if (context === undefined) proceed();
        else runInContext(incoming, context, proceed);
      },
      exchange: tap.exchange,
    }).then(() => tap.release());
  }
}

const toRequestLine = (method: string | undefined, url: string | undefined): string => `${method} ${url}`;

/**
 * Leaves out HTTP/2's pseudo-headers, such as `:path`. Each value becomes a string, because `inject` allows numbers.
 */
function readHeaders({ headers }: IncomingMessage): Record<string, string> {
  const entries = Object.entries(headers).filter(([name]) => !name.startsWith(':'));
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}

/** Adds each new timer of the request whose context has this list to the list. Returns a function that ends that. */
function collectTimers(timers: NodeJS.Timeout[]): () => unknown {
  const hook = createHook({
    init(_id, type, _trigger, timer) {
      if (type === 'Timeout' && findOriginal()?.timers === timers) timers.push(timer as NodeJS.Timeout);
    },
  }).enable();
  return () => hook.disable();
}

/**
 * Returns the longest delay up to `limitMs` among the pending one-time timers, or 0. Such a timer may write after the
 * response. Node has no public API for a timer's state, so this reads private fields of its class `Timeout`.
 */
function findLongestDelayMs(timers: readonly NodeJS.Timeout[], limitMs: number): number {
  // Node's own timers, such as the one that refreshes the `Date` header, are unreferenced.
  const isPending = (timer: NodeJS.Timeout): boolean => timer.hasRef() && !Reflect.get(timer, '_destroyed');
  const timeouts = timers.filter((timer) => isPending(timer) && !Reflect.get(timer, '_repeat'));
  const delaysMs = timeouts.map((timer) => Number(Reflect.get(timer, '_idleTimeout')));
  return Math.max(0, ...delaysMs.filter((delayMs) => delayMs <= limitMs));
}
