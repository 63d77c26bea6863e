/**
 * How a user's code reaches the nodes of an external system. Clients and the functions `ready`, `leads`, `clock` and
 * `setup` all get the same `Access`. The second half of the file is internal: what the cluster provides to build it.
 */
import type { Json, JsonObject } from '../base/json.ts';
import type { BackgroundEvent } from '../history/external/background.ts';
import type { NodeId } from '../node/program.ts';
import type { Application, DatabaseAddress } from './application.ts';
import type { Operator } from './operator.ts';

/** A node's addresses in the form `host:port`, by port name. */
export type Addresses<Port extends string = string> = Readonly<Record<Port, string>>;

export interface NodeAddresses<Port extends string = string> {
  /**
   * The addresses that clients connect to, by port name. Partitions between nodes do not affect these addresses. If the
   * run uses the fault type `clients`, they are the addresses of proxies on 127.0.0.1.
   */
  readonly reach: Addresses<Port>;
  /** The addresses at which other nodes reach this node. Use them to recognise the node in a redirect. */
  readonly advertised: Addresses<Port>;
}

export interface HttpRequest {
  /** The HTTP method. Default: `GET`. */
  readonly method?: string;
  /** The request's headers, in addition to the `http.headers` of the system. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The body, which is sent unchanged. Default: no body. */
  readonly body?: string | Uint8Array;
}

export interface StreamRequest extends HttpRequest {
  /** Abort this signal to close the stream. The iteration then throws. */
  readonly signal?: AbortSignal;
}

export interface HttpResponse {
  /** The HTTP status code, such as 200. */
  readonly status: number;
  /** The response's headers, by their names in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The whole body as a string. */
  readonly text: string;
}

/**
 * HTTP requests to one node. They time out with the operation, and are never retried or redirected. `get`, `post` and
 * `put` send and return JSON, and throw an `HttpError` unless the status is 2xx.
 */
export interface Http<Port extends string = string> {
  /** Sends a GET request and returns the JSON response. Throws an `HttpError` unless the status is 2xx. */
  readonly get: <Answer = JsonObject>(port: Port, path: string) => Promise<Answer>;
  /** Sends a POST request with a JSON body, and returns the JSON response. Throws like `get`. */
  readonly post: <Answer = JsonObject>(port: Port, path: string, body?: Json) => Promise<Answer>;
  /** Sends a PUT request with a JSON body, and returns the JSON response. Throws like `get`. */
  readonly put: <Answer = JsonObject>(port: Port, path: string, body?: Json) => Promise<Answer>;
  /** Sends any HTTP request and returns the response, whatever its status. */
  readonly request: (port: Port, path: string, request?: HttpRequest) => Promise<HttpResponse>;
  /**
   * Yields each line of a response, or the data of each server-sent event, as JSON. The stream has no timeout, and is
   * read only as fast as you iterate. It closes when your loop ends or the client closes. Throws an `HttpError` unless
   * the status is 2xx.
   */
  readonly stream: <Item = JsonObject>(
    port: Port,
    path: string,
    request?: StreamRequest,
  ) => AsyncIterable<Item>;
}

/** A node's name and addresses, with helpers for HTTP requests to it. */
export interface NodeAccess<Port extends string = string> extends NodeAddresses<Port>, Http<Port> {
  /** The node's name. */
  readonly id: NodeId;
}

/** Data whose type you need not declare. */
// oxlint-disable-next-line typescript/no-explicit-any -- users read their own data without declaring its type
type Untyped = any;

/** Options of a request that a `UserSession` sends. */
export interface UserRequest {
  /** Headers that replace the user's headers of the same name. Set a header to undefined to omit it. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** The name of the port. Default: `http`, or else the node's first port. */
  readonly port?: string;
}

/** The whole response to a request of a `UserSession`. */
export interface UserResponse<Body = Untyped> extends HttpResponse {
  /** The body, parsed as JSON. A body that is not JSON stays a string, and an empty body is null. */
  readonly body: Body;
}

