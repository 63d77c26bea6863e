// Three nodes of server.ts.
import { defineTarget, service } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';

const project = import.meta.dirname;

export default defineTarget({
  name: 'kv',
  nodes: 3,
  system: service({
    command: 'node',
    args: [`${project}/server.ts`],
    // splitbrain's base image, which has Node.js. The project is mounted at the same path as outside the container.
    image: { debian: [] },
    volumes: { [project]: project },
    ports: ['http'],
    env: ({ listen, reach, nodes, data }) => ({
      LISTEN: listen.http,
      SELF: reach.http,
      NODES: nodes.map((node) => node.reach.http).join(),
      DATA: data,
    }),
    ready: ({ get }) => get('http', '/health'),
  }),
  client: {
    read: ({ get, key }) => get<number | null>('http', `/${key}`),
    async write({ put, key, value }) {
      await put('http', `/${key}`, value);
    },
  },
  workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause'] }],
});
