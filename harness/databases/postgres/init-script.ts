/** Runs a script from /docker-entrypoint-initdb.d as the image of PostgreSQL does: as the image's own user. */
import { within } from '../../base/settle.ts';
import type { ImageAccount, InitScriptRun } from '../project-support.ts';
import { createClient, disconnect, withPostgres } from './client.ts';
import { isIgnored, readConnect } from './dump.ts';
import { splitScript } from './psql-script.ts';
import { send } from './setup.ts';

export async function runInitScript(
  script: string,
  { user = 'postgres', database = user }: ImageAccount,
  { address, timeoutMs, onError }: InitScriptRun,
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
    for (const part of splitScript(script).filter(({ text }) => !isIgnored(text))) {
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
