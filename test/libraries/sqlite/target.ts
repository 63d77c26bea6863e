/** server.js on either driver. The workload `rows` has SQLite's times and random values in its history. */
import { constant as just } from 'fast-check';
import { defineTarget, parameters, service } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';
import shop from '../../fixtures/external/shop/target.ts';

const { driver, bug, opensMs } = parameters({ driver: 'node:sqlite', bug: '', opensMs: 0 });

export default defineTarget({
  name: 'sqlite',
  nodes: 1,
  system: service({
    command: 'node',
    args: ['server.js'],
    ports: ['http'],
    env: ({ data, listen }) => ({ DRIVER: driver, BUG: bug, OPENS_MS: opensMs, FILE: `${data}/set.db`, PORT: listen.http.split(':')[1] }),
  }),
  client: {
    read: async ({ get }) => (await get('http', '/')).map(({ value }) => value),
    add: async ({ post, value }) => void (await post('http', `/${value}`)),
    insert: ({ post }) => post('http', '/0'),
  },
  workloads: [...shop.workloads, { ...randomOperations({ insert: just(null) }), name: 'rows' }],
});
