/**
 * Finds the requests that the tests send to a server in this process. Each waits for its turn, and then reaches the
 * application as it is. Its client gets the response only when the harness has read what it has changed.
 */
import { createHook } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import http, { type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import https from 'node:https';
import { type Head, type Served, type Settings, isRacing } from '../protocol.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { type Call, type Context, context, findOriginal, runInContext } from './context.ts';
import { type Copies, seen } from './copies.ts';
import { type Ending, Tap } from './tap.ts';

// Tests may fake it.
const { queueMicrotask } = globalThis;
/** Node drops a channel, with its subscribers, unless a variable refers to it. */
const FASTIFY = channel('fastify.initialization');
const CLIENTS = [channel('http.client.request.start'), channel('undici:request:create')];

interface Fastify {
  addHook(
    name: 'onRequest',
    hook: (request: { raw: IncomingMessage }, reply: { raw: ServerResponse }, done: () => void) => void,
  ): unknown;
  readonly routing: RequestListener;
}

interface Arrival {
  readonly head: Head;
  /** Serves its copies. */
  readonly handle: RequestListener;
  /** Hands it to the application. It has no context if it is not recorded. */
  readonly start: (store: Context | undefined) => void;
  readonly ended: Promise<Ending>;
}

type Announce = (id: number, head: Head) => Promise<void>;

export class Servers {
  readonly #settings: Settings;
  readonly #copies: Copies;
  readonly #announce: Announce;
  readonly #waiting = new Map<number, () => Promise<Served>>();
  /** What the request that has the turn has sent itself, perhaps to a stub. That must not wait for a turn. */
  #nested: Set<string> | undefined;
  readonly #unreleased = new WeakSet<Context>();
  #count = 0;

  constructor(settings: Settings, copies: Copies, announce: Announce) {
    this.#settings = settings;
    this.#copies = copies;
    this.#announce = announce;
    // Node's channel for requests can watch them, but cannot make them wait.
    for (const { Server } of [http, https])
      wrapMethod<http.Server>(Server.prototype, 'emit', (server, [event, ...args], emit) => {
        if (event !== 'request') return emit();
        const [incoming, outgoing] = args as Parameters<RequestListener>;
        this.#intercept(incoming, outgoing, emit, (...copy) => server.emit('request', ...copy));
        return true;
      });
    FASTIFY.subscribe((message) => {
      const { fastify } = message as { fastify: Fastify };
      fastify.addHook('onRequest', ({ raw }, reply, done) => {
        // A route may call `inject` itself.
        if (findOriginal()) this.#nested?.add(`${raw.method} ${raw.url}`);
        this.#intercept(raw, reply.raw, done, fastify.routing);
      });
    });
    for (const clients of CLIENTS)
      clients.subscribe((message) => {
        const { method, path } = (message as { request: Head }).request;
        if (findOriginal()) this.#nested?.add(`${method} ${path}`);
      });
  }

  serve(id: number): Promise<Served> {
    const serve = this.#waiting.get(id) as () => Promise<Served>;
    this.#waiting.delete(id);
    return serve();
  }

  #intercept(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    proceed: () => unknown,
    handle: RequestListener,
  ): void {
    const { method = 'GET', url = '/' } = incoming;
    const { originalUrl: path = url } = incoming as { originalUrl?: string };
    const isNested = this.#nested?.delete(`${method} ${url}`) === true;
    const isOfTest = !seen.has(incoming) && !isNested && !isRacing(this.#settings.directory);
    seen.add(incoming);
    if (!isOfTest) return void proceed();
    const headers = Object.entries(incoming.headers).filter(([name]) => !name.startsWith(':'));
    const tap = new Tap(incoming, outgoing);
    void this.admit({
      head: { method, path, headers: Object.fromEntries(headers.map(toText)) },
      handle,
      start(store) {
        if (store === undefined) proceed();
        else runInContext(incoming, store, proceed);
      },
      ended: tap.ended,
    }).then(() => tap.release());
  }

  /** For a request that a function gets in place of a server, as with hapi's `inject`. */
  inject(incoming: IncomingMessage, outgoing: ServerResponse, handle: RequestListener): void {
    if (this.isInternal) seen.add(incoming);
    this.#intercept(incoming, outgoing, () => handle(incoming, outgoing), handle);
  }

  /** Whether the application is the caller. A test's callback may still have the context of an earlier request. */
  get isInternal(): boolean {
    const store = context.getStore();
    if (store === undefined) return isRacing(this.#settings.directory);
    return store.copy !== undefined || this.#unreleased.has(store);
  }

  /** Starts the request in its turn. Resolves when the client may have the response. */
  async admit({ head, handle, start, ended }: Arrival): Promise<void> {
    const id = ++this.#count;
    const stops: (() => unknown)[] = [];
    this.#waiting.set(id, async () => {
      const calls: Call[] = [];
      const timers: NodeJS.Timeout[] = [];
      const store = { timers, calls };
      const hook = createHook({
        init(_id, type, _trigger, timer) {
          if (type === 'Timeout' && findOriginal()?.timers === timers) timers.push(timer as NodeJS.Timeout);
        },
      }).enable();
      stops.push(() => hook.disable(), this.#copies.mocks.watch());
      this.#nested = new Set();
      this.#unreleased.add(store);
      // A request that has lost its turn is still at work.
      stops.push(() => ended.then(() => this.#unreleased.delete(store)));
      // What the application throws must stay an uncaught error.
      queueMicrotask(() => start(store));
      const { body, response } = await ended;
      this.#copies.keep(id, { sent: { ...head, body }, handle, calls });
      const lateMs = findLongestDelay(timers, this.#settings.lateMsMax);
      return { body: body.toString('base64'), response, lateMs };
    });
    await this.#announce(id, head);
    for (const stop of stops) stop();
    if (this.#waiting.delete(id)) queueMicrotask(() => start(undefined));
  }
}

/** `inject` leaves numbers as they are. */
const toText = ([name, value]: [string, unknown]): [string, string] => [name, String(value)];

/** Of the timers that will still run, once. Node's own, such as that of the `Date` header, have no ref. */
function findLongestDelay(timers: readonly NodeJS.Timeout[], limitMs: number): number {
  const isPending = (timer: NodeJS.Timeout): boolean => timer.hasRef() && !Reflect.get(timer, '_destroyed');
  const timeouts = timers.filter((timer) => isPending(timer) && !Reflect.get(timer, '_repeat'));
  const delays = timeouts.map((timer) => Number(Reflect.get(timer, '_idleTimeout')));
  return Math.max(0, ...delays.filter((ms) => ms <= limitMs));
}
