/** A real PostgreSQL server that a test starts itself. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { choosePort } from '../../../harness/cluster/ports.ts';
import { postgres } from '../../../harness/databases/postgres/service.ts';
import { findLocalUser } from '../../../harness/platform/process/user.ts';
import { until } from '../until.ts';

/** `directory` gets its files, and is opened to all users. */
export async function startPostgres(directory: string, settings = {}) {
  chmodSync(directory, 0o777);
  const port = await choosePort();
  const reach = { db: `127.0.0.1:${port}` };
  const system = postgres({ settings: { fsync: 'off', autovacuum: 'off', ...settings } });
  const { args, user } = system.locate();
  const node = { listen: reach, data: directory };
  const env = { PATH: process.env.PATH, ...system.env(node) };
  const server = spawn('sh', args(node), { ...findLocalUser(user), env, cwd: '/', stdio: 'ignore' });
  const exit = once(server, 'exit');
  await until(() => system.ready({ reach, timeoutMs: 60_000 }).catch(() => false));
  return { port, stop: () => server.kill('SIGINT') && exit };
}
