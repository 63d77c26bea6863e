/** The harness's own connections to Redis. They go straight to the server, so no fault of the proxies touches them. */
import type { Redis } from 'ioredis';
import { within } from '../../../base/settle.ts';
import { hostAndPort } from '../../../cluster/access.ts';

let driver: Promise<typeof Redis> | undefined;

export const loadRedis = (): Promise<typeof Redis> =>
  (driver ??= import('ioredis').then((module) => module.Redis));

/** Runs the work on a new connection, and closes that whatever happens. */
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
