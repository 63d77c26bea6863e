/**
 * Runs in an instance. It remembers where each promise is created, and notes those that a read from a socket settles,
 * because they are a driver's promises for the responses in that read (README.md).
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

/** Stands for the read in notes of what happens when a connection ends. It comes after all real reads. */
export const END = Number.MAX_SAFE_INTEGER;

export type Cause = string | null | undefined;

interface Note {
  /** When the promise was created or the write was made, on one counter for the whole process. */
  readonly order: number;
  /** The bytes that the socket had read. */
  readonly read: number;
  readonly cause?: Cause;
}
/** `end` is the socket's total of written bytes. The cause may be wrong, as drivers write for other callers too. */
export type Write = Note & { readonly end: number };
/** A promise that a read has settled. It has no frames if its stack was not captured. */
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
  /** How many stacks are captured before sampling begins (sampler.ts), or `CAPTURE_ALL`. */
  readonly initialStacks: number;
  readonly isApplicationRunning: () => boolean;
  /** Called when there is something to take. */
  readonly onNotes: () => void;
  /** Runs code that reads source maps, which must not see a simulated file system. */
  readonly runUnsimulated: <T>(run: () => T) => T;
}

export const CAPTURE_ALL = Infinity;

/** The request, or the read from a socket, for which code is running. Asynchronous resources inherit it. */
interface Context extends Progress {
  readonly cause: Cause;
  /** All its stacks so far, with `CAPTURE_ALL`. The user's frame may be gone by the time an ORM calls the driver. */
  readonly stacks: Error[];
  /** Present while a read is handled. */
  readonly connection: Connection | undefined;
}

