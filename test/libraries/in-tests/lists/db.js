/** Without LOCK, two new lists can get the same position. */
const { Pool } = require('pg');

const pool = new Pool({ allowExitOnIdle: true });

exports.createTable = () =>
  pool.query('CREATE TABLE list (id serial PRIMARY KEY, name text NOT NULL, position int)');

exports.addList = async (name) => {
  const db = await pool.connect();
  try {
    await db.query('BEGIN');
    if (process.env.LOCK) await db.query('SELECT pg_advisory_xact_lock(1)');
    const { rows } = await db.query('SELECT coalesce(max(position), 0) AS last FROM list');
    await db.query('INSERT INTO list (name, position) VALUES ($1, $2)', [name, rows[0].last + 1]);
    return { position: rows[0].last + 1 };
  } finally {
    await db.query('COMMIT');
    db.release();
  }
};
