// Many requests share small pools and single connections. Each statement has the id of its request, and a tag that
// stands on the line that sends it.
import { sql as drizzleSql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import express from 'express';
import Redis from 'ioredis';
import knex from 'knex';
import { Kysely, PostgresDialect, sql as kyselySql } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { createClient } from 'redis';
import { Sequelize } from 'sequelize';

const { DB, CACHE, MOCK, PORT } = process.env;
const ignore = () => undefined;
const pool = new pg.Pool({ connectionString: DB, max: 2 }).on('error', ignore);
pool.on('connect', (client) => client.on('error', ignore));
const sql = postgres(DB, { max: 2 });
const ioredis = new Redis(CACHE).on('error', ignore);
const nodeRedis = await createClient({ url: CACHE }).on('error', ignore).connect();
const builder = knex({ client: 'pg', connection: DB, pool: { min: 0, max: 2 } });
const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
const sequelize = new Sequelize(DB, { logging: false, pool: { max: 2 } });

const calls = {
  async pg(id) {
    await pool.query("SELECT 'tag_pool', $1::text", [id]);
    const client = await pool.connect();
    await client.query(`SELECT 'tag_client', '${id}'`).finally(() => client.release());
    await new Promise((resolve) =>
      setImmediate(() => pool.query(`SELECT 'tag_later', '${id}'`).then(resolve, resolve)),
    );
  },
  // Its reply hands the connection to another request, whose promise is then the only one to be settled.
  callback: (id) => void pool.query(`SELECT 'untraced', '${id}'`, ignore),
  async postgres(id) {
    await sql`SELECT 'tag_pipelined', ${id}::text`;
    await sql.begin(async (inside) => {
      await inside`SELECT 'tag_inside', ${id}::text`;
    });
  },
  async ioredis(id) {
    await ioredis.incr(`tag_incr ${id}`);
    await ioredis.multi().get(`tag_multi ${id}`).exec();
  },
  async redis(id) {
    const one = nodeRedis.get(`tag_one ${id}`);
    const two = nodeRedis.get(`tag_two ${id}`);
    await Promise.all([one, two]);
  },
  async knex(id) {
    await builder('pg_am').where({ amname: `tag_knex ${id}` });
    await builder.transaction(async (inside) => {
      await inside('pg_am').where({ amname: `tag_knex_inside ${id}` });
    });
  },
  async orm(id) {
    await kyselySql`SELECT 'tag_kysely', ${id}::text`.execute(kysely);
    await drizzle(pool).execute(drizzleSql`SELECT 'tag_drizzle', ${id}::text`);
    await sequelize.query(`SELECT 'tag_sequelize', '${id}'`);
  },
  async fetch(id) {
    await (await fetch(`${MOCK}/tag_fetch/${id}`)).text();
  },
  async forward(id) {
    const headers = { 'content-type': 'application/json' };
    await fetch(`http://127.0.0.1:${PORT}/ioredis`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ id }),
    });
  },
};

setInterval(() => pool.query("SELECT 'tag_background'").catch(ignore), 50);

express()
  .use(express.json())
  .post('/:name', async ({ params, body }, response) => {
    await calls[params.name](body.id);
    response.json({});
  })
  .listen(PORT, '127.0.0.1');
