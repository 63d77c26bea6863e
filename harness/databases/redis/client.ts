/** The harness's own connections to Redis. They go straight to the server, so no fault of the proxies touches them. */
import type { Redis } from 'ioredis';
import { defined } from '../../base/json.ts';
import { within } from '../../base/settle.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { Address } from '../../node/config.ts';
import { CREDENTIALS } from '../credentials.ts';

let driver: Promise<typeof Redis> | undefined;

export const loadRedis = (): Promise<typeof Redis> =>
  (driver ??= import('ioredis').then((module) => module.Redis));

/** The driver's options that lead to the server, and log in. */
export function locateRedis(address: string): Address & { username?: string; password?: string } {
  const { user: username, password } = CREDENTIALS.get(address) ?? {};
  return { ...hostAndPort(address), ...defined({ username, password }) };
}

/** Runs the work on a new connection, and closes that whatever happens. */
export async function withRedis<T>(
  address: string,
  timeoutMs: number,
  work: (client: Redis) => Promise<T>,
): Promise<T> {
  const Client = await loadRedis();
  const settings = { lazyConnect: true, retryStrategy: null, enableReadyCheck: false, disconnectTimeout: 0 };
  const client = new Client({ ...locateRedis(address), ...settings }).on('error', () => undefined);
  try {
    return await within(
      timeoutMs,
      client.connect().then(() => work(client)),
    );
  } finally {
    client.disconnect();
  }
}
