import * as fc from 'fast-check';
import { app, defineTarget, httpMock, postgres, redis } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

const CALLS = ['pg', 'callback', 'postgres', 'ioredis', 'redis', 'knex', 'orm', 'fetch', 'forward'];
const id = fc.noBias(fc.nat()).map((number) => `id_${number}`);

export default defineTarget({
  name: 'contention',
  system: app({
    uses: { db: postgres(), cache: redis(), mock: httpMock(() => Response.json({})) },
    instances: 1,
    command: 'node',
    args: ['contention.mjs'],
    env: ({ db, cache, mock, port }) => ({ DB: db.url, CACHE: cache.url, MOCK: mock.url, PORT: port }),
  }),
  client: Object.fromEntries(
    CALLS.map((f) => [f, ({ post, value }) => post('http', `/${f}`, { id: value })]),
  ),
  workloads: [randomOperations(Object.fromEntries(CALLS.map((f) => [f, id])))],
});
