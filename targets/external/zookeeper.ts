/**
 * ZooKeeper's lock recipe, through node-zookeeper-client. Each contender creates an ephemeral, sequential znode and
 * waits until no earlier one is left. Its sequence number is its fencing token.
 *
 * After a lost connection, a client cannot tell whether its znode was created. So each attempt has a session of its
 * own that never connects again: when the session expires, ZooKeeper removes whatever it has left.
 */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import zookeeper, { type Client } from 'node-zookeeper-client';
import { type Access, defineTarget, hostAndPort, service } from 'splitbrain';
import { holderDied, lockContended, outsideLock } from 'splitbrain/workloads';

const SESSION_MS = 1000;

interface Session {
  readonly client: Client;
  /** Waits for a callback of the driver, and throws once the connection is lost. */
  readonly ask: <T>(request: (done: (error: unknown, answer?: T) => void) => void) => Promise<T>;
}

function open(address: string): Session {
  const client = zookeeper.createClient(address, { sessionTimeout: SESSION_MS, retries: 0 });
  client.connect();
  // The driver has no option that keeps it from connecting again, so this replaces the method that would do so.
  const manager = Reflect.get(client, 'connectionManager') as { connect: () => void };
  const lost = new Promise<never>(
    (_, reject) => (manager.connect = () => reject(new Error('connection lost'))),
  );
  return { client, ask: (request) => Promise.race([promisify(request)() as Promise<never>, lost]) };
}

const lock = outsideLock({
  leaseMs: SESSION_MS,
  async acquire({ reach, key }) {
    const { client, ask } = open(reach.client);
    await ask((done) => client.mkdirp(`/${key}`, done));
    const mode = zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;
    const znode = await ask<string>((done) => client.create(`/${key}/lock-`, mode, done));
    for (;;) {
      const names = await ask<string[]>((done) => client.getChildren(`/${key}`, done));
      const queue = names.map((name) => `/${key}/${name}`).sort();
      const place = queue.indexOf(znode);
      if (place === -1) throw new Error('the session has expired');
      if (place === 0) return { client, ask, znode };
      await ask((done) => {
        const gone = (): void => done(null);
        client.exists(queue[place - 1], gone, (error, stat: unknown) => stat ?? done(error));
      });
    }
  },
  async release(_call, { client, ask, znode }) {
    await ask((done) => client.remove(znode, done));
    client.close();
  },
  token: ({ znode }) => Number(znode.split('-').at(-1)),
});

/** `leader` or `follower`. A node without a quorum has no mode. */
async function modeOf({ reach, timeoutMs }: Access): Promise<string | undefined> {
  const socket = connect({ ...hostAndPort(reach.client), signal: AbortSignal.timeout(timeoutMs) });
  socket.write('srvr');
  return /^Mode: (\w+)/m.exec(await text(socket))?.[1];
}

export default defineTarget({
  name: 'zookeeper',
  system: service({
    image: { debian: ['zookeeper'] },
    ports: ['client', 'quorum', 'election'],
    args: ({ config }) => [
      'java',
      '-Xmx128m',
      '-XX:TieredStopAtLevel=1', // A quick start matters more than fast code.
      // Otherwise, 3.8.0 can lose committed znodes if a follower is killed as it catches up (ZOOKEEPER-4643).
      '-Dzookeeper.forceSnapshotSync=true',
      '--class-path=/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar',
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      `${config}/zoo.cfg`,
    ],
    files: ({ index, data, listen, nodes }) => ({
      [`${data}/myid`]: `${index + 1}`,
      'zoo.cfg': [
        `dataDir=${data}`,
        `clientPort=${hostAndPort(listen.client).port}`,
        'admin.enableServer=false',
        'maxClientCnxns=0',
        'tickTime=250',
        'initLimit=20',
        'syncLimit=8',
        ...nodes.map(
          ({ index: peer, reach }) =>
            `server.${peer + 1}=${reach.quorum}:${hostAndPort(reach.election).port}`,
        ),
      ].join('\n'),
    }),
    ready: async (node) => (await modeOf(node)) !== undefined,
    leads: async (node) => (await modeOf(node)) === 'leader',
  }),
  client: lock.client,
  workloads: [lock.workload],
  claims: [
    { property: 'one holder within a session timeout', checker: 'mutual-exclusion', needs: [lockContended] },
    { property: 'sequence numbers are fencing tokens', checker: 'fencing' },
    { property: 'no update is lost', checker: 'lost-update' },
    { property: 'a dead holder loses the lock', checker: 'eventual-release', needs: [holderDied] },
  ].map((claim) => ({ ...claim, under: { except: ['files', 'bit-flip'] } })),
});
