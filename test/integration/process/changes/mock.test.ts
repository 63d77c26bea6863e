/** The log of changes of an `httpMock`, whose server runs in this process. */
import assert from 'node:assert/strict';
import http from 'node:http';
import { httpMock } from '../../../../harness/external/app/http-mock.ts';
import { openMockLog } from '../../../../harness/external/mocks/log.ts';
import { RECEIVED_PATH } from '../../../../harness/databases/http/received.ts';

describe('the log of changes of a mock', () => {
  let server, address, log;
  const send = async (path, options) => (await fetch(`http://${address}${path}`, options)).json();
  const charge = (key, cents = 5) =>
    send('/charges', {
      method: 'POST',
      body: JSON.stringify({ cents }),
      headers: key && { 'Idempotency-Key': key },
    });
  const listKeys = async (since) => (await log.read(since)).map(({ after }) => after.idempotencyKey);

  beforeEach(async () => {
    const createServer = (listener) => (server = http.createServer(listener));
    const mock = httpMock(() => Response.json({}));
    await mock.main({ host: '127.0.0.1', port: 0 }, { getBuiltinModule: () => ({ createServer }) });
    address = `127.0.0.1:${server.address().port}`;
    log = await openMockLog({ name: 'payments', wire: 'http', address, isMock: true });
  });
  afterEach(async () => {
    await log.close();
    server.closeAllConnections();
    await server[Symbol.asyncDispose]();
  });

  it('should report each writing call as an inserted row', async () => {
    await charge();
    const position = await log.mark();
    await send('/charges/ch_1');
    await send('/charges/ch_1/refund?why=late', { method: 'POST', body: '{"cents":5}' });
    const after = { path: '/charges/ch_1/refund', query: { why: 'late' }, body: { cents: 5 } };
    assert.deepEqual(await log.read(position), [
      { kind: 'call', service: 'payments', table: 'POST /charges/:id/refund', key: [], before: null, after },
    ]);
  });

  it('should keep all values of a repeated field, and the last one in `query` and `body`', async () => {
    await send('/mails?tag=a&tag=b&n=1', {
      method: 'POST',
      body: new URLSearchParams('to=ann&to=bob&cc=cy'),
    });
    await send('/mails?tag=a', { method: 'POST', body: new URLSearchParams('to=ann') });
    const [{ query, body, repeated }, plain] = await send(`${RECEIVED_PATH}0`);
    assert.deepEqual([query.tag, body.to, plain.repeated], ['b', 'bob', undefined]);
    assert.deepEqual(repeated, { query: { tag: ['a', 'b'] }, body: { to: ['ann', 'bob'] } });
    assert.deepEqual((await log.read(0))[0].after, {
      path: '/mails',
      query: { tag: ['a', 'b'], n: '1' },
      body: { to: ['ann', 'bob'], cc: 'cy' },
    });
  });

  it('should count a PUT or DELETE once only if its path, query and body are the same', async () => {
    for (const [effects, ...calls] of [
      [1, 'PUT /files/1 {"a":1,"b":2}', 'PUT /files/1 {"b":2,"a":1}'],
      [1, 'DELETE /files/1', 'DELETE /files/1'],
      [2, 'PUT /files/1 a', 'PUT /files/1 b'],
      [2, 'PUT /files/1', 'DELETE /files/1'],
      [2, 'DELETE /files/1', 'DELETE /files/2'],
      [2, 'DELETE /files?id=1&id=3', 'DELETE /files?id=2&id=3'],
      [2, 'PATCH /files/1 a', 'PATCH /files/1 a'],
    ]) {
      const position = await log.mark();
      for (const [method, path, body] of calls.map((call) => call.split(' ')))
        await send(path, { method, body });
      assert.equal((await log.read(position)).length, effects, calls.join());
    }
  });

  it('should redo the calls that it has undone', async () => {
    const position = await log.mark();
    await charge('a');
    const redo = await log.prepareRedo(position);
    await charge('trial');
    await log.undo(position);
    await redo();
    assert.deepEqual(await listKeys(position), ['a']);
  });

  it('should count calls once only if they have one idempotency key and one route, whatever their bodies', async () => {
    await charge('old');
    const position = await log.mark();
    for (const key of ['old', 'a', 'a', 'b', undefined, undefined]) await charge(key);
    await charge('a', 6);
    await send('/refunds', { method: 'POST', headers: { 'Idempotency-Key': 'b' } });
    assert.deepEqual(await listKeys(position), ['a', 'b', undefined, undefined, 'b']);
  });

  it('should make the mock forget the calls that are undone, with their keys', async () => {
    await charge('old');
    const position = await log.mark();
    for (let trial = 0; trial < 2; trial++) {
      await charge('old');
      await charge('a');
      assert.deepEqual(await listKeys(position), ['a']);
      await log.undo(position);
      assert.equal((await send(`${RECEIVED_PATH}0`)).length, 1);
    }
  });
});
