/**
 * The harness's one HTTP client, on real and simulated sockets. It is undici, because `node:http` takes twice the CPU
 * time, and `fetch` does not say whether a request has been sent. Checkers rely on that: a request counts as unsent
 * only if none of its bytes was written. No request is sent twice.
 *
 * Each connection is an undici `Client` with one request at a time. undici's own `Pool` cannot cancel a request that
 * waits for its connection without an `AbortSignal`, which is slow.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import net, { type Socket } from 'node:net';
import { Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import type { Client, Dispatcher, buildConnector } from 'undici';
import { getOrInsert } from '../base/collections.ts';
import { decodeBody } from '../base/content-coding.ts';
import { describeNetworkError } from '../base/errors.ts';
import { startTimer } from '../base/time.ts';
import { type HttpRequest, type HttpResponse, hostAndPort } from './access.ts';

export interface OutgoingRequest extends Required<HttpRequest> {
  /** The node's own `host:port`, for which its certificate must be valid. */
  readonly address: string;
  /** Differs from `address` behind a proxy. */
  readonly dial: string;
  readonly path: string;
}

export type ExchangeOutcome<Response = HttpResponse> =
  | { readonly isSent: true; readonly response: Response }
  | { readonly isSent: boolean; readonly error: string };

type ResponseHead = Omit<HttpResponse, 'text'>;

export interface StreamedResponse extends ResponseHead {
  /** Still in its content coding. */
  readonly body: Readable;
}

/** Gets the parts of one response. The last call is `end` or `fail`. */
interface Receiver {
  start(head: ResponseHead, flow: Dispatcher.DispatchController): void;
  take(chunk: Buffer, flow: Dispatcher.DispatchController): void;
  end(): void;
  fail(isSent: boolean, error: Error): void;
}

interface Connection {
  readonly client: Client;
  socket?: Socket;
}

const require = createRequire(import.meta.url);
let UndiciClient: typeof Client | undefined;

const CLIENT_OPTIONS: Client.Options = {
  // The caller's timeout covers the whole request.
  headersTimeout: 0,
  bodyTimeout: 0,
  // A connection stays open until a second before the time that its server announces, or else for ten minutes.
  keepAliveTimeout: 600_000,
  keepAliveTimeoutThreshold: 1000,
};
/** TCP's probes find a connection whose node has lost power. */
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 1000 };
/** undici frames each body itself, and refuses most of these. */
const FRAMING_HEADER = /^(?:content-length|transfer-encoding|expect|keep-alive)$/;

export class HttpPool {
  readonly #tls: ConnectionOptions | undefined;
  /** By the address that is dialled. */
  readonly #idle = new Map<string, Connection[]>();
  readonly #busy = new Set<Connection>();

  constructor(tls?: ConnectionOptions) {
    this.#tls = tls;
  }

