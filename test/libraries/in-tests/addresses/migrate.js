/** Probes for its role and its database, and then creates them, as many scripts do. */
import pg from 'pg';

async function run(url, ...statements) {
  const client = new pg.Client(url);
  await client.connect();
  for (const statement of statements) await client.query(statement);
  await client.end();
}

await run('postgres://owner@db/probed');
await run('postgres://web:secret@db/shop');
await run(
  `postgres://owner:secret@127.0.0.1:${process.env.OUTSIDE}/postgres`,
  'DROP DATABASE leftover',
  'CREATE DATABASE shop',
  "CREATE ROLE web LOGIN PASSWORD 'secret'",
);
await run(
  'postgres://owner:secret@db/shop',
  `CREATE TABLE note (id int PRIMARY KEY, tenant text, likes int); INSERT INTO note VALUES (1, 'a', 0), (2, 'b', 0);
  ALTER TABLE note ENABLE ROW LEVEL SECURITY; GRANT ALL ON note TO web;
  CREATE POLICY tenants ON note USING (tenant = 'a')`,
);
