/** An application that writes its SQLite file with knex, and reads it with drizzle. */
import { eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/better-sqlite3';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import knex from 'knex';
import { app, defineTarget, parameters } from 'splitbrain';
import { register } from 'splitbrain/workloads';

const filename = 'app.db';
const { instances, migrates, peeks } = parameters({ instances: 1, migrates: false, peeks: false });
const item = sqliteTable('item', { key: text().primaryKey(), value: integer() });

export default defineTarget({
  name: 'sqlite-orms',
  system: app({
    instances,
    ...(migrates && { migrate: () => void drizzle(':memory:') }),
    setup: () => void (peeks && drizzle(filename)),
    async start({ step }) {
      const reader = drizzle(filename);
      const sql = knex({ client: 'better-sqlite3', connection: { filename }, useNullAsDefault: true });
      await sql.raw('PRAGMA journal_mode = WAL');
      await sql.raw('CREATE TABLE IF NOT EXISTS item (key text PRIMARY KEY, value int)');
      return {
        read: ({ key }) => reader.select().from(item).where(eq(item.key, key)).get()?.value ?? null,
        write: async ({ key, value }) =>
          void (await sql('item').insert({ key, value }).onConflict('key').merge()),
        cas: ({ key, value: [expected, value] }) =>
          sql.transaction(async (own) => {
            const count = await own('item').where({ key, value: expected }).update({ value });
            await step();
            return count === 1;
          }),
      };
    },
  }),
  workloads: [register],
});
