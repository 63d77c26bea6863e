/**
 * Detects tests that call a route's handler as a function, as in `POST(new Request(…))` with Next, Remix or SvelteKit.
 * splitbrain cannot see which function gets the `Request`, so it cannot send that request again for a race. The search
 * must then report the route as not raced, instead of passing without it.
 *
 * A direct call is inferred from three facts, which run.ts supplies: a test builds a `Request` with a method that
 * writes (preload/built-requests.ts), that request is never sent, and a database write outside any recorded request
 * follows.
 */
import { toRoute } from '../../../databases/route.ts';
import type { RequestLine } from './protocol.ts';

/** A write after a request with such a method proves nothing, because the test may be inserting its own rows. */
const READING_METHODS = ['GET', 'HEAD', 'OPTIONS'];

export const DIRECT_CALL_REMEDY =
  'send the request to a server, as in docs/reference/races-in-tests.md#handlers-that-tests-call-directly';
/** Continues the sentence "POST /orders was not raced: …". */
export const DIRECT_CALL_REASON = `the test calls its handler directly, which is not supported; ${DIRECT_CALL_REMEDY}`;

/** Returns a name such as `POST /orders/:id/pay`. */
export const formatRoute = ({ method, path }: RequestLine): string => `${method} ${toRoute(path)}`;

export class DirectCalls {
  /** For each route with an unsent `Request` in the current test: when the first was built, in ms since 1970. */
  readonly #builtAtMsByRoute = new Map<string, number>();

  noteBuilt(request: RequestLine, atMs: number): void {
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