interface Connection {
  /** Absent until the socket has connected. */
  name?: string;
  readonly number: number;
  readonly socket: Socket;
  readonly writes: Write[];
  readonly settled: Settled[];
  readAsyncId?: number | undefined;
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
interface Creation {
  readonly order: number;
  readonly context: Context;
  readonly site: CallSite;
  readonly earlierStackCount: number;
  readonly outer: CallSite | undefined;
}

const CONTEXT = Symbol('splitbrain.context');
const CREATION = Symbol('splitbrain.creation');
type Resource = { [CONTEXT]?: Context; [CREATION]?: Creation | undefined };

const EARLIER_STACKS_MAX = 1000;
const READ_EVENTS = new Set<unknown>(['data', 'readable']);
const END_EVENTS = new Set<unknown>(['end', 'error', 'close']);

export class Recorder {
  readonly #options: RecorderOptions;
  readonly #connections = new WeakMap<Socket, Connection>();
  /** Finds the reads of sockets with the option `onread`, which emit no events. */
  readonly #readContextByAsyncId = new Map<number | undefined, Context>();
  readonly #changed = new Set<Connection>();
  readonly #requests: [string, string | null][] = [];
  readonly #stops: (() => void)[];
  readonly #sampler: StackSampler;
  /** The stacks of the `await`s of lazy queries that are still pending. */
  readonly #pendingAwaits = new WeakSet<Error>();
  readonly #backgroundContext = createContext(null);
  readonly #unknownContext = createContext(undefined);
  #socketEventContext: Context | undefined;
  /** The promise that was created last, if `then` or `await` derived it from another. */
  #justDerived: Resource | undefined;
  #nextOrder = 0;
  #hasDialled = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#sampler = new StackSampler(options.initialStacks);
    const hook = createHook({
      init: (_id, type, _trigger, resource) => this.#inheritContext(type, resource),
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
        () => (options.isApplicationRunning() ? this.#findContext().cause : undefined),
        (request, cause) => {
          if (cause !== undefined) this.#requests.push([request, cause]);
        },
      ),
      wrapMethod(Socket.prototype, 'write', (socket, _, write) => this.#noteWrite(socket, write)),
      wrapMethod(Socket.prototype, 'emit', (socket, [event], emit) => this.#noteEvent(socket, emit, event)),
    ];
  }

  take(): Notes {
    const connections: ConnectionNotes[] = [];
    for (const { name, number, read, writes, settled } of this.#changed)
      if (name !== undefined)
        connections.push({ name, number, read, writes: writes.splice(0), settled: settled.splice(0) });
    this.#changed.clear();
    return { connections, requests: this.#requests.splice(0) };
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }

  #findContext(): Context {
    const read = this.#socketEventContext ?? this.#readContextByAsyncId.get(executionAsyncId());
    return read ?? (executionAsyncResource() as Resource)[CONTEXT] ?? this.#backgroundContext;
  }

  #inheritContext(type: string, resource: Resource): void {
    const context = this.#findContext();
    // Connections and HTTP/2 sessions serve many requests, so what they start has no known cause. Only the next tick
    // keeps the context of a read, because some drivers finish the read there.
    const isInRead = context.connection !== undefined;
    const inherits = isInRead ? type === 'TickObject' : type !== 'HTTP2SESSION';
    resource[CONTEXT] = inherits ? context : this.#unknownContext;
  }

  #noteCreated(promise: Resource, parent: Resource | undefined): void {
    // A driver never settles a promise that `then` or `await` has derived, so those are skipped. The exception is the
    // promise in which `await` wraps a lazy query. V8 derives it, and at once derives another promise from it.
    const isDerived = parent !== undefined;
    const isLazyAwait = isDerived && parent === this.#justDerived;
    this.#justDerived = isDerived ? promise : undefined;
    if ((isDerived && !isLazyAwait) || !this.#options.isApplicationRunning()) return;
    const context = this.#findContext();
    const place = this.#sampler.count(context);
    // A process that has no connections and no requests, such as npm, needs no stacks.
    const maySendStatements = this.#hasDialled || context.cause !== null;
    const outer = (executionAsyncResource() as Resource)[CREATION]?.site;
    const stack = maySendStatements && this.#sampler.wants(place) ? captureStack() : undefined;
    if (stack && this.#keepsStacks(context)) context.stacks.push(stack);
    if (stack && isLazyAwait) this.#pendingAwaits.add(stack);
    const tracked = isLazyAwait ? parent : promise;
    tracked[CREATION] = {
      order: this.#nextOrder++,
      context,
      site: { place, stack },
      earlierStackCount: context.stacks.length,
      outer,
    };
  }

  #keepsStacks({ cause }: Context): boolean {
    return typeof cause === 'string' && this.#options.initialStacks === CAPTURE_ALL;
  }

  #noteSettled(promise: Resource): void {
    const creation = promise[CREATION];
    if (creation === undefined) return;
    promise[CREATION] = undefined;
    const { order, context, site, outer } = creation;
    if (site.stack !== undefined) this.#pendingAwaits.delete(site.stack);
    const current = this.#findContext();
    // This stack shows the `await` that now ends, which tells how far the user's code has got.
    if (this.#keepsStacks(current)) current.stacks.push(captureStack());
    const { connection } = current;
    if (connection === undefined) return;
    for (const needed of outer === undefined ? [site] : [site, outer])
      this.#sampler.learn(needed.place, needed.stack !== undefined);
    // In the same read, a pool may settle its next caller's promise for the connection, which is not a response.
    if (site.stack !== undefined && isForConnection(site.stack)) return;
    const frames = site.stack && this.#options.runUnsimulated(() => this.#findCallerFrames(creation));
    connection.settled.push({ order, cause: context.cause, read: findCurrentRead(connection), frames });
    context.responses++;
    context.promises = 0;
    this.#markChanged(connection);
  }

  #findCallerFrames({ context, site, outer, earlierStackCount: count }: Creation): StackFrame[] {
    const frames = findFrames([site.stack, outer?.stack]);
    if (frames.length > 0) return frames;
    const earlierStacks = context.stacks.slice(Math.max(0, count - EARLIER_STACKS_MAX), count);
    return findLatestFrames(earlierStacks, this.#pendingAwaits);
  }

  #noteWrite(socket: Socket, write: () => unknown): unknown {
    const connection = this.#connections.get(socket) ?? this.#startTracking(socket);
    const result = write();
    if (connection === undefined) return result;
    const { cause } = this.#findContext();
    connection.writes.push({
      order: this.#nextOrder++,
      cause,
      read: socket.bytesRead,
      end: socket.bytesWritten,
    });
    this.#markChanged(connection);
    return result;
  }

  /** Only plain TCP that the application has dialled. A proxy cannot read encrypted statements. */
  #startTracking(socket: Socket): Connection | undefined {
    if (Reflect.get(socket, 'server') || 'encrypted' in socket) return undefined;
    if (!this.#options.isApplicationRunning() || !(socket.connecting || socket.localPort)) return undefined;
    const connection: Connection = { number: this.#nextOrder++, socket, read: 0, writes: [], settled: [] };
    this.#connections.set(socket, connection);
    this.#hasDialled = true;
    whenConnected(socket, () => {
      // A Unix socket has no port.
      if (socket.localPort === undefined) return void this.#connections.delete(socket);
      connection.name = nameDialled(socket);
      connection.readAsyncId = (Reflect.get(socket, '_handle') as { getAsyncId(): number }).getAsyncId();
      this.#readContextByAsyncId.set(connection.readAsyncId, createContext(undefined, connection));
      this.#markChanged(connection);
    });
    return connection;
  }

  #noteEvent(socket: Socket, emit: () => unknown, event: unknown): unknown {
    const connection = this.#connections.get(socket);
    const isEnd = END_EVENTS.has(event);
    if (!isEnd && !READ_EVENTS.has(event)) return emit();
    // An untracked socket with an HTTP parser already has the context of its request.
    if (connection === undefined && Reflect.get(socket, 'parser')) return emit();
    if (connection !== undefined && isEnd) {
      connection.hasEnded = true;
      this.#readContextByAsyncId.delete(connection.readAsyncId);
    }
    if (connection !== undefined && event === 'close') {
      this.#markChanged(connection, END);
      this.#connections.delete(socket);
    }
    const outer = this.#socketEventContext;
    this.#socketEventContext =
      connection === undefined ? this.#unknownContext : createContext(undefined, connection);
    try {
      return emit();
    } finally {
      this.#socketEventContext = outer;
    }
  }

  #markChanged(connection: Connection, read = connection.socket.bytesRead): void {
    connection.read = Math.max(connection.read, read);
    if (this.#changed.size === 0) this.#options.onNotes();
    this.#changed.add(connection);
  }
}

function createContext(cause: Cause, connection?: Connection): Context {
  return { cause, connection, stacks: [], responses: 0, promises: 0 };
}

function findCurrentRead({ socket, hasEnded }: Connection): number {
  return hasEnded === true || socket.destroyed ? END : socket.bytesRead;
}
