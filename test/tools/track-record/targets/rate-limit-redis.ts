import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import RedisStore from 'rate-limit-redis';
import { app, defineTarget, redis } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

const USERS = ['ann', 'bob'];

export default defineTarget({
  name: 'rate-limit-redis',
  system: app({
    uses: { db: redis() },
    start({ db }) {
      const client = new Redis(db.url);
      const store = new RedisStore({ sendCommand: (...words) => client.call(...words) });
      store.init({ windowMs: 15 * 60_000 });
      return { hit: async ({ value }) => void (await store.increment(value)) };
    },
  }),
  workloads: [randomOperations({ hit: fc.constantFrom(...USERS) })],
  invariants: {
    async 'every hit is counted'({ db }, hits) {
      const counts = await db.command('MGET', ...USERS.map((user) => `rl:${user}`));
      return USERS.filter(
        (user, at) => Number(counts[at]) < hits.filter(({ value }) => value === user).length,
      );
    },
  },
});
