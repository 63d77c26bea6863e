/** server.js on either driver. The workload `rows` has SQLite's times and random values in its history. */
import { constant as just } from 'fast-check';
import { defineTarget, parameters, service } from 'splitbrain';
import { randomOperations, readWrite } from 'splitbrain/workloads';

const { driver, bug, opensMs } = parameters({ driver: 'node:sqlite', bug: '', opensMs: 0 });

export default defineTarget({
  name: 'sqlite',
  nodes: 1,
  system: service({
    command: 'node',
    args: ['server.js'],
    ports: ['http'],
    env: ({ data, listen }) => ({
      DRIVER: driver,
      BUG: bug,
      OPENS_MS: opensMs,
      FILE: `${data}/app.db`,
      PORT: listen.http.split(':')[1],
    }),
  }),
  client: {
    read: async ({ get, key }) => (await get('http', `/${key}`)).value ?? null,
    write: async ({ post, key, value }) => void (await post('http', `/${key}/${value}`)),
    insert: ({ post }) => post('http', '/any/0'),
  },
  workloads: [readWrite, { ...randomOperations({ insert: just(null) }), name: 'rows' }],
});
