/**
 * `user(name)`: the users of one run. A user has only cookies and headers. The node and the deadline of a request
 * come from the visit in which it is made (../visit.ts). So a user can be kept in one call and used in any later one.
 */
import { getOrInsert } from '../../base/collections.ts';
import { describeValue } from '../../base/mistake.ts';
import {
  type Access,
  HttpError,
  type HttpResponse,
  NeverSent,
  type SystemUsers,
  type UserRequest,
  type UserResponse,
  type UserSession,
  hostAndPort,
} from '../../cluster/access.ts';
import { Refusal } from '../../node/program.ts';
import { type Visit, findVisit } from '../visit.ts';
import { type Content, encodeBody, encodeQuery } from './bodies.ts';
import { parseBody } from './client.ts';
import { CookieJar } from './cookies.ts';

/** Only these redirects say that the request was not carried out, so that a write can be sent again. */
const RESEND_STATUSES = [307, 308];
const REDIRECT_STATUSES = [301, 302, 303, ...RESEND_STATUSES];
const REDIRECTS_MAX = 10;
const ACCEPT = 'application/json, text/plain, */*';
/** Only for parsing paths. */
const ORIGIN = 'http://localhost';

/** A status from 400 to 499. Unlike a `Refusal` that a client function throws, it speaks only for its own request. */
export class HttpRefusal extends Refusal {
  readonly status: number;
  readonly text: string;

  constructor({ message, status, text }: HttpError) {
    super(message);
    this.status = status;
    this.text = text;
  }
}

interface UsersOptions {
  /** For requests outside any visit, such as those of an invariant. */
  readonly findAccess: () => Access;
}

export class Users implements SystemUsers {
  readonly #users = new Map<string, User>();
  readonly #options: UsersOptions;
  readonly called: SystemUsers['called'] = new Set();

  constructor(options: UsersOptions) {
    this.#options = options;
  }

  readonly user = this.#find.bind(this, 'user');
  readonly session = this.#find.bind(this, 'session');

  #find(caller: 'user' | 'session', name: unknown): UserSession {
    this.called.add(caller);
    if (typeof name !== 'string' && typeof name !== 'number')
      throw new TypeError(
        `${caller}: expected the name of a user, such as 'ann', got ${describeValue(name)}`,
      );
    return getOrInsert(this.#users, String(name), () => new User(this.#options));
  }

  /** Returns a function that restores the users, with their cookies and headers, to their present state. */
  mark(): () => void {
    const marked = [...this.#users].map(([name, user]) => ({ name, user, restore: user.mark() }));
    return () => {
      this.#users.clear();
      for (const { name, user, restore } of marked) {
        restore();
        this.#users.set(name, user);
      }
    };
  }
}

/** One request on its way, also through redirects. */
interface Outgoing extends UserRequest {
  readonly method: string;
  readonly url: URL;
  readonly content: Content | undefined;
}

class User implements UserSession {
  headers: UserSession['headers'] = {};
  #lastingJar = new CookieJar();
  readonly #options: UsersOptions;

  constructor(options: UsersOptions) {
    this.#options = options;
  }

  readonly get = this.#helperFor('GET');
  readonly post = this.#helperFor('POST');
  readonly put = this.#helperFor('PUT');
  readonly patch = this.#helperFor('PATCH');
  readonly delete = this.#helperFor('DELETE');

  readonly request: UserSession['request'] = async (path, { method = 'GET', body, ...options } = {}) => {
    const response = await this.#send(await prepare(method.toUpperCase(), path, body, options));
    const headers = { ...response.headers };
    // An operation may return the response, and reports show what the history gets.
    if ('set-cookie' in headers) Object.defineProperty(headers, 'set-cookie', { enumerable: false });
    return { ...response, headers, body: parseBody(response.text) } as UserResponse<never>;
  };

  get cookies(): Record<string, string> {
    return Object.fromEntries(this.#jar.list().map(({ name, value }) => [name, value]));
  }

  mark(): () => void {
    const jar = this.#lastingJar.copy();
    const headers = { ...this.headers };
    return () => {
      this.#lastingJar = jar.copy();
      this.headers = { ...headers };
    };
  }

  /** An operation may return its user, and the history must not get the headers. */
  toJSON(): string {
    return 'a session';
  }

  /** A visit with `jars` works on a copy, so that its cookies do not affect later visits. */
  get #jar(): CookieJar {
    const jars = findVisit()?.jars;
    return jars === undefined ? this.#lastingJar : getOrInsert(jars, this, () => this.#lastingJar.copy());
  }

