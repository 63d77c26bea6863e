/** Responses that differ from their requests, in the checkers of runs and in `splitbrain check`. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { durability, isolation, linearizable, setFull } from '../../../../checkers/index.ts';
import { checkFile } from '../../../../harness/tasks/check/check-file.ts';
import { alone, history } from '../histories.ts';

const X = ['w', 'x', 1];
const Y = ['w', 'y', 2];
const WRONG = {
  dropped: [X],
  added: [X, Y, ['w', 'z', 3]],
  reordered: [Y, X],
  'with another value': [X, ['w', 'y', 3]],
  'with another key': [X, ['w', 'z', 2]],
  'with another function': [X, ['r', 'y', null]],
};

const transactions = (response) => [
  ...alone(0, 'txn', [X, Y], response),
  ...alone(1, 'txn', [['r', 'x', null]], [['r', 'x', 1]]),
];
const run = async (checker, entries) =>
  (await checker.check(history(...entries), { logs: {}, timeoutMs: 10_000 })).valid;
const VALUES = Array.from({ length: 20 }, (_, at) => at + 1);
const updates = (f, respond, read) => [
  ...VALUES.flatMap((value) => alone(0, f, value, respond(value))),
  ...alone(0, 'read', null, read),
];

describe('a response', () => {
  let directory = '';
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-responses-'))));
  after(() => rmSync(directory, { recursive: true }));

  async function check(options, entries) {
    const path = join(directory, 'history.json');
    writeFileSync(path, JSON.stringify(history(...entries)));
    return (await checkFile(path, options)).valid;
  }

  for (const [name, response] of Object.entries({ ...WRONG, 'as requested': [X, Y] })) {
    const valid = !(name in WRONG);
    it(`should ${valid ? 'pass' : 'fail'} with a step ${name}`, async () => {
      const model = 'multi-register';
      for (const options of [
        {},
        { levels: ['read-uncommitted'] },
        { anomalies: ['G1a'] },
        { model },
        { model, consistency: 'sequential' },
      ])
        assert.equal(await check(options, transactions(response)), valid, JSON.stringify(options));
      const readBack = [...transactions(response), ...alone(1, 'txn', [['r', 'y', 2]])];
      for (const checker of [isolation(), linearizable(model), durability()])
        assert.equal(await run(checker, valid ? readBack : transactions(response)), valid, checker.name);
    });
  }

  it('may fill in a value that the request leaves open', async () => {
    assert.equal(
      await check({}, [...alone(0, 'txn', [['w', 'x', null]], [X]), ...alone(1, 'txn', [['r', 'x', 1]])]),
      true,
    );
  });

  it('should have the key of its request', async () => {
    const entries = (key) =>
      [...alone(0, 'write', 1), ...alone(0, 'read', null, 1)].map((entry, at) => [
        ...entry,
        { key: at === 3 ? key : 'a' },
      ]);
    for (const options of [{ model: 'register' }, { consistency: 'sessions' }, { checker: 'durability' }])
      assert.deepEqual(
        [await check(options, entries('a')), await check(options, entries('b'))],
        [true, false],
      );
  });

  it('should have the message of its send', async () => {
    const entries = (message) => [
      ...alone(0, 'send', [['send', 'a', 1]], [['send', 'a', [0, message]]]),
      ...alone(0, 'poll', [['poll']], [['poll', { a: [[0, 1]] }]]),
    ];
    assert.deepEqual(
      [await check({ checker: 'kafka' }, entries(1)), await check({ checker: 'kafka' }, entries(2))],
      [true, false],
    );
  });

  it('should not pass with another value, unless the function returns results', async () => {
    for (const [respond, valid, inFile = valid] of [
      [(value) => value, true],
      [(value) => (value === 7 ? 70 : value), 'unknown'],
      [(value) => value + 100, true, 'unknown'],
      [(value) => (value === 7 ? 'OK' : value), true],
      [() => null, true],
    ]) {
      assert.equal(await check({ model: 'register' }, updates('write', respond, 20)), inFile);
      assert.equal(await run(linearizable('register'), updates('write', respond, 20)), valid);
      assert.equal(await check({ checker: 'set' }, updates('add', respond, VALUES)), inFile);
      assert.equal(await run(setFull(), updates('add', respond, VALUES)), valid);
    }
    const cas = (response) =>
      check({ model: 'cas-register' }, [
        ...alone(0, 'cas', [null, 1], response),
        ...alone(0, 'read', null, 1),
      ]);
    assert.deepEqual([await cas([null, 1]), await cas(true), await cas([null, 2])], [true, true, 'unknown']);
  });

  it('may be a sum or a revision that often equals the request', async () => {
    assert.equal(
      await run(linearizable('counter'), [
        ...alone(0, 'add', 1),
        ...alone(0, 'add', 1, 2),
        ...alone(0, 'read', null, 2),
      ]),
      true,
    );
    assert.equal(
      await run(
        linearizable('register'),
        updates('write', (value) => (value < 18 ? value : value + 1), 20),
      ),
      true,
    );
  });
});
