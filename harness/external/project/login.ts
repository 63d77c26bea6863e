/** `--database`: the user, name and port of PostgreSQL, for tests that have them in their code. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { UsageError } from '../../base/errors.ts';
import { withPostgres } from '../databases/postgres/client.ts';
import type { Role } from '../system.ts';

const ADDRESS =
  /^postgres(?:ql)?:\/\/(?:([\w.-]+)@)?(?:localhost|127\.0\.0\.1)(?::([1-9]\d*))?(?:\/([\w.-]+)?)?$/;

export interface Login {
  readonly user: string;
  readonly name: string;
  /** Default: any free one. */
  readonly port?: number | undefined;
}

export function parseLogin(url: string | undefined, defaultName: string): Login {
  const match: (string | undefined)[] | null = url === undefined ? [] : ADDRESS.exec(url);
  if (match === null || Number(match[2]) > 65_535)
    throw new UsageError(
      '--database: expected the address on localhost that the tests insist on, without its password, such as ' +
        'postgres://shop@localhost:5432/shop_test. splitbrain starts its own server there, and uses no existing one',
    );
  const [, user = 'postgres', port, name = defaultName] = match;
  return { user, name, port: port === undefined ? undefined : Number(port) };
}

/** The server accepts any password. */
export function addLogin(server: Role, { user, name, port }: Login): Role {
  return {
    ...server,
    ...(port !== undefined && { proxyPort: port }),
    async setup(node) {
      await server.setup?.(node);
      await withPostgres(Object.values(node.reach)[0], node.timeoutMs, async (client) => {
        if ((await client.query('SELECT FROM pg_roles WHERE rolname = $1', [user])).rowCount === 0)
          await client.query(`CREATE USER ${client.escapeIdentifier(user)} SUPERUSER`);
        if ((await client.query('SELECT FROM pg_database WHERE datname = $1', [name])).rowCount === 0)
          await client.query(`CREATE DATABASE ${client.escapeIdentifier(name)}`);
      });
    },
  };
}

/** `localhost` has two addresses, and the tests could reach another server at the one that we do not take. */
export async function assertUnused(port: number): Promise<void> {
  for (const host of ['127.0.0.1', '::1']) {
    const socket = connect(port, host);
    const isUsed = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    if (isUsed)
      throw new UsageError(
        `--database: another program listens on port ${port}, and races works only on a server that it has started; ` +
          'stop that program',
      );
  }
}
