/** The user, name and port of the main database for a project that names none, or those of `--database`. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { UsageError } from '../base/errors.ts';
import { SUPPORT } from './databases.ts';
import { type Database, MAIN_KINDS, REDIRECTIONS } from './kinds.ts';

/** `--database` must begin with the database's own name, so aliases such as `mariadb` do not count. */
const SCHEMES = MAIN_KINDS.flatMap((kind) =>
  REDIRECTIONS[kind].schemes.filter((name) => name.startsWith(kind)),
);
const ADDRESS = new RegExp(
  String.raw`^(?:${SCHEMES.join('|')})://(?:([\w.-]+)@)?(?:localhost|127\.0\.0\.1)(?::([1-9]\d*))?(?:/([\w.-]+)?)?$`,
);

export interface Login {
  readonly kind: Database;
  readonly user: string;
  readonly name: string;
  /** The fields that override the values in the project's variables. The others only fill in missing values. */
  readonly replaces: readonly ('user' | 'name')[];
  /** Default: any free one. */
  readonly port?: number | undefined;
}

export function parseLogin(url: string | undefined, defaultName: string, kind: Database): Login {
  const example = `${kind}://shop@localhost:${REDIRECTIONS[kind].port}/shop_test`;
  const match: (string | undefined)[] | null = url === undefined ? [] : ADDRESS.exec(url);
  if (match === null || Number(match[2]) > 65_535)
    throw new UsageError(
      '--database: expected the address on localhost that the tests insist on, without its password, such as ' +
        `${example}. splitbrain starts its own server there, and uses no existing one`,
    );
  if (url?.startsWith(kind) === false)
    throw new UsageError(
      `--database: the tests get ${kind}(), so expected an address such as ${example}. ` +
        "For another database, change the target's `uses`",
    );
  const [, user, port, name] = match;
  const replaces: ('user' | 'name')[] = [];
  if (user !== undefined) replaces.push('user');
  if (name !== undefined) replaces.push('name');
  return {
    kind,
    user: user ?? SUPPORT[kind].login.user,
    name: name ?? defaultName,
    replaces,
    port: port === undefined ? undefined : Number(port),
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
