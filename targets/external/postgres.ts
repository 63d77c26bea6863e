/**
 * PostgreSQL with synchronous replication, through pg: bank transfers, and transactions on lists. The first node is
 * the primary, and a commit waits until one standby has applied it. There is no failover. Transactions run at the
 * primary. Clients read balances at their own node, so a standby that shows half of a transfer is caught too.
 */
import pg from 'pg';
import { type Call, type NodeAccess, Refusal, defineTarget, hostAndPort, service } from 'splitbrain';
import { bank, listAppend } from 'splitbrain/workloads';

type Connection = { local: pg.Client; primary: pg.Client };
type Transfer = Call<{ from: string; to: string; amount: number }, Connection>;
type Step = ['r', number, number[] | null] | ['append', number, number];
type Txn = Call<Step[], Connection>;
type Level = 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';

/** The codes of a serialization failure and of a deadlock. */
const ROLLED_BACK = ['40001', '40P01'];

const TABLES = `
  CREATE TABLE accounts AS SELECT unnest('{a,b,c,d,e,f,g,h}'::text[]) AS name, 100 AS balance;
  CREATE TABLE lists (name text PRIMARY KEY, elements int[])`;
const READ = 'SELECT elements FROM lists WHERE name = $1';
const APPEND =
  'INSERT INTO lists VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET elements = lists.elements || $2';

const START = `
  PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
  if [ -d "$PGDATA" ]; then echo 'starting on the old data'
  elif [ -z "$PRIMARY" ]; then initdb --no-sync
  else until pg_basebackup -d "$PRIMARY" -D "$PGDATA" --write-recovery-conf --checkpoint=fast --no-sync
    do sleep 1; done
  fi
  exec postgres "$@"`;

async function open({ reach }: NodeAccess): Promise<pg.Client> {
  const client = new pg.Client({
    ...hostAndPort(reach.sql),
    user: 'postgres',
    database: 'postgres',
    ssl: false,
  });
  await client.on('error', () => undefined).connect(); // The queries get the error too.
  return client;
}

/** Runs a statement on a connection of its own, and tells whether it found a row. */
async function runSql(node: NodeAccess, sql: string): Promise<boolean> {
  const client = await open(node);
  return (await client.query(sql).finally(() => client.end())).rowCount !== 0;
}

async function balancesAt(client: pg.Client): Promise<Record<string, number>> {
  const { rows } = await client.query<{ name: string; balance: number }>('SELECT * FROM accounts');
  return Object.fromEntries(rows.map(({ name, balance }) => [name, balance]));
}

async function transaction<T>(primary: pg.Client, level: Level, work: () => Promise<T>): Promise<T> {
  try {
    await primary.query(`BEGIN ISOLATION LEVEL ${level}`);
    const result = await work();
    await primary.query('COMMIT');
    return result;
  } catch (error) {
    await primary.query('ROLLBACK');
    const isRolledBack = error instanceof pg.DatabaseError && ROLLED_BACK.includes(error.code ?? '');
    throw isRolledBack ? new Refusal(error.message) : error;
  }
}

/** The client computes the new balances, so only the isolation level protects them. */
function transfer({ connection: { primary }, value }: Transfer, level: Level): Promise<void> {
  const { from, to, amount } = value;
  return transaction(primary, level, async () => {
    const balances = await balancesAt(primary);
    if (balances[from] < amount) throw new Refusal('too little money');
    // A fixed order avoids deadlocks.
    for (const name of [from, to].sort()) {
      const balance = balances[name] + (name === to ? amount : -amount);
      await primary.query('UPDATE accounts SET balance = $1 WHERE name = $2', [balance, name]);
    }
  });
}

/** A list's name begins with the operation's key, which keeps it apart from the lists of other runs. */
function txn({ connection: { primary }, key, value }: Txn, level: Level): Promise<Step[]> {
  return transaction(primary, level, async () => {
    const done: Step[] = [];
    for (const step of value) {
      const name = `${key}/${step[1]}`;
      if (step[0] === 'append') {
        await primary.query(APPEND, [name, [step[2]]]);
        done.push(step);
      } else {
        const { rows } = await primary.query<{ elements: number[] }>(READ, [name]);
        done.push(['r', step[1], rows.at(0)?.elements ?? null]);
      }
    }
    return done;
  });
}

export default defineTarget({
  name: 'postgres',
  nodesMin: 2,
  system: service({
    image: { debian: ['postgresql'] },
    user: 'postgres',
    ports: ['sql'],
    args: ({ config, listen }) => [
      ...['sh', '-ec', START, 'start'],
      `--listen_addresses=${hostAndPort(listen.sql).host}`,
      `--port=${hostAndPort(listen.sql).port}`,
      `--hba_file=${config}/hba.conf`,
      '--synchronous_standby_names=ANY 1 (*)',
      '--synchronous_commit=remote_apply',
      '--deadlock_timeout=50ms',
      '--hot_standby_feedback=on',
      '--wal_keep_size=1GB',
      '--wal_retrieve_retry_interval=200ms',
    ],
    env: ({ index, data, nodes }) => ({
      PGDATA: `${data}/postgres`,
      PRIMARY: index === 0 ? '' : `postgresql://postgres@${nodes[0].reach.sql}`,
    }),
    files: { 'hba.conf': 'host all,replication postgres all trust\n' },
    ready: (node) =>
      runSql(
        node,
        "SELECT WHERE NOT pg_is_in_recovery() OR (SELECT status FROM pg_stat_wal_receiver) = 'streaming'",
      ),
    leads: (node) => runSql(node, 'SELECT WHERE NOT pg_is_in_recovery()'),
    setup: (node) => runSql(node, TABLES),
  }),
  connect: async (node) => ({ local: await open(node), primary: await open(node.nodes[0]) }),
  disconnect: ({ local, primary }) => Promise.all([local.end(), primary.end()]),
  client: {
    read: ({ connection }) => balancesAt(connection.local),
    transfer: (call: Transfer) => transfer(call, 'REPEATABLE READ'),
    txn: (call: Txn) => txn(call, 'SERIALIZABLE'),
  },
  hasNoElections: true,
  workloads: [bank, listAppend.with({ consistency: 'serializable' })],
  claims: [
    { property: 'every node shows the same total', checker: 'bank' },
    { property: 'serializable', checker: 'isolation' },
    { property: 'committed transactions are kept', checker: 'durability' },
  ].map((claim) => ({ ...claim, under: { except: ['files', 'bit-flip'] } })),
  variants: {
    'read-committed': {
      mistake:
        "transactions use the default isolation level, READ COMMITTED, so one can overwrite another's balance update",
      caughtBy: 'bank',
      client: {
        transfer: (call: Transfer) => transfer(call, 'READ COMMITTED'),
        txn: (call: Txn) => txn(call, 'READ COMMITTED'),
      },
    },
    'repeatable-read': {
      mistake:
        'transactions use snapshot isolation, so two of them can each miss what the other appends (write skew)',
      caughtBy: 'isolation',
      client: { txn: (call: Txn) => txn(call, 'REPEATABLE READ') },
    },
  },
});
