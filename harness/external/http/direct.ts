/**
 * Sends the requests of the HTTP helpers straight to TCP, real or simulated. Node's client, with its agent and streams,
 * costs more CPU time than the servers that it talks to. A server gets the same bytes from either, on connections that
 * are kept alive in the same way, and a request fails with the same error. No request is ever sent twice.
 *
 * An unusual request is left to Node's client, which also reports an invalid one.
 */
import { getOrInsert } from '../../base/collections.ts';
import { messageOf } from '../../base/errors.ts';
import { type HttpRequest, type HttpResponse, hostAndPort } from '../../cluster/access.ts';
import type { ExchangeOutcome } from '../../cluster/call.ts';
import type { Address } from '../../node/config.ts';
import { ResponseReader } from './response-reader.ts';

/** A request with the headers of the target, but not yet those of the connection. */
export interface OutgoingRequest extends Required<HttpRequest> {
  readonly dial: string;
  readonly path: string;
}

/** A cheaper way than `node:http` to send requests without TLS. */
export interface Transport {
  /** Works like `exchange`. Returns undefined for a request that it leaves to `node:http`. */
  exchange(request: OutgoingRequest, timeoutMs: number): Promise<ExchangeOutcome> | undefined;
  close(): void;
}

/** What happens on a connection: the end of the handshake, bytes, FIN, or a failure in the words of Node.js. */
type TcpEvent = 'open' | Buffer | 'end' | { readonly error: string };

interface TcpEnd {
  send(bytes: Buffer): void;
  close(): void;
}

export interface Network {
  /** While this is false, all requests are left to Node's client. */
  isUsable(): boolean;
  /** Undefined if the address is outside this network. Never calls `receive` before it has returned. */
  connect(address: Address, receive: (event: TcpEvent) => void): TcpEnd | undefined;
  /** Returns a function that cancels the timer. */
  startTimer(ms: number, run: () => void): () => void;
}

/** Node's agent lets TCP probe a connection that has been idle for this long. */
export const KEEP_ALIVE_MS = 1000;

const WITH_BODY = /^(?:POST|PUT|PATCH)$/;
const WITHOUT_BODY = /^(?:GET|HEAD|DELETE|OPTIONS)$/;
const PLAIN_PATH = /^\/[!-~]*$/;
const PLAIN_NAME = /^[a-z][\w-]*$/i;
const PLAIN_VALUE = /^[ -~]*$/;
/** These change how a request is sent, or are rewritten by Node.js. */
const SPECIAL_HEADER = /^(?:connection|content-length|expect|keep-alive|trailer|transfer-encoding|upgrade)$/;

export class DirectHttp implements Transport {
  readonly #network: Network;
  /** By address. The last one is used first, as by Node's agent. */
  readonly #idle = new Map<string, Connection[]>();
  readonly #open = new Set<Connection>();

  constructor(network: Network) {
    this.#network = network;
  }

  exchange(request: OutgoingRequest, timeoutMs: number): Promise<ExchangeOutcome> | undefined {
    const bytes = this.#network.isUsable() ? encodeRequest(request) : undefined;
    const connection = bytes && (this.#idle.get(request.dial)?.pop() ?? this.#dial(request.dial));
    if (bytes === undefined || connection === undefined) return undefined;
    const cancelTimeout = this.#network.startTimer(timeoutMs, () =>
      connection.fail(`no answer within ${timeoutMs} ms`),
    );
    return connection.exchange(bytes, new ResponseReader(request.method), cancelTimeout);
  }

