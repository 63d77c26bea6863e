/** `--database`: the user, name and port of the SQL server, for tests that have them in their code. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { UsageError } from '../../base/errors.ts';
import { quoteName, withMysql } from '../databases/mysql/client.ts';
import { withPostgres } from '../databases/postgres/client.ts';
import type { Role } from '../system.ts';
import { type SqlDatabase, findFixedValue } from './databases.ts';

const ADDRESS =
  /^(?:postgres(?:ql)?|mysql):\/\/(?:([\w.-]+)@)?(?:localhost|127\.0\.0\.1)(?::([1-9]\d*))?(?:\/([\w.-]+)?)?$/;
const EXAMPLES = {
  postgres: 'postgres://shop@localhost:5432/shop_test',
  mysql: 'mysql://shop@localhost:3306/shop_test',
};

export interface Login {
  readonly kind: SqlDatabase;
  readonly user: string;
  readonly name: string;
  /** Default: any free one. */
  readonly port?: number | undefined;
}

export function parseLogin(url: string | undefined, defaultName: string, kind: SqlDatabase): Login {
  const match: (string | undefined)[] | null = url === undefined ? [] : ADDRESS.exec(url);
  if (match === null || Number(match[2]) > 65_535)
    throw new UsageError(
      '--database: expected the address on localhost that the tests insist on, without its password, such as ' +
        `${EXAMPLES[kind]}. splitbrain starts its own server there, and uses no existing one`,
    );
  if (url?.startsWith(kind) === false)
    throw new UsageError(
      `--database: the tests get ${kind}(), so expected an address such as ${EXAMPLES[kind]}. ` +
        'For another database, name a target that has it in `uses`',
    );
  const [, user = String(findFixedValue(kind, 'user')), port, name = defaultName] = match;
  return { kind, user, name, port: port === undefined ? undefined : Number(port) };
}

export function addLogin(server: Role, login: Login): Role {
  const create = login.kind === 'mysql' ? createInMysql : createInPostgres;
  return {
    ...server,
    ...(login.port !== undefined && { proxyPort: login.port }),
    async setup(node) {
      await server.setup?.(node);
      await create(Object.values(node.reach)[0], node.timeoutMs, login);
    },
  };
}

/** The server accepts any password. */
function createInPostgres(address: string, timeoutMs: number, { user, name }: Login): Promise<void> {
  return withPostgres(address, timeoutMs, async (client) => {
    if ((await client.query('SELECT FROM pg_roles WHERE rolname = $1', [user])).rowCount === 0)
      await client.query(`CREATE USER ${client.escapeIdentifier(user)} SUPERUSER`);
    if ((await client.query('SELECT FROM pg_database WHERE datname = $1', [name])).rowCount === 0)
      await client.query(`CREATE DATABASE ${client.escapeIdentifier(name)}`);
  });
}

/** The server accepts only an empty password. */
function createInMysql(address: string, timeoutMs: number, { user, name }: Login): Promise<void> {
  return withMysql(address, timeoutMs, async (client) => {
    await client.query('CREATE USER IF NOT EXISTS ?', [user]);
    await client.query('GRANT ALL ON *.* TO ? WITH GRANT OPTION', [user]);
    await client.query(`CREATE DATABASE IF NOT EXISTS ${quoteName(name)}`);
  });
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
