/** Each sign of a bug in a client, beside correct clients that look alike. */
import assert from 'node:assert/strict';
import { addClientHints } from '../../../../../../harness/run/checks/evidence/client-hints.ts';
import { TICK, history } from '../../../../checkers/histories.ts';

const request = (method, fields) => ({
  node: 'n1',
  start: 0,
  end: 0,
  method,
  path: '/a',
  isSent: true,
  ...fields,
});
const get = (response = '1') => request('GET', { status: 200, response });
const post = (fields) => request('POST', { status: 200, ...fields });
const LOST = { status: undefined, error: 'timed out' };
const WRITE = ['write', 7, 'ok', 7, post({ body: '7' })];
const READ = ['read', null, 'ok', 7, get('7')];

/**
 * Each call is its function, argument, outcome, result and exchanges. The function may be followed by a key, as in
 * `read 2`. The last call is the culprit, and an object in first place has further fields of the problem.
 */
function findHint(...given) {
  const [fields, ...calls] = Array.isArray(given[0]) ? [{}, ...given] : given;
  const entries = history(
    ...calls.flatMap(([name, value, type, result]) => {
      const [f, key] = name.split(' ');
      return [
        [0, 'invoke', f, value, { key }],
        [0, type, f, result, { key }],
      ];
    }),
  );
  const kept = calls.map((call, place) => ({ operation: 2 * place, exchanges: call.slice(4) }));
  const check = { valid: false, problems: [{ culprit: entries.length - 1, operations: [], ...fields }] };
  const signatures = { read: { returns: 'number' }, contains: { returns: 'boolean' } };
  return addClientHints([check], entries, kept, { functions: {}, signatures })[0].problems[0].clientHint;
}

const addTwice = (first, second) => [
  ['add', 1, 'ok', 1, post({ body: first })],
  ['add', 1, 'ok', 1, post({ ...LOST, body: second }), post({ start: 1, body: second })],
  READ,
];
const refuse = (fields) => [['add', 1, 'fail', 1, post(fields)], READ];
const readFiveTimes = (first) => [first, 0, 0, 0, 0].map((result) => ['read', null, 'ok', result, get('{}')]);
const readThenWrite = (fields) => [['cas', [1, 2], 'ok', true, get(), post({ body: '2', ...fields })], READ];

const json = (value) => JSON.stringify(value);
/** A successful call that returns nothing, and so has its argument as its result. */
const done = (f, value, ...exchanges) => [f, value, 'ok', value, ...exchanges];
const respond = (response, fields) => post({ response: json(response), ...fields });
const sendSame = (f, values, fields) => values.map((value) => done(f, value, post(fields)));
const retry = (f, first, body = '1') => [
  done(f, 1, post({ body })),
  done(f, 1, post({ ...first, body }), post({ start: 1, body })),
];
const rejectSecond = (f, status) => [done(f, 1, post()), done(f, 2, post({ path: '/b', status }))];
const swap = (result, response) => ['cas', [1, 2], 'ok', result, respond(response)];
const missSeven = (result, ...responses) => [
  { missed: 0 },
  done('write 7', 7, post({ body: json({ key: 7, value: 7 }) })),
  done('write 7', 3, post({ body: json({ key: 7, value: 3 }) })),
  ['read 7', null, 'ok', result, ...responses.map((response) => get(json(response)))],
];
const readTwoKeys = (first, second) => [
  ['read 1', null, 'ok', 5, get(json(first))],
  ['read 2', null, 'ok', 6, get(json(second))],
];
const renewTwoLeases = (path, id = 1) =>
  ['1', '2'].flatMap((key) => [
    done(`grant ${key}`, null, respond({ id }, { path: `/grant/${key}` })),
    done(`renew ${key}`, null, post({ path })),
  ]);