/** Sends a user's request, and resolves to the parsed body of the response. */
type Send = <Body = Untyped>(path: string, body?: unknown, options?: UserRequest) => Promise<Body>;

/**
 * One user, with the same cookies and headers for a whole run. Each request goes to the node of the operation that
 * makes it. Plain data is sent as JSON; text, bytes, `URLSearchParams` and `FormData` are sent as they are. A status
 * from 400 to 499 throws a `Refusal`, and one from 500 on an `HttpError`. Both have `status` and `text`.
 */
export interface UserSession {
  /** The headers of each request of this user. You can change them at any time: `ann.headers.authorization = …`. */
  headers: Record<string, string | undefined>;
  /** The user's cookies by name, for example to read a CSRF token. */
  readonly cookies: Readonly<Record<string, string | undefined>>;
  /** Sends a GET request, and uses the argument `body` as its query. Resolves to the parsed response. */
  readonly get: Send;
  /** Sends a POST request. Resolves to the parsed body of the response. */
  readonly post: Send;
  /** Sends a PUT request. Resolves to the parsed body of the response. */
  readonly put: Send;
  /** Sends a PATCH request. Resolves to the parsed body of the response. */
  readonly patch: Send;
  /** Sends a DELETE request. Resolves to the parsed body of the response. */
  readonly delete: Send;
  /** Sends any request, by default a GET. Resolves to the response whatever its status. Follows no redirect. */
  readonly request: <Body = Untyped>(
    path: string,
    request?: UserRequest & { readonly method?: string; readonly body?: unknown },
  ) => Promise<UserResponse<Body>>;
}

/** Access to one node, and to the rest of its cluster. */
export interface Access<Port extends string = string> extends NodeAccess<Port> {
  /** All nodes, including this node. For a Compose file, the list includes services that get no faults. */
  readonly nodes: readonly NodeAccess<Port>[];
  /** The number of milliseconds after which the harness stops waiting for your function. */
  readonly timeoutMs: number;
  /** Returns the user with this name, who keeps cookies and headers for the whole run: `user('ann').post('/cart')`. */
  readonly user: (name: Json) => UserSession;
  /** An older name for `user`. Prefer `user`, because the first call of `session` can make your function run twice. */
  readonly session: (name: Json) => UserSession;
  /** An initially empty object that `setup` and all operations of a run share, for example to pass ids. */
  readonly state: Record<string, Untyped>;
}

/** The error for an HTTP response with an error status. The node may still have carried out the request. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  readonly text: string;

  constructor({ status, text }: HttpResponse) {
    super(`status ${status}: ${text.slice(0, 200).trim()}`);
    this.status = status;
    this.text = text;
  }
}

/** Throw this error if no part of the operation was sent. The operation fails, and the client moves to another node. */
export class NeverSent extends Error {
  override readonly name = 'NeverSent';
}

/**
 * Splits `host:port`, for drivers and programs that take them separately.
 * @example
 * const { host, port } = hostAndPort('127.0.0.1:6379'); // '127.0.0.1' and 6379
 */
export function hostAndPort(address: string): { host: string; port: number } {
  const match = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(address);
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65_535)
    throw new TypeError(`expected an address such as 127.0.0.1:2379, got ${JSON.stringify(address)}`);
  return { host: match.at(1) ?? match[2], port };
}

export interface CountedTraffic {
  /** The address that was dialled, by name and by number. */
  readonly addresses: readonly string[];
  readonly sent: number;
  readonly received: number;
}

/** The sockets that one client has opened, with whichever driver (external/sockets.ts). */
export interface ClientSockets {
  /** Aborted when the client's connection closes. */
  readonly closed: AbortController;
  /**
   * Runs a step of the client. Sockets that the step opens, now or later, belong to the client. `onDriverRetry` is
   * called each time that a driver sends the step's request again by itself.
   */
  during<T>(step: string, work: () => Promise<T>, onDriverRetry?: () => void): Promise<T>;
  /** Whether the client's latest step may have written a byte to any connection, apart from this many requests. */
  hasSent(knownRequests?: number): boolean;
  /** The sockets that have sent and received since the latest step began, except those that carry HTTP/1. */
  listTraffic(): CountedTraffic[];
  destroy(): void;
}

