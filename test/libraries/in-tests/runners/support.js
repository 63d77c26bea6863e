/** The same tests run in each runner, and with RUNNER=none in a plain script. */
const { Pool } = require('pg');

const RUNNERS = {
  none: (_, work) => work(),
  ava: (title, work) => require('ava')(title, (t) => work().then(() => t.pass())),
};

exports.pool = new Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
exports.findTest = (globalTest) => globalTest ?? RUNNERS[process.env.RUNNER] ?? require('node:test').test;
