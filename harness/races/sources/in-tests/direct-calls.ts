/**
 * Finds the handlers that tests call directly, as in `POST(new Request(…))` with Next, Remix or SvelteKit. Nothing
 * tells which function gets the object, so no copy can be sent. The search must name such a route, and not pass it by.
 *
 * The facts are that a test builds a `Request`, sends it nowhere, and then writes outside any recorded request.
 */
import { toRoute } from '../../../databases/route.ts';
import type { RequestLine } from './protocol.ts';

/** A test may well insert rows after it has read something. */
const READS = ['GET', 'HEAD', 'OPTIONS'];

export const SERVE_HANDLER =
  'send the request to a server, as in docs/reference/races-in-tests.md#handlers-that-tests-call-directly';
export const DIRECT_CALL = `the test calls its handler directly, which is not supported; ${SERVE_HANDLER}`;

export const nameRequest = ({ method, path }: RequestLine): string => `${method} ${toRoute(path)}`;

export class DirectCalls {
  /** By route: when the present test first built a request that it has not sent. */
  readonly #builtMs = new Map<string, number>();

  noteBuilt(request: RequestLine, atMs: number): void {
    const route = nameRequest(request);
    if (!READS.includes(request.method) && !this.#builtMs.has(route)) this.#builtMs.set(route, atMs);
  }

  noteSent(request: RequestLine): void {
    this.#builtMs.delete(nameRequest(request));
  }

  /**
   * Returns the routes whose handlers the test has called. Call it at the end of each test.
   *
   * @param wroteMs the time of the latest write outside the recorded requests
   */
  takeRoutes(wroteMs: number): string[] {
    const routes = [...this.#builtMs].flatMap(([route, builtMs]) => (builtMs <= wroteMs ? route : []));
    this.#builtMs.clear();
    return routes;
  }
}
