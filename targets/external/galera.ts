/**
 * MariaDB with Galera, through mysql2: transactions on lists. Every node takes writes, and each client uses its own
 * node. Galera certifies the writes of a transaction at its commit, and rolls back the loser of a conflict.
 */
import mysql from 'mysql2/promise';
import { type Call, type NodeAccess, Refusal, defineTarget, hostAndPort, service } from 'splitbrain';
import { listAppend } from 'splitbrain/workloads';

type Step = ['r', number, number[] | null] | ['append', number, number];
type Row = mysql.RowDataPacket & { elements: string };

/** The codes of a deadlock, which Galera also uses for a conflict, and of a row that has changed since the snapshot. */
const ROLLED_BACK = [1213, 1020];

const READ = 'SELECT elements FROM test.lists WHERE name = ?';
const APPEND =
  "INSERT INTO test.lists VALUES (?, ?) ON DUPLICATE KEY UPDATE elements = CONCAT(elements, ',', VALUES(elements))";

/** The first node founds the cluster. A node that was killed needs the position of its last commit. */
const START = `
  if [ -d "$DATA/mysql" ]; then
    position=$(mariadbd "$@" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p')
    exec mariadbd "$@" --wsrep-start-position="$position"
  fi
  mariadb-install-db --no-defaults --datadir="$DATA" --innodb-log-file-size=16M --skip-test-db
  exec mariadbd "$@" $FIRST`;

const open = ({ reach }: NodeAccess<'sql'>): Promise<mysql.Connection> =>
  mysql.createConnection({ ...hostAndPort(reach.sql), user: 'root' });

async function runStatements(node: NodeAccess<'sql'>, ...statements: string[]): Promise<void> {
  const connection = await open(node);
  try {
    for (const sql of statements) await connection.query(sql);
  } finally {
    await connection.end();
  }
}

/** A list's name begins with the operation's key, which keeps it apart from the lists of other runs. */
async function txn({ connection, key, value }: Call<Step[], mysql.Connection>): Promise<Step[]> {
  const done: Step[] = [];
  try {
    await connection.query('BEGIN');
    for (const step of value) {
      const name = `${key}/${step[1]}`;
      if (step[0] === 'append') {
        await connection.query(APPEND, [name, step[2]]);
        done.push(step);
      } else {
        const [rows] = await connection.query<Row[]>(READ, [name]);
        done.push(['r', step[1], rows.at(0)?.elements.split(',').map(Number) ?? null]);
      }
    }
    await connection.query('COMMIT');
    return done;
  } catch (error) {
    await connection.query('ROLLBACK');
    const { errno = 0, message } = error as mysql.QueryError;
    throw ROLLED_BACK.includes(errno) ? new Refusal(message) : error;
  }
}

const cluster = (snapshotIsolation: 'ON' | 'OFF') =>
  service({
    image: { debian: ['mariadb-server', 'galera-4', 'rsync', 'lsof'] },
    user: 'mysql',
    ports: { sql: 3306, group: 4567 },
    args: ({ id, data, nodes }) => [
      ...['sh', '-ec', START, 'start', '--no-defaults'],
      `--datadir=${data}/db`,
      `--socket=${data}/socket`,
      '--skip-grant-tables',
      '--skip-name-resolve',
      '--innodb-log-file-size=16M',
      '--innodb-buffer-pool-size=32M',
      '--innodb-autoinc-lock-mode=2',
      `--innodb-snapshot-isolation=${snapshotIsolation}`,
      '--binlog-format=ROW',
      '--wsrep-on=ON',
      '--wsrep-provider=/usr/lib/galera/libgalera_smm.so',
      '--wsrep-provider-options=gcache.size=16M',
      `--wsrep-node-address=${id}`,
      `--wsrep-cluster-address=gcomm://${nodes.map((node) => node.reach.group).join()}`,
    ],
    env: ({ index, data }) => ({ DATA: `${data}/db`, FIRST: index === 0 ? '--wsrep-new-cluster' : '' }),
    // A node refuses to read a table until it belongs to the cluster.
    ready: (node) => runStatements(node, 'SELECT COUNT(*) FROM mysql.db'),
    readyTimeoutMs: 180_000,
    setup: (node) =>
      runStatements(
        node,
        'CREATE DATABASE test',
        'CREATE TABLE test.lists (name varchar(100) PRIMARY KEY, elements text)',
      ),
  });

export default defineTarget({
  name: 'galera',
  system: cluster('ON'),
  connect: open,
  disconnect: (connection) => connection.destroy(),
  client: { txn },
  workloads: [listAppend.with({ consistency: 'snapshot-isolation' })],
  variants: {
    'default-settings': {
      mistake:
        'innodb_snapshot_isolation is off (the default in MariaDB 10.11), so an update sees rows that ' +
        'are not in its snapshot',
      caughtBy: 'isolation',
      system: cluster('OFF'),
    },
  },
});
