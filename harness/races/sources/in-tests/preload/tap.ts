/**
 * Observes one request that a test sends to a `node:http` server, for servers.ts. A *tap* has two jobs:
 *
 * - It records the bodies of the request and of the response. It patches the streams' methods for that, because a
 *   `data` listener would make the request flow before the application reads it.
 * - It keeps the end of the response from the client until `release`. The harness can thus read what the request has
 *   changed in the databases, before the test goes on and changes more.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { brotliDecompressSync, unzipSync } from 'node:zlib';
import { attempt } from '../../../../base/attempt.ts';
import type { HttpResponse } from '../../../../cluster/access.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { BodyCollector, isEventStream } from '../../record/exchange.ts';

// Saved at load time, because the tests may fake their timers.
const { setImmediate } = globalThis;

/** What is known about a request once the application has responded. */
export interface TappedExchange {
  readonly requestBody: Buffer;
  /** Absent if the request cannot be sent again: it was aborted, it streams, or its body is too large. */
  readonly response?: HttpResponse | undefined;
}

export class Tap {
  /** Resolves when the application has ended its response, or when that cannot be waited for. */
  readonly exchange: Promise<TappedExchange>;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #requestBody = new BodyCollector();
  readonly #responseBody = new BodyCollector();
  /** What `release` calls, in order: first the functions that remove the patches, and then the withheld calls. */
  readonly #onRelease: (() => unknown)[] = [];
  #hasRequestEnded = false;
  #hasResponseEnded = false;
  #isReleased = false;

  /** Create the tap before the application sees the request. */
  constructor(incoming: IncomingMessage, outgoing: ServerResponse) {
    this.#incoming = incoming;
    this.#outgoing = outgoing;
    // Node's HTTP parser feeds the body into the stream with `push`, and ends it with `null`.
    wrapMethod(incoming, 'push', (_, [chunk], push) => {
      this.#requestBody.add(chunk);
      if (chunk === null) this.#hasRequestEnded = true;
      return push();
    });
    this.exchange = new Promise((resolve) => this.#watchResponse(resolve));
  }

  /** Lets the client have the response. */
  release(): void {
    this.#isReleased = true;
    for (const action of this.#onRelease.splice(0)) action();
  }

  #watchResponse(resolve: (exchange: TappedExchange) => void): void {
    const outgoing = this.#outgoing;
    const giveUp = (): void => {
      if (!this.#hasResponseEnded) resolve({ requestBody: Buffer.alloc(0) });
    };
    outgoing.once('close', giveUp);
    wrapMethod(outgoing, 'write', (_, [chunk], write) => {
      // The `end` of a made-up response may call `write` itself, with a chunk that is recorded already.
      if (!this.#hasResponseEnded) this.#responseBody.add(chunk);
      if (isEventStream(outgoing.getHeader('content-type'))) giveUp();
      return write();
    });
    wrapMethod(outgoing, 'end', (_, [chunk], end) => {
      if (this.#hasResponseEnded) return end();
      this.#hasResponseEnded = true;
      this.#responseBody.add(chunk);
      this.#withholdResponse();
      // A request that `inject` has made up produces its body only for a reader, and the application may not read it.
      if (!this.#hasRequestEnded) this.#incoming.resume();
      setImmediate(() => resolve(this.#readExchange()));
      return end();
    });
  }

  #readExchange(): TappedExchange {
    const requestBody = this.#requestBody.bytes;
    const { 'content-length': length, 'transfer-encoding': transferEncoding } = this.#incoming.headers;
    const hasDeclaredLength = transferEncoding === undefined && requestBody.length === Number(length ?? 0);
    const isComplete = this.#hasRequestEnded || hasDeclaredLength;
    const canResend = isComplete && !this.#requestBody.isTooLarge;
    const outgoing = this.#outgoing;
    const response = decodeResponse(outgoing.statusCode, outgoing.getHeaders(), this.#responseBody.bytes);
    return { requestBody, response: canResend ? response : undefined };
  }

  /**
   * The application must see its response as sent, so `end` itself is not delayed. Instead, the writes of the socket
   * below it wait. Without a socket of its own, as with `inject`, the events of the response wait.
   */
  #withholdResponse(): void {
    if (this.#isReleased) return;
    const outgoing = this.#outgoing;
    const { socket } = outgoing;
    const postpone = (_: object, _args: unknown[], proceed: () => unknown): void =>
      void this.#onRelease.push(proceed);
    if (socket instanceof Socket && outgoing.req.httpVersionMajor === 1)
      this.#onRelease.push(wrapMethod(socket, '_write', postpone), wrapMethod(socket, '_writev', postpone));
    else this.#onRelease.push(wrapMethod(outgoing, 'emit', postpone));
  }
}

/** Returns the response with its body as text. A body that cannot be decompressed is taken as it is. */
export function decodeResponse(status: number, headers: OutgoingHttpHeaders, body: Buffer): HttpResponse {
  const encoding = headers['content-encoding'];
  const decompress = encoding === 'br' ? brotliDecompressSync : unzipSync;
  const decompressed = encoding === undefined ? undefined : attempt(() => decompress(body));
  const textHeaders = Object.entries(headers).map(
    ([name, value]) => [name, Array.isArray(value) ? value : String(value)] as const,
  );
  return { status, headers: Object.fromEntries(textHeaders), text: String(decompressed ?? body) };
}
