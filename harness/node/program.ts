/**
 * The node program's contract. A program uses only its `NodeContext` and nothing else of the process, so that the
 * same file runs in a container, as a local process and in the simulator.
 *
 * A program can rely on one thing: each node has one event loop, so handlers and timers run one at a time. It must
 * expect the rest: messages are lost, delayed, duplicated and reordered; unsynced writes are lost when the process
 * dies; the wall clock may be wrong and may jump.
 */
import type { Json, JsonObject } from '../base/json.ts';
import type { Random } from '../base/random.ts';

/** A node's name within its cluster: `n1`, `n2`, … */
export type NodeId = string;

/** Two clocks, both in milliseconds. Use the monotonic one for durations. */
export interface NodeClock {
  /** Milliseconds since the epoch. May be wrong, and may jump. */
  wall(): number;
  /** Milliseconds since an arbitrary moment. Never goes back. */
  monotonic(): number;
}

/** Timers of this node. If the node pauses, they fire late, but never early. */
export interface NodeTimers {
  /** Calls `run` once after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, run: () => void): () => void;
}

/** Handles a message. `bytes` is its binary part, if it has one. */
export type MessageHandler = (from: NodeId, message: Json, bytes?: Uint8Array) => void;

/** Messages between nodes. Messages can be lost, duplicated and reordered. */
export interface NodeNetwork {
  /**
   * Sends a message without waiting. Throws if the node is unknown. If the node is unreachable, the message is lost.
   * A copy of `bytes` travels with the message. Both together can have 16 MiB.
   */
  send(to: NodeId, message: Json, bytes?: Uint8Array): void;
  /** Sets the handler of incoming messages. There is only one. Messages that arrive before it is set are lost. */
  receive(handler: MessageHandler): void;
}

/** A part of a file, in bytes. */
export interface ByteRange {
  /** The position of the first byte, starting at 0. */
  readonly offset: number;
  /** The number of bytes. */
  readonly length: number;
}

/**
 * Durable files of this node, in one flat directory.
 *
 * Appends are buffered. When the node dies, unsynced data is lost, except that a torn part may remain, even with
 * zeros at its end. Every operation can reject, because the disk is full or fails. After a sync, a replacement or a
 * removal has failed, the content of the file is unknown, and every operation on it rejects until the node restarts.
 */
export interface NodeDisk {
  /**
   * The content of the file, synced and unsynced, or only a range of it. The result is shorter than the range if the
   * file ends before. Undefined if there is no file.
   */
  read(name: string, range?: ByteRange): Promise<Uint8Array | undefined>;
  /** Appends a copy of the bytes, and creates the file if necessary. Durable only after `sync`. */
  append(name: string, bytes: Uint8Array): void;
  /** Resolves when all earlier appends to the file are durable. Concurrent calls share one fsync. */
  sync(name: string): Promise<void>;
  /**
   * Replaces the whole file atomically and durably: after a crash, it has either the old or the new content. Sync all
   * appends before.
   */
  replace(name: string, bytes: Uint8Array): Promise<void>;
  /** Removes the file durably. Does nothing if there is no file. */
  remove(name: string): Promise<void>;
}

/** The node's structured log, with one JSON entry per line. `event` is a fixed name such as `became-leader`. */
export interface NodeLog {
  /** Logs an event at level `debug`. */
  debug(event: string, fields?: JsonObject): void;
  /** Logs an event at level `info`. */
  info(event: string, fields?: JsonObject): void;
  /** Logs an event at level `warn`. */
  warn(event: string, fields?: JsonObject): void;
  /** Logs an event at level `error`. */
  error(event: string, fields?: JsonObject): void;
}

/**
 * Handles a client request. It receives the body of `POST /<name>` and returns the body of the response. Throw a
 * `Refusal` if the request certainly had no effect and will have none. After any other error, the outcome is unknown.
 */
export type RequestHandler = (body: JsonObject) => Json | Promise<Json>;

/** The client port. It speaks HTTP and JSON, so `curl -d '{"key":"x"}' http://127.0.0.1:PORT/read` works. */
export interface NodeClients {
  /** Sets the handlers by name. Earlier requests are rejected. */
  serve(handlers: Readonly<Record<string, RequestHandler>>): void;
}

/** The input or the result of a function that runs outside the event loop. It is passed as a copy. */
export interface FunctionData {
  /** The JSON data. */
  readonly value: Json;
  /** Binary data that accompanies `value`. */
  readonly blocks?: readonly Uint8Array[];
}

/** What a function can use while it runs. */
export interface FunctionScope {
  /** Counts a unit of work, such as a record. If the function fails, the count shows how far it got. */
  readonly step: () => void;
  /** A cache that the node's functions share between calls. It can be empty at any call. */
  readonly memory: Map<string, unknown>;
}

/**
 * A function that runs outside the event loop. It is synchronous, and its result depends only on its input. It can be
 * stopped at any point, and started again.
 */
export type NodeFunction = (input: FunctionData, scope: FunctionScope) => FunctionData;

/** The result of `NodeContext.functions.run`: the function's return value, or the reason why it failed. */
export type FunctionOutcome =
  | ({ readonly kind: 'returned' } & FunctionData)
  | {
      readonly kind: 'threw' | 'timed-out' | 'out-of-memory';
      /** Completes "The function …", for example "threw TypeError: x is not iterable". */
      readonly error: string;
      /** How often the function had called `step`. */
      readonly steps: number;
    };

/** Runs the program's `functions`, one at a time. The node keeps serving meanwhile, even if a function hangs. */
export interface NodeFunctions {
  /**
   * Never rejects. The deadline counts CPU time, so that a paused node or a busy machine does not make a
   * function miss it. A call without a deadline (`Infinity`) is cheaper, because no thread has to watch it.
   */
  run(name: string, input: FunctionData, deadlineMs: number): Promise<FunctionOutcome>;
}

/** Everything that a node program can use. */
export interface NodeContext {
  /** The name of this node. */
  readonly id: NodeId;
  /** All other nodes of the cluster. */
  readonly peers: readonly NodeId[];
  /**
   * Spare nodes, which are not members of the cluster at first. May include this node. Only targets whose members can
   * change have spares.
   */
  readonly spares: readonly NodeId[];
  /** The wall clock and the monotonic clock. Use them instead of `Date.now` and `performance.now`. */
  readonly clock: NodeClock;
  /** Schedules callbacks. Use it instead of `setTimeout`. */
  readonly timers: NodeTimers;
  /** A seeded random number generator. Use it instead of `Math.random`. */
  readonly random: Random;
  /** Sends messages to other nodes and receives theirs. */
  readonly network: NodeNetwork;
  /** The node's files. Synced data survives a crash. */
  readonly disk: NodeDisk;
  /** The node's structured log, which checkers and reports read. */
  readonly log: NodeLog;
  /** Registers the handlers for client requests. */
  readonly clients: NodeClients;
  /** Runs the program's `functions` outside the event loop. Absent if the program has none. */
  readonly functions?: NodeFunctions;
  /** Settings from the target, the same on every node. */
  readonly options: JsonObject;
  /**
   * Marks a fail point, such as `after-append` or `before-vote-reply`. A nemesis can crash the node there, as if it
   * were killed. Put one wherever a crash is interesting. Otherwise it does nothing, and costs next to nothing.
   */
  readonly failPoint: (name: string) => void;
}

/** What a running node reports about itself, through `GET /_/status`. The nemesis uses it to find leaders. */
export interface NodeStatus {
  /** The node's current role. The nemesis can aim faults at `leader` and `primary`. */
  readonly role?: string;
  /** Term, ballot or epoch of that role. If several nodes claim to be the leader, the highest epoch counts. */
  readonly epoch?: number;
  /** Any other state, for example for the target's `invariants`. */
  readonly [field: string]: Json | undefined;
}

/** The object that a node program's `start` returns. */
export interface RunningNode {
  /** Returns the node's current role and state. */
  status(): NodeStatus;
}

/**
 * A node program. Its module exports it under the name `node`.
 *
 * @example
 *   export const node: NodeProgram = {
 *     start({ clients }) {
 *       let value: Json = null;
 *       clients.serve({
 *         read: () => value,
 *         write(body) {
 *           value = body.value ?? null;
 *           return null;
 *         },
 *       });
 *       return { status: () => ({ role: 'leader' }) };
 *     },
 *   };
 */
export interface NodeProgram {
  /** Recovers from the disk and starts handling requests. The node is up when the result resolves. */
  start(context: NodeContext): RunningNode | Promise<RunningNode>;
  /** Code that takes long or may never end, by name. `NodeContext.functions` runs it. */
  readonly functions?: Readonly<Record<string, NodeFunction>>;
}

/**
 * Throw this from a request handler if the request certainly had no effect and will have none. The client sees a
 * failed operation instead of an unknown outcome.
 *
 * @example throw new Refusal('not the leader', { leader: 'n2' })
 */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  /** Sent to the client, for example `{ leader: 'n2' }`. */
  readonly details: JsonObject;

  constructor(message: string, details: JsonObject = {}) {
    // A refusal is a normal answer, so it records no stack trace. That would cost more than the whole request.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.details = details;
  }
}
