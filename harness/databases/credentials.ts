/**
 * The logins of servers that splitbrain has not set up itself (harness/external/app/testcontainer.ts). They are looked
 * up by address, because that is all that readiness checks, invariants and logs know of a server. Other servers ask for
 * no password.
 */

/**
 * How to log in to a database.
 *
 * @example
 * const login: Credentials = { user: 'shop', password: 'secret', database: 'shop' };
 */
export interface Credentials {
  /** Default: `postgres` for PostgreSQL, `root` for MySQL, and none for Redis. */
  readonly user?: string | undefined;
  /** Default: none. */
  readonly password?: string | undefined;
  /** The database that `url` names, and that invariants read. Default: `postgres` for PostgreSQL, `app` for MySQL. */
  readonly database?: string | undefined;
  /** The password of MySQL's `root`. If you set it, splitbrain logs in as `root`. The application still uses `user`. */
  readonly rootPassword?: string | undefined;
}

/** By `host:port`, of the server itself and of the proxies in front of it. */
export const CREDENTIALS = new Map<string, Credentials>();

export function formatUrl(scheme: string, address: string, credentials: Credentials): string {
  const { user = '', password, database } = credentials;
  const login = encodeURIComponent(user) + (password === undefined ? '' : `:${encodeURIComponent(password)}`);
  const path = database === undefined ? '' : `/${encodeURIComponent(database)}`;
  return `${scheme}://${login && `${login}@`}${address}${path}`;
}
