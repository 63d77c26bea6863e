/**
 * Keeps other web sites away from the server. Loopback alone does not: a page in the user's browser can send requests
 * to 127.0.0.1, or point its own name at that address (DNS rebinding).
 */
import { isIP } from 'node:net';
import { hostname } from 'node:os';

/** Headers for every response. The server's own pages allow their script and style in a separate policy. */
export const SAFE_HEADERS = {
  'Content-Security-Policy': "frame-ancestors 'none'; base-uri 'none'",
  'X-Frame-Options': 'DENY',
  'X-Content-Type-Options': 'nosniff',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'same-origin',
  'Cache-Control': 'no-store',
};

/** For files of the store. A page may run its script, but in an origin of its own, without connections or forms. */
export const STORED_FILE_POLICY = [
  'sandbox allow-scripts allow-downloads',
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  "frame-ancestors 'none'",
].join('; ');

/** Why the server refuses this request; undefined if it does not. `listening` is the value of `--host`. */
export function checkRequest({ method, url, headers }: Request, listening: string): string | undefined {
  const host = headers.get('host') ?? '';
  if (!isOwnHost(host, listening)) {
    return 'The Host header does not name this server. Use the address that splitbrain serve printed.';
  }
  const site = headers.get('sec-fetch-site') ?? 'none';
  const origin = headers.get('origin');
  const isOwnOrigin = origin === null ? method === 'GET' || method === 'HEAD' : origin === `http://${host}`;
  // Browsers mark the reload of a sandboxed report as cross-site. Allowing it is safe, because another site can open a
  // file in a tab but cannot read that tab.
  const opensFile =
    /^\/file(?:\/|$)/.test(new URL(url).pathname) && headers.get('sec-fetch-dest') === 'document';
  if (isOwnOrigin && (site === 'none' || site === 'same-origin' || opensFile)) return undefined;
  return 'The request does not come from a page of this server. Paste its address into the address bar.';
}

/** Ignores the port, which a tunnel changes. An IP address is safe, because only a name can be rebound. */
function isOwnHost(host: string, listening: string): boolean {
  const name = host
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
  if (isLoopback(name) || name === listening.toLowerCase()) return true;
  return !isLoopback(listening) && (isIP(name) !== 0 || name === hostname().toLowerCase());
}

export function isLoopback(name: string): boolean {
  return name === 'localhost' || name === '::1' || (isIP(name) === 4 && name.startsWith('127.'));
}