  #helperFor(method: string): UserSession['post'] {
    return async (path, body, options = {}) => {
      const response = await this.#follow(await prepare(method, path, body, options));
      const { status, text } = response;
      if ((status >= 200 && status < 300) || isRedirectAfterWrite(method, status))
        return parseBody(text) as never;
      const error = new HttpError(response);
      throw isRefusing(status) ? new HttpRefusal(error) : error;
    };
  }

  /** The first response that is not a redirect to follow. */
  async #follow(first: Outgoing): Promise<HttpResponse> {
    const followed = isRead(first.method) ? REDIRECT_STATUSES : RESEND_STATUSES;
    let outgoing = first;
    for (let count = 0; ; count++) {
      const response = await this.#send(outgoing);
      const { status, headers } = response;
      if (!followed.includes(status)) return response;
      const { location } = headers;
      const url = typeof location === 'string' ? URL.parse(location, outgoing.url.href) : null;
      if (url === null) return response;
      if (!this.#isOwnHost(url, outgoing))
        throw new HttpError({ ...response, text: `a redirect to ${url.host}, which is not under test` });
      if (count === REDIRECTS_MAX) throw new HttpError({ ...response, text: 'too many redirects' });
      outgoing = { ...outgoing, url };
    }
  }

  /** Any port will do, because an application knows itself by the address of a load balancer or of another instance. */
  #isOwnHost({ hostname }: URL, outgoing: Outgoing): boolean {
    const { nodes } = this.#findVisit().access;
    const addresses = nodes.flatMap(({ reach, advertised }) => [
      ...Object.values(reach),
      ...Object.values(advertised),
    ]);
    const { host, origin } = this.#mergeHeaders(outgoing) as UserSession['headers'];
    const named = [origin ?? '', `http://${host ?? ''}`].map((url) => URL.parse(url)?.hostname);
    const hosts = addresses.map((address) => hostAndPort(address).host);
    return ['localhost', '127.0.0.1', ...named, ...hosts].includes(hostname);
  }

  async #send(outgoing: Outgoing): Promise<HttpResponse> {
    const visit = this.#findVisit();
    if (visit.isOver === true) throw new NeverSent('the operation was over');
    const ports = Object.keys(visit.access.reach);
    const { method, url, content, port = ports.includes('http') ? 'http' : ports[0] } = outgoing;
    const request = { method, headers: this.#mergeHeaders(outgoing), body: content?.body ?? '' };
    const response = await visit.access.request(port, url.pathname + url.search, request);
    const { status, headers } = response;
    for (const header of [headers['set-cookie'] ?? []].flat()) this.#jar.store(header, url.pathname);
    if (REDIRECT_STATUSES.includes(status) && !RESEND_STATUSES.includes(status))
      visit.redirect = { location: String(headers.location ?? ''), isAfterWrite: !isRead(method) };
    if (isRead(method) || isRefusing(status) || RESEND_STATUSES.includes(status)) visit.harmless++;
    return response;
  }

  #findVisit(): Visit {
    return findVisit() ?? { access: this.#options.findAccess(), harmless: 0 };
  }

  #mergeHeaders({ url, content, headers }: Outgoing): Record<string, string> {
    const merged = new Map<string, string | undefined>(
      [{ accept: ACCEPT, 'content-type': content?.type }, this.headers, headers]
        .flatMap((each) => Object.entries({ ...each }))
        .map(([name, value]) => [name.toLowerCase(), value]),
    );
    const stored = this.#jar.list(url.pathname).map(({ name, value }) => `${name}=${value}`);
    merged.set('cookie', [merged.get('cookie'), ...stored].filter(Boolean).join('; ') || undefined);
    return Object.fromEntries(
      [...merged].flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
    );
  }
}

async function prepare(
  method: string,
  path: unknown,
  body: unknown,
  options: UserRequest,
): Promise<Outgoing> {
  if (typeof path !== 'string' || !path.startsWith('/'))
    throw new TypeError(`user: expected a path such as '/orders' first, got ${describeValue(path)}`);
  const unknown = Object.keys(options).find((name) => name !== 'headers' && name !== 'port');
  if (unknown !== undefined)
    throw new TypeError(`user: there is no option "${unknown}"; the options are headers and port`);
  const url = new URL(ORIGIN + path);
  if (!isRead(method)) return { ...options, method, url, content: await encodeBody(body) };
  url.search = [url.search, encodeQuery(body)].filter(Boolean).join('&');
  return { ...options, method, url, content: undefined };
}

function isRead(method: string): boolean {
  return method === 'GET' || method === 'HEAD';
}

function isRefusing(status: number): boolean {
  return status >= 400 && status < 500;
}

/** A server confirms a form this way. The redirect is not followed, because its page must not decide the outcome. */
function isRedirectAfterWrite(method: string, status: number): boolean {
  return !isRead(method) && (status === 302 || status === 303);
}
