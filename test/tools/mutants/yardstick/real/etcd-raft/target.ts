// Three nodes of the Go server in this folder. `--param bug=` selects an entry of bugs.json.
import { defineTarget, parameters, service } from 'splitbrain';
import { kv } from 'splitbrain/workloads';

const { bug } = parameters({ bug: 'none' });

interface Status {
  leader: number;
  leads: boolean;
  term: number;
}

export default defineTarget({
  name: 'etcd-raft',
  nodes: 3,
  system: service({
    command: './server',
    image: { build: '.' },
    ports: ['http', 'peer'],
    args: ({ id, listen, data, nodes }) => [
      `-id=${nodes.findIndex((node) => node.id === id) + 1}`,
      `-data=${data}`,
      `-http=${listen.http}`,
      `-peer=${listen.peer}`,
      `-cluster=${nodes.map((node) => node.reach.peer).join()}`,
      `-bug=${bug}`,
    ],
    ready: async ({ get }) => (await get<Status>('http', '/status')).leader !== 0,
    leads: ({ get }) => get<Status>('http', '/status').then(({ leads, term }) => leads && term),
  }),
  client: {
    read: ({ post, key }) => post('http', '/kv', { op: 'read', key }),
    write: async ({ post, key, value }) => void (await post('http', '/kv', { op: 'write', key, value })),
    append: async ({ post, key, value }) => void (await post('http', '/kv', { op: 'append', key, value })),
    cas: ({ post, key, value: [expected, value] }) =>
      post<boolean>('http', '/kv', { op: 'cas', key, expected, value }),
  },
  workloads: [kv],
  claims: [
    { property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause', 'power'] },
  ],
});
