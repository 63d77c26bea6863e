/** The log of changes of an `httpMock`, whose server runs in this process. */
import assert from 'node:assert/strict';
import http from 'node:http';
import { httpMock } from '../../../../harness/external/app/http-mock.ts';
import { openMockLog } from '../../../../harness/external/databases/http/log.ts';
import { RECEIVED_PATH } from '../../../../harness/external/databases/http/received.ts';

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
      { service: 'payments', table: 'POST /charges/:id/refund', key: [], before: null, after },
    ]);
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
