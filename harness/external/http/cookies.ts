/**
 * The cookies of one user, by RFC 6265. All nodes count as one site behind a load balancer that ends TLS. So `Domain`,
 * `Secure` and `SameSite` have no effect, although libraries for cookies would enforce them.
 */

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
    const [[name, value], ...rest] = header.split(';').map(splitPair);
    if (name === '' || value === undefined) return;
    const attributes = new Map(rest.map(([key, text = '']) => [key.toLowerCase(), text]));
    const given = attributes.get('path');
    const path = given?.startsWith('/') ? given : requestPath.slice(0, requestPath.lastIndexOf('/')) || '/';
    const cookie = { name, value, path, expiresMs: findExpiry(attributes) };
    // A server deletes a cookie by letting it expire. That must last even if the clock is set back.
    if (cookie.expiresMs <= Date.now()) this.#cookies.delete(`${name};${path}`);
    else this.#cookies.set(`${name};${path}`, cookie);
  }

  /** The cookies that have not expired, longest path first. With a path, only those that a request for it sends. */
  list(requestPath?: string): Cookie[] {
    return [...this.#cookies.values()]
      .filter(({ expiresMs }) => expiresMs > Date.now())
      .filter(({ path }) => requestPath === undefined || isWithin(requestPath, path))
      .sort((a, b) => b.path.length - a.path.length);
  }
}

function splitPair(text: string): [name: string, value?: string] {
  const at = text.indexOf('=');
  return at < 0 ? [text.trim()] : [text.slice(0, at).trim(), text.slice(at + 1).trim()];
}

function findExpiry(attributes: ReadonlyMap<string, string>): number {
  const maxAge = attributes.get('max-age') ?? '';
  if (/^-?\d+$/.test(maxAge)) return Date.now() + 1000 * Number(maxAge);
  const expiresMs = Date.parse(attributes.get('expires') ?? '');
  return Number.isNaN(expiresMs) ? Infinity : expiresMs;
}

function isWithin(requestPath: string, path: string): boolean {
  return requestPath === path || requestPath.startsWith(path.endsWith('/') ? path : `${path}/`);
}
