/**
 * PostgreSQL with Patroni's automatic failover, through pg: transactions on lists. Three nodes run Patroni, and a
 * fourth runs the etcd that holds the leader's lock. A client talks to its own node, and a standby refuses it.
 *
 * `--param mode=async`, the default of Patroni, acknowledges a commit before a standby has it, so a failover can break
 * the claims. `--param mode=sync` is Patroni's strict synchronous mode, which keeps them.
 *
 * The claims leave out pauses. In Debian 12's Patroni 3.0.2, a primary that wakes up can take the lock back, and its
 * successor is then rewound: https://github.com/patroni/patroni/issues/2779.
 */
import pg from 'pg';
import { type Call, type NodeAccess, type Placement, Refusal } from 'splitbrain';
import { defineTarget, hostAndPort, parameters, service } from 'splitbrain';
import { listAppend } from 'splitbrain/workloads';

type Step = ['r', number, number[] | null] | ['append', number, number];
type Member = { name: string; role: string };

const { mode } = parameters({ mode: 'async' });
if (mode !== 'async' && mode !== 'sync') throw new Error(`--param mode: expected async or sync, not ${mode}`);
const isSync = mode === 'sync';

const IMAGE = { debian: ['patroni', 'postgresql', 'python3-etcd', 'etcd-server'] };
/** The codes of a serialization failure, of a deadlock, and of a standby's two refusals. */
const ROLLED_BACK = ['40001', '40P01', '0A000', '25006'];

/** Clients get their own role, so that they cannot use up the reserved connections that a rejoining standby needs. */
const SETUP = `CREATE TABLE lists (name text PRIMARY KEY, elements int[]);
  CREATE ROLE client LOGIN;
  GRANT ALL ON lists TO client`;
const READ = 'SELECT elements FROM lists WHERE name = $1';
const APPEND =
  'INSERT INTO lists VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET elements = lists.elements || $2';
/**
 * A primary that restarts or shuts down shows commits that no standby has, and a failover may undo them. Only a
 * transaction that writes to the WAL waits for the standby. So every transaction writes an empty message.
 */
const COMMIT = "SELECT pg_logical_emit_message(true, '', ''); COMMIT";
const IS_STREAMING = "SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'";

/** Patroni cannot start on an interrupted copy, so this removes it. pg_basebackup writes pg_control last. */
const START = '[ -s "$0/global/pg_control" ] || rm -rf "$0"; exec patroni "$1"';

function configure({ id, data, listen, reach, roles }: Placement): object {
  return {
    scope: 'test',
    name: id,
    restapi: { listen: listen.api, connect_address: reach.api },
    etcd3: { host: roles.etcd[0].reach.client },
    bootstrap: {
      // A node that rejoins copies whole segments of the WAL, so they are small.
      initdb: ['no-sync', { 'wal-segsize': '1' }],
      dcs: {
        // Patroni requires loop_wait + 2 * retry_timeout <= ttl.
        ttl: 5,
        loop_wait: 1,
        retry_timeout: 2,
        synchronous_mode: isSync,
        synchronous_mode_strict: isSync,
        postgresql: {
          use_pg_rewind: true,
          parameters: {
            deadlock_timeout: '50ms',
            superuser_reserved_connections: 10,
            wal_keep_size: '1GB',
            wal_retrieve_retry_interval: '200ms',
            // A primary that is cut off cannot finish its shutdown before it has given up on its standbys.
            wal_sender_timeout: '5s',
          },
        },
      },
    },
    postgresql: {
      listen: listen.sql,
      connect_address: reach.sql,
      bin_dir: '/usr/lib/postgresql/15/bin',
      data_dir: `${data}/postgres`,
      pgpass: `${data}/pgpass`,
      pg_hba: ['local all all trust', 'host all,replication all all trust'],
      basebackup: [{ checkpoint: 'fast' }, 'no-sync'],
      // A fault during pg_rewind leaves the data unusable. The node then takes a new copy.
      remove_data_directory_on_rewind_failure: true,
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'postgres' } },
    },
  };
}

