/** Copies the bytes of a request and its response as they pass, and keeps the end of the response from the client. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { brotliDecompressSync, unzipSync } from 'node:zlib';
import { attempt } from '../../../../base/attempt.ts';
import type { HttpResponse } from '../../../../cluster/access.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { Body, isEventStream } from '../../record/exchange.ts';

// Tests may fake their timers.
const { setImmediate } = globalThis;

export interface Ending {
  /** Of the request. */
  readonly body: Buffer;
  /** Absent if the request cannot be sent again. */
  readonly response?: HttpResponse | undefined;
}

export class Tap {
  readonly ended: Promise<Ending>;
  readonly #onRelease: (() => unknown)[] = [];
  #isReleased = false;

  constructor(incoming: IncomingMessage, outgoing: ServerResponse) {
    const sent = new Body();
    const received = new Body();
    let isWhole = false;
    let isEnding = false;
    wrapMethod(incoming, 'push', (_, [chunk], push) => {
      sent.add(chunk);
      if (chunk === null) isWhole = true;
      return push();
    });
    this.ended = new Promise((resolve) => {
      const giveUp = (): void => {
        if (!isEnding) resolve({ body: Buffer.alloc(0) });
      };
      outgoing.once('close', giveUp);
      wrapMethod(outgoing, 'write', (_, [chunk], write) => {
        if (!isEnding) received.add(chunk);
        if (isEventStream(outgoing.getHeader('content-type'))) giveUp();
        return write();
      });
      wrapMethod(outgoing, 'end', (_, [chunk], end) => {
        if (isEnding) return end();
        isEnding = true;
        received.add(chunk);
        this.#withhold(outgoing);
        // `inject` produces a body only for a reader.
        if (!isWhole) incoming.resume();
        setImmediate(() => {
          const body = sent.bytes;
          const { 'content-length': length, 'transfer-encoding': chunked } = incoming.headers;
          const hasStatedLength = chunked === undefined && body.length === Number(length ?? 0);
          const canResend = (isWhole || hasStatedLength) && !sent.isTooLarge;
          const response = readResponse(outgoing.statusCode, outgoing.getHeaders(), received.bytes);
          resolve({ body, response: canResend ? response : undefined });
        });
        return end();
      });
    });
  }

  release(): void {
    this.#isReleased = true;
    for (const resume of this.#onRelease.splice(0)) resume();
  }

  /** The application must see its response as sent, so the socket waits, or the events of `inject` do. */
  #withhold(outgoing: ServerResponse): void {
    if (this.#isReleased) return;
    const { socket } = outgoing;
    const isReal = socket instanceof Socket && outgoing.req.httpVersionMajor === 1;
    const defer = (_: object, _args: unknown[], proceed: () => unknown): void =>
      void this.#onRelease.push(proceed);
    for (const name of isReal ? ['_write', '_writev'] : ['emit'])
      this.#onRelease.push(wrapMethod(isReal ? socket : outgoing, name, defer));
  }
}

export function readResponse(status: number, headers: OutgoingHttpHeaders, bytes: Buffer): HttpResponse {
  const encoding = headers['content-encoding'];
  const decompress = encoding === 'br' ? brotliDecompressSync : unzipSync;
  const plain = encoding === undefined ? bytes : (attempt(() => decompress(bytes)) ?? bytes);
  const texts = Object.entries(headers).map(
    ([name, value]) => [name, Array.isArray(value) ? value : String(value)] as const,
  );
  return { status, headers: Object.fromEntries(texts), text: String(plain) };
}
