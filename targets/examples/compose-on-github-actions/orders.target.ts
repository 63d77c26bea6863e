// Clients place orders, and no confirmed order may be lost.
import * as fc from 'fast-check';
import { compose, defineTarget } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

export default defineTarget({
  name: 'orders',
  system: compose('compose.yaml', {
    clients: ['api'],
    ports: { http: 8080 },
    ready: ({ get }) => get('http', '/health'),
    protocols: { db: 'redis' },
  }),
  workloads: [randomOperations({ order: fc.constantFrom('tea', 'jam') })],
  client: {
    order: ({ post, key, value }) => post('http', '/orders', { id: key, item: value }),
  },
  invariants: {
    async 'no confirmed order is lost'({ db }, succeeded) {
      const stored = new Set<unknown>(await db.command<string[]>('HKEYS', 'orders'));
      return succeeded.filter(({ key }) => !stored.has(key)).map(({ key }) => ({ order: key }));
    },
  },
});
