import assert from 'node:assert/strict';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { RecordedRequest } from '../../../../harness/external/exchanges/http.ts';
import { MisreportDetector } from '../../../../harness/external/exchanges/misreports.ts';
import { OperationLog, TEXT_MAX } from '../../../../harness/external/exchanges/operation-log.ts';
import { history } from '../../checkers/histories.ts';

const CONTEXT = { now: () => 0, findNode: (address) => address, noteSent() {}, noteSecretHeader() {} };

describe('a recorded request', () => {
  const receive = (...pieces) => receiveEncoded(undefined, ...pieces);
  function receiveEncoded(encoding, ...pieces) {
    const log = new OperationLog(CONTEXT, 0);
    const record = new RecordedRequest(log, 'n1', 'GET', '/');
    record.beginResponse(200, encoding);
    for (const piece of pieces) record.addResponse(piece);
    return log.exchanges[0].response;
  }

  it('should join the pieces of a body, wherever they are split', () => {
    const text = '{"name":"Zoë 日本"}';
    const bodies = [
      [undefined, Buffer.from(text)],
      ['gzip', gzipSync(text)],
      ['br', brotliCompressSync(text)],
    ];
    for (const [encoding, bytes] of bodies)
      for (let at = 0; at <= bytes.length; at++)
        assert.equal(
          receiveEncoded(encoding, bytes.subarray(0, at), new Uint8Array(bytes.subarray(at))),
          text,
        );
  });

  it('should keep only the start of a long body, and no binary data', () => {
    assert.equal(receive(Buffer.alloc(TEXT_MAX, 'a')), 'a'.repeat(TEXT_MAX));
    assert.equal(receive(Buffer.alloc(300, 'a'), Buffer.alloc(1e6, 'a')), `${'a'.repeat(TEXT_MAX)}…`);
    assert.equal(receive(Buffer.from([0, 1, 2])), '(3 bytes of binary data)');
  });

  it('should keep the first and the last requests of an operation that retries', () => {
    const log = new OperationLog(CONTEXT, 0);
    for (let attempt = 0; attempt < 100; attempt++) log.begin('n1', 'GET', String(attempt));
    const { exchanges, omitted } = JSON.parse(log.format());
    assert.deepEqual([exchanges.map(({ path }) => path).join(), omitted], ['0,1,2,3,4,95,96,97,98,99', 90]);
  });
});

describe('the detector of misreports', () => {
  const LOST = { isSent: true, error: 'timed out' };
  const status = (code) => ({ isSent: true, status: code });

  /** Each call is its function, its outcome, its result, and its exchanges. `read final` is a final read. */
  function detect(...calls) {
    const detector = new MisreportDetector({}, 1);
    const entries = calls.flatMap(([name, type, result, ...exchanges], place) => {
      const [f, mark = null] = name.split(' ');
      const log = new OperationLog(CONTEXT, 2 * place);
      for (const fields of exchanges)
        Object.assign(log.begin('n1', f === 'read' ? 'GET' : 'PUT', '/a'), fields);
      const value = f === 'write' ? 1 : mark;
      detector.add({ f, value }, { type, value: result }, log, undefined);
      return [
        [0, 'invoke', f, value],
        [0, type, f, result],
      ];
    });
    return detector.conclude(() => history(...entries));
  }

  const WRITTEN = ['write', 'ok', 1, status(200)];
  const cases = {
    'an empty result after a timeout': [
      ['read', 'ok', 5, status(200)],
      ['read', 'ok', null, LOST],
    ],
    'an empty result after a redirect and a timeout': [['read', 'ok', null, status(307), LOST]],
    'a refusal after a timeout': [WRITTEN, ['write', 'fail', 1, LOST]],
  };
  for (const [what, calls] of Object.entries(cases))
    it(`should report ${what}`, () => {
      const [{ operations, sentence }, ...others] = detect(...calls);
      assert.deepEqual([operations, others], [[2 * calls.length - 2], []]);
      assert.match(sentence, /\/a to n1 → no response: timed out\.$/);
    });

  it('should be certain of a false read or write over HTTP, but not of a poll or of another protocol', () => {
    const isCertain = (f, exchange) => detect([f, 'ok', null, exchange])[0].isCertain;
    assert.deepEqual(
      [isCertain('read', LOST), isCertain('write', LOST), isCertain('poll', LOST)],
      [true, true, false],
    );
    assert.equal(isCertain('dequeue final', LOST), false);
    assert.equal(isCertain('write', { ...LOST, traffic: { sent: 9, received: 0, roundTrips: 1 } }), false);
  });

  const correct = {
    'a value from a cache': [['read', 'ok', 5, LOST]],
    'an empty result from a cache': [
      ['read', 'ok', null, status(404)],
      ['read', 'ok', null, LOST],
    ],
    'an empty final result from a cache': [
      ['read', 'ok', null, status(404)],
      ['read final', 'ok', null, LOST],
    ],
    'a success at the second node': [['write', 'ok', 1, LOST, status(200)]],
    'a refusal by the server': [WRITTEN, ['write', 'fail', 1, status(503)]],
    'a refusal of a request that was not sent': [WRITTEN, ['write', 'fail', 1, { error: 'refused' }]],
    'a refusal before the commit of a transaction': [
      ['write', 'ok', 1, status(200), status(200)],
      ['write', 'fail', 1, LOST],
    ],
  };
  for (const [what, calls] of Object.entries(correct))
    it(`should accept ${what}`, () => assert.deepEqual(detect(...calls), []));
});
