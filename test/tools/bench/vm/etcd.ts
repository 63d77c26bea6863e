/** The etcd of the README, with `leads`, so that a search can count the changes of leader. */
import { defineTarget, service } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';

type Status = { header: { member_id: string }; leader: string; raftTerm: string };

export default defineTarget({
  name: 'etcd',
  nodes: 3,
  system: service({
    image: { debian: ['etcd-server'] },
    command: 'etcd',
    ports: ['client', 'peer'],
    args: ({ id, data, listen, reach, nodes }) => [
      ...['--name', id, '--data-dir', data],
      ...[
        '--listen-client-urls',
        `http://${listen.client}`,
        '--advertise-client-urls',
        `http://${reach.client}`,
      ],
      ...[
        '--listen-peer-urls',
        `http://${listen.peer}`,
        '--initial-advertise-peer-urls',
        `http://${reach.peer}`,
      ],
      ...['--initial-cluster', nodes.map((node) => `${node.id}=http://${node.reach.peer}`).join()],
    ],
    ready: ({ post }) => post('client', '/v3/kv/range', { key: btoa('ready') }),
    async leads({ post }) {
      const { header, leader, raftTerm } = await post<Status>('client', '/v3/maintenance/status', {});
      return leader === header.member_id && Number(raftTerm);
    },
  }),
  client: {
    async read({ post, key }) {
      const { kvs } = await post<{ kvs?: { value: string }[] }>('client', '/v3/kv/range', { key: btoa(key) });
      return kvs ? Number(atob(kvs[0].value)) : null;
    },
    write: async ({ post, key, value }) =>
      void (await post('client', '/v3/kv/put', { key: btoa(key), value: btoa(`${value}`) })),
  },
  workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause'] }],
});
