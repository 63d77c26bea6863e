/** The files of `init --template app`: a shop on PostgreSQL with two bugs, which docs/tutorial-app.md fixes. */
import type { Template } from './project.ts';

export const SHOP_PACKAGES = ['pg', '@types/pg', 'fast-check'];

export const listShopTests = (target: string): string[] => [
  '// Every pair of the requests, at once.',
  `{ target: './${target}', races: true },`,
  '// One run of 30 s, with the faults that applications meet.',
  `{ target: './${target}' },`,
  '// On Linux, the simulator makes many more runs in that time, and shrinks a failure:',
  `// { target: './${target}', runtime: 'sim', runs: 20, minRuns: 10 },`,
];

export const createShop = (path: string): Template => ({
  path,
  text: `// A small shop. It knows nothing of splitbrain, and it has two bugs that many real services have.
import { Pool, type PoolClient } from 'pg';

export const SCHEMA = \`
  CREATE TABLE item (name text PRIMARY KEY, delivered int NOT NULL, stock int NOT NULL);
  CREATE TABLE sale (id text PRIMARY KEY, item text NOT NULL, amount int NOT NULL);
  CREATE TABLE charge (sale text NOT NULL, cents int NOT NULL);
  INSERT INTO item VALUES ('tea', 50, 50), ('jam', 50, 50)\`;

const PRICE_CENTS = 450;

export type Order = { item: string; amount: number };

/** \`otherWork\` stands for what a real shop does in the middle of a sale, such as calling another service. */
export function openShop(url: string, otherWork: () => Promise<void>) {
  const pool = new Pool({ connectionString: url, connectionTimeoutMillis: 5000 });
  // Without these listeners, a broken connection would end the process.
  const log = (error: Error) => console.error(error.message);
  pool.on('error', log).on('connect', (client) => client.on('error', log));

  async function inTransaction<T>(work: (db: PoolClient) => Promise<T>): Promise<T> {
    const db = await pool.connect();
    try {
      await db.query('BEGIN');
      const result = await work(db);
      await db.query('COMMIT');
      db.release();
      return result;
    } catch (error) {
      db.release(true); // closes the connection, which rolls back
      throw error;
    }
  }

  async function sell(db: PoolClient, id: string, { item, amount }: Order): Promise<boolean> {
    const { rows } = await db.query('SELECT stock FROM item WHERE name = $1', [item]);
    if (rows[0].stock < amount) return false;
    await otherWork();
    await db.query('INSERT INTO sale VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [id, item, amount]);
    await db.query('UPDATE item SET stock = $2 WHERE name = $1', [item, rows[0].stock - amount]);
    await db.query('INSERT INTO charge VALUES ($1, $2)', [id, amount * PRICE_CENTS]);
    return true;
  }

  return {
    /** Returns false if the item is sold out. Tries a second time after an error. */
    buy(id: string, order: Order): Promise<boolean> {
      const attempt = () => inTransaction((db) => sell(db, id, order));
      return attempt().catch(attempt);
    },
    async restock({ item, amount }: Order): Promise<void> {
      const add = 'UPDATE item SET stock = stock + $2, delivered = delivered + $2 WHERE name = $1';
      await pool.query(add, [item, amount]);
    },
  };
}
`,
});

/** @param shop the shop's file, as an import names it */
export const createShopTarget = (path: string, shop: string): Template => ({
  path,
  text: `// Two instances of the shop on one PostgreSQL. Replace the shop with your own application.
import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { type InstanceCall, app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';
import { type Order, SCHEMA, openShop } from './${shop}';

const order = fc.record({ item: fc.constantFrom('tea', 'jam'), amount: fc.integer({ min: 1, max: 3 }) });

export default defineTarget({
  name: 'shop',
  system: app({
    uses: { db: postgres({ setup: SCHEMA }) },
    instances: 2,
    // Runs once in each process, and returns a function for each operation.
    start({ db, step }) {
      const shop = openShop(db.url, step);
      return {
        buy: ({ key, value }: InstanceCall<Order>) => shop.buy(key, value),
        restock: ({ value }: InstanceCall<Order>) => shop.restock(value),
      };
    },
  }),
  // For \`splitbrain races\`: it runs each of these beside each other one, and beside itself.
  requests: ({ operations }) => ({
    buy: () => operations.buy({ key: randomUUID(), value: { item: 'tea', amount: 2 } }),
    restock: () => operations.restock({ value: { item: 'tea', amount: 5 } }),
  }),
  // For \`splitbrain test\`: what clients do under faults. Each operation gets a random value and its own key.
  workloads: [randomOperations({ buy: order, restock: order })],
  // What must always be true of the data. Each query returns the rows that violate it.
  invariants: {
    'never oversold': \`
      SELECT name, delivered, stock, sum(amount) AS sold FROM item JOIN sale ON sale.item = name
      GROUP BY name HAVING stock + sum(amount) > delivered\`,
    'charged once': 'SELECT sale, count(*) AS charges FROM charge GROUP BY sale HAVING count(*) > 1',
  },
});
`,
});
