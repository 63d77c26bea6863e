/**
 * The cookies of one user, by RFC 6265. All nodes count as one site behind a load balancer that ends TLS. So `Domain`,
 * `Secure` and `SameSite` have no effect, although the jar of tough-cookie would enforce them.
 */
import { createRequire } from 'node:module';
import type * as ToughCookie from 'tough-cookie';

const require = createRequire(import.meta.url);
let library: typeof ToughCookie | undefined;
/** Most systems set no cookie. */
const loadLibrary = (): typeof ToughCookie => (library ??= require('tough-cookie') as typeof ToughCookie);

interface Cookie {
  readonly name: string;
  readonly value: string;
  readonly path: string;
  /** A time of `Date.now()`, which the simulator controls. */
  readonly expiresMs: number;
}

export class CookieJar {
  /** By name and path, oldest first. */
  readonly #cookies = new Map<string, Cookie>();

  copy(): CookieJar {
    const copy = new CookieJar();
    for (const [key, cookie] of this.#cookies) copy.#cookies.set(key, cookie);
    return copy;
  }

  /** Takes a `Set-Cookie` header of the response to a request for this path. */
  store(header: string, requestPath: string): void {
    const parsed = loadLibrary().Cookie.parse(header);
    if (parsed === undefined) return;
    const { key: name, value } = parsed;
    const path = parsed.path ?? loadLibrary().defaultPath(requestPath);
    const cookie = { name, value, path, expiresMs: parsed.expiryTime(new Date(Date.now())) ?? Infinity };
    // A server deletes a cookie by letting it expire. That must last even if the clock is set back.
    if (cookie.expiresMs <= Date.now()) this.#cookies.delete(`${name};${path}`);
    else this.#cookies.set(`${name};${path}`, cookie);
  }

  /** The cookies that have not expired, longest path first. With a path, only those that a request for it sends. */
  list(requestPath?: string): Cookie[] {
    return [...this.#cookies.values()]
      .filter(({ expiresMs }) => expiresMs > Date.now())
      .filter(({ path }) => requestPath === undefined || loadLibrary().pathMatch(requestPath, path))
      .sort((a, b) => b.path.length - a.path.length);
  }
}
