/**
 * Records the HTTP requests of operations. Node.js announces those of `fetch` and `node:http` in the caller's
 * asynchronous context, so libraries such as axios and got are covered too. Nothing here reads from a stream or waits,
 * because a simulated run must stay the same.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { decodeIfText } from '../../base/binary.ts';
import { type ContentEncoding, decodeStart } from '../../base/content-coding.ts';
import { describeNetworkError } from '../../base/errors.ts';
import { namesSecretHeader } from '../../base/passwords.ts';
import { learnFromHeader } from '../../base/secrets/learn.ts';
import type { HttpRequest } from '../../cluster/access.ts';
import type { ExchangeOutcome } from '../../cluster/http-pool.ts';
import { CUT } from '../../history/external/exchange.ts';
import { countRequest } from '../sockets.ts';
import { findVisit } from '../visit.ts';
import { type OpenExchange, type OperationLog, TEXT_MAX, cutText } from './operation-log.ts';
import { ignoreSocket, joinAddress } from './traffic.ts';

/** The request object of undici, which is behind `fetch`. Its headers alternate between names and values. */
interface UndiciRequest {
  readonly origin: string | URL;
  readonly method: string;
  readonly path: string;
  readonly headers: readonly unknown[];
  readonly upgrade: string | null;
}

/** Nearly every request has these headers, so their names tell nothing. */
const USUAL_HEADER = /^(?:host|connection|accept.*|content-.*|transfer-encoding|user-agent|sec-.*)$/;
/** More is kept than is shown, because a compressed body begins with tables. */
const KEPT_BYTES = 4 * TEXT_MAX;

/** The start of a body that arrives in pieces. */
class BodyStart {
  #kept = Buffer.alloc(0);
  #text: string | undefined;
  #length = 0;

