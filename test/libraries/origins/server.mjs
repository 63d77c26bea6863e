// Sends statements through many drivers. Each statement has a tag, which stands on the line that sends it.
import { createServer } from 'node:http';
import { sql as drizzleSql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import Redis from 'ioredis';
import knex from 'knex';
import { Kysely, PostgresDialect, sql as kyselySql } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { createClient } from 'redis';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';

const { DB, CACHE, MOCK, PORT } = process.env;
const pool = new pg.Pool({ connectionString: DB, max: 1 });
const query = (text) => pool.query(text);

const calls = {
  async 'a helper'() {
    await query("SELECT 'tag_one'");
    await query("SELECT 'tag_two'");
  },
  async pg() {
    await pool.query("SELECT 'tag_connects'");
    await pool.query('SELECT $1::text', ['tag_idle']);
    await pool.query("SELECT 'tag_fails', 1 / 0").catch(() => undefined);
    const client = await pool.connect();
    const waiting = pool.query("SELECT 'tag_waits'");
    const first = client.query("SELECT 'tag_first'");
    const second = client.query("SELECT 'tag_queued'");
    await Promise.all([first, second]);
    client.release();
    await waiting;
  },
  async 'postgres.js'() {
    const sql = postgres(DB, { max: 1 });
    await sql`SELECT 'tag_connects'`;
    await sql.begin(async (inside) => {
      await inside`SELECT ${'tag_inside'}::text`;
    });
  },
  async ioredis() {
    const redis = new Redis(CACHE);
    await redis.get('tag_connects');
    await redis.multi().incr('tag_multi').incr('other').exec();
  },
  async 'node-redis'() {
    const redis = await createClient({ url: CACHE }).connect();
    await redis.get('tag_one');
    await redis.get('tag_two');
  },
  async knex() {
    const db = knex({ client: 'pg', connection: DB });
    await db('pg_am').where({ amname: 'tag_connects' });
    await db.transaction(async (inside) => {
      await inside('pg_am').where({ amname: 'tag_inside' });
    });
  },
  async kysely() {
    const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
    await kyselySql`SELECT 'tag_one'`.execute(db);
    await db.selectFrom('pg_am').selectAll().where('amname', '=', 'tag_two').execute();
  },
  async sequelize() {
    const db = new Sequelize(DB, { logging: false });
    await db.query("SELECT 'tag_one'");
    await db.query("SELECT 'tag_two'");
  },
  async typeorm() {
    const db = await new DataSource({ type: 'postgres', url: DB }).initialize();
    await db.query("SELECT 'tag_one'");
    await db.query("SELECT 'tag_two'");
  },
  async drizzle() {
    const db = drizzle(pool);
    await db.execute(drizzleSql`SELECT 'tag_one'`);
    await db.select().from(drizzleSql`(SELECT 'tag_two') AS t`);
  },
  async fetch() {
    await (await fetch(`${MOCK}/tag_one`)).text();
    await (await fetch(MOCK, { method: 'POST', body: 'tag_two' })).text();
  },
  async batch() {
    const redis = await createClient({ url: CACHE }).connect();
    const one = redis.get('tag_one');
    const two = redis.get('tag_two');
    await Promise.all([one, two]);
  },
  async compiled() {
    await (await import(process.env.COMPILED)).send(pool);
  },
  async library() {
    const { send } = await import(process.env.LIBRARY);
    await new Promise((resolve) => setImmediate(send, pool, resolve));
  },
};

createServer(async (request, response) => {
  await calls[decodeURI(request.url.slice(1))]?.();
  response.end(JSON.stringify(process.title));
}).listen(PORT, '127.0.0.1');
