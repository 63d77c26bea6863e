/**
 * One server with InnoDB: MySQL, or MariaDB with `--param server=mariadbd`. At the default level, REPEATABLE READ, the
 * manuals say that all reads of a transaction see one snapshot. Commits survive crashes and power loss. A single server
 * cannot repair damaged files.
 */
import { userInfo } from 'node:os';
import mysql from 'mysql2/promise';
import { Refusal, defineTarget, hostAndPort, parameters, service } from 'splitbrain';
import { listAppend } from 'splitbrain/workloads';

/** `enable` names a setting of the server to turn on. */
const { server, serializable, enable } = parameters({ server: 'mysqld', serializable: false, enable: '' });
/** The first argument is the data directory, and the others are the server's. MariaDB starts without system tables. */
const START = {
  mysqld: `data=$1; shift; set -- "$@" --innodb-redo-log-capacity=16M --performance-schema=off
    [ -d "$data" ] || { mysqld "$@" --initialize-insecure --innodb-flush-method=nosync; sync -f "$data"; }
    rm -f "$data/socket.lock"; exec mysqld "$@" --mysqlx=off`,
  mariadbd: `data=$1; shift; set -- "$@" --innodb-log-file-size=16M --skip-grant-tables
    [ -d "$data" ] || { mkdir "$data"; mariadbd "$@" --bootstrap < /dev/null; }
    exec mariadbd "$@"`,
};
const SETUP = 'CREATE DATABASE app; CREATE TABLE app.lists (id varchar(100) PRIMARY KEY, items text)';
const READ = 'SELECT items FROM app.lists WHERE id = ?';
const APPEND = "INSERT INTO app.lists VALUES (?, ?) ON DUPLICATE KEY UPDATE items = concat(items, ',', ?)";
const CONFLICTS = new Set(['ER_LOCK_DEADLOCK', 'ER_CHECKREAD']);
const under = { except: ['bit-flip', 'files'] };

async function connect({ reach }) {
  const db = await mysql.createConnection({
    ...hostAndPort(reach.sql),
    user: 'root',
    multipleStatements: true,
  });
  return db.on('error', () => {});
}

const execute = (sql) => (node) => connect(node).then((db) => db.query(sql).finally(() => db.end()));

export default defineTarget({
  name: 'mysql',
  system: service({
    command: 'sh',
    // In a guest, the script needs its tools. Debian has no MySQL.
    ...(server === 'mariadbd' && { image: { debian: ['mariadb-server-core'] } }),
    count: 1,
    ports: ['sql'],
    args: ({ data, listen }) => [
      '-ec',
      START[server],
      'sh',
      `${data}/db`,
      '--no-defaults',
      `--datadir=${data}/db`,
      `--user=${userInfo().username}`,
      `--bind-address=${hostAndPort(listen.sql).host}`,
      `--port=${hostAndPort(listen.sql).port}`,
      '--socket=socket',
      '--max-connections=300',
      ...(serializable ? ['--transaction-isolation=SERIALIZABLE'] : []),
      ...(enable === '' ? [] : [`--${enable}=ON`]),
    ],
    env: { LD_LIBRARY_PATH: process.env.LD_LIBRARY_PATH ?? '' },
    ready: execute('SELECT 1'),
    setup: execute(SETUP),
    maintenance: { analyze: execute('ANALYZE TABLE app.lists'), flush: execute('FLUSH ENGINE LOGS') },
  }),
  connect,
  disconnect: (db) => db.destroy(),
  client: {
    async txn({ connection: db, key, value: steps }) {
      await db.beginTransaction();
      try {
        for (const step of steps) {
          const [f, list, element] = step;
          const id = `${key}/${list}`;
          const [rows] = await (f === 'r' ? db.query(READ, [id]) : db.query(APPEND, [id, element, element]));
          if (f === 'r') step[2] = rows[0]?.items.split(',').map(Number) ?? null;
        }
      } catch (error) {
        throw CONFLICTS.has(error.code) ? await db.rollback().then(() => new Refusal(error.code)) : error;
      }
      await db.commit();
      return steps;
    },
  },
  workloads: [
    listAppend.with({ consistency: serializable ? 'serializable' : 'snapshot-isolation', settleMs: 0 }),
  ],
  claims: [
    { property: 'transactions are isolated', checker: 'isolation', under },
    { property: 'commits are durable', checker: 'durability', under },
  ],
});
