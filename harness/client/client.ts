/**
 * The client's contract: how one logical process talks to a target. A client turns each operation of the workload
 * into requests, and reports the outcome. If it cannot be sure of the outcome, it reports `info`.
 */
import type { Reply } from '../cluster/cluster.ts';
import type { Json, JsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import type { SystemAccess } from '../cluster/access.ts';
import type { Random } from '../base/random.ts';

/** An operation for a client to perform. */
export interface Invocation {
  /** The name of the operation, such as `read` or `write`. */
  readonly f: string;
  /** The argument of the operation, or null if it has none. */
  readonly value: Json;
  /** The key to operate on, if the workload uses several independent objects. */
  readonly key?: Json;
}

/** The outcome of an operation. If the client throws, the outcome is `info`. */
export type Completion =
  | { readonly type: 'ok'; readonly value: Json; readonly node?: NodeId }
  /** The operation certainly did not and will not take effect. */
  | { readonly type: 'fail'; readonly error: Json; readonly node?: NodeId }
  /** The outcome is unknown: the operation may have taken effect, or may still do so. */
  | { readonly type: 'info'; readonly error: Json; readonly node?: NodeId };

/** The argument of a `ClientFactory`. A process is one logical client in the history. */
export interface ClientContext {
  /** The process number under which this client's operations appear in the history. */
  readonly process: number;
  /** A unique name for this client in this run. A client process gets a new name when it moves to another node. */
  readonly session: string;
  /** The node that this process prefers. Processes are spread over all nodes. */
  readonly node: NodeId;
  /** The current members of the cluster. They can change during a test, so read this property for each request. */
  readonly nodes: readonly NodeId[];
  /**
   * The members that the client can reach, for requests that any node can serve. Normally these are all members. In
   * some runs, partitions also affect clients. The list then has only the members on the client's side. The list
   * changes during a test, so read it for each request. The harness always sets it.
   */
  readonly near?: readonly NodeId[];
  /** A seeded random number generator. Use it instead of `Math.random`. */
  readonly random: Random;
  /** Milliseconds on the harness's monotonic clock. */
  now(): number;
  /** Waits for `ms` milliseconds, which are simulated in the simulator. */
  sleep(ms: number): Promise<void>;
  /**
   * Sends `POST /<path>` to the client port of a node, and waits at most `timeoutMs`. It never throws. The reply says
   * whether the node responded, the node rejected the request, or the request was lost.
   */
  call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply>;
  /** Internal: access to the nodes of an external system. Absent for node programs. */
  readonly outside?: {
    readonly system: SystemAccess;
    /** Ends this client after its present operation. The next client prefers another node. */
    moveOn(): void;
    onClose(close: () => void): void;
    /** The history's index of the invocation that is being performed. Negative if the history does not get it. */
    findInvocationIndex(): number | undefined;
  };
}

/**
 * Performs the operations of one client process. It performs one operation at a time, and none after an `info`.
 *
 * @example
 *   const client: ClientFactory = (context) => ({
 *     async invoke({ f, value }, timeoutMs) {
 *       const reply = await context.call(context.node, f, { value }, timeoutMs);
 *       return completionOf(reply, context.node);
 *     },
 *   });
 */
export interface Client {
  /** Performs the operation within `timeoutMs`. The harness gives up shortly after that, and records `info`. */
  invoke(invocation: Invocation, timeoutMs: number): Promise<Completion>;
}

/** A function that creates the `Client` for one client process. */
export type ClientFactory = (context: ClientContext) => Client;

/** Converts a `Reply` into an outcome: `ok` for a response, `fail` for a rejection, and `info` for a lost request. */
export function completionOf(reply: Reply, node: NodeId): Completion {
  switch (reply.kind) {
    case 'answer':
      return { type: 'ok', value: reply.body, node };
    case 'refused':
      return { type: 'fail', error: reply.error, node };
    case 'lost':
      return { type: 'info', error: reply.error, node };
  }
}

/**
 * The default client, for targets that define no `client`. It sends `{ key?, value }` to `POST /<f>` on the preferred
 * node, and the response is the operation's value.
 */
export const plainClient: ClientFactory = (context) => ({
  async invoke({ f, value, key }, timeoutMs) {
    const body = key === undefined ? { value } : { key, value };
    return completionOf(await context.call(context.node, f, body, timeoutMs), context.node);
  },
});
