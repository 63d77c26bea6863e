/** A request and its response, as the proxy of `--record` and the script inside tests take them down. */
import type { HttpResponse } from '../../../cluster/access.ts';

export const BODY_MIB_MAX = 1;
export const BODY_BYTES_MAX = BODY_MIB_MAX * 2 ** 20;

export interface SentRequest {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface Exchange {
  readonly request: SentRequest;
  /** Absent if the turn ended first, or a body is too large. */
  readonly response?: HttpResponse | undefined;
  /** Sends a copy, or another request to the same application. Without it, copies go to an instance. */
  readonly resend?: (other?: SentRequest) => Promise<HttpResponse>;
  /** What its last copy has tried, and was not allowed to do. */
  readonly findObstacle?: () => string | undefined;
  /** How long after the response its timers send statements, if that is known. */
  readonly lateMs?: number;
}

/** Collects the chunks of a body, up to the limit. */
export class Body {
  readonly #chunks: Buffer[] = [];
  #length = 0;

  get isTooLarge(): boolean {
    return this.#length > BODY_BYTES_MAX;
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  /** Takes the first argument of a stream's `push`, `write` or `end`, which need not be data. */
  add(chunk: unknown): void {
    if (typeof chunk !== 'string' && !ArrayBuffer.isView(chunk)) return;
    const bytes = Buffer.from(chunk as string);
    this.#length += bytes.length;
    if (!this.isTooLarge) this.#chunks.push(bytes);
  }
}

/** Such a response may never end, and its client waits for the first part. */
export const isEventStream = (type: unknown): boolean => String(type).startsWith('text/event-stream');
