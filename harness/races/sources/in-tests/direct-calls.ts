/**
 * Detects tests that call a route's handler as a function, as in `POST(new Request(…))` with Next, Remix or SvelteKit.
 * Such a request cannot be sent again, so its route must be reported as not raced. The signs are that a test builds a
 * `Request` and never sends it, and that a database write outside any recorded request follows.
 */
import { READING_METHODS } from '../record/exchange.ts';
import { toRoute } from '../../../databases/route.ts';
import type { RequestLine } from './protocol.ts';

export const DIRECT_CALL_REMEDY =
  'send the request to a server, as in docs/reference/races.md#handlers-that-tests-call-directly';
/** Continues the sentence "POST /orders was not raced: …". */
export const DIRECT_CALL_REASON = `the test calls its handler directly, which is not supported; ${DIRECT_CALL_REMEDY}`;

/** Returns a name such as `POST /orders/:id/pay`. */
export const formatRoute = ({ method, path }: RequestLine): string => `${method} ${toRoute(path)}`;

export class DirectCalls {
  /** For each route with an unsent `Request` in the current test: when the first was built, in ms since 1970. */
  readonly #builtAtMsByRoute = new Map<string, number>();

  noteBuilt(request: RequestLine, atMs: number): void {
    // A write after a reading request proves nothing, because the test may be inserting its own rows.
    if (READING_METHODS.includes(request.method)) return;
    const route = formatRoute(request);
    if (!this.#builtAtMsByRoute.has(route)) this.#builtAtMsByRoute.set(route, atMs);
  }

  noteSent(request: RequestLine): void {
    this.#builtAtMsByRoute.delete(formatRoute(request));
  }

  /**
   * Returns the routes whose handlers the current test has called directly, and resets for the next test.
   *
   * @param lastWriteAtMs the time of the latest write outside the recorded requests, if there has been one
   */
  takeRoutes(lastWriteAtMs: number | undefined): string[] {
    const routes = [...this.#builtAtMsByRoute]
      .filter(([, builtAtMs]) => lastWriteAtMs !== undefined && builtAtMs <= lastWriteAtMs)
      .map(([route]) => route);
    this.#builtAtMsByRoute.clear();
    return routes;
  }
}