async function open({ reach }: NodeAccess, user: string): Promise<pg.Client> {
  const client = new pg.Client({
    ...hostAndPort(reach.sql),
    user,
    database: 'postgres',
    ssl: false,
  });
  await client.on('error', () => undefined).connect(); // The queries get the error too.
  return client;
}

/** Runs a statement on a connection of its own, and tells whether it found a row. */
async function runSql(node: NodeAccess, sql: string): Promise<boolean> {
  const client = await open(node, 'postgres');
  return (await client.query(sql).finally(() => client.end())).rowCount !== 0;
}

async function isPrimary({ request }: NodeAccess): Promise<boolean> {
  return (await request('api', '/primary')).status === 200;
}

/** A standby must replicate, and the primary must have a successor. */
async function requireReady(node: NodeAccess): Promise<void> {
  if (!(await isPrimary(node))) {
    if (!(await runSql(node, IS_STREAMING))) throw new Error('the node neither leads nor replicates');
  } else if (isSync) {
    const { members } = await node.get<{ members: Member[] }>('api', '/cluster');
    if (!members.some(({ role }) => role === 'sync_standby'))
      throw new Error('Patroni has not chosen a synchronous standby yet');
  }
}

/** A list's name begins with the operation's key, which keeps it apart from the lists of other runs. */
async function txn({ connection, key, value }: Call<Step[], pg.Client>): Promise<Step[]> {
  const done: Step[] = [];
  try {
    await connection.query('BEGIN ISOLATION LEVEL SERIALIZABLE READ WRITE');
    for (const step of value) {
      const name = `${key}/${step[1]}`;
      if (step[0] === 'append') {
        await connection.query(APPEND, [name, [step[2]]]);
        done.push(step);
      } else {
        const { rows } = await connection.query<{ elements: number[] }>(READ, [name]);
        done.push(['r', step[1], rows.at(0)?.elements ?? null]);
      }
    }
    // Never cancel this query, or give it a statement_timeout: the commit would succeed without the standby.
    await connection.query(COMMIT);
    return done;
  } catch (error) {
    await connection.query('ROLLBACK');
    const isRolledBack = error instanceof pg.DatabaseError && ROLLED_BACK.includes(error.code ?? '');
    throw isRolledBack ? new Refusal(error.message) : error;
  }
}

export default defineTarget({
  name: 'patroni',
  system: service({
    roles: {
      etcd: {
        image: IMAGE,
        command: 'etcd',
        ports: ['client'],
        args: ({ data, listen, reach }) => [
          `--data-dir=${data}/etcd`,
          `--listen-client-urls=http://${listen.client}`,
          `--advertise-client-urls=http://${reach.client}`,
        ],
        ready: ({ get }) => get('client', '/health'),
      },
      pg: {
        image: IMAGE,
        command: 'sh',
        user: 'postgres',
        count: 3,
        after: ['etcd'],
        ports: ['sql', 'api'],
        args: ({ data, config }) => ['-c', START, `${data}/postgres`, `${config}/patroni.yml`],
        files: (node) => ({ 'patroni.yml': JSON.stringify(configure(node)) }),
        ready: requireReady,
        readyTimeoutMs: 120_000,
        leads: isPrimary,
        async setup({ nodes }) {
          for (const node of nodes) if (await isPrimary(node)) await runSql(node, SETUP);
        },
      },
    },
  }),
  connect: (node) => open(node, 'client'),
  disconnect: (client) => client.end(),
  client: { txn },
  workloads: [listAppend.with({ consistency: 'serializable' })],
  claims: [
    { property: 'committed transactions are kept', checker: 'durability' },
    { property: 'serializable', checker: 'isolation' },
  ].map((claim) => ({ ...claim, under: ['partition', 'kill'] })),
});
