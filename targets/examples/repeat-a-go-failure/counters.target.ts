// One node of the Go server.
import { defineTarget, service } from 'splitbrain';
import { counter } from 'splitbrain/workloads';

export default defineTarget({
  name: 'counters',
  nodes: 1,
  system: service({
    command: './counters',
    ports: ['http'],
    args: ({ listen, data }) => [listen.http, data],
  }),
  client: {
    async add({ post, key, value }) {
      await post('http', `/${encodeURIComponent(key)}`, value);
    },
    read: ({ get, key }) => get<number>('http', `/${encodeURIComponent(key)}`),
  },
  workloads: [counter],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['kill', 'power'] }],
});
