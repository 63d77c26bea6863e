import { Refusal, app, defineTarget, postgres } from 'splitbrain';
import { bank } from 'splitbrain/workloads';

const setup = `CREATE TABLE account (id text PRIMARY KEY, money int);
  CREATE TABLE receipt (id uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT now(), amount int);
  INSERT INTO account SELECT chr(code), 100 FROM generate_series(97, 104) code`;

export default defineTarget({
  name: 'express',
  system: app({
    uses: { db: postgres({ setup }) },
    command: 'node',
    args: ['server.cjs'],
    env: ({ db, port }) => ({ DATABASE_URL: db.url, PORT: port }),
  }),
  client: {
    read: ({ get }) => get('http', '/accounts'),
    async transfer({ post, value }) {
      const { receipt } = await post('http', '/transfers', value);
      if (receipt === undefined) throw new Refusal('too little');
    },
  },
  workloads: [bank],
});