  /** Returns the text so far. */
  add(piece: string | Uint8Array, encoding: ContentEncoding): string | undefined {
    this.#length += piece.length;
    const room = KEPT_BYTES - this.#kept.length;
    if (room > 0) {
      const bytes = typeof piece === 'string' ? Buffer.from(piece.slice(0, room)) : piece.subarray(0, room);
      this.#kept = Buffer.concat([this.#kept, bytes]);
      const plain = decodeStart(this.#kept, encoding);
      const text = decodeIfText(plain.subarray(0, TEXT_MAX), true);
      this.#text = text !== undefined && plain.length > TEXT_MAX ? text + CUT : text;
    }
    if (this.#text === undefined) return `(${this.#length} bytes of binary data)`;
    return this.#text === '' ? undefined : this.#text;
  }
}

/** One request, from its creation to the end of its response. */
export class RecordedRequest {
  readonly #log: OperationLog;
  readonly #exchange: OpenExchange;
  #body: BodyStart | undefined;
  #response: BodyStart | undefined;
  #bodyEncoding: ContentEncoding;
  #responseEncoding: ContentEncoding;
  #onUnsent: (() => void) | undefined;

  /** @param onUnsent is called if the request ends without a connection */
  constructor(log: OperationLog, address: string, method: string, path: string, onUnsent?: () => void) {
    this.#onUnsent = onUnsent;
    this.#log = log;
    this.#exchange = log.begin(address, method, path);
  }

  addHeader(name: string, value: unknown): void {
    const lowerName = name.toLowerCase();
    if (lowerName === 'content-encoding') this.#bodyEncoding = String(value);
    if (USUAL_HEADER.test(lowerName)) return;
    this.#exchange.headers = [...(this.#exchange.headers ?? []), lowerName];
    if (namesSecretHeader(lowerName)) learnFromHeader(lowerName, String(value));
  }

  addBody(piece: unknown, encoding = this.#bodyEncoding): void {
    if (typeof piece === 'string' || piece instanceof Uint8Array)
      this.#exchange.body = (this.#body ??= new BodyStart()).add(piece, encoding);
  }

  /** @param socket tells the node if the request has named another host, as for a virtual host */
  markSent(socket?: Socket | null): void {
    const exchange = this.#exchange;
    if (socket && exchange.node === undefined) {
      const address = joinAddress(socket.remoteAddress ?? '', socket.remotePort ?? 0);
      exchange.node = this.#log.context.findNode(address);
      if (exchange.node !== undefined) exchange.address = undefined;
    }
    if (socket) ignoreSocket(socket);
    this.#log.markSent(exchange);
  }

  beginResponse(status: number | undefined, encoding: ContentEncoding): void {
    this.#responseEncoding = encoding;
    // "100 Continue" is not the response.
    if (status !== undefined && status !== 100) this.#exchange.status = status;
  }

  addResponse(piece: unknown): void {
    if (piece instanceof Uint8Array)
      this.#exchange.response = (this.#response ??= new BodyStart()).add(piece, this.#responseEncoding);
  }

  end(error?: unknown): void {
    if (!this.#exchange.isSent) this.#onUnsent?.();
    this.#onUnsent = undefined;
    this.#log.end(this.#exchange, error === undefined ? undefined : describeNetworkError(error));
  }

  /** For the HTTP helpers, which have the whole request at once. */
  setRequest({ headers, body }: Required<HttpRequest>): void {
    for (const name in headers) this.addHeader(name, headers[name]);
    if (typeof body !== 'string') this.addBody(body);
    else if (body !== '') this.#exchange.body = cutText(body);
  }

  /** For the HTTP helpers, which have the whole response at once. */
  setOutcome(outcome: ExchangeOutcome): void {
    if (outcome.isSent) this.markSent();
    if ('response' in outcome) {
      const { status, text } = outcome.response;
      this.#exchange.status = status;
      if (text !== '') this.#exchange.response = cutText(text);
    }
    this.end('error' in outcome ? outcome.error : undefined);
  }
}

/** For the HTTP helpers. Undefined unless an operation makes the request. */
export function recordRequest(
  address: string,
  request: Required<HttpRequest> & { readonly path: string },
): RecordedRequest | undefined {
  const log = findVisit()?.log;
  const record = log && new RecordedRequest(log, address, request.method, request.path);
  record?.setRequest(request);
  return record;
}

/** The key of the record on a request and its response. A WeakMap would slow down each garbage collection. */
const RECORD = Symbol('exchange');

interface Recorded {
  [RECORD]?: RecordedRequest;
}

type Method = (...parameters: unknown[]) => unknown;

/** Creates a method that shadows `name` on a request or response. It calls `observe`, and then the class's method. */
function createObserver(
  name: string,
  observe: (record: RecordedRequest, parameters: unknown[], self: object) => void,
): Method {
  return function (this: Required<Recorded>, ...parameters) {
    observe(this[RECORD], parameters, this);
    return (Object.getPrototypeOf(this) as Record<string, Method>)[name].apply(this, parameters);
  };
}

function recordWrite(record: RecordedRequest, [piece]: unknown[], request: object): void {
  record.addBody(piece, (request as ClientRequest).getHeader('content-encoding'));
}

const WRITE = createObserver('write', recordWrite);
const END = createObserver('end', recordWrite);
const PUSH = createObserver('push', (record, [piece]) =>
  piece === null ? record.end() : record.addResponse(piece),
);
/** undici 6 has no channels for bodies. Each piece is the last argument of one of these methods of its request. */
const UNDICI_OBSERVERS = ['onBodySent', 'onData', 'onResponseData'].map((name) => {
  const add = name === 'onBodySent' ? 'addBody' : 'addResponse';
  return [name, createObserver(name, (record, parameters) => record[add](parameters.at(-1)))] as const;
});

/** An upgrade, as to a WebSocket, leads to another protocol, which traffic.ts records. */
function recordUndiciRequest(request: UndiciRequest & Recorded): void {
  const log = findVisit()?.log;
  if (log === undefined || request.upgrade) return;
  const origin = typeof request.origin === 'string' ? request.origin : request.origin.origin;
  const address = withPort(origin.slice(origin.indexOf('//') + 2), origin.startsWith('https'));
  const record = new RecordedRequest(log, address, request.method, request.path, countRequest());
  request[RECORD] = record;
  const { headers } = request;
  for (let at = 0; at + 1 < headers.length; at += 2) record.addHeader(String(headers[at]), headers[at + 1]);
  const methods = request as unknown as Record<string, Method | undefined>;
  for (const [name, observer] of UNDICI_OBSERVERS) if (methods[name] !== undefined) methods[name] = observer;
}

function recordNodeRequest(request: ClientRequest & Recorded): void {
  const log = findVisit()?.log;
  if (log === undefined || request.hasHeader('upgrade')) return;
  const address = withPort(String(request.getHeader('host') ?? request.host), request.protocol === 'https:');
  const record = new RecordedRequest(log, address, request.method, request.path, countRequest());
  request[RECORD] = record;
  request.write = WRITE as typeof request.write;
  request.end = END as typeof request.end;
  request.on('socket', ignoreSocket);
  onceConnected(request, () => {
    // Only now, because the caller may set headers after it has created the request.
    for (const name of request.getHeaderNames()) record.addHeader(name, request.getHeader(name));
    record.markSent(request.socket);
  });
}

/** No byte of a request is sent before it has a connection. */
function onceConnected(request: ClientRequest, run: () => void): void {
  request.on('socket', (socket) => {
    if (socket.connecting) socket.once('connect', run);
    else run();
  });
}

function recordNodeResponse(record: RecordedRequest, response: IncomingMessage & Recorded): void {
  record.beginResponse(response.statusCode, response.headers['content-encoding']);
  response[RECORD] = record;
  response.push = PUSH as typeof response.push;
  response.on('aborted', () => record.end('aborted'));
}

/** The headers of undici's responses are buffers that alternate between names and values, or else an object. */
function findUndiciEncoding(headers: IncomingMessage['headers'] | Buffer[]): ContentEncoding {
  if (!Array.isArray(headers)) return headers['content-encoding'];
  const at = headers.findIndex((name, place) => place % 2 === 0 && /^content-encoding$/i.test(String(name)));
  return at < 0 ? undefined : String(headers[at + 1]);
}

/** `host:port`. A host has no port if that is the default. */
function withPort(host: string, isSecure: boolean): string {
  return /:\d+$/.test(host) ? host : `${host}:${isSecure ? 443 : 80}`;
}

interface Message {
  readonly request: UndiciRequest & ClientRequest & Recorded;
  readonly response: IncomingMessage;
  readonly socket: Socket;
  readonly error: unknown;
}

const LISTENERS: Record<string, (message: Message, record: RecordedRequest | undefined) => void> = {
  'undici:request:create': ({ request }) => recordUndiciRequest(request),
  'undici:client:sendHeaders': ({ socket }, record) => record?.markSent(socket),
  'undici:request:headers': ({ response }, record) =>
    record?.beginResponse(response.statusCode, findUndiciEncoding(response.headers)),
  'undici:request:trailers': (_, record) => record?.end(),
  'undici:request:error': ({ error }, record) => record?.end(error),
  'http.client.request.created': ({ request }) => recordNodeRequest(request),
  'http.client.response.finish': ({ response }, record) => record && recordNodeResponse(record, response),
  'http.client.request.error': ({ error }, record) => record?.end(error),
};

for (const [name, listener] of Object.entries(LISTENERS))
  subscribe(name, (message) => listener(message as Message, (message as Message).request[RECORD]));
