/** One HTTP request to the application with its response, as the recording proxy or the preload script captures it. */
import type { HttpResponse } from '../../../cluster/access.ts';
import { LIMITS } from '../../../base/limits.ts';

export const BODY_BYTES_MAX = LIMITS.recordedBody.most;
export const READING_METHODS = ['GET', 'HEAD', 'OPTIONS'];

export interface SentRequest {
  readonly method: string;
  /** Includes the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface Exchange {
  readonly request: SentRequest;
  /** Undefined if a body was too large, or if the recording went on before the response had ended. */
  readonly response?: HttpResponse | undefined;
  /**
   * Only inside the user's tests: sends a copy of the request, or the given request instead, to the server that got the
   * original. Without this function, copies go to an instance that splitbrain has started.
   */
  readonly resend?: (replacement?: SentRequest) => Promise<HttpResponse>;
  /** Only inside the user's tests: says what the last copy was not allowed to do, or returns undefined if nothing. */
  readonly findObstacle?: () => string | undefined;
  /** For how long after the response the request's timers still send statements. Absent if that is not known. */
  readonly lateMs?: number;
}

/** Collects the chunks of a request's or a response's body, and stops keeping them at `BODY_BYTES_MAX`. */
export class BodyCollector {
  readonly #chunks: Buffer[] = [];
  #byteCount = 0;

  get isTooLarge(): boolean {
    return this.#byteCount > BODY_BYTES_MAX;
  }

  /** The body so far. It is incomplete if `isTooLarge` is true. */
  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  /** Takes the first argument of a stream's `push`, `write` or `end`, and ignores it if it is null or a callback. */
  add(chunk: unknown): void {
    if (typeof chunk !== 'string' && !ArrayBuffer.isView(chunk)) return;
    // `Buffer.from` takes both a string and a byte array, but none of its overloads accepts their union.
    const bytes = Buffer.from(chunk as string);
    this.#byteCount += bytes.length;
    if (!this.isTooLarge) this.#chunks.push(bytes);
  }
}

/** Whether a response consists of server-sent events. It may never end, so a recording must not wait for it. */
export function isEventStream(contentType: unknown): boolean {
  return String(contentType).startsWith('text/event-stream');
}