  /** Reads the whole response within `timeoutMs`. Rejects only for an invalid request, with a TypeError. */
  exchange(request: OutgoingRequest, timeoutMs: number): Promise<ExchangeOutcome> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let head: ResponseHead;
      // Stays undefined if `#send` throws.
      let cancel: ((why: string) => void) | undefined = undefined;
      const stopTimer = startTimer(timeoutMs, () => cancel?.(`no answer within ${timeoutMs} ms`));
      cancel = this.#send(request, {
        start: (given) => (head = given),
        take: (chunk) => chunks.push(chunk),
        end() {
          stopTimer();
          const { status, headers } = head;
          try {
            const body = chunks.length === 1 ? chunks[0] : Buffer.concat(chunks);
            const text = decodeBody(body, headers['content-encoding']).toString();
            resolve({ isSent: true, response: { status, headers, text } });
          } catch (error) {
            resolve({ isSent: true, error: describeNetworkError(error) });
          }
        },
        fail(isSent, error) {
          stopTimer();
          if (error instanceof TypeError) reject(error);
          else resolve({ isSent, error: describeNetworkError(error) });
        },
      });
    });
  }

  /** Like `exchange`, but waits only for the headers. The connection is read no faster than the body. */
  stream(request: OutgoingRequest, signal: AbortSignal): Promise<ExchangeOutcome<StreamedResponse>> {
    return new Promise((resolve, reject) => {
      let flow: Dispatcher.DispatchController | undefined;
      const body = new Readable({ read: () => flow?.resume() });
      const abort = (): void => cancel('aborted');
      signal.addEventListener('abort', abort);
      // The reader gets the error from its loop, which may not have begun.
      body.on('error', () => undefined);
      body.on('close', () => {
        signal.removeEventListener('abort', abort);
        abort();
      });
      const cancel = this.#send(request, {
        start(head, controller) {
          flow = controller;
          resolve({ isSent: true, response: { ...head, body } });
        },
        take(chunk, controller) {
          if (!body.push(chunk)) controller.pause();
        },
        end: () => body.push(null),
        fail(isSent, error) {
          body.destroy(error);
          if (error instanceof TypeError) reject(error);
          else resolve({ isSent, error: describeNetworkError(error) });
        },
      });
    });
  }

  /** Breaks all connections, even those in use. The pool opens new ones for later requests. */
  destroy(): void {
    for (const connection of [...this.#busy, ...[...this.#idle.values()].flat()])
      close(connection, new Error('socket hang up'));
    this.#idle.clear();
  }

  /** Returns a function that fails the request, unless it has ended. */
  #send(request: OutgoingRequest, receiver: Receiver): (why: string) => void {
    const idle = getOrInsert(this.#idle, request.dial, () => []);
    let reusable = idle.pop();
    while (reusable?.socket?.destroyed === true) reusable = idle.pop();
    const connection = reusable ?? this.#createConnection(request, idle);
    this.#busy.add(connection);
    let state: 'unsent' | 'sent' | 'ended' = 'unsent';
    const fail = (error: Error): void => {
      if (state === 'ended') return;
      const isSent = state === 'sent';
      state = 'ended';
      this.#busy.delete(connection);
      close(connection, error);
      receiver.fail(isSent, error);
    };
    const { method, path, body } = request;
    connection.client.dispatch(
      // Without `reset: false`, undici would close the connection after a DELETE with a body.
      { method: method.toUpperCase(), path, body, headers: toRequestHeaders(request.headers), reset: false },
      {
        onRequestStart: () => (state = 'sent'),
        onResponseStart(controller, status, headers) {
          // A response such as 103 only precedes the real one. undici fails the request at an unsolicited 100.
          if (status >= 200) receiver.start({ status, headers: toResponseHeaders(headers) }, controller);
        },
        onResponseData: (controller, chunk) => receiver.take(chunk, controller),
        onResponseEnd: () => {
          // undici takes a reset for the end of a body that has no length, although a part may be missing.
          if (connection.socket?.errored) fail(connection.socket.errored);
          if (state === 'ended') return;
          state = 'ended';
          this.#busy.delete(connection);
          idle.push(connection);
          receiver.end();
        },
        onResponseError: (_, error) => fail(translateError(error)),
      },
    );
    return (why) => fail(new Error(why));
  }

  #createConnection({ address, dial }: OutgoingRequest, idle: Connection[]): Connection {
    // The package's index loads all of `fetch`, and installs its own dispatcher for the user's calls of it.
    UndiciClient ??= require('undici/lib/dispatcher/client.js') as typeof Client;
    const tls = this.#tls;
    const connect: buildConnector.connector = ({ hostname: host, port, servername }, done) => {
      const options = { ...SOCKET_OPTIONS, host, port: Number(port || (tls ? 443 : 80)) };
      const socket = tls ? connectTls({ ...options, servername, ...tls }, address) : net.connect(options);
      connection.socket = socket;
      once(socket, tls ? 'secureConnect' : 'connect').then(
        () => done(null, socket),
        (error: unknown) => done(error as Error, null),
      );
    };
    const client = new UndiciClient(`${tls ? 'https' : 'http'}://${dial}`, { ...CLIENT_OPTIONS, connect });
    const connection: Connection = { client };
    client.on('disconnect', () => {
      if (idle.includes(connection)) idle.splice(idle.indexOf(connection), 1);
    });
    return connection;
  }
}

/** undici does not close a socket that is still connecting. */
function close({ client, socket }: Connection, error: Error): void {
  client.destroy(error, () => undefined);
  socket?.destroy();
}

/** If an IP address is dialled, such as a proxy's, the certificate must still be for the host of `address`. */
function connectTls(options: ConnectionOptions, address: string): Socket {
  const tls = process.getBuiltinModule('node:tls');
  const { host } = hostAndPort(address);
  return tls.connect({
    ...options,
    servername: options.servername || (net.isIP(host) === 0 ? host : ''),
    checkServerIdentity: (name, cert) => tls.checkServerIdentity(net.isIP(name) === 0 ? name : host, cert),
  });
}

/** Of names that differ only in case, the last one counts. */
function toRequestHeaders(given: OutgoingRequest['headers']): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const name in given) {
    const lowerName = name.toLowerCase();
    if (!FRAMING_HEADER.test(lowerName)) headers[lowerName] = given[name];
  }
  return headers;
}

/** As in `node:http`, `set-cookie` is always a list, and every other header is one string. */
function toResponseHeaders(headers: Record<string, string | string[] | undefined>): HttpResponse['headers'] {
  for (const name in headers) {
    const value = headers[name] ?? [];
    if (name === 'set-cookie') headers[name] = [value].flat();
    else if (typeof value !== 'string') headers[name] = value.join(', ');
  }
  return headers;
}

/** A TypeError counts as a bug in the user's function. Users know "socket hang up" from `node:http`. */
function translateError(error: NodeJS.ErrnoException): Error {
  if (error.code === 'UND_ERR_INVALID_ARG') return new TypeError(error.message, { cause: error });
  return error.message === 'other side closed' ? new Error('socket hang up', { cause: error }) : error;
}
