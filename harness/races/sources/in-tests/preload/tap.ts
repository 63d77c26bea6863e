/**
 * Observes one request that a test sends to the application, over a socket or through `inject`.
 *
 * It records both bodies by patching the streams, because a `data` listener would make the request flow too early. And
 * it withholds the end of the response until `release`, so that the harness can read what the request has changed
 * before the test goes on.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { BodyCollector, isEventStream } from '../../record/exchange.ts';
import { NOT_RESENDABLE, type ObservedExchange, decodeResponse } from './observed-exchange.ts';

// Saved at load time, because the tests may fake their timers.
const { setImmediate } = globalThis;

export class Tap {
  /** Resolves when the application ends its response. An aborted request or an event stream resolves it earlier. */
  readonly exchange: Promise<ObservedExchange>;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #requestBody = new BodyCollector();
  readonly #responseBody = new BodyCollector();
  readonly #removePatches: (() => void)[] = [];
  readonly #withheldCalls: (() => unknown)[] = [];
  #hasRequestEnded = false;
  #hasResponseEnded = false;
  #isReleased = false;

  /** Create the tap before the application sees the request. */
  constructor(incoming: IncomingMessage, outgoing: ServerResponse) {
    this.#incoming = incoming;
    this.#outgoing = outgoing;
    this.#watchRequest();
    this.exchange = new Promise((resolve) => this.#watchResponse(resolve));
  }

  /** Lets the client have the response. If the application has not responded yet, nothing will be withheld. */
  release(): void {
    this.#isReleased = true;
    for (const removePatch of this.#removePatches.splice(0)) removePatch();
    for (const call of this.#withheldCalls.splice(0)) call();
  }

  /** Node's HTTP parser feeds the body into the stream with `push`, and ends it with `null`. */
  #watchRequest(): void {
    wrapMethod(this.#incoming, 'push', (_, [chunk], push) => {
      this.#requestBody.add(chunk);
      if (chunk === null) this.#hasRequestEnded = true;
      return push();
    });
  }

  #watchResponse(resolve: (exchange: ObservedExchange) => void): void {
    const outgoing = this.#outgoing;
    const giveUp = (): void => {
      if (!this.#hasResponseEnded) resolve(NOT_RESENDABLE);
    };
    outgoing.once('close', giveUp);
    wrapMethod(outgoing, 'write', (_, [chunk], write) => {
      // The `end` of an injected response may call `write` itself, with a chunk that is recorded already.
      if (!this.#hasResponseEnded) this.#responseBody.add(chunk);
      if (isEventStream(outgoing.getHeader('content-type'))) giveUp();
      return write();
    });
    wrapMethod(outgoing, 'end', (_, [chunk], end) => {
      if (this.#hasResponseEnded) return end();
      this.#hasResponseEnded = true;
      this.#responseBody.add(chunk);
      if (!this.#isReleased) this.#withholdResponse();
      // An injected request produces its body only for a reader, and the application may not read it.
      if (!this.#hasRequestEnded) this.#incoming.resume();
      // By the next turn of the event loop, `end` below has run, and the resumed request has pushed its body.
      setImmediate(() => resolve(this.#readExchange()));
      return end();
    });
  }

  #readExchange(): ObservedExchange {
    const requestBody = this.#requestBody.bytes;
    const { 'content-length': length, 'transfer-encoding': transferEncoding } = this.#incoming.headers;
    // The application may respond before the request's stream has ended, although all of the body has arrived.
    const hasDeclaredLength = transferEncoding === undefined && requestBody.length === Number(length ?? 0);
    const isComplete = this.#hasRequestEnded || hasDeclaredLength;
    const canResend = isComplete && !this.#requestBody.isTooLarge;
    const outgoing = this.#outgoing;
    const response = decodeResponse(outgoing.statusCode, outgoing.getHeaders(), this.#responseBody.bytes);
    return { requestBody, response: canResend ? response : undefined };
  }

  /**
   * The application must see its response as sent, so `end` itself is not delayed. Instead, the writes of the socket
   * below it wait. An injected response has no socket, and an HTTP/2 response shares one, so their events wait.
   */
  #withholdResponse(): void {
    const outgoing = this.#outgoing;
    const { socket } = outgoing;
    const hasOwnSocket = socket instanceof Socket && outgoing.req.httpVersionMajor === 1;
    if (hasOwnSocket) this.#withholdCalls(socket, ['_write', '_writev']);
    else this.#withholdCalls(outgoing, ['emit']);
  }

  /** Patches the methods, so that each call of them is put off until `release`. */
  #withholdCalls(owner: object, methods: readonly string[]): void {
    for (const method of methods) {
      const removePatch = wrapMethod(owner, method, (_, _args, call) => {
        this.#withheldCalls.push(call);
      });
      this.#removePatches.push(removePatch);
    }
  }
}
