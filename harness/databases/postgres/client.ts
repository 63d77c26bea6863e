/** The harness's own connections to PostgreSQL. They go straight to the server, past the faults of the proxies. */
import type pg from 'pg';
import { within } from '../../base/settle.ts';
import { hostAndPort } from '../../cluster/access.ts';
import { CREDENTIALS } from '../credentials.ts';

export const DEFAULT_LOGIN = { user: 'postgres', database: 'postgres' };

let driver: Promise<typeof pg> | undefined;

export const loadPostgres = (): Promise<typeof pg> =>
  (driver ??= import('pg').then((module) => module.default));

/** Runs the work on a new connection, and closes that whatever happens. */
export function withPostgres<T>(
  address: string,
  timeoutMs: number,
  work: (client: pg.Client) => Promise<T>,
  database?: string,
): Promise<T> {
  const sessions = new PostgresSessions(database);
  return sessions.use(address, timeoutMs, work).finally(() => sessions.close());
}

/** Keeps one idle connection to each server. A new one costs PostgreSQL a process, and far more than a query. */
export class PostgresSessions {
  readonly #idle = new Map<string, pg.Client>();
  readonly #database: string | undefined;
  #isClosed = false;

  constructor(database?: string) {
    this.#database = database;
  }

  /** The connection is kept only if the work succeeds. */
  async use<T>(address: string, timeoutMs: number, work: (client: pg.Client) => Promise<T>): Promise<T> {
    const idle = this.#idle.get(address);
    this.#idle.delete(address);
    const client =
      idle?.connection.stream.writable === true ? idle : await createClient(address, this.#database);
    try {
      const result = await within(
        timeoutMs,
        client === idle ? work(client) : client.connect().then(() => work(client)),
      );
      if (!this.#isClosed && !this.#idle.has(address)) this.#idle.set(address, client);
      return result;
    } finally {
      if (this.#idle.get(address) !== client) disconnect(client);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#idle.values()) disconnect(client);
    this.#idle.clear();
  }
}

/** The database that the application's `url` names. */
export function findMainDatabase(address: string): string {
  return CREDENTIALS.get(address)?.database ?? DEFAULT_LOGIN.database;
}

export async function createClient(
  address: string,
  database = findMainDatabase(address),
): Promise<pg.Client> {
  const { Client } = await loadPostgres();
  const { user = DEFAULT_LOGIN.user, password } = CREDENTIALS.get(address) ?? {};
  // Without these, the driver would take them from PGUSER and similar variables, which are meant for other servers.
  const login = {
    user,
    password,
    database,
    ssl: false,
    options: '-c application_name=splitbrain',
  };
  return new Client({ ...hostAndPort(address), ...login }).on('error', () => undefined);
}

export function disconnect(client: pg.Client): void {
  // A paused server would never respond to an orderly end.
  void client.end().catch(() => undefined);
  client.connection.stream.destroy();
}
