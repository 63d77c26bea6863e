/** Three nodes of the model-written Rust server in this folder. `--param bug=` selects a line of bugs.tsv. */
import { HttpError, Refusal, defineTarget, parameters, service } from 'splitbrain';
import { kv } from 'splitbrain/workloads';

const { bug } = parameters({ bug: 'none' });
type Status = { leads: boolean; leader: number | null; epoch: number };

const path = (action: string, key: string, numbers = '') =>
  `/${action}?key=${encodeURIComponent(key)}${numbers}`;

function refuse(error: unknown): never {
  throw error instanceof HttpError && error.status === 409 ? new Refusal('not the leader') : error;
}

export default defineTarget({
  name: 'zab',
  nodes: 3,
  system: service({
    command: './server',
    image: { build: '.' },
    ports: ['http', 'peer'],
    args: ({ id, listen, data, nodes }) => [
      `--id=${nodes.findIndex((node) => node.id === id)}`,
      `--data=${data}`,
      `--http=${listen.http}`,
      `--peer=${listen.peer}`,
      `--cluster=${nodes.map((node) => node.reach.peer).join()}`,
      `--bug=${bug}`,
    ],
    ready: async ({ get }) => (await get<Status>('http', '/status')).leader !== null,
    leads: ({ get }) => get<Status>('http', '/status').then(({ leads, epoch }) => leads && epoch),
  }),
  client: {
    read: ({ get, key }) => get<never>('http', path('read', key)).catch(refuse),
    write: async ({ post, key, value }) =>
      void (await post('http', path('write', key, `&value=${value}`), {}).catch(refuse)),
    append: async ({ post, key, value }) =>
      void (await post('http', path('append', key, `&value=${value}`), {}).catch(refuse)),
    cas: ({ post, key, value: [expected, value] }) =>
      post<boolean>('http', path('cas', key, `&expected=${expected}&value=${value}`), {}).catch(refuse),
  },
  workloads: [kv],
  claims: [
    { property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause', 'power'] },
  ],
});
