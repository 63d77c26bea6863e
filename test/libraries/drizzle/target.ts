import { and, eq } from 'drizzle-orm';
import { integer, pgTable, text } from 'drizzle-orm/pg-core';
import { drizzle } from 'drizzle-orm/postgres-js';
import connect from 'postgres';
import { app, defineTarget, postgres } from 'splitbrain';
import { register } from 'splitbrain/workloads';

const item = pgTable('item', { key: text().primaryKey(), value: integer() });

export default defineTarget({
  name: 'drizzle',
  system: app({
    uses: { db: postgres({ setup: 'CREATE TABLE item (key text PRIMARY KEY, value int)' }) },
    start({ db, step }) {
      const sql = drizzle(connect(db.url));
      return {
        read: async ({ key }) => (await sql.select().from(item).where(eq(item.key, key)))[0]?.value ?? null,
        async write({ key, value }) {
          await sql
            .insert(item)
            .values({ key, value })
            .onConflictDoUpdate({ target: item.key, set: { value } });
        },
        async cas({ key, value: [expected, value] }) {
          await step();
          const matches = and(eq(item.key, key), eq(item.value, expected));
          return (await sql.update(item).set({ value }).where(matches).returning()).length === 1;
        },
      };
    },
  }),
  workloads: [register],
});
