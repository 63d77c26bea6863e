/**
 * Runs in an instance, and notes the request and the line behind what it sends, for any driver that uses promises.
 *
 * The context and the stack of a write mislead: pools and drivers send from their queues, often while they serve
 * another caller. But a driver makes a promise when it is called, and settles that promise while it reads the response.
 * So each promise remembers where it was made, and those that a read settles are noted with the position of that read.
 * The harness knows whose response ends there (origins.ts).
 *
 * A connection serves many requests, so what a read starts belongs to none, until it continues a promise.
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

interface Context extends Progress {
  readonly cause: Cause;
  /** Those of its promises so far, if all are captured. An ORM may lose its caller long before it calls the driver. */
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
  /** Up to here, it has settled all that it will. */
  read: number;
}

/** The making of a promise. `outer` is that of the promise whose continuation was running. */
interface Call {
  readonly order: number;
  readonly context: Context;
  readonly own: { readonly place: number; readonly stack: Error | undefined };
  /** How many stacks its context had. */
  readonly earlier: number;
  readonly outer: Call['own'] | undefined;
}

const CONTEXT = Symbol('splitbrain.context');
const CALL = Symbol('splitbrain.call');
type Resource = { [CONTEXT]?: Context; [CALL]?: Call | undefined };

const EARLIER_MAX = 1000;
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
        init: (promise, parent) => this.#noteMade(promise as Resource, parent as Resource),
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
    const isLost = context.connection === undefined ? type === 'HTTP2SESSION' : type !== 'TickObject';
    resource[CONTEXT] = isLost ? this.#unknown : context;
  }

  #noteMade(promise: Resource, parent: Resource | undefined): void {
    // No driver settles what `then` and `await` make. But a query builder runs in what an `await` has wrapped it in.
    const made = parent === undefined ? promise : parent === this.#derived ? parent : undefined;
    this.#derived = parent && promise;
    if (made === undefined || !this.#options.isInside()) return;
    const context = this.#findContext();
    const place = this.#sampler.count(context);
    // A wrapper such as npm never needs a stack.
    const isWanted = (this.#hasDialled || context.cause !== null) && this.#sampler.wants(place);
    const outer = (executionAsyncResource() as Resource)[CALL]?.own;
    const stack = isWanted ? captureStack() : undefined;
    if (stack && this.#keepsStacks(context)) context.stacks.push(stack);
    if (stack && made === parent) this.#awaiting.add(stack);
    made[CALL] = {
      order: this.#count++,
      context,
      own: { place, stack },
      earlier: context.stacks.length,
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
    if (call.own.stack !== undefined) this.#awaiting.delete(call.own.stack);
    const current = this.#findContext();
    // This stack shows the `await` that ends.
    if (this.#keepsStacks(current)) current.stacks.push(captureStack());
    const { connection } = current;
    if (connection === undefined) return;
    const { order, context, own, outer, earlier } = call;
    for (const one of outer === undefined ? [own] : [own, outer])
      this.#sampler.learn(one.place, one.stack !== undefined);
    // A pool hands the connection to its next caller in the same read.
    if (own.stack !== undefined && isForConnection(own.stack)) return;
    const frames =
      own.stack &&
      this.#options.outside(() => {
        const found = findFrames([own.stack, outer?.stack]);
        return found.length > 0
          ? found
          : findLatestFrames(
              context.stacks.slice(Math.max(0, earlier - EARLIER_MAX), earlier),
              this.#awaiting,
            );
      });
    connection.settled.push({ order, cause: context.cause, read: findPosition(connection), frames });
    context.responses++;
    context.promises = 0;
    this.#change(connection);
  }

  #noteWrite(socket: Socket, write: () => unknown): unknown {
    const connection = this.#connections.get(socket) ?? this.#open(socket);
    const result = write();
    if (connection === undefined) return result;
    const { cause } = this.#findContext();
    connection.writes.push({ order: this.#count++, cause, read: socket.bytesRead, end: socket.bytesWritten });
    this.#change(connection);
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
      this.#change(connection);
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
      this.#change(connection, END);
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

  #change(connection: Connection, read = connection.socket.bytesRead): void {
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
