/** Each sign of a bug in a client, beside a correct client that looks alike. */
import assert from 'node:assert/strict';
import { addClientHints } from '../../../../../../harness/run/checks/evidence/client-hints.ts';
import { history } from '../../../../checkers/histories.ts';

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

/** Each call is its function, argument, outcome, result and exchanges. The last call is the culprit. */
function findHint(...calls) {
  const entries = history(
    ...calls.flatMap(([f, value, type, result]) => [
      [0, 'invoke', f, value],
      [0, type, f, result],
    ]),
  );
  const kept = calls.map((call, place) => ({ operation: 2 * place, exchanges: call.slice(4) }));
  const check = { valid: false, problems: [{ culprit: entries.length - 1, operations: [] }] };
  const client = { functions: {}, signatures: { read: { returns: 'number' } } };
  return addClientHints([check], entries, kept, client)[0].problems[0].clientHint;
}

const addTwice = (first, second) => [
  ['add', 1, 'ok', 1, post({ body: first })],
  ['add', 1, 'ok', 1, post({ ...LOST, body: second }), post({ start: 1, body: second })],
  READ,
];
const refuse = (fields) => [['add', 1, 'fail', 1, post(fields)], READ];
const readFiveTimes = (first) => [first, 0, 0, 0, 0].map((result) => ['read', null, 'ok', result, get('{}')]);
const readThenWrite = (fields) => [['cas', [1, 2], 'ok', true, get(), post({ body: '2', ...fields })], READ];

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
  };
  for (const [what, [words, wrong, right]] of Object.entries(signs))
    it(`should name ${what}, and nothing for the correct client`, () => {
      assert.match(findHint(...wrong), words);
      assert.equal(findHint(...right), undefined);
    });
});
