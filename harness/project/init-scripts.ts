/**
 * Runs the SQL that a project's Compose file mounts in /docker-entrypoint-initdb.d, as the image would. Roles,
 * extensions and often the whole schema come from there. The user has not asked for these scripts, and the tests may
 * not need them, so a statement that fails is reported and the rest goes on.
 */
import { messageOf } from '../base/errors.ts';
import { hidePasswords } from '../base/passwords.ts';
import { within } from '../base/settle.ts';
import { fromHere } from '../base/shell.ts';
import { quoteName, withMysql } from '../databases/mysql/client.ts';
import { splitScript as splitMysql } from '../databases/mysql/script.ts';
import { createClient, disconnect, withPostgres } from '../databases/postgres/client.ts';
import { isIgnored, readConnect } from '../databases/postgres/dump.ts';
import { splitScript as splitPostgres } from '../databases/postgres/psql-script.ts';
import { send } from '../databases/postgres/setup.ts';
import { readSetupFile } from '../databases/setup-file.ts';
import type { DeclaredServer } from './declared.ts';

/** These could give root a password, and so lock splitbrain out. The tests' users get all rights anyway. */
const ABOUT_ACCOUNTS =
  /^(?:(?:CREATE|ALTER|DROP|RENAME)\s+USER|SET\s+PASSWORD|GRANT|REVOKE|(?:UPDATE|DELETE\s+FROM)\s+mysql\.)/i;

interface Connection {
  readonly address: string;
  readonly timeoutMs: number;
}
type OnError = (index: number, error: unknown) => void;

/** Returns a sentence for each script that has not run completely. */
export async function runInitScripts(server: DeclaredServer, connection: Connection): Promise<string[]> {
  const run = server.kind === 'mysql' ? runInMysql : runInPostgres;
  const problems: string[] = [];
  for (const file of server.scripts) {
    const name = fromHere(file);
    const errors: string[] = [];
    try {
      if (file.endsWith('.sh')) throw new Error('it is a shell script for the container');
      const script = readSetupFile(file, name, 'save it as UTF-8').replaceAll('\r\n', '\n');
      await run(script, server, connection, (index, error) =>
        errors.push(`failed in line ${script.slice(0, index).split('\n').length}: ${messageOf(error)}`),
      );
    } catch (error) {
      errors.push(`was not run: ${messageOf(error)}`);
    }
    if (errors.length > 0) problems.push(`The init script ${name} ${hidePasswords(errors[0])}.`);
  }
  return problems;
}

async function runInMysql(
  script: string,
  { database }: DeclaredServer,
  { address, timeoutMs }: Connection,
  onError: OnError,
): Promise<void> {
  await withMysql(address, timeoutMs, async (client) => {
    if (database !== undefined)
      for (const verb of ['CREATE DATABASE IF NOT EXISTS', 'USE'])
        await client.query(`${verb} ${quoteName(database)}`);
    for (const { sql, index } of splitMysql(script))
      if (!ABOUT_ACCOUNTS.test(sql)) await client.query(sql).catch((error: unknown) => onError(index, error));
  });
}

async function runInPostgres(
  script: string,
  { user = 'postgres', database = user }: DeclaredServer,
  { address, timeoutMs }: Connection,
  onError: OnError,
): Promise<void> {
  const logIn = async (name: string): ReturnType<typeof createClient> => {
    const session = await createClient(address, name);
    const role = session.escapeIdentifier(user);
    await withPostgres(address, timeoutMs, async (admin) => {
      // Each fails if an earlier script has done the same.
      await send(admin, { text: `CREATE USER ${role} SUPERUSER` });
      await send(admin, { text: `CREATE DATABASE ${admin.escapeIdentifier(name)} OWNER ${role}` });
    });
    await within(timeoutMs, session.connect());
    await session.query(`SET SESSION AUTHORIZATION ${role}`);
    return session;
  };
  let client = await logIn(database);
  try {
    for (const part of splitPostgres(script).filter(({ text }) => !isIgnored(text))) {
      const next = readConnect(part);
      if (next !== undefined) {
        disconnect(client);
        client = await logIn(next);
        continue;
      }
      const failure = await within(timeoutMs, send(client, part));
      if (failure !== undefined) onError(part.index, failure);
    }
  } finally {
    disconnect(client);
  }
}
