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

/** A node's two clocks, both in milliseconds. Use the monotonic one for durations. */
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
   * Sends a message without waiting. A copy of `bytes` travels with the message. The size of `message` plus `bytes` may
   * be at most 16 MiB. Throws if the node is unknown. If the node is unreachable, the message is lost.
   */
  send(to: NodeId, message: Json, bytes?: Uint8Array): void;
  /** Sets the node's only handler for incoming messages. Messages that arrive before this call are lost. */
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
 * Appends are buffered until a sync, and are not atomic. A kill loses the buffer, and a kill during a sync can leave
 * any prefix of that sync's bytes, such as half a record. A power loss can leave a prefix of all unsynced bytes, even
 * with zeros at its end.
 *
 * Every operation can reject, because the disk is full or fails. After a sync, a replacement or a removal has failed,
 * the content of the file is unknown, and every operation on it rejects until the node restarts.
 */
export interface NodeDisk {
  /**
   * Returns the file's content, including unsynced bytes, or undefined if there is no file. If you pass a range, it
   * returns the part of that range that the file contains.
   */
  read(name: string, range?: ByteRange): Promise<Uint8Array | undefined>;
  /**
   * Appends a copy of the bytes, and creates the file if necessary. The bytes are durable only after `sync`. Until
   * then, a kill or a power loss can drop them, or leave only a part of them.
   */
  append(name: string, bytes: Uint8Array): void;
  /** Resolves when all earlier appends to the file are durable. Concurrent calls share one fsync. */
  sync(name: string): Promise<void>;
  /**
   * Replaces the whole file atomically and durably. After a crash, the file has either the old or the new content. Sync
   * all appends to the file before you call `replace`.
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

/** A node's port for clients. It speaks HTTP and JSON, so `curl -d '{"key":"x"}' http://127.0.0.1:PORT/read` works. */
export interface NodeClients {
  /** Sets the request handlers by name. Requests that arrive before this call are rejected. */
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
  /** Counts one unit of work, such as a record. If the function fails, the count shows how far the function got. */
  readonly step: () => void;
  /** A cache that the node's functions share between calls. Any call may find it empty. */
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
   * Runs a function, and never throws. The deadline counts CPU time, so a pause or a busy machine cannot cause a
   * timeout. With the deadline `Infinity`, a call is cheaper, because splitbrain need not monitor its CPU time.
   */
  run(name: string, input: FunctionData, deadlineMs: number): Promise<FunctionOutcome>;
}

/** Everything that a node program can use. */
export interface NodeContext {
  /** The name of this node. */
  readonly id: NodeId;
  /** All other nodes of the cluster. */
  readonly peers: readonly NodeId[];
  /** The nodes that are not members at first, possibly including this node. Empty if the target has no `membership`. */
  readonly spares: readonly NodeId[];
  /** The wall clock and the monotonic clock. Use them instead of `Date.now` and `performance.now`. */
  readonly clock: NodeClock;
  /** Schedules callbacks. Use it instead of `setTimeout`. */
  readonly timers: NodeTimers;
  /** A seeded random number generator. Use it instead of `Math.random`. */
  readonly random: Random;
  /** Sends messages to other nodes, and receives messages from them. */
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
   * Marks a place at which the nemesis can crash the node, such as `after-append` or `before-vote-reply`. Call it
   * wherever a crash is interesting. Without such a fault, the call does nothing and costs almost no time.
   */
  readonly failPoint: (name: string) => void;
}

/** What a running node reports about itself, through `GET /_/status`. The nemesis uses it to find leaders. */
export interface NodeStatus {
  /** The node's current role. The nemesis can aim faults at `leader` and `primary`. */
  readonly role?: string;
  /** The term, ballot or epoch of that role. If several nodes report `leader`, the highest epoch wins. */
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
 * The code that runs on each node, written against `NodeContext`. Its module exports it under the name `node`.
 * @example
 * export const node: NodeProgram = {
 *   start({ id, clients }) {
 *     clients.serve({ greet: ({ value }) => `${id} greets ${value}` });
 *     return { status: () => ({}) };
 *   },
 * };
 */
export interface NodeProgram {
  /** Recovers from the disk and starts handling requests. The node counts as up when `start` has finished. */
  start(context: NodeContext): RunningNode | Promise<RunningNode>;
  /** Functions that take long or may never end, by name. Run them with `NodeContext.functions`. */
  readonly functions?: Readonly<Record<string, NodeFunction>>;
}

/**
 * The error that a client function or a request handler throws if the request had no effect and never will. The client
 * sees a failed operation instead of an unknown outcome.
 * @example
 * async function write({ request, key, value }: Call<number>) {
 *   const { status } = await request('http', `/keys/${key}`, { method: 'PUT', body: `${value}` });
 *   if (status === 409) throw new Refusal('conflict'); // The write certainly did not happen.
 *   if (status !== 200) throw new Error(`status ${status}`); // The write may have happened.
 * }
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
