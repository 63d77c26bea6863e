/** MySQL's users and databases, for logins that a project's tests make up. logins.ts removes their passwords. */
import { ACCOUNT_TIMEOUT_MS, type AccountDialect } from '../sql/stand-ins.ts';
import { type MysqlClient, quoteName, withMysql } from './client.ts';
import { MysqlLogins } from './logins.ts';

export const MYSQL_ACCOUNTS: AccountDialect = {
  readLogins: (onLogin) => new MysqlLogins(onLogin).rewrite,
  foldsNames: false,
  databaseKeywords: ['database', 'schema'],
  setsPassword: /\b(?:IDENTIFIED\s+(?:BY|WITH|VIA)|SET\s+PASSWORD\s+FOR)\b/i,
  role: {
    // logins.ts removes the password from each login, so an existing account must lose its password too.
    create: (address, name) =>
      withMysql(address, ACCOUNT_TIMEOUT_MS, async (client) => {
        const query = "SELECT host AS host FROM mysql.user WHERE user = ? AND '127.0.0.1' LIKE host";
        const [accounts] = (await client.query(query, [name])) as [{ host: string }[], unknown];
        const isNew = accounts.length === 0;
        if (isNew) {
          await client.query('CREATE USER ?', [name]);
          await client.query('GRANT ALL ON *.* TO ? WITH GRANT OPTION', [name]);
        }
        for (const { host } of accounts) await client.query("ALTER USER ?@? IDENTIFIED BY ''", [name, host]);
        return isNew;
      }),
    dropIfUnused: (address, name) =>
      runUnlessFound(address, 'SELECT 1 FROM information_schema.processlist WHERE user = ?', name, (client) =>
        client.query('DROP USER ?', [name]),
      ),
  },
  database: {
    create: (address, name) =>
      runUnlessFound(
        address,
        'SELECT 1 FROM information_schema.schemata WHERE schema_name = ?',
        name,
        (client) => client.query(`CREATE DATABASE ${quoteName(name)}`),
      ),
    dropIfUnused: (address, name) =>
      runUnlessFound(
        address,
        'SELECT 1 FROM information_schema.tables WHERE table_schema = ?',
        name,
        (client) => client.query(`DROP DATABASE ${quoteName(name)}`),
      ),
  },
};

function runUnlessFound(
  address: string,
  query: string,
  name: string,
  work: (client: MysqlClient) => Promise<unknown>,
): Promise<boolean> {
  return withMysql(address, ACCOUNT_TIMEOUT_MS, async (client) => {
    const [rows] = await client.query(query, [name]);
    if ((rows as unknown[]).length > 0) return false;
    await work(client);
    return true;
  });
}
