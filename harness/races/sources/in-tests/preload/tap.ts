/** Copies the bytes of a request and its response as they pass, and keeps the end of the response from the client. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { brotliDecompressSync, unzipSync } from 'node:zlib';
import { attempt } from '../../../../base/attempt.ts';
import type { HttpResponse } from '../../../../cluster/access.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';

// Tests may fake their timers.
const { setImmediate } = globalThis;

class Body {
  readonly #chunks: Buffer[] = [];
  #room: number;

  constructor(bytesMax: number) {
    this.#room = bytesMax;
  }

  get isTooLarge(): boolean {
    return this.#room < 0;
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  add(chunk: unknown): void {
    if (typeof chunk !== 'string' && !ArrayBuffer.isView(chunk)) return;
    const bytes = Buffer.from(chunk as string);
    this.#room -= bytes.length;
    if (!this.isTooLarge) this.#chunks.push(bytes);
  }
}

export class Tap {
  /** Has no response if the request cannot be sent again. */
  readonly ended: Promise<{ readonly body: Buffer; readonly response?: HttpResponse | undefined }>;
  readonly #onRelease: (() => unknown)[] = [];
  #isReleased = false;

  constructor(incoming: IncomingMessage, outgoing: ServerResponse, bytesMax: number) {
    const sent = new Body(bytesMax);
    const received = new Body(bytesMax);
    let isWhole = false;
    let isEnding = false;
    wrapMethod(incoming, 'push', (_, [chunk], push) => {
      sent.add(chunk);
      isWhole ||= chunk === null;
      return push();
    });
    this.ended = new Promise((resolve) => {
      const giveUp = (): unknown => isEnding || resolve({ body: Buffer.alloc(0) });
      outgoing.once('close', giveUp);
      wrapMethod(outgoing, 'write', (_, [chunk], write) => {
        if (!isEnding) received.add(chunk);
        if (String(outgoing.getHeader('content-type')).startsWith('text/event-stream')) giveUp();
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
          const hasAll = isWhole || (chunked === undefined && body.length === Number(length ?? 0));
          resolve({
            body,
            response: hasAll && !sent.isTooLarge ? readResponse(outgoing, received.bytes) : undefined,
          });
        });
        return end();
      });
    });
  }

  release(): void {
    this.#isReleased = true;
    for (const step of this.#onRelease.splice(0)) step();
  }

  /** The application must see its response as sent, so the socket waits, or the events of `inject` do. */
  #withhold(outgoing: ServerResponse): void {
    if (this.#isReleased) return;
    const { socket } = outgoing;
    const isReal = socket instanceof Socket && outgoing.req.httpVersionMajor === 1;
    for (const name of isReal ? ['_write', '_writev'] : ['emit'])
      this.#onRelease.push(
        wrapMethod<object>(
          isReal ? socket : outgoing,
          name,
          (_, _args, proceed) => void this.#onRelease.push(proceed),
        ),
      );
  }
}

function readResponse(outgoing: ServerResponse, bytes: Buffer): HttpResponse {
  const headers = { ...outgoing.getHeaders() };
  const encoding = headers['content-encoding'];
  const plain = encoding && attempt(() => (encoding === 'br' ? brotliDecompressSync : unzipSync)(bytes));
  const texts = Object.entries(headers).map(
    ([name, value]) => [name, Array.isArray(value) ? value : String(value)] as const,
  );
  return { status: outgoing.statusCode, headers: Object.fromEntries(texts), text: String(plain || bytes) };
}
