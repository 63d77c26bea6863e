/** Runs a script from /docker-entrypoint-initdb.d as the images of MySQL and MariaDB do. */
import type { ImageAccount, InitScriptRun } from '../project-support.ts';
import { quoteName, withMysql } from './client.ts';
import { splitScript } from './script.ts';

/** Such statements could give root a password, and so lock splitbrain out. The tests get all rights anyway. */
const ABOUT_ACCOUNTS =
  /^(?:(?:CREATE|ALTER|DROP|RENAME)\s+USER|SET\s+PASSWORD|GRANT|REVOKE|(?:UPDATE|DELETE\s+FROM)\s+mysql\.)/i;

export async function runInitScript(
  script: string,
  { database }: ImageAccount,
  { address, timeoutMs, onError }: InitScriptRun,
): Promise<void> {
  await withMysql(address, timeoutMs, async (client) => {
    if (database !== undefined)
      for (const verb of ['CREATE DATABASE IF NOT EXISTS', 'USE'])
        await client.query(`${verb} ${quoteName(database)}`);
    for (const { sql, index } of splitScript(script))
      if (!ABOUT_ACCOUNTS.test(sql)) await client.query(sql).catch((error: unknown) => onError(index, error));
  });
}
