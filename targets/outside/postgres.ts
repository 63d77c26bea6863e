/**
 * PostgreSQL with synchronous replication, through pg: bank transfers. The first node is the primary, and a commit
 * waits until one standby has applied it. There is no failover. Clients transfer at the primary and read at their own
 * node, so a standby that shows half of a transfer is caught too.
 */
import pg from 'pg';
import { type Call, type NodeAccess, Refusal, defineTarget, hostAndPort, service } from 'splitbrain';
import { bank } from 'splitbrain/workloads';

type Transfer = Call<{ from: string; to: string; amount: number }, { own: pg.Client; primary: pg.Client }>;

const SERIALIZATION_FAILURE = '40001';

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
async function ask(node: NodeAccess, sql: string): Promise<boolean> {
  const client = await open(node);
  return (await client.query(sql).finally(() => client.end())).rowCount !== 0;
}

async function balancesAt(client: pg.Client): Promise<Record<string, number>> {
  const { rows } = await client.query<{ name: string; balance: number }>('SELECT * FROM accounts');
  return Object.fromEntries(rows.map(({ name, balance }) => [name, balance]));
}

/** The client computes the new balances, so only the isolation level protects them. */
async function transfer({ connection: { primary }, value }: Transfer, begin: string): Promise<void> {
  const { from, to, amount } = value;
  try {
    await primary.query(begin);
    const balances = await balancesAt(primary);
    if (balances[from] < amount) throw new Refusal('too little money');
    // A fixed order avoids deadlocks.
    for (const name of [from, to].sort()) {
      const balance = balances[name] + (name === to ? amount : -amount);
      await primary.query('UPDATE accounts SET balance = $1 WHERE name = $2', [balance, name]);
    }
    await primary.query('COMMIT');
  } catch (error) {
    await primary.query('ROLLBACK');
    const isRolledBack = error instanceof pg.DatabaseError && error.code === SERIALIZATION_FAILURE;
    throw isRolledBack ? new Refusal(error.message) : error;
  }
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
      ask(
        node,
        "SELECT WHERE NOT pg_is_in_recovery() OR (SELECT status FROM pg_stat_wal_receiver) = 'streaming'",
      ),
    leads: (node) => ask(node, 'SELECT WHERE NOT pg_is_in_recovery()'),
    setup: (node) =>
      ask(
        node,
        "CREATE TABLE accounts AS SELECT unnest('{a,b,c,d,e,f,g,h}'::text[]) AS name, 100 AS balance",
      ),
  }),
  connect: async (node) => ({ own: await open(node), primary: await open(node.nodes[0]) }),
  disconnect: ({ own, primary }) => Promise.all([own.end(), primary.end()]),
  client: {
    read: ({ connection }) => balancesAt(connection.own),
    transfer: (call: Transfer) => transfer(call, 'BEGIN ISOLATION LEVEL REPEATABLE READ'),
  },
  workloads: [bank],
  claims: [
    {
      property: 'every node shows the same total',
      checker: 'bank',
      under: { except: ['files', 'bit-flip'] },
    },
  ],
  variants: {
    'read-committed': {
      mistake: 'transfers use the default isolation level, at which one overwrites the balance of another',
      caughtBy: 'bank',
      client: { transfer: (call: Transfer) => transfer(call, 'BEGIN ISOLATION LEVEL READ COMMITTED') },
    },
  },
});
