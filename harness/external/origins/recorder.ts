/**
 * Runs in an instance, and notes the request and the line behind what it sends, for any driver that uses promises.
 *
 * The context and the stack of a write mislead: pools and drivers send from their queues, often while they serve
 * another caller. But a driver makes a promise when it is called, and settles that promise while it reads the response.
 * So each promise remembers where it was made, and those that a read settles are noted with the position of that read.
 * The harness knows whose response ends there (origins.ts).
 *
 * A connection serves many requests, so code that a read starts belongs to no request until it continues a promise.
 */
import { createHook, executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { Socket } from 'node:net';
import { promiseHooks } from 'node:v8';
import type { StackFrame } from '../../base/stack.ts';
import { captureStack, findFrames, findLatestFrames, isForConnection } from './frames.ts';
import { type Progress, StackSampler } from './sampler.ts';
import { nameDialled } from '../../cluster/links/connection-name.ts';
import { followReceivedRequests, followSentRequests, whenConnected } from './requests.ts';
import { wrapMethod } from '../../base/wrap-method.ts';

/** The position of what happens when a connection ends. */
export const END = Number.MAX_SAFE_INTEGER;

/** A request's name (requests.ts). Null for work that no request has started, and undefined if that is unknown. */
export type Cause = string | null | undefined;

interface Note {
  /** Orders the making of promises and the writes of one process. */
  readonly order: number;
  /** The bytes that the socket had read. */
  readonly read: number;
  readonly cause?: Cause;
}
/** `end`: the bytes that the socket has written with it. Its cause is not certain. */
export type Write = Note & { readonly end: number };
/** Without frames, its stack was not captured. It may then be the promise for a connection. */
export type Settled = Note & { readonly frames?: readonly StackFrame[] | undefined };

/** What has happened since the last notes. */
export interface Notes {
  readonly connections: readonly ConnectionNotes[];
  /** The requests that the instance has sent, perhaps to another instance, and their causes. */
  readonly requests: readonly (readonly [string, string | null])[];
}

export interface ConnectionNotes {
  readonly name: string;
  /** Tells it from an earlier connection with the same ports. */
  readonly number: number;
  readonly read: number;
  readonly writes: readonly Write[];
  readonly settled: readonly Settled[];
}

export interface RecorderOptions {
  /** For how many promises the stack is captured in any case (sampler.ts). */
  readonly stacks: number;
  /** Whether the running code is the application's. */
  readonly isInside: () => boolean;
  /** Called when there is something to take. */
  readonly noted: () => void;
  /** Runs code that reads source maps. */
  readonly outside: <T>(run: () => T) => T;
}

/** The request, or the read from a socket, for which code is running. Asynchronous resources inherit it. */
interface Context extends Progress {
  readonly cause: Cause;
  /**
   * The stacks of its promises so far, if all are captured. The user's frame may be gone when an ORM calls the driver.
   */
  readonly stacks: Error[];
  /** Present while a read is handled. */
  readonly connection: Connection | undefined;
}

interface Connection {
  name: string;
  readonly number: number;
  readonly socket: Socket;
  readonly writes: Write[];
  readonly settled: Settled[];
  /** The asynchronous id of its reads. */
  readId?: number | undefined;
  hasEnded?: true;
  /** The bytes for which all promises have been settled. */
  read: number;
}

/** Where a promise was created: its place in the request (sampler.ts), and its stack if that was captured. */
interface CallSite {
  readonly place: number;
  readonly stack: Error | undefined;
}

/** The creation of a promise. `outer` is the site of the promise whose continuation was running then. */
interface Call {
  readonly order: number;
  readonly context: Context;
  readonly site: CallSite;
  /** How many stacks its context had. */
  readonly earlierStacks: number;
  readonly outer: CallSite | undefined;
}

const CONTEXT = Symbol('splitbrain.context');
const CALL = Symbol('splitbrain.call');
type Resource = { [CONTEXT]?: Context; [CALL]?: Call | undefined };

const EARLIER_STACKS_MAX = 1000;
const READS = new Set<unknown>(['data', 'readable']);
const ENDS = new Set<unknown>(['end', 'error', 'close']);

export class Recorder {
  readonly #options: RecorderOptions;
  readonly #connections = new WeakMap<Socket, Connection>();
  /** A socket with the option `onread` emits no events. */
  readonly #reads = new Map<number | undefined, Context>();
  readonly #changed = new Set<Connection>();
  readonly #requests: [string, string | null][] = [];
  readonly #stops: (() => void)[];
  readonly #sampler: StackSampler;
  /** The stacks of the promises in which an `await` has wrapped a query, until they settle. */
  readonly #awaiting = new WeakSet<Error>();
  readonly #background = createContext(null);
  readonly #unknown = createContext(undefined);
  #emitting: Context | undefined;
  /** The latest promise, if `then` or `await` has made it. */
  #derived: Resource | undefined;
  #count = 0;
  #hasDialled = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#sampler = new StackSampler(options.stacks);
    const hook = createHook({
      init: (_id, type, _trigger, resource) => this.#inherit(type, resource),
    }).enable();
    this.#stops = [
      () => hook.disable(),
      promiseHooks.createHook({
        init: (promise, parent) => this.#noteCreated(promise as Resource, parent as Resource),
        settled: (promise) => this.#noteSettled(promise as Resource),
      }) as () => void,
      followReceivedRequests(
        (cause) => ((executionAsyncResource() as Resource)[CONTEXT] = createContext(cause)),
      ),
      followSentRequests(
        () => (options.isInside() ? this.#findContext().cause : undefined),
        (request, cause) => cause === undefined || this.#requests.push([request, cause]),
      ),
      wrapMethod(Socket.prototype, 'write', (socket, _, write) => this.#noteWrite(socket, write)),
      wrapMethod(Socket.prototype, 'emit', (socket, [event], emit) => this.#noteEvent(socket, emit, event)),
    ];
  }

  take(): Notes {
    const connections = [...this.#changed]
      .filter(({ name }) => name !== '')
      .map((connection) => {
        const { name, number, writes, settled } = connection;
        return { name, number, read: connection.read, writes: writes.splice(0), settled: settled.splice(0) };
      });
    this.#changed.clear();
    return { connections, requests: this.#requests.splice(0) };
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }

  #findContext(): Context {
    const read = this.#emitting ?? this.#reads.get(executionAsyncId());
    return read ?? (executionAsyncResource() as Resource)[CONTEXT] ?? this.#background;
  }

  #inherit(type: string, resource: Resource): void {
    const context = this.#findContext();
    // Some drivers finish a read in the next tick. A session of HTTP/2 serves many requests.
    const isInRead = context.connection !== undefined;
    const isLost = isInRead ? type !== 'TickObject' : type === 'HTTP2SESSION';
    resource[CONTEXT] = isLost ? this.#unknown : context;
  }

  #noteCreated(promise: Resource, parent: Resource | undefined): void {
    // A driver never settles a promise that `then` or `await` has derived, so those are skipped. The exception is the
    // promise in which `await` wraps a query builder. It shows as the parent of the very next promise.
    let tracked: Resource | undefined;
    if (parent === undefined) tracked = promise;
    else if (parent === this.#derived) tracked = parent;
    this.#derived = parent && promise;
    if (tracked === undefined || !this.#options.isInside()) return;
    const context = this.#findContext();
    const place = this.#sampler.count(context);
    // A wrapper such as npm never needs a stack.
    const isWanted = (this.#hasDialled || context.cause !== null) && this.#sampler.wants(place);
    const outer = (executionAsyncResource() as Resource)[CALL]?.site;
    const stack = isWanted ? captureStack() : undefined;
    if (stack && this.#keepsStacks(context)) context.stacks.push(stack);
    if (stack && tracked === parent) this.#awaiting.add(stack);
    tracked[CALL] = {
      order: this.#count++,
      context,
      site: { place, stack },
      earlierStacks: context.stacks.length,
      outer,
    };
  }

  #keepsStacks({ cause }: Context): boolean {
    return typeof cause === 'string' && this.#options.stacks === Infinity;
  }

  #noteSettled(promise: Resource): void {
    const call = promise[CALL];
    if (call === undefined) return;
    promise[CALL] = undefined;
    if (call.site.stack !== undefined) this.#awaiting.delete(call.site.stack);
    const current = this.#findContext();
    // This stack shows the `await` that ends.
    if (this.#keepsStacks(current)) current.stacks.push(captureStack());
    const { connection } = current;
    if (connection === undefined) return;
    const { order, context, site, outer, earlierStacks } = call;
    for (const needed of outer === undefined ? [site] : [site, outer])
      this.#sampler.learn(needed.place, needed.stack !== undefined);
    // A pool hands the connection to its next caller in the same read.
    if (site.stack !== undefined && isForConnection(site.stack)) return;
    const frames =
      site.stack &&
      this.#options.outside(() => {
        const found = findFrames([site.stack, outer?.stack]);
        return found.length > 0
          ? found
          : findLatestFrames(
              context.stacks.slice(Math.max(0, earlierStacks - EARLIER_STACKS_MAX), earlierStacks),
              this.#awaiting,
            );
      });
    connection.settled.push({ order, cause: context.cause, read: findPosition(connection), frames });
    context.responses++;
    context.promises = 0;
    this.#markChanged(connection);
  }

  #noteWrite(socket: Socket, write: () => unknown): unknown {
    const connection = this.#connections.get(socket) ?? this.#open(socket);
    const result = write();
    if (connection === undefined) return result;
    const { cause } = this.#findContext();
    connection.writes.push({ order: this.#count++, cause, read: socket.bytesRead, end: socket.bytesWritten });
    this.#markChanged(connection);
    return result;
  }

  /** Only plain TCP that the application has dialled. A proxy cannot read encrypted statements. */
  #open(socket: Socket): Connection | undefined {
    const isPlain = !Reflect.get(socket, 'server') && !('encrypted' in socket);
    if (!isPlain || !this.#options.isInside() || !(socket.connecting || socket.localPort)) return undefined;
    const connection: Connection = {
      name: '',
      number: this.#count++,
      socket,
      read: 0,
      writes: [],
      settled: [],
    };
    this.#connections.set(socket, connection);
    this.#hasDialled = true;
    whenConnected(socket, () => {
      if (socket.localPort === undefined) return void this.#connections.delete(socket);
      connection.name = nameDialled(socket);
      connection.readId = (Reflect.get(socket, '_handle') as { getAsyncId(): number }).getAsyncId();
      this.#reads.set(connection.readId, createContext(undefined, connection));
      this.#markChanged(connection);
    });
    return connection;
  }

  #noteEvent(socket: Socket, emit: () => unknown, event: unknown): unknown {
    const connection = this.#connections.get(socket);
    const isEnd = ENDS.has(event);
    // An HTTP server's parser has the context of its request.
    if (!(isEnd || READS.has(event)) || (connection === undefined && Reflect.get(socket, 'parser')))
      return emit();
    if (connection !== undefined && isEnd) {
      connection.hasEnded = true;
      this.#reads.delete(connection.readId);
    }
    if (connection !== undefined && event === 'close') {
      this.#markChanged(connection, END);
      this.#connections.delete(socket);
    }
    const outer = this.#emitting;
    this.#emitting = connection === undefined ? this.#unknown : createContext(undefined, connection);
    try {
      return emit();
    } finally {
      this.#emitting = outer;
    }
  }

  #markChanged(connection: Connection, read = connection.socket.bytesRead): void {
    connection.read = Math.max(connection.read, read);
    if (this.#changed.size === 0) this.#options.noted();
    this.#changed.add(connection);
  }
}

function createContext(cause: Cause, connection?: Connection): Context {
  return { cause, connection, stacks: [], responses: 0, promises: 0 };
}

function findPosition({ socket, hasEnded }: Connection): number {
  return hasEnded === true || socket.destroyed ? END : socket.bytesRead;
}
