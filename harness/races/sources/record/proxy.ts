/**
 * The HTTP proxy of `--record`, which forwards the requests of the user's tests or browser to one instance.
 *
 * Changes can be attributed to a request only if nothing else runs, so requests take turns. The client gets its
 * response only after the turn, because a test may write to the database at once. A request that is too slow, too
 * large, or a stream of events loses its turn: it goes on beside the others, and is recorded without a response.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { type Socket, connect } from 'node:net';
import { PassThrough, type Readable, finished, pipeline } from 'node:stream';
import { type HttpResponse, hostAndPort } from '../../../cluster/access.ts';
import { LOOPBACK, listenOnLoopback } from '../../../cluster/ports.ts';
import { BODY_BYTES_MAX, BodyCollector, type Exchange, type SentRequest, isEventStream } from './exchange.ts';
import { Turns } from './turns.ts';

// An `import` of node:http would also load Node's implementation of `fetch`, which is not needed here.
const http = process.getBuiltinModule('node:http');

/**
 * For how long a request keeps its turn once another request is waiting, or once its response has begun. A slow GET is
 * usually a long poll. A slow POST may just be hashing a password, and is worth waiting for.
 */
const TURN_TIMEOUT_MS = { get: 1000, otherMethods: 5000 };
/** A response waits here until its turn ends. The buffer exceeds the limit of a body, so it never stalls a turn. */
const RESPONSE_BUFFER_BYTES = 2 * BODY_BYTES_MAX;
const BAD_GATEWAY = 502;
/** The headers that concern a single connection, and that a proxy must not forward. */
const CONNECTION_HEADER = /^(?:connection|keep-alive|proxy-connection|expect|upgrade|http2-settings)$/;

interface ProxyOptions {
  /** The `host:port` of the instance that gets all requests. */
  readonly address: string;
  /** Each `host:port` that the application may use for itself in a redirect. */
  readonly aliases: readonly string[];
  /** Performs one turn, in which it calls `forward`. The turn ends when the promise resolves. It must not reject. */
  readonly takeTurn: (forward: () => Promise<Exchange>) => Promise<void>;
}

