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
import { type Call, captureStack, findFrames, waitsForConnection } from './frames.ts';
import { followReceivedRequests, followSentRequests, nameDialled, whenConnected } from './requests.ts';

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
export type Settled = Note & { readonly frames: readonly StackFrame[] };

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
  /** Whether the running code is the application's. */
  readonly isInside: () => boolean;
  /** Called when there is something to take. */
  readonly noted: () => void;
  /** Runs code that reads source maps. */
  readonly outside: <T>(run: () => T) => T;
}

interface Context {
  readonly cause?: Cause;
  /** Present while a read is handled. */
  readonly connection?: Connection;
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
}

const CONTEXT = Symbol('splitbrain.context');
const CALL = Symbol('splitbrain.call');
type Resource = { [CONTEXT]?: Context; [CALL]?: (Call & Pick<Note, 'order' | 'cause'>) | undefined };

const BACKGROUND: Context = { cause: null };
const UNKNOWN: Context = {};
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
  #emitting: Context | undefined;
  /** The latest promise, if `then` or `await` has made it. */
  #derived: Resource | undefined;
  #count = 0;
  /** Stacks cost time, and a wrapper such as npm never needs any. */
  #hasDialled = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
    const hook = createHook({ init: (_id, type, _trigger, resource) => this.#inherit(type, resource) }).enable();
    this.#stops = [
      () => hook.disable(),
      promiseHooks.createHook({
        init: (promise, parent) => this.#noteMade(promise as Resource, parent as Resource),
        settled: (promise) => this.#noteSettled(promise as Resource),
      }) as () => void,
      followReceivedRequests((cause) => ((executionAsyncResource() as Resource)[CONTEXT] = { cause })),
      followSentRequests(
        () => (options.isInside() ? this.#findContext().cause : undefined),
        (request, cause) => cause === undefined || this.#requests.push([request, cause]),
      ),
      wrapMethod('write', (socket, write) => this.#noteWrite(socket, write)),
      wrapMethod('emit', (socket, emit, event) => this.#noteEvent(socket, emit, event)),
    ];
  }

  take(): Notes {
    const connections = [...this.#changed]
      .filter(({ name }) => name !== '')
      .map((connection) => {
        const { name, number, writes, settled } = connection;
        return { name, number, read: findPosition(connection), writes: writes.splice(0), settled: settled.splice(0) };
      });
    this.#changed.clear();
    return { connections, requests: this.#requests.splice(0) };
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }

  #findContext(): Context {
    const read = this.#emitting ?? this.#reads.get(executionAsyncId());
    return read ?? (executionAsyncResource() as Resource)[CONTEXT] ?? BACKGROUND;
  }

  #inherit(type: string, resource: Resource): void {
    const context = this.#findContext();
    // Some drivers finish a read in the next tick. A session of HTTP/2 serves many requests.
    const isLost = context.connection === undefined ? type === 'HTTP2SESSION' : type !== 'TickObject';
    resource[CONTEXT] = isLost ? UNKNOWN : context;
  }

  #noteMade(promise: Resource, parent: Resource | undefined): void {
    // No driver settles what `then` and `await` make. But a query builder runs in what an `await` has wrapped it in.
    const made = parent === undefined ? promise : parent === this.#derived ? parent : undefined;
    this.#derived = parent && promise;
    if (made === undefined || !this.#options.isInside()) return;
    const { cause } = this.#findContext();
    const stack = this.#hasDialled || cause !== null ? captureStack() : undefined;
    const outer = (executionAsyncResource() as Resource)[CALL]?.stack;
    made[CALL] = { order: this.#count++, cause, stack, outer };
  }

  #noteSettled(promise: Resource): void {
    const call = promise[CALL];
    if (call === undefined) return;
    promise[CALL] = undefined;
    const { connection } = this.#findContext();
    if (connection === undefined) return;
    // A pool hands the connection to its next caller in the same read.
    const frames = this.#options.outside(() => (waitsForConnection(call) ? undefined : findFrames(call)));
    if (frames === undefined) return;
    connection.settled.push({ order: call.order, cause: call.cause, read: findPosition(connection), frames });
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
    const connection: Connection = { name: '', number: this.#count++, socket, writes: [], settled: [] };
    this.#connections.set(socket, connection);
    this.#hasDialled = true;
    whenConnected(socket, () => {
      if (socket.localPort === undefined) return void this.#connections.delete(socket);
      connection.name = nameDialled(socket);
      connection.readId = (Reflect.get(socket, '_handle') as { getAsyncId(): number }).getAsyncId();
      this.#reads.set(connection.readId, { connection });
      this.#change(connection);
    });
    return connection;
  }

  #noteEvent(socket: Socket, emit: () => unknown, event: unknown): unknown {
    const connection = this.#connections.get(socket);
    const isEnd = ENDS.has(event);
    // An HTTP server's parser has the context of its request.
    if (!(isEnd || READS.has(event)) || (connection === undefined && Reflect.get(socket, 'parser'))) return emit();
    if (connection !== undefined && isEnd) {
      connection.hasEnded = true;
      this.#change(connection);
      if (event === 'close') this.#connections.delete(socket);
      this.#reads.delete(connection.readId);
    }
    const outer = this.#emitting;
    this.#emitting = connection === undefined ? UNKNOWN : { connection };
    try {
      return emit();
    } finally {
      this.#emitting = outer;
    }
  }

  #change(connection: Connection): void {
    if (this.#changed.size === 0) this.#options.noted();
    this.#changed.add(connection);
  }
}

function findPosition({ socket, hasEnded }: Connection): number {
  return hasEnded === true || socket.destroyed ? END : socket.bytesRead;
}

/** Returns a function that restores the method. */
function wrapMethod(
  name: 'write' | 'emit',
  around: (socket: Socket, proceed: () => unknown, first: unknown) => unknown,
): () => void {
  const own = Reflect.getOwnPropertyDescriptor(Socket.prototype, name);
  const inherited = Reflect.getPrototypeOf(Socket.prototype) as object;
  Reflect.set(Socket.prototype, name, function (this: Socket, ...args: unknown[]) {
    // The application may replace the inherited method later, as node:domain does.
    const original = (own?.value ?? Reflect.get(inherited, name)) as (...given: unknown[]) => unknown;
    return around(this, () => original.apply(this, args), args[0]);
  });
  return () =>
    void (own ? Reflect.defineProperty(Socket.prototype, name, own) : Reflect.deleteProperty(Socket.prototype, name));
}