/** A fault between the clients of an external system and some of its nodes. */
export interface ClientTrouble {
  /** `cut-off` stalls all connections. The others drop, delay or cut an answer, or send a request twice. */
  readonly kind: 'cut-off' | 'drop' | 'delay' | 'cut' | 'twice';
  readonly nodes: readonly NodeId[];
  /** The fault always affects the first response, and this share of the later ones. */
  readonly share: number;
  readonly delayMs: number;
}

export interface TroubleTally {
  /** The requests that the fault could have affected. */
  readonly requests: number;
  /** The responses that were withheld, the duplicates that got a response, or the connections that were cut off. */
  readonly struck: number;
  /** Why the trouble cannot have the effect that it should, with the remedy. */
  readonly obstacle: string | undefined;
}

/** The proxies in front of the nodes (external/clients/proxies.ts). They identify a fault by its object. */
export interface ClientTroubles {
  begin(trouble: ClientTrouble): void;
  /** Ends this trouble, and resolves when it holds no connection any more. Calling it twice is safe. */
  end(trouble: ClientTrouble): Promise<TroubleTally>;
}

/** The users of one run (external/http/users.ts). */
export interface SystemUsers extends Pick<Access, 'session'> {
  /** The functions that the target has called in this run. */
  readonly called: Set<'user' | 'session'>;
  /** Saves all users with their cookies and headers, and returns a function that restores them. */
  mark(): () => void;
}

export interface InstanceSettings {
  readonly env: Readonly<Record<string, string>>;
  /** All the ports at which the instance reaches the cluster. */
  readonly ports: readonly number[];
}

/** A local program of an application that can be kept from changing files for a while (project/files). */
export interface GuardedProgram {
  readonly node: NodeId;
  /** The directory through which the harness tells the program's guard when to block changes. */
  readonly directory: string;
  /** Whether it is an instance or a worker, and not a service. */
  readonly isInstance: boolean;
  readonly listPids: () => number[];
}

/** The part of a cluster that clients of an external system use (external/clients/client.ts). */
export interface SystemAccess {
  /** The nodes over which clients are spread. */
  readonly entries: readonly NodeId[];
  /** Precedes every key. Empty, unless the cluster may hold data from before this run. */
  readonly keyPrefix: string;
  access(node: NodeId, timeoutMs: number): Access;
  /** Aborts if the application tries to connect to one of the user's own databases. `Cluster.collect` says which. */
  readonly refused?: AbortSignal;
  /** Calls a function of the target that gets no `Access`, such as an invariant, behind the barrier. */
  readonly runHook?: <T>(hook: () => T) => T;
  /** The node, or service without faults, that a client reaches at this address, `host:port`. */
  findNode(address: string): NodeId | undefined;
  readonly users: SystemUsers;
  /** Whether the harness has killed the node, and has not started it again. */
  isKilled(node: NodeId): boolean;
  /** The nodes that are restarted whenever they exit. */
  readonly supervised?: readonly NodeId[];
  sockets(): ClientSockets;
  /** Present if the plan has the ability `client-proxy`. */
  readonly troubles: ClientTroubles | undefined;
  /** Present if some nodes depend on databases. */
  readonly application?: Application | undefined;
  readonly operator?: Operator;
  /** Present if the Node instances are traced (external/origins). */
  readonly tracer?: object | undefined;
  /** Empty unless `ClusterPlan.prepareFileGuard` is present. */
  listGuardedPrograms?(): readonly GuardedProgram[];
  /** The databases that invariants can query. */
  databases?(): readonly DatabaseAddress[];
  /**
   * The settings of an application's first instance. With `address`, those of an extra instance that listens there and
   * bypasses the services' proxies.
   */
  describeInstance?(address?: string): InstanceSettings;
  /** Passes on what the nodes report, beginning with any earlier events, until the returned function is called. */
  listen?(listener: (event: BackgroundEvent) => void): () => void;
  onStop?(close: () => Promise<void>): void;
}
