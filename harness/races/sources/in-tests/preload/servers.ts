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
import { type Call, findOriginal, runInContext } from './context.ts';
import { type Copies, seen } from './copies.ts';
import { Tap } from './tap.ts';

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

type Announce = (id: number, head: Head) => Promise<void>;

export class Servers {
  readonly #settings: Settings;
  readonly #copies: Copies;
  readonly #announce: Announce;
  readonly #waiting = new Map<number, () => Promise<Served>>();
  /** What the request that has the turn has sent itself, perhaps to a stub. That must not wait for a turn. */
  #nested: Set<string> | undefined;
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
    const { directory, lateMsMax } = this.#settings;
    const { method = 'GET', url = '/' } = incoming;
    const { originalUrl: path = url } = incoming as { originalUrl?: string };
    const isNested = this.#nested?.delete(`${method} ${url}`) === true;
    const isOfTest = !seen.has(incoming) && !isNested && !isRacing(directory);
    seen.add(incoming);
    if (!isOfTest) return void proceed();
    const id = ++this.#count;
    const headers = Object.entries(incoming.headers).filter(([name]) => !name.startsWith(':'));
    const head = { method, path, headers: Object.fromEntries(headers) as Head['headers'] };
    const tap = new Tap(incoming, outgoing);
    const stops: (() => unknown)[] = [];
    this.#waiting.set(id, async () => {
      const calls: Call[] = [];
      const timers: NodeJS.Timeout[] = [];
      const hook = createHook({
        init(_id, type, _trigger, timer) {
          if (type === 'Timeout' && findOriginal()?.timers === timers) timers.push(timer as NodeJS.Timeout);
        },
      }).enable();
      stops.push(() => hook.disable(), this.#copies.mocks.watch());
      this.#nested = new Set();
      // What the application throws must stay an uncaught error.
      queueMicrotask(() => runInContext(incoming, { timers, calls }, proceed));
      const { body, response } = await tap.ended;
      this.#copies.keep(id, { sent: { ...head, body }, handle, calls });
      return { body: body.toString('base64'), response, lateMs: findLongestDelay(timers, lateMsMax) };
    });
    void this.#announce(id, head).then(() => {
      for (const stop of stops) stop();
      tap.release();
      if (this.#waiting.delete(id)) proceed();
    });
  }
}

/** Of the timers that will still run, once. Node's own, such as that of the `Date` header, have no ref. */
function findLongestDelay(timers: readonly NodeJS.Timeout[], limitMs: number): number {
  const isPending = (timer: NodeJS.Timeout): boolean => timer.hasRef() && !Reflect.get(timer, '_destroyed');
  const timeouts = timers.filter((timer) => isPending(timer) && !Reflect.get(timer, '_repeat'));
  const delays = timeouts.map((timer) => Number(Reflect.get(timer, '_idleTimeout')));
  return Math.max(0, ...delays.filter((ms) => ms <= limitMs));
}