export class RecordingProxy {
  /** The number of upgraded connections, which are forwarded but not recorded. */
  webSocketCount = 0;
  readonly #options: ProxyOptions;
  readonly #server = http.createServer({
    // A request may wait long for its turn, so the server has no timeouts.
    requestTimeout: 0,
    keepAliveTimeout: 0,
    // Java's client offers an upgrade to HTTP/2 with its ordinary requests, which must still be recorded.
    shouldUpgradeCallback: ({ headers }) => headers.upgrade !== 'h2c',
  });
  readonly #sockets = new Set<Socket>();
  readonly #turns = new Turns();

  constructor(options: ProxyOptions) {
    this.#options = options;
    this.#server
      .on('connection', (socket) => this.#track(socket))
      .on('request', (incoming, outgoing) => void this.#turns.take(() => this.#serve(incoming, outgoing)))
      .on('upgrade', (incoming, socket, head) => this.#tunnel(incoming, socket as Socket, head));
  }

  async listen(): Promise<string> {
    return `http://${LOOPBACK}:${await listenOnLoopback(this.#server)}`;
  }

  /** Lets the current turn end, and drops the requests that are waiting. */
  async close(): Promise<void> {
    this.#server.close();
    await this.#turns.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    if (incoming.destroyed) return;
    const turnEnd = Promise.withResolvers<undefined>();
    await this.#options.takeTurn(() => this.#forward(incoming, outgoing, turnEnd.promise));
    turnEnd.resolve(undefined);
  }

  /** Resolves when the application's response has ended, or when the request loses its turn. */
  async #forward(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    turnEnd: Promise<void>,
  ): Promise<Exchange> {
    const head = toForwardedHead(incoming);
    const upstream = http.request({ ...hostAndPort(this.#options.address), ...head, agent: false });
    const recordedResponse = Promise.withResolvers<HttpResponse | undefined>();
    const loseTurn = (): void => recordedResponse.resolve(undefined);
    const requestBody = collectBody(incoming, loseTurn);
    incoming.pipe(upstream);

    const timeoutMs = head.method === 'GET' ? TURN_TIMEOUT_MS.get : TURN_TIMEOUT_MS.otherMethods;
    const timeout = this.#turns.setTimeout(timeoutMs, loseTurn);
    upstream.on('error', ({ message }) => {
      const text = `splitbrain: the application did not respond: ${message}\n`;
      recordedResponse.resolve({ status: BAD_GATEWAY, headers: {}, text });
      void turnEnd.then(() => {
        if (!outgoing.headersSent) outgoing.writeHead(BAD_GATEWAY).end(text);
      });
    });
    upstream.on('response', (response) => {
      const responseBody = collectBody(response, loseTurn);
      response.on('close', () => recordedResponse.resolve(toHttpResponse(response, responseBody)));
      if (isEventStream(response.headers['content-type'])) loseTurn();
      else timeout.start();
      this.#relayAfterTurn(response, outgoing, turnEnd, incoming.headers.host);
    });
    // A client that disconnects ends the application's request too, but only after the request has been recorded.
    void turnEnd.then(() => finished(outgoing, () => upstream.destroy()));

    const response = await recordedResponse.promise;
    timeout.cancel();
    return {
      request: { ...head, body: requestBody.bytes },
      // A request whose body has not fully arrived cannot be sent again, so it counts as unfinished.
      response: incoming.complete ? response : undefined,
    };
  }

  /**
   * Buffers the application's response, and passes it to the client when the turn has ended.
   *
   * @param proxyHost the address by which the client knows the proxy, from its `Host` header
   */
  #relayAfterTurn(
    response: IncomingMessage,
    outgoing: ServerResponse,
    turnEnd: Promise<void>,
    proxyHost: string | undefined,
  ): void {
    const buffer = response.pipe(new PassThrough({ highWaterMark: RESPONSE_BUFFER_BYTES }));
    // `pipe` does not pass errors on. The empty listener keeps an error from being thrown before the turn has ended.
    response.on('error', (error) => buffer.on('error', () => undefined).destroy(error));
    void turnEnd.then(() => {
      if (outgoing.headersSent || outgoing.destroyed) return;
      const headers = this.#redirectToProxy(omitConnectionHeaders(response.headers), proxyHost);
      outgoing.writeHead(response.statusCode ?? 0, headers).flushHeaders();
      pipeline(buffer, outgoing, () => undefined);
    });
  }

  /** Rewrites a redirect to one of the application's own addresses. Otherwise the client would bypass the proxy. */
  #redirectToProxy(headers: IncomingHttpHeaders, proxyHost: string | undefined): IncomingHttpHeaders {
    const target = URL.parse(headers.location ?? '');
    if (target === null || proxyHost === undefined) return headers;
    const isToInstance = this.#options.aliases.includes(target.host.replace(/^localhost:/, `${LOOPBACK}:`));
    if (!isToInstance) return headers;
    const afterOrigin = target.href.slice(target.origin.length);
    return { ...headers, location: `http://${proxyHost}${afterOrigin}` };
  }

  /** Connects a WebSocket directly to the instance. `head` has the bytes that came after the request's headers. */
  #tunnel({ method, url, rawHeaders }: IncomingMessage, socket: Socket, head: Buffer): void {
    this.webSocketCount++;
    const upstream = this.#track(connect(hostAndPort(this.#options.address)));
    // In `rawHeaders`, names and values alternate.
    const headerLines = rawHeaders.map((text, index) => text + (index % 2 === 0 ? ': ' : '\r\n')).join('');
    const request = Buffer.from(`${method} ${url} HTTP/1.1\r\n${headerLines}\r\n`, 'latin1');
    upstream.write(Buffer.concat([request, head]));
    pipeline(socket, upstream, socket, () => undefined);
  }

  /** Remembers the socket while it is open, so that `close` can destroy it. */
  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('close', () => this.#sockets.delete(socket));
  }
}

/** Returns the request, without its body, as the application gets it. */
function toForwardedHead({ method = 'GET', url = '/', headers }: IncomingMessage): Omit<SentRequest, 'body'> {
  // The response must not be compressed, so that the recorder can read its tokens and errors.
  const { 'accept-encoding': _, ...forwardedHeaders } = omitConnectionHeaders(headers);
  // Node gives a list only for `set-cookie`, which is not a header of requests.
  return { method, path: url, headers: forwardedHeaders as SentRequest['headers'] };
}

/** Returns a body that fills as the stream's data arrives. */
function collectBody(stream: Readable, onTooLarge: () => void): BodyCollector {
  const body = new BodyCollector();
  stream.on('data', (chunk) => {
    body.add(chunk);
    if (body.isTooLarge) onTooLarge();
  });
  return body;
}

/** A response that was cut off counts as a failure, whatever its status was. */
function toHttpResponse(
  { complete, statusCode = 0, headers }: IncomingMessage,
  body: BodyCollector,
): HttpResponse {
  return { status: complete ? statusCode : BAD_GATEWAY, headers, text: body.bytes.toString() };
}

function omitConnectionHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !CONNECTION_HEADER.test(name)));
}
