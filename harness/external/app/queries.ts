/**
 * The harness's own connections to PostgreSQL and Redis: for readiness, `setup` and invariants. They go straight to the
 * server, so no fault of the proxies touches them. The drivers are loaded on first use.
 */
import type { Redis } from 'ioredis';
import type pg from 'pg';
import { within } from '../../base/settle.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { Wire } from '../../cluster/application.ts';

let postgres: Promise<typeof pg> | undefined;
let redis: Promise<typeof Redis> | undefined;

const loadPostgres = (): Promise<typeof pg> => (postgres ??= import('pg').then((module) => module.default));
const loadRedis = (): Promise<typeof Redis> => (redis ??= import('ioredis').then((module) => module.Redis));

/** A simulation loads the driver before it begins, because its time would pass during an import. */
export async function loadDriver(wire: Wire | undefined): Promise<void> {
  if (wire === 'postgres') await loadPostgres();
  if (wire === 'redis') await loadRedis();
}

/** Runs the work on a new connection, and closes that whatever happens. */
export function withPostgres<T>(
  address: string,
  timeoutMs: number,
  work: (client: pg.Client) => Promise<T>,
): Promise<T> {
  const sessions = new PostgresSessions();
  return sessions.use(address, timeoutMs, work).finally(() => sessions.close());
}

/** Keeps one idle connection to each server. A new one costs PostgreSQL a process, and far more than a query. */
export class PostgresSessions {
  readonly #idle = new Map<string, pg.Client>();
  #isClosed = false;

  /** The connection is kept only if the work succeeds. */
  async use<T>(address: string, timeoutMs: number, work: (client: pg.Client) => Promise<T>): Promise<T> {
    const idle = this.#idle.get(address);
    this.#idle.delete(address);
    const client = idle?.connection.stream.writable === true ? idle : await createClient(address);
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

async function createClient(address: string): Promise<pg.Client> {
  const { Client } = await loadPostgres();
  // Without these, the driver would take them from PGUSER and similar variables, which are meant for other servers.
  const login = {
    user: 'postgres',
    database: 'postgres',
    ssl: false,
    options: '-c application_name=splitbrain',
  };
  return new Client({ ...hostAndPort(address), ...login }).on('error', () => undefined);
}

function disconnect(client: pg.Client): void {
  // A paused server would never respond to an orderly end.
  void client.end().catch(() => undefined);
  client.connection.stream.destroy();
}

/** Like `withPostgres`. */
export async function withRedis<T>(
  address: string,
  timeoutMs: number,
  work: (client: Redis) => Promise<T>,
): Promise<T> {
  const Client = await loadRedis();
  const settings = { lazyConnect: true, retryStrategy: null, enableReadyCheck: false, disconnectTimeout: 0 };
  const client = new Client({ ...hostAndPort(address), ...settings }).on('error', () => undefined);
  try {
    return await within(
      timeoutMs,
      client.connect().then(() => work(client)),
    );
  } finally {
    client.disconnect();
  }
}