  close(): void {
    for (const connection of this.#open) connection.fail('socket hang up');
  }

  /** Undefined if the address is outside the network. */
  #dial(address: string): Connection | undefined {
    const end = this.#network.connect(hostAndPort(address), (event) => connection.receive(event));
    if (end === undefined) return undefined;
    const idle = getOrInsert(this.#idle, address, () => []);
    const connection: Connection = new Connection(end, idle, this.#open);
    return connection;
  }
}

interface Pending {
  readonly reader: ResponseReader;
  readonly resolve: (outcome: ExchangeOutcome) => void;
  readonly cancelTimeout: () => void;
  isSent: boolean;
}

/** It is in `open` until it closes, and in `idle` between two requests. */
class Connection {
  readonly #end: TcpEnd;
  readonly #idle: Connection[];
  readonly #open: Set<Connection>;
  /** Present until the handshake has ended. */
  #dialling: PromiseWithResolvers<undefined> | undefined = Promise.withResolvers();
  #pending: Pending | undefined;

  constructor(end: TcpEnd, idle: Connection[], open: Set<Connection>) {
    this.#end = end;
    this.#idle = idle;
    this.#open = open.add(this);
  }

  exchange(bytes: Buffer, reader: ResponseReader, cancelTimeout: () => void): Promise<ExchangeOutcome> {
    const { promise, resolve } = Promise.withResolvers<ExchangeOutcome>();
    const pending: Pending = { reader, resolve, cancelTimeout, isSent: false };
    this.#pending = pending;
    const send = (): void => {
      pending.isSent = true;
      this.#end.send(bytes);
    };
    // A promise keeps the asynchronous context, from which the narrator learns the operation behind the bytes.
    if (this.#dialling === undefined) send();
    else void this.#dialling.promise.then(send);
    return promise;
  }

  /** Closes the connection, and ends its request with this error. */
  fail(error: string): void {
    this.#settle({ isSent: this.#pending?.isSent === true, error });
    this.#close();
  }

  receive(event: TcpEvent): void {
    const reader = this.#pending?.reader;
    if (event === 'open') {
      this.#dialling?.resolve(undefined);
      this.#dialling = undefined;
    } else if (reader === undefined) this.#close();
    else if (event === 'end' || Buffer.isBuffer(event)) this.#read(reader, event);
    else this.fail(event.error);
  }

  #read(reader: ResponseReader, segment: Buffer | 'end'): void {
    let response: HttpResponse | undefined;
    try {
      response = segment === 'end' ? reader.end() : reader.read(segment);
    } catch (error) {
      this.fail(messageOf(error));
      return;
    }
    if (response !== undefined) {
      this.#settle({ isSent: true, response });
      if (reader.keepsAlive) this.#idle.push(this);
      else this.#close();
    } else if (segment === 'end') this.fail(reader.hasHeaders ? 'aborted' : 'socket hang up');
  }

  #settle(outcome: ExchangeOutcome): void {
    this.#pending?.cancelTimeout();
    this.#pending?.resolve(outcome);
    this.#pending = undefined;
  }

  #close(): void {
    if (!this.#open.delete(this)) return;
    const place = this.#idle.indexOf(this);
    if (place >= 0) this.#idle.splice(place, 1);
    this.#end.close();
  }
}

/** The bytes that Node's client would send. Undefined for an unusual request. */
function encodeRequest({ dial, method, path, headers, body }: OutgoingRequest): Buffer | undefined {
  const expectsBody = WITH_BODY.test(method);
  if (!(expectsBody || WITHOUT_BODY.test(method)) || !PLAIN_PATH.test(path)) return undefined;
  if (typeof body !== 'string' && !(body instanceof Uint8Array)) return undefined;
  let head = `${method} ${path} HTTP/1.1\r\n`;
  const names: string[] = [];
  for (const [name, value] of Object.entries(headers)) {
    const lowerName = name.toLowerCase();
    const isPlain = PLAIN_NAME.test(name) && typeof value === 'string' && PLAIN_VALUE.test(value);
    if (!isPlain || SPECIAL_HEADER.test(lowerName) || names.includes(lowerName)) return undefined;
    names.push(lowerName);
    head += `${name}: ${value}\r\n`;
  }
  if (body.length > 0) head += `Content-Length: ${Buffer.byteLength(body)}\r\n`;
  if (!names.includes('host')) head += `Host: ${dial.endsWith(':80') ? dial.slice(0, -3) : dial}\r\n`;
  head += `Connection: keep-alive\r\n${expectsBody && body.length === 0 ? 'Content-Length: 0\r\n' : ''}\r\n`;
  return typeof body === 'string' ? Buffer.from(head + body) : Buffer.concat([Buffer.from(head), body]);
}
