/**
 * The proxy behind SPLITBRAIN_URL. A request has an exact place in the log of changes only if nothing else runs, so
 * requests take turns. The client gets its response after the turn, because a test may write to the database at once.
 *
 * A request that does not end, or that waits for another request, loses its turn and goes on beside the others.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { type Socket, connect } from 'node:net';
import { PassThrough, type Readable, finished, pipeline } from 'node:stream';
import { oneAtATime } from '../../../base/settle.ts';
import { startTimer } from '../../../base/time.ts';
import { type HttpResponse, hostAndPort } from '../../../cluster/access.ts';
import { LOOPBACK, listenOnLoopback } from '../../../cluster/ports.ts';
import { BODY_BYTES_MAX, Body, type Exchange, type SentRequest, isEventStream } from './exchange.ts';

// An `import` would also load all of `fetch`.
const http = process.getBuiltinModule('node:http');

/** How long a request keeps others waiting. A slow GET is mostly a long poll, and a slow POST hashes a password. */
const PATIENCE_MS = { get: 1000, other: 5000 };
const CONNECTION_HEADER = /^(?:connection|keep-alive|proxy-connection|expect|upgrade|http2-settings)$/;

interface ProxyOptions {
  /** `host:port` of the instance that gets all requests. */
  readonly address: string;
  /** The addresses by which the application may know itself. */
  readonly aliases: readonly string[];
  /** Called for one request at a time, and must not reject. */
  readonly takeTurn: (send: () => Promise<Exchange>) => Promise<void>;
}

export class RecordingProxy {
  webSockets = 0;
  readonly #options: ProxyOptions;
  readonly #server = http.createServer({
    requestTimeout: 0,
    keepAliveTimeout: 0,
    // Java's client offers HTTP/2 with its ordinary requests.
    shouldUpgradeCallback: ({ headers }) => headers.upgrade !== 'h2c',
  });
  readonly #sockets = new Set<Socket>();
  readonly #enqueue = oneAtATime();
  #waiting = 0;
  #onWaiting: (() => void) | undefined;
  #isClosed = false;

  constructor(options: ProxyOptions) {
    this.#options = options;
    this.#server
      .on('connection', (socket) => this.#track(socket))
      .on('request', (incoming, outgoing) => void this.#inTurn(() => this.#serve(incoming, outgoing)))
      .on('upgrade', (incoming, socket, head) => this.#tunnel(incoming, socket as Socket, head));
  }

  /** Returns the URL. */
  async listen(): Promise<string> {
    return `http://${LOOPBACK}:${await listenOnLoopback(this.#server)}`;
  }

  /** Lets the present turn end, and drops the requests that wait. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#server.close();
    await this.#inTurn(() => Promise.resolve());
    for (const socket of this.#sockets) socket.destroy();
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#waiting++;
    this.#onWaiting?.();
    return this.#enqueue(async () => {
      this.#waiting--;
      if (!this.#isClosed) await work();
    });
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    if (incoming.destroyed) return;
    const turn = Promise.withResolvers<undefined>();
    await this.#options.takeTurn(() => this.#forward(incoming, outgoing, turn.promise));
    turn.resolve(undefined);
  }

  /** Resolves when the response has ended, or the turn is lost. */
  async #forward(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    turn: Promise<void>,
  ): Promise<Exchange> {
    const { method = 'GET', url: path = '/' } = incoming;
    // Without compression, the tokens and errors in a response can be read.
    const { 'accept-encoding': _, ...headers } = omitConnectionHeaders(incoming.headers);
    const head = { method, path, headers: headers as SentRequest['headers'] };
    const upstream = http.request({ ...hostAndPort(this.#options.address), ...head, agent: false });
    const ended = Promise.withResolvers<HttpResponse | undefined>();
    const loseTurn = (): void => ended.resolve(undefined);
    const sent = collect(incoming, loseTurn);
    incoming.pipe(upstream);
    let stopTimer: (() => void) | undefined;
    const losePatience = (): void => {
      stopTimer ??= startTimer(method === 'GET' ? PATIENCE_MS.get : PATIENCE_MS.other, loseTurn);
    };
    this.#onWaiting = losePatience;
    if (this.#waiting > 0) losePatience();
    upstream.on('error', ({ message }) => {
      const text = `splitbrain: the application did not respond: ${message}\n`;
      ended.resolve({ status: 502, headers: {}, text });
      void turn.then(() => {
        if (!outgoing.headersSent) outgoing.writeHead(502).end(text);
      });
    });
    upstream.on('response', (response) => {
      const { statusCode: status = 0 } = response;
      const received = collect(response, loseTurn);
      response.on('close', () => {
        const text = received.bytes.toString();
        ended.resolve({ status: response.complete ? status : 502, headers: response.headers, text });
      });
      if (isEventStream(response.headers['content-type'])) loseTurn();
      else losePatience();
      const held = response.pipe(new PassThrough({ highWaterMark: 2 * BODY_BYTES_MAX }));
      response.on('error', (error) => held.on('error', () => undefined).destroy(error));
      void turn.then(() => {
        if (outgoing.headersSent || outgoing.destroyed) return;
        outgoing.writeHead(status, this.#redirectToProxy(response.headers, headers['host'])).flushHeaders();
        pipeline(held, outgoing, () => undefined);
      });
    });
    void turn.then(() => finished(outgoing, () => upstream.destroy()));
    const response = await ended.promise;
    this.#onWaiting = undefined;
    stopTimer?.();
    return { request: { ...head, body: sent.bytes }, response: incoming.complete ? response : undefined };
  }

  #redirectToProxy(headers: IncomingHttpHeaders, host: string | undefined): IncomingHttpHeaders {
    const kept = omitConnectionHeaders(headers);
    const url = URL.parse(headers.location ?? '');
    if (url === null || host === undefined) return kept;
    const isToInstance = this.#options.aliases.includes(url.host.replace(/^localhost:/, `${LOOPBACK}:`));
    return isToInstance ? { ...kept, location: `http://${host}${url.href.slice(url.origin.length)}` } : kept;
  }

  #tunnel({ method, url, rawHeaders }: IncomingMessage, socket: Socket, head: Buffer): void {
    this.webSockets++;
    const upstream = this.#track(connect(hostAndPort(this.#options.address)));
    const lines = rawHeaders.map((text, at) => text + (at % 2 === 0 ? ': ' : '\r\n')).join('');
    upstream.write(Buffer.concat([Buffer.from(`${method} ${url} HTTP/1.1\r\n${lines}\r\n`, 'latin1'), head]));
    pipeline(socket, upstream, socket, () => undefined);
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('close', () => this.#sockets.delete(socket));
  }
}

function collect(stream: Readable, onTooLarge: () => void): Body {
  const body = new Body();
  stream.on('data', (chunk) => {
    body.add(chunk);
    if (body.isTooLarge) onTooLarge();
  });
  return body;
}

function omitConnectionHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !CONNECTION_HEADER.test(name)));
}