const refuseAt = (path) => [
  done('transfer', 1, post({ path: '/txn/1/step' }), post({ path: '/txn/1/commit' })),
  ['transfer', 2, 'fail', 2, post({ path, status: 500 })],
  READ,
];
const readThenSend = (f, ...bodies) =>
  bodies.map((body) => done(`${f} 1`, 5, get(), post({ body: json(body) })));
const askFiveTimes = (element) => [
  done('add', 7, post()),
  ...Array.from({ length: 5 }, () => ['contains', element, 'ok', false, get('false')]),
];

describe('a hint about the client', () => {
  const signs = {
    'a retry without an id': [
      /"add" sent a request again after POST/,
      addTwice('1', '1'),
      addTwice('{"id":"a1"}', '{"id":"b2"}'),
    ],
    'a refusal after an internal error': [
      /"add" reported a refusal after POST \/a to n1 → 500/,
      refuse({ status: 500 }),
      refuse({ status: 503, response: 'no leader' }),
    ],
    'a write of 0 that the server rejected': [
      /"write" reported a success after POST \/a to n1 → 415/,
      [['write', 0, 'ok', 0, post({ status: 415 })], READ],
      [['cas', [0, 1], 'ok', false, post({ status: 409 })], READ],
    ],
    'a swallowed error at the leader': [
      /"read" reported a success after GET \/a to n1 → no response/,
      [['read', null, 'ok', null, request('GET', { status: 421 }), request('GET', LOST)]],
      [['read', null, 'ok', null, request('GET', LOST), get('null')]],
    ],
    'a read and a write without a condition': [
      /"cas" sends GET \/a and then POST \/a without a condition/,
      readThenWrite({}),
      readThenWrite({ headers: ['if-match'] }),
    ],
    'a success without a request': [
      /without sending a request/,
      [READ, ['read', null, 'ok', 7]],
      [READ, ['update', 1, 'ok', 1]],
    ],
    'results that are always empty': [
      /returned 0 in all of its 5 successes/,
      [WRITE, ...readFiveTimes(0)],
      [WRITE, ...readFiveTimes(3)],
    ],
    'results that are empty although the key was written': [
      /returned 0 in all of its 10 successes/,
      [...readFiveTimes(0), WRITE, ...readFiveTimes(0)],
      [...readFiveTimes(0), WRITE, readFiveTimes(0)[0]],
    ],
    'a value that is not sent': [
      /"publish" sent the same request, POST \/a, for the values 2 and 1/,
      sendSame('publish', [1, 2]),
      sendSame('scan', [null, 'final']),
      sendSame('dequeue', ['final', null]),
      sendSame('contains', [1, 2]),
      sendSame('events', [null, 'new']),
    ],
    'an object that is sent as a string': [
      /"put" sent the same request, POST \/a \[object Object\], for the values/,
      sendSame('put', [{ id: 1 }, { id: 2 }], { body: '[object Object]' }),
      sendSame('update', [{ think: 0 }, { think: 2.5 }]),
    ],
    'a read without its key': [
      /"read" sent the same request, GET \/a, for the keys 2 and 1/,
      readTwoKeys({ value: 1 }, { value: 2 }),
      readTwoKeys({ 1: 5 }, { 1: 5, 2: 6 }),
      readTwoKeys([{ key: 1, value: 5 }], []),
    ],
    'a request with neither its key nor an id from the server': [
      /"renew" sent the same request, POST \/renew, for the keys 2 and 1/,
      renewTwoLeases('/renew'),
      renewTwoLeases('/renew/1'),
      renewTwoLeases('/renew/2', 2),
    ],
    'a dropped value': [
      /"read" returned nil, but the response has 7/,
      missSeven(null, { value: 7 }),
      missSeven(null, { key: 7 }),
      missSeven(3, { value: 3, previous: { value: 7 } }),
      missSeven(3, { value: 3 }, { value: 3 }, { value: 7 }),
      [...missSeven(null).slice(0, -1), ['cas 7', [7, 8], 'ok', false, respond({ value: 7 })]],
      missSeven(null, { 1: { value: 7 } }).toSpliced(-1, 0, [
        'read 1',
        null,
        'ok',
        7,
        get('{"1":{"value":7}}'),
      ]),
    ],
    'a return before the response': [
      /"write" reported a success before any node had responded/,
      [done('write', 1, request('POST', { end: undefined }))],
      [done('poll', null, request('POST', { end: undefined }))],
    ],
    'a write without a request': [
      /"write" reported a success without sending a request/,
      [WRITE, done('write', 8)],
      [['write', 7, 'info', 7, post({ end: 2.5 * TICK })], done('write', 8)],
    ],
    'an ignored conflict': [
      /"write" reported a success after POST \/b to n1 → 409/,
      rejectSecond('write', 409),
      rejectSecond('request', 409),
      rejectSecond('remove', 404),
      [
        done('write', 1, post()),
        done('write', 2, post({ path: '/b', status: 500 }), post({ path: '/b', status: 409 })),
      ],
    ],
    'a removal at a wrong path': [
      /"remove" reported a success after POST \/b to n1 → 404/,
      rejectSecond('remove', 404).slice(1),
      rejectSecond('remove', 404),
    ],
    'an ignored error of the last step': [
      /"write" reported a success after POST \/commit to n1 → 500/,
      [done('write', 1, post(), post({ path: '/commit', status: 500 }))],
      [done('write', 1, post(), post({ node: 'n2', status: 500 }))],
    ],
    'an ignored field': [
      /"cas" reported a success, but the response has "updated": false/,
      [swap(true, { updated: false })],
      [done('write', 1, respond({ updated: false }))],
      [done('request', 1, respond({ applied: false }))],
      [['propose', 1, 'ok', 2, respond({ ok: false, chosen: 2 })]],
    ],
    'a false result against the response': [
      /"cas" returned false, but the response has "ok": true/,
      [swap(false, { ok: false }), swap(false, { ok: true })],
      [swap(true, { ok: true, previous: 1 }), swap(false, { ok: true, previous: 3 })],
      [['contains', 1, 'ok', false, respond({ ok: true, found: false })]],
    ],
    'a retry after an unknown outcome': [
      /"add" sent a request again after POST \/a to n1 → 503/,
      retry('add', { status: 503, response: 'timed out' }),
      retry('add', { status: 503, response: 'no leader' }),
      retry('add 7', LOST, '{"id":"7-1"}'),
      retry('propose', LOST),
      retry('contains', LOST),
      [{ kind: 'lost message' }, ...retry('enqueue', LOST)],
    ],
    'a refusal that the server has not given': [
      /"add" reported a refusal after POST \/a to n1 → 500/,
      refuse({ status: 500, response: 'aborted after a timeout' }),
      refuse({ status: 500, response: 'transaction aborted' }),
      [{ operations: [0] }, ['scan', 'final', 'fail', 'final', post({ status: 500 })], READ],
    ],
    'a refusal of a commit': [
      /"transfer" reported a refusal after POST \/txn\/2\/commit/,
      refuseAt('/txn/2/commit'),
      refuseAt('/txn/2/step'),
    ],
    'a sum that is written without a condition': [
      /"add" sends GET \/a and then POST \/a without a condition/,
      readThenSend('add', { value: 10 }, { value: 5 }),
      readThenSend('write', { value: 5 }),
      readThenSend('add', { version: 2, value: 5 }, { version: 1, value: 10 }),
      readThenSend('append', { items: [4, 5], version: 2 }),
    ],
    'an element that is never found': [
      /"contains" returned false in all of its 5/,
      askFiveTimes(7),
      askFiveTimes(8),
    ],
  };
  for (const [what, [words, wrong, ...correct]] of Object.entries(signs))
    it(`should name ${what}, and nothing for the correct clients`, () => {
      assert.match(findHint(...wrong), words);
      for (const calls of correct) assert.equal(findHint(...calls), undefined, json(calls));
    });
});
