/** Tests that make races hard. The arguments name those that run. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import axios from 'axios';
import pg from 'pg';
import request from 'supertest';

const { DATABASE_URL, OUTSIDE_PORT, OUTSIDE_HTTP2_PORT, OUTSIDE_UDP_PORT } = process.env;
const openPool = (connectionString = DATABASE_URL) =>
  new pg.Pool({ connectionString, allowExitOnIdle: true });
const pool = openPool();
const poolOfOne = new pg.Pool({ connectionString: DATABASE_URL, allowExitOnIdle: true, max: 1 });

/** Creates a table, and returns a function that sends a request to the route of the same name. */
async function serve(name, handle, columns = 'id serial') {
  await pool.query(`CREATE TABLE ${name} (${columns})`);
  const add = (db = pool) => db.query(`INSERT INTO ${name} DEFAULT VALUES`);
  const addFirst = async (db = pool) => ((await db.query(`TABLE ${name}`)).rowCount > 0 ? 409 : add(db));
  const listener = async (_, response) => {
    const status = await handle({ add, addFirst });
    response.writeHead(typeof status === 'number' ? status : 200).end();
  };
  return () => request(listener).post(`/${name}`).expect(200);
}

const send = async (...args) => (await serve(...args))();
const swallow = async (work) =>
  Promise.resolve()
    .then(work)
    .catch(() => undefined);
const sendAfter = (name, work) => send(name, ({ add }) => swallow(work).then(() => add()));
let calls = 0;

/** Only the address has a constraint behind its check. */
async function refuseSecond(query) {
  await pool.query('DROP TABLE IF EXISTS member; CREATE TABLE member (address text UNIQUE, phone text)');
  const listener = async ({ url }, response) => {
    const values = url.split('?')[1].split('&');
    const known = await pool.query('SELECT FROM member WHERE address = $1 OR phone = $2', values);
    const added =
      known.rowCount === 0 &&
      (await pool.query('INSERT INTO member VALUES ($1, $2) ON CONFLICT DO NOTHING', values));
    response.writeHead(added.rowCount === 1 ? 200 : 409).end();
  };
  await request(listener).post('/join?a&1').expect(200);
  await request(listener).post(`/join?${query}`).expect(409);
}

const TRAPS = {
  sameAddress: () => refuseSecond('a&2'),
  samePhone: () => refuseSecond('b&1'),
  plain: () => send('plain', ({ add }) => add()),
  mutex() {
    let last = Promise.resolve();
    return send('mutex', ({ addFirst }) => (last = last.then(() => addFirst())));
  },
  poolOfOne: () => send('pool_of_one', ({ addFirst }) => addFirst(poolOfOne)),
  atomicInPoolOfOne: () => send('atomic', ({ add }) => add(poolOfOne).then(() => add(poolOfOne))),
  todo(context) {
    context.todo();
    assert.fail('not written yet');
  },
  async dropped() {
    await send('dropped', ({ addFirst }) => addFirst());
    await pool.query('DROP TABLE dropped');
  },
  async closed() {
    const own = openPool();
    await send('closed', ({ addFirst }) => addFirst(own));
    await own.end();
  },
  async late() {
    const written = Promise.withResolvers();
    await send('late', ({ addFirst }) => void setTimeout(() => addFirst().then(written.resolve), 100));
    await written.promise;
  },
  uncaught: () => send('uncaught', ({ addFirst }) => addFirst(), 'id int UNIQUE DEFAULT 1'),
  counted: () => sendAfter('counted', () => calls++),
  count: () => assert.equal(calls, 1),
  failing: () => assert.fail('by itself'),
  async stub() {
    const stub = createServer((_, response) => response.end())
      .listen(0)
      .unref();
    await sendAfter('stub', () => fetch(`http://localhost:${stub.address().port}/mail`, { method: 'POST' }));
  },
  async mocked() {
    const { default: nock } = await import('nock');
    const url = 'https://pay.invalid/charges';
    nock('https://pay.invalid')
      .post('/charges')
      .reply(201, { by: 'axios' })
      .get('/charges')
      .reply(200, 'fetch');
    await send('mocked', async ({ add }) => {
      assert.deepEqual((await axios.post(url, { cents: 5 }, { proxy: false })).data, { by: 'axios' });
      assert.equal(await (await fetch(url)).text(), 'fetch');
      await add();
    });
  },
  async polled() {
    const poller = setInterval(() => pool.query('SELECT FROM pg_class LIMIT 0'), 40);
    after(() => clearInterval(poller));
    await send('polled', ({ addFirst }) => addFirst());
  },
  async transaction() {
    const client = await pool.connect();
    await client.query('BEGIN');
    await send('transaction', ({ add }) => add(client));
    await client.query('ROLLBACK');
    client.release();
  },
  oneShot() {
    const answers = [true];
    return send('one_shot', ({ add }) => answers.pop() && add());
  },
  schema: () => send('schema', () => pool.query('CREATE TABLE tenant (id int)')),
  mail: () => send('mail', ({ add }) => fetch(`http://localhost:${OUTSIDE_PORT}/mail`).then(() => add())),
  sms: () =>
    send('sms', async ({ add }) => {
      const [response] = await once(get({ socketPath: 'sms.sock', path: '/sms' }), 'response');
      response.resume();
      await add();
    }),
  unserved: () => pool.query('CREATE TABLE unserved (id int); INSERT INTO unserved VALUES (1)'),
  async outside() {
    const socket = connect(OUTSIDE_PORT, '127.0.0.1')
      .on('error', () => undefined)
      .unref();
    const session = connectHttp2(`http://127.0.0.1:${OUTSIDE_HTTP2_PORT}`);
    const datagrams = createSocket('udp4').unref();
    const url = `http://127.0.0.1:${OUTSIDE_PORT}`;
    await sendAfter('by_fetch', () => fetch(`${url}/fetch`));
    await sendAfter('by_lookup', () =>
      once(get(`${url}/lookup`, { lookup, agent: false }), 'response').then(([one]) => one.resume()),
    );
    await sendAfter('by_agent', () =>
      once(get(`${url}/agent`, { lookup }), 'response').then(([one]) => once(one.resume(), 'end')),
    );
    await sendAfter('by_socket', () => socket.write('GET /socket HTTP/1.1\r\nhost: a\r\n\r\n'));
    await sendAfter('by_session', () => once(session.request({ ':path': '/session' }).resume(), 'response'));
    await sendAfter('by_datagram', () => datagrams.send('/datagram', OUTSIDE_UDP_PORT, '127.0.0.1'));
    await sendAfter('by_program', () => execFileSync('curl', ['--noproxy', '*', `${url}/program`]));
    session.unref();
    await send('cancel', ({ add }) => add());
    const pay = async (_, response) => {
      if ((await pool.query('SELECT FROM cancel')).rowCount === 0) await fetch(`${url}/charge`);
      response.writeHead(409).end();
    };
    await request(pay).post('/pay').expect(409);
  },
};

for (const name of process.argv.slice(2))
  if (process.env.NO_RUNNER) await TRAPS[name]();
  else test(name, TRAPS[name]);
