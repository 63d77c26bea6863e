/**
 * Records the HTTP requests of operations. Node.js announces those of `fetch` and `node:http` in the caller's
 * asynchronous context, so libraries such as axios and got are covered too. Nothing here reads from a stream or waits,
 * because a simulated run must stay the same.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { constants, gunzipSync } from 'node:zlib';
import { attempt } from '../../base/attempt.ts';
import { describeNetworkError } from '../../base/errors.ts';
import { namesSecretHeader } from '../../base/passwords.ts';
import type { HttpRequest } from '../../cluster/access.ts';
import { type ExchangeOutcome, onceConnected } from '../../cluster/call.ts';
import { CUT } from '../../history/external/exchange.ts';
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
/** undici passes each piece of a body to one of these methods, last. Its version 6 has no channels for bodies. */
const UNDICI_BODIES = { sent: ['onBodySent'], received: ['onData', 'onResponseData'] };
const NOT_TEXT = /(?![\t\n\r])\p{Cc}|\uFFFD./u;

/** The start of a body that arrives in pieces. */
class BodyStart {
  #bytes = Buffer.alloc(0);
  #length = 0;

  /** Returns the text so far. */
  add(piece: string | Uint8Array): string | undefined {
    const bytes = typeof piece === 'string' ? Buffer.from(piece.slice(0, TEXT_MAX + 1)) : piece;
    this.#length += typeof piece === 'string' ? Buffer.byteLength(piece) : piece.length;
    if (this.#bytes.length < TEXT_MAX)
      this.#bytes = Buffer.concat([this.#bytes, bytes], Math.min(TEXT_MAX, this.#length));
    if (this.#length === 0) return undefined;
    const isGzip = this.#bytes[0] === 0x1f && this.#bytes[1] === 0x8b;
    const plain = isGzip
      ? attempt(() => gunzipSync(this.#bytes, { finishFlush: constants.Z_SYNC_FLUSH }))
      : undefined;
    const text = (plain ?? this.#bytes).toString('utf8', 0, TEXT_MAX + 1);
    if (NOT_TEXT.test(text)) return `(${this.#length} bytes of binary data)`;
    return this.#length > TEXT_MAX ? text.slice(0, TEXT_MAX) + CUT : cutText(text);
  }
}

/** One request, from its creation to the end of its response. */
export class RecordedRequest {
  readonly #log: OperationLog;
  readonly #exchange: OpenExchange;
  #body: BodyStart | undefined;
  #response: BodyStart | undefined;

  constructor(log: OperationLog, address: string, method: string, path: string) {
    this.#log = log;
    this.#exchange = log.begin(address, method, path);
  }

  addHeader(name: string, value: unknown): void {
    const lowerName = name.toLowerCase();
    if (USUAL_HEADER.test(lowerName)) return;
    this.#exchange.headers = [...(this.#exchange.headers ?? []), lowerName];
    if (namesSecretHeader(lowerName)) this.#log.context.noteSecretHeader(lowerName, String(value));
  }

  addBody(piece: unknown): void {
    if (typeof piece === 'string' || piece instanceof Uint8Array)
      this.#exchange.body = (this.#body ??= new BodyStart()).add(piece);
  }

  /** @param socket tells the node if the request has named another host, as for a virtual host */
  markSent(socket?: Socket | null): void {
    const exchange = this.#exchange;
    if (socket && exchange.node === undefined) {
      exchange.node = this.#log.context.findNode(
        joinAddress(socket.remoteAddress ?? '', socket.remotePort ?? 0),
      );
      if (exchange.node !== undefined) exchange.address = undefined;
    }
    if (socket) ignoreSocket(socket);
    this.#log.markSent(exchange);
  }

  setStatus(status: number | undefined): void {
    // "100 Continue" is not the response.
    if (status !== undefined && status !== 100) this.#exchange.status = status;
  }

  addResponse(piece: unknown): void {
    if (piece instanceof Uint8Array)
      this.#exchange.response = (this.#response ??= new BodyStart()).add(piece);
  }

  end(error?: unknown): void {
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

/** Calls `see` with the arguments of each call of the object's method. */
function observeCalls(object: object, name: string, see: (parameters: unknown[]) => void): void {
  const method: unknown = Reflect.get(object, name);
  if (typeof method !== 'function') return;
  Reflect.set(object, name, function (this: unknown, ...parameters: unknown[]): unknown {
    see(parameters);
    return Reflect.apply(method, this, parameters) as unknown;
  });
}

const recorded = new WeakMap<object, RecordedRequest>();

/** An upgrade, as to a WebSocket, leads to another protocol, which traffic.ts records. */
function recordUndiciRequest(request: UndiciRequest): void {
  const log = findVisit()?.log;
  if (log === undefined || request.upgrade) return;
  const record = new RecordedRequest(log, findAddress(String(request.origin)), request.method, request.path);
  recorded.set(request, record);
  const { headers } = request;
  for (let at = 0; at + 1 < headers.length; at += 2) record.addHeader(String(headers[at]), headers[at + 1]);
  for (const name of UNDICI_BODIES.sent) observeCalls(request, name, (given) => record.addBody(given.at(-1)));
  for (const name of UNDICI_BODIES.received)
    observeCalls(request, name, (given) => record.addResponse(given.at(-1)));
}

function recordNodeRequest(request: ClientRequest): void {
  const log = findVisit()?.log;
  if (log === undefined || request.hasHeader('upgrade')) return;
  const address = findAddress(`${request.protocol}//${String(request.getHeader('host') ?? request.host)}`);
  const record = new RecordedRequest(log, address, request.method, request.path);
  recorded.set(request, record);
  const addBody = ([piece]: unknown[]): void => record.addBody(piece);
  for (const name of ['write', 'end']) observeCalls(request, name, addBody);
  request.once('socket', ignoreSocket);
  onceConnected(request, () => {
    // Only now, because the caller may set headers after it has created the request.
    for (const [name, value] of Object.entries(request.getHeaders())) record.addHeader(name, value);
    record.markSent(request.socket);
  });
}

function recordNodeResponse(record: RecordedRequest, response: IncomingMessage): void {
  record.setStatus(response.statusCode);
  observeCalls(response, 'push', ([piece]) => (piece === null ? record.end() : record.addResponse(piece)));
  response.once('close', () => record.end(response.complete ? undefined : 'aborted'));
}

/** `host:port`, without a user or a password. */
function findAddress(origin: string): string {
  const url = URL.parse(origin);
  if (url === null) return 'an invalid address';
  return `${url.hostname}:${url.port || (url.protocol === 'https:' ? 443 : 80)}`;
}

interface Message {
  readonly request: UndiciRequest & ClientRequest;
  readonly response: IncomingMessage;
  readonly socket: Socket;
  readonly error: unknown;
}

const LISTENERS: Record<string, (message: Message, record: RecordedRequest | undefined) => void> = {
  'undici:request:create': ({ request }) => recordUndiciRequest(request),
  'undici:client:sendHeaders': ({ socket }, record) => record?.markSent(socket),
  'undici:request:headers': ({ response }, record) => record?.setStatus(response.statusCode),
  'undici:request:trailers': (_, record) => record?.end(),
  'undici:request:error': ({ error }, record) => record?.end(error),
  'http.client.request.created': ({ request }) => recordNodeRequest(request),
  'http.client.response.finish': ({ response }, record) => record && recordNodeResponse(record, response),
  'http.client.request.error': ({ error }, record) => record?.end(error),
};

for (const [name, listener] of Object.entries(LISTENERS))
  subscribe(name, (message) => listener(message as Message, recorded.get((message as Message).request)));
