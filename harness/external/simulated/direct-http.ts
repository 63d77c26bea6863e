/**
 * Sends the requests of the HTTP helpers straight to simulated TCP. Node's client, with its agent, sockets and streams,
 * costs more CPU time than the servers that it talks to. A server gets the same bytes from either, on connections that
 * are kept alive in the same way, and a request fails with the same error.
 *
 * An unusual request is left to Node's client, which also reports an invalid one.
 */
import { getOrInsert } from '../../base/collections.ts';
import { messageOf } from '../../base/errors.ts';
import { type HttpResponse, hostAndPort } from '../../cluster/access.ts';
import type { Exchange } from '../../cluster/call.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { HARNESS } from '../../simulator/application/tcp.ts';
import type { KeepAliveOptions, Segment, SocketEnd } from '../../simulator/builtins/network/stream-end.ts';
import type { OutgoingRequest, Transport } from '../http/client.ts';
import { ResponseReader } from './response-reader.ts';

/** What Node's agent asks of TCP. */
const KEEP_ALIVE: KeepAliveOptions = { idleMs: 1000, intervalMs: 1000, count: 10 };

const WITH_BODY = /^(?:POST|PUT|PATCH)$/;
const WITHOUT_BODY = /^(?:GET|HEAD|DELETE|OPTIONS)$/;
const PLAIN_PATH = /^\/[!-~]*$/;
const PLAIN_NAME = /^[a-z][\w-]*$/i;
const PLAIN_VALUE = /^[ -~]*$/;
/** These change how a request is sent, or are rewritten by Node.js. */
const SPECIAL_HEADER = /^(?:connection|content-length|expect|keep-alive|trailer|transfer-encoding|upgrade)$/;

export class DirectHttp implements Transport {
  readonly #simulation: Simulation;
  /** By address. The last one is used first, as by Node's agent. */
  readonly #idle = new Map<string, Connection[]>();
  readonly #open = new Set<Connection>();

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  exchange(request: OutgoingRequest, timeoutMs: number): Promise<Exchange> | undefined {
    const { harness } = this.#simulation;
    const bytes = harness.hasEnded ? undefined : encodeRequest(request);
    const connection = bytes && (this.#idle.get(request.dial)?.pop() ?? this.#dial(request.dial));
    if (bytes === undefined || connection === undefined) return undefined;
    const cancelTimeout = harness.after(timeoutMs, () => connection.fail(`no answer within ${timeoutMs} ms`));
    return connection.exchange(bytes, new ResponseReader(request.method), cancelTimeout);
  }

  close(): void {
    for (const connection of this.#open) connection.fail('socket hang up');
  }

  /** Undefined if the address is outside the simulation. */
  #dial(address: string): Connection | undefined {
    const { host, port } = hostAndPort(address);
    const end = this.#simulation.tcp.connect(HARNESS, port, host);
    if (end === undefined) return undefined;
    const idle = getOrInsert(this.#idle, address, () => []);
    return new Connection(end, idle, this.#open);
  }
}

interface Pending {
  readonly reader: ResponseReader;
  readonly resolve: (outcome: Exchange) => void;
  readonly cancelTimeout: () => void;
  isSent: boolean;
}

/** It is in `open` until it closes, and in `idle` between two requests. */
class Connection {
  readonly #end: SocketEnd;
  readonly #idle: Connection[];
  readonly #open: Set<Connection>;
  /** Present until the handshake has ended. */
  #dialling: PromiseWithResolvers<undefined> | undefined = Promise.withResolvers();
  #pending: Pending | undefined;

  constructor(end: SocketEnd, idle: Connection[], open: Set<Connection>) {
    this.#end = end;
    this.#idle = idle;
    this.#open = open.add(this);
    end.receive = (segment) => this.#receive(segment);
    end.setKeepAlive(KEEP_ALIVE);
  }

  exchange(bytes: Buffer, reader: ResponseReader, cancelTimeout: () => void): Promise<Exchange> {
    const { promise, resolve } = Promise.withResolvers<Exchange>();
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

  #receive(segment: Segment): void {
    const reader = this.#pending?.reader;
    if (segment === 'open') {
      this.#dialling?.resolve(undefined);
      this.#dialling = undefined;
    } else if (reader === undefined) this.#close();
    else if (segment === 'refused' || segment === 'reset') this.fail(this.#describeBreak());
    else this.#read(reader, segment);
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

  #describeBreak(): string {
    const { hasTimedOut, peer } = this.#end;
    if (this.#dialling === undefined) return `read ${hasTimedOut ? 'ETIMEDOUT' : 'ECONNRESET'}`;
    return `connect ${hasTimedOut ? 'ETIMEDOUT' : 'ECONNREFUSED'} ${peer.local.address}:${peer.local.port}`;
  }

  #settle(outcome: Exchange): void {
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
