/**
 * etcd, through its JSON gateway, so it needs no driver: registers with compare-and-set, its lock, watches and
 * leases. The gateway takes keys and values in base64, and returns numbers as strings.
 */
import { type Access, type Json, Refusal, defineTarget, service } from 'splitbrain';
import {
  changeFeed,
  holderDied,
  lockContended,
  outsideLock,
  register,
  renewedLeases,
} from 'splitbrain/workloads';

type Entry = { key: string; value: string; create_revision: string; mod_revision: string };
type Written = { header: { revision: string }; deleted?: string };
type Watched = { watch_id?: string; canceled?: true; events?: { type?: 'DELETE'; kv: Entry }[] };
type Member = { ID: string; peerURLs: string[] };
type Status = { header: { member_id: string }; leader?: string; raftTerm: string };

const encode = (value: Json): string => btoa(JSON.stringify(value));
const valueOf = (entry: Entry | undefined): unknown => (entry ? JSON.parse(atob(entry.value)) : null);

async function find({ post }: Access, key: string, serializable = false): Promise<Entry | undefined> {
  const { kvs } = await post<{ kvs?: Entry[] }>('client', '/v3/kv/range', { key, serializable });
  return kvs?.[0];
}

/** A member that has not started yet has no name, so its address identifies it. */
async function findMembers({ post, nodes }: Access): Promise<Map<string, string>> {
  const { members } = await post<{ members: Member[] }>('client', '/v3/cluster/member/list', {});
  const names = new Map(nodes.map(({ id, advertised }) => [`http://${advertised['peer']}`, id]));
  return new Map(members.map(({ ID, peerURLs: [url] }) => [names.get(url) ?? url, ID]));
}

const lock = outsideLock({
  leaseMs: 1000,
  async acquire(call) {
    const { post } = call;
    const { ID: lease } = await post('client', '/v3/lease/grant', { TTL: 1 });
    const { key } = await post<{ key: string }>('client', '/v3/lock/lock', { name: btoa(call.key), lease });
    // The token is the revision that created the holder's key, which the response lacks.
    const entry = await find(call, key);
    if (entry === undefined) throw new Refusal('the lease ended during the wait');
    return { key, revision: Number(entry.create_revision) };
  },
  release: ({ post }, { key }) => post('client', '/v3/lock/unlock', { key }),
  token: ({ revision }) => revision,
});

const watches = changeFeed({
  async put({ post, key, value }) {
    const { header } = await post<Written>('client', '/v3/kv/put', { key: btoa(key), value: btoa(value) });
    return Number(header.revision);
  },
  async delete({ post, key }) {
    const { header, deleted } = await post<Written>('client', '/v3/kv/deleterange', { key: btoa(key) });
    return deleted === undefined ? null : Number(header.revision);
  },
  compact: ({ post, position }) => post('client', '/v3/kv/compaction', { revision: position }),
  // etcd's own client also puts all its watches on one stream.
  multiplexed: true,
  async *subscribe({ stream, feed, from, subscribers, signal }) {
    const watch = { create_request: { key: btoa(feed), range_end: btoa(`${feed}~`), start_revision: from } };
    const body = JSON.stringify(watch).repeat(subscribers);
    // On a connection that it keeps, Go discards the rest of a request when the response begins.
    const request = { method: 'POST', headers: { connection: 'close' }, body, signal };
    let open = subscribers;
    for await (const message of stream<{ result?: Watched }>('client', '/v3/watch', request)) {
      if (message.result === undefined) throw new Error(JSON.stringify(message));
      const { watch_id = 0, canceled, events = [] } = message.result;
      if (canceled && --open === 0) return;
      for (const { type, kv } of events) {
        const value = type === 'DELETE' ? null : atob(kv.value);
        yield { position: Number(kv.mod_revision), key: atob(kv.key), value, subscriber: Number(watch_id) };
      }
    }
  },
});

