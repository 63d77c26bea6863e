/**
 * Recognises the requests that the application sends to itself, or to a stub in its process, while it serves an
 * original. The harness lets one request through at a time, so holding such a nested request back would deadlock. A
 * socket loses the sender's asynchronous context, so the request is recognised by its method and URL.
 */
import { channel } from 'node:diagnostics_channel';
import type { RequestLine } from '../protocol.ts';
import { findOriginal } from './context.ts';

/**
 * `http.request` and `fetch` publish each outgoing request here. Node drops a diagnostics channel, with its
 * subscribers, unless a variable refers to it.
 */
const CLIENT_CHANNELS = [channel('http.client.request.start'), channel('undici:request:create')];

const toKey = (method: string | undefined, url: string | undefined): string => `${method} ${url}`;

export class NestedRequests {
  /** The requests that the latest original has sent, and that have not arrived yet, by `toKey`. */
  readonly #expected = new Set<string>();

  /** Calls `noteSent` for each request of Node's HTTP clients. Call it once. */
  watchClients(): void {
    for (const clientChannel of CLIENT_CHANNELS)
      clientChannel.subscribe((message) => {
        const { method, path } = (message as { request: RequestLine }).request;
        this.noteSent(method, path);
      });
  }

  /** Call it in the context of the code that sends a request. It does nothing unless that code serves an original. */
  noteSent(method: string | undefined, url: string | undefined): void {
    if (findOriginal() !== undefined) this.#expected.add(toKey(method, url));
  }

  /** Returns whether a request that has just arrived is nested. If so, it is not expected a second time. */
  takeArrival(method: string, url: string): boolean {
    return this.#expected.delete(toKey(method, url));
  }

  /** Call it when the next original begins. What the previous original has sent to other hosts never arrives here. */
  clear(): void {
    this.#expected.clear();
  }
}
