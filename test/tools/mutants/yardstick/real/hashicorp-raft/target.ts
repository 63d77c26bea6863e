/** Three nodes of the store. `--param bug=` selects an entry of bugs.json, and `--param api=` the only workload. */
import { type Access, HttpError, Refusal, defineTarget, parameters, service } from 'splitbrain';
import { idempotent, kv, set } from 'splitbrain/workloads';

const { bug, api } = parameters({ bug: 'none', api: 'kv' });
type Status = { leads: boolean; leader: string; term: number };

const send = ({ post, key }: Access & { key: string }, path: string, op: string, value = 0, expected = 0) =>
  post<never>('http', path, { op, key, value, expected }).catch((error) => {
    throw error instanceof HttpError && error.status === 409 ? new Refusal('not the leader') : error;
  });
const change = (op: string) => async (call) => void (await send(call, '/apply', op, call.value));

export default defineTarget({
  name: 'hashicorp-raft',
  nodes: 3,
  system: service({
    command: './server',
    image: { build: '.' },
    ports: ['http', 'peer'],
    args: ({ id, listen, data, nodes }) => [
      `-id=${id}`,
      `-data=${data}`,
      `-http=${listen.http}`,
      `-peer=${listen.peer}`,
      `-bug=${bug}`,
      `-cluster=${nodes.map((node) => `${node.id}=${node.reach.peer}`).join()}`,
    ],
    ready: async ({ get }) => (await get<Status>('http', '/status')).leader !== '',
    leads: ({ get }) => get<Status>('http', '/status').then(({ leads, term }) => leads && term),
  }),
  client: {
    read: async (call) =>
      (await send(call, '/query', api === 'set' ? 'members' : 'read')) ?? (api === 'idempotent' ? 0 : null),
    contains: (call) => send(call, '/query', 'contains', call.value),
    cas: (call) => send(call, '/apply', 'cas', call.value[1], call.value[0]),
    write: change('write'),
    append: change('append'),
    add: change('add'),
    remove: change('remove'),
    request: change('request'),
  },
  workloads: [{ kv, set, idempotent }[api]],
  claims: [
    {
      property: api === 'idempotent' ? 'applied once' : 'linearizable',
      checker: api === 'idempotent' ? 'idempotence' : 'linearizable',
      under: ['partition', 'kill', 'pause', 'power'],
    },
  ],
});