const leases = renewedLeases({
  ttlMs: 2000,
  async grant({ post, key }) {
    const { ID: lease } = await post('client', '/v3/lease/grant', { TTL: 2 });
    await post('client', '/v3/kv/put', { key: btoa(key), lease });
    return lease;
  },
  async renew({ post }, ID) {
    const { result } = await post<{ result?: { TTL?: string } }>('client', '/v3/lease/keepalive', { ID });
    return Number(result?.TTL) > 0;
  },
  isAlive: async (call) => (await find(call, btoa(call.key))) !== undefined,
});

export default defineTarget({
  name: 'etcd',
  system: service({
    image: { debian: ['etcd-server'] },
    command: 'etcd',
    ports: ['client', 'peer'],
    args: ({ id, data, listen, reach, nodes, rejoins }) => [
      `--name=${id}`,
      `--data-dir=${data}/etcd`,
      `--listen-client-urls=http://${listen.client}`,
      `--advertise-client-urls=http://${reach.client}`,
      `--listen-peer-urls=http://${listen.peer}`,
      `--initial-advertise-peer-urls=http://${reach.peer}`,
      `--initial-cluster=${nodes.map((node) => `${node.id}=http://${node.reach.peer}`).join()}`,
      `--initial-cluster-state=${rejoins ? 'existing' : 'new'}`,
      // With the default, etcd stretches a lease of one second to two.
      '--election-timeout=600',
    ],
    ready: (node) => find(node, btoa('ready')),
    async leads({ post }) {
      const { header, leader, raftTerm } = await post<Status>('client', '/v3/maintenance/status', {});
      return leader === header.member_id && Number(raftTerm);
    },
    maintenance: { defragment: ({ post }) => post('client', '/v3/maintenance/defragment', {}) },
    members: {
      list: async (node) => [...(await findMembers(node)).keys()],
      remove: async (node, { id }) =>
        node.post('client', '/v3/cluster/member/remove', { ID: (await findMembers(node)).get(id) ?? null }),
      add: ({ post }, { advertised }) =>
        post('client', '/v3/cluster/member/add', { peerURLs: [`http://${advertised.peer}`] }),
    },
  }),
  client: {
    read: (call) => find(call, btoa(call.key)).then(valueOf),
    async write({ post, key, value }) {
      await post('client', '/v3/kv/put', { key: btoa(key), value: encode(value) });
    },
    async cas({ post, key, value: [expected, next] }) {
      const { succeeded } = await post('client', '/v3/kv/txn', {
        compare: [{ key: btoa(key), target: 'VALUE', value: encode(expected) }],
        success: [{ request_put: { key: btoa(key), value: encode(next) } }],
      });
      return succeeded === true;
    },
    ...lock.client,
    ...watches.client,
    ...leases.client,
  },
  workloads: [register, lock.workload, watches.workload, leases.workload],
  claims: [
    { property: 'linearizable', checker: 'linearizable' },
    { property: 'one holder within a lease', checker: 'mutual-exclusion', needs: [lockContended] },
    { property: 'revisions are fencing tokens', checker: 'fencing' },
    { property: 'no update is lost', checker: 'lost-update' },
    { property: 'a dead holder loses the lock', checker: 'eventual-release', needs: [holderDied] },
    { property: 'watches are ordered and complete', checker: 'change-feed' },
    { property: 'a lease lasts while it is renewed', checker: 'leases' },
  ].map((claim) => ({ ...claim, under: { except: ['files', 'bit-flip'] } })),
  variants: {
    serializable: {
      mistake: 'a node responds to reads from its local replica, without contacting the leader',
      caughtBy: 'linearizable',
      client: { read: (call) => find(call, btoa(call.key), true).then(valueOf) },
    },
    unfenced: {
      mistake: 'lock holders use no fencing token, although their lease may expire while they are paused',
      caughtBy: 'lost-update',
      client: lock.unfencedClient,
    },
  },
});
