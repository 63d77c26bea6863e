/** Routes whose races no test sends. With LOCK, each request takes a lock first, and all routes are correct. */
import fastify from 'fastify';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
export const sql = async (text, ...values) => (await pool.query(text, values)).rows;
await pool.query(`
  CREATE TABLE session (token text PRIMARY KEY, user_id uuid);
  CREATE TABLE member (team_id uuid, user_id uuid, PRIMARY KEY (team_id, user_id));
  CREATE TABLE cart (id int PRIMARY KEY, shipping text, billing text);
  CREATE TABLE account (id int PRIMARY KEY, balance int);
  CREATE TABLE loan (id int PRIMARY KEY, owed int);
  CREATE TABLE guest (user_id uuid PRIMARY KEY);
  CREATE TABLE label (name text PRIMARY KEY);
  CREATE TABLE event (id serial PRIMARY KEY, kind text)`);

export const app = fastify();

/** The handler returns a status if it refuses. */
function route(method, url, handle) {
  async function handler({ params, body, headers }, reply) {
    const client = await pool.connect();
    const query = async (text, ...values) => (await client.query(text, values)).rows;
    await query('BEGIN');
    if (process.env.LOCK) await query('SELECT pg_advisory_xact_lock(1)');
    const [session] = await query(
      'SELECT user_id FROM session WHERE token = $1',
      headers.authorization.slice(7),
    );
    const refusal = session
      ? await handle(query, { ...params, ...body, me: session.user_id }).catch(() => 422)
      : 401;
    await query(refusal ? 'ROLLBACK' : 'COMMIT');
    client.release();
    return reply.code(refusal ?? 200).send();
  }
  app.route({ method, url, handler });
}

for (const field of ['shipping', 'billing'])
  route('PUT', `/carts/:id/${field}`, async (query, { id, street }) => {
    const cart = { ...(await query('SELECT * FROM cart WHERE id = $1', id))[0], [field]: street };
    await query('UPDATE cart SET shipping = $1, billing = $2 WHERE id = $3', cart.shipping, cart.billing, id);
  });

async function removeMember(query, { team, user, me }) {
  if ((await query('SELECT FROM member WHERE team_id = $1 AND user_id = $2', team, me)).length === 0)
    return 403;
  if ((await query('SELECT count(*) FROM member WHERE team_id = $1', team))[0].count < 2) return 409;
  const removed = await query(
    'DELETE FROM member WHERE team_id = $1 AND user_id = $2 RETURNING 1',
    team,
    user ?? me,
  );
  return removed.length === 0 ? 404 : undefined;
}
route('DELETE', '/teams/:team/members/:user', removeMember);
route('POST', '/teams/:team/leave', removeMember);

route('POST', '/payments', async (query, { from, loan, amount }) => {
  await query('UPDATE account SET balance = balance - $1 WHERE id = $2', amount, from);
  if ((await query('SELECT owed FROM loan WHERE id = $1', loan))[0].owed < amount) return 409;
  await query('UPDATE loan SET owed = owed - $1 WHERE id = $2', amount, loan);
});

route('POST', '/join', async (query, { me }) => {
  if ((await query('SELECT FROM guest')).length >= 2) return 409;
  await query('INSERT INTO guest VALUES ($1)', me);
});

route('POST', '/labels', async (query, { name }) => {
  if ((await query('SELECT count(*) FROM label'))[0].count >= 5) return 409;
  await query('INSERT INTO label (name) VALUES ($1)', name);
});

route('POST', '/slow', async (query) => {
  await query('SELECT pg_sleep(3)');
  await query("INSERT INTO event (kind) VALUES ('slow')");
});

route('POST', '/steps', async (query) => {
  const [{ count }] = await query('SELECT count(*) FROM event');
  // Equal statements would share their schedules.
  for (let step = 0; step < 8; step++)
    await query(`INSERT INTO event (kind) SELECT $1${" || ''".repeat(step)}`, `after ${count}`);
});

for (const kind of ['ping', 'pong'])
  route(
    'POST',
    `/${kind}`,
    async (query) => void (await query('INSERT INTO event (kind) VALUES ($1)', kind)),
  );
