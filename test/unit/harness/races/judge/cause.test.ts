import assert from 'node:assert/strict';
import { call, insert, judgeRuns, name, remove, run, setKey, update } from '../runs.ts';

const judgeFirst = (...runs) => judgeRuns(...runs).at(0);
const balance = (value) => update('account', { balance: 100 }, { balance: value });

/**
 * Two equal requests, of which a serial order refuses the second after `check`. At once, both pass that check.
 *
 * @param makeChanges gets the number of requests that have passed
 */
function judgeChecked(check, writes, makeChanges) {
  const pass = (by) => [
    [by, 'SELECT * FROM login', 'SELECT 1'],
    [by, check, 'SELECT 1: 1'],
    ...writes.map((text) => [by, text]),
  ];
  const stop = [pass(1)[0], [1, check, 'SELECT 1: 0']];
  const trial = run('a:ok a:ok', makeChanges(2), [...pass(0), ...pass(1)]);
  const order = () => run('a:ok a:refused', makeChanges(1), [...pass(0), ...stop]);
  return judgeRuns(trial, [order], () => run('a:ok', makeChanges(1), pass(0)));
}

describe('the cause of a race', () => {
  const AUDIT = 'INSERT INTO audit_log VALUES (1)';
  const audit = (length) => Array.from({ length }, () => insert('audit_log'));

  it('should lead an overdraft with the balance, although only the audit differs', () => {
    const [first, ...followers] = judgeChecked(
      'SELECT balance FROM account',
      ['UPDATE account SET balance = 20', AUDIT],
      (count) => [balance(20), ...audit(count)],
    );
    assert.equal(name(first), 'failure: lost update [account.balance]');
    assert.equal(
      first.sentence,
      'a and a at once both acted on `account.balance` at 100, and so left 2 rows in `audit_log`; ' +
        'one after the other, they leave 1',
    );
    assert.deepEqual(followers.map(name), ['failure: duplicate row [audit_log]']);
    assert.deepEqual(
      [first, ...followers].map(({ ignore }) => ignore),
      [undefined, undefined],
    );
  });

  it('should show the rows of a table that is read before those of an audit', () => {
    const [first] = judgeChecked('SELECT * FROM wallet', ['UPDATE wallet SET n = n - 80', AUDIT], (count) => [
      update('wallet', { n: 100 }, { n: 100 - 80 * count }),
      ...audit(count),
    ]);
    assert.equal(name(first), 'failure: limit exceeded [wallet.n]');
    assert.match(first.sentence, /^a and a at once left `wallet.n` at -60;/);
    assert.deepEqual(
      first.rows.map(({ table }) => table),
      ['wallet', 'audit_log'],
    );
  });

  for (const [kind, names] of Object.entries({ 'limit exceeded': 'ab', 'duplicate row': 'aa' }))
    it(`should name two rows after a listing: ${kind}`, () => {
      const [first, second] = [0, 1].map((at) => () => insert('guest', { name: names[at] }));
      const listing = (by) => [[by, 'SELECT * FROM guest', 'SELECT 2']];
      const orders = [
        () => run('a:ok b:refused', [first()], listing(1)),
        () => run('a:refused b:ok', [second()], listing(0)),
      ];
      const alone = [() => run('a:ok', [first()]), () => run('b:ok', [second()])];
      const anomaly = judgeFirst(run('a:ok b:ok', [first(), second()]), orders, ...alone);
      assert.equal(name(anomaly), `failure: ${kind} [guest]`);
    });

  it('should name a row that a deletion has missed', () => {
    const orders = ['a:ok b:ok', 'a:refused b:ok'].map((outcomes) => () => run(outcomes, [remove('login')]));
    const alone = [() => run('a:ok', [insert('login')]), () => run('b:ok', [remove('login')])];
    const anomaly = judgeFirst(run('a:ok b:ok', [insert('login'), remove('login')]), orders, ...alone);
    assert.equal(name(anomaly), 'failure: phantom row [login]');
  });

  it('should name write skew', () => {
    const leave = (id) => update('shift', { id, on: true }, { on: false });
    const orders = [() => run('a:ok b:refused', [leave(1)]), () => run('a:refused b:ok', [leave(2)])];
    const alone = [() => run('a:ok', [leave(1)]), () => run('b:ok', [leave(2)])];
    assert.equal(
      name(judgeFirst(run('a:ok b:ok', [leave(1), leave(2)]), orders, ...alone)),
      'failure: write skew [shift]',
    );
  });

  it('should not call two rows that mirror each other duplicates', () => {
    const edge = (from) => insert('edge', { from, to: 3 - from });
    const orders = [() => run('a:ok b:refused', [edge(1)]), () => run('a:refused b:ok', [edge(2)])];
    const alone = [() => run('a:ok', [edge(1)]), () => run('b:ok', [edge(2)])];
    assert.equal(
      name(judgeFirst(run('a:ok b:ok', [edge(1), edge(2)]), orders, ...alone)),
      'failure: write skew [edge]',
    );
  });

  it('should name an orphaned row', () => {
    const comment = () => insert('comment', { post_id: 1 });
    const orders = ['a:ok b:ok', 'a:refused b:ok'].map((outcomes) => () => run(outcomes, [remove('post')]));
    const alone = [() => run('a:ok', [comment()]), () => run('b:ok', [remove('post')])];
    const anomaly = judgeFirst(run('a:ok b:ok', [comment(), remove('post')]), orders, ...alone);
    assert.equal(name(anomaly), 'failure: orphaned row [comment]');
  });

  it('should not take a count for the key of a deleted row', () => {
    const count = (posts) => update('blog', { posts: 0 }, { posts });
    const orders = [() => run('a:ok b:ok', [remove('post')])];
    const alone = [() => run('a:ok', [count(1)]), () => run('b:ok', [count(-1), remove('post')])];
    assert.equal(
      name(judgeFirst(run('a:ok b:ok', [count(1), remove('post')]), orders, ...alone)),
      'failure: lost update [blog.posts]',
    );
  });

  describe('over a bonus that is only paid once', () => {
    const CHECK = 'SELECT count(*) FROM bonus';
    /** A serial order lets the second request succeed too, without the bonus. */
    function judgeBonus(write, makeChange = (count) => balance(100 + 500 * count)) {
      const pay = (by) => [
        [by, CHECK, 'SELECT 1: 0'],
        [by, write],
      ];
      const order = () => run('a:ok a:ok', [makeChange(1)], [...pay(0), [1, CHECK, 'SELECT 1: 1']]);
      const trial = run('a:ok a:ok', [makeChange(2)], [...pay(0), ...pay(1)]);
      return judgeRuns(trial, [order], () => run('a:ok', [makeChange(1)], pay(0)))[0];
    }

    it('should be the stale check before an atomic increment', () => {
      const anomaly = judgeBonus('UPDATE account SET balance = balance + 500');
      assert.equal(name(anomaly), 'failure: stale check [bonus]');
      assert.match(
        anomaly.sentence,
        /both acted on the same read of `bonus`, and so left `account.balance` at 1100/,
      );
      assert.match(anomaly.remedy, /^Let a write to `bonus` make the check/);
      assert.equal(anomaly.decidedBy.text, CHECK);
    });

    it('should be a lost update if the requests write the value that they have computed', () => {
      const anomaly = judgeBonus('UPDATE account SET balance = 600');
      assert.equal(name(anomaly), 'failure: lost update [account.balance]');
    });

    it("should tell Redis's INCRBY from its SET", () => {
      const credit = (count) => setKey('credit', 'credit', 500 * count);
      assert.equal(name(judgeBonus('redis INCRBY credit 500', credit)), 'failure: stale check [bonus]');
      assert.equal(name(judgeBonus('redis SET credit 500', credit)), 'failure: lost update [credit]');
    });
  });

  it('should blame the request that has read without a lock, whichever was held', () => {
    const [plain, locking] = ['SELECT * FROM account', 'SELECT * FROM account FOR UPDATE'];
    for (const queries of [
      [plain, locking],
      [locking, plain],
    ]) {
      const send = (by, seen) => [
        [by, queries[by], `SELECT 1: ${seen}`],
        [by, 'UPDATE account SET balance = 1'],
      ];
      const order = (first) => () =>
        run('a:ok b:ok', [balance(80)], [...send(first, 100), ...send(1 - first, 90)]);
      const alone = (request) => () => run(`${request}:ok`, [balance(90)]);
      const trial = run('a:ok b:ok', [balance(90)], [...send(0, 100), ...send(1, 100)]);
      assert.equal(judgeFirst(trial, [order(0), order(1)], alone('a'), alone('b')).decidedBy.text, plain);
    }
  });

  it('should name the read whose reply a serial order changes, in the request that was held', () => {
    const check = 'SELECT * FROM booking';
    const [{ decidedBy }] = judgeChecked(check, ['INSERT INTO booking VALUES (1)'], (length) =>
      Array.from({ length }, () => insert('booking')),
    );
    assert.partialDeepStrictEqual(decidedBy, { by: 0, text: check });
  });
});

describe('the offer to ignore data', () => {
  const LOG = 'INSERT INTO log VALUES (1)';

  /** Returns the offer for rows of a log that differ from those of a serial order. */
  function findOffer(texts, makeChange = (line) => insert('log', { line })) {
    const sent = texts.map((text) => [0, text]);
    const leave = (...lines) => run('a:ok a:ok', lines.map(makeChange), sent);
    const anomalies = judgeRuns(leave('first', 'first'), [() => leave('first', 'second')], () =>
      run('a:ok', [makeChange('first')], sent),
    );
    assert.deepEqual(
      anomalies.map(({ severity }) => severity),
      ['failure'],
    );
    return anomalies[0].ignore;
  }

  it('should be made for a table to which requests only add', () => {
    assert.equal(findOffer([LOG, 'SELECT * FROM account']), 'log.line');
  });

  it('should not be made for calls, which the service behind a mock may read', () => {
    assert.equal(
      findOffer(['POST /log'], (line) => call('POST /log', line)),
      undefined,
    );
  });

  it('should not be made for a table that a request reads or updates, or may read through a view', () => {
    for (const text of [
      'SELECT * FROM log',
      'UPDATE log SET line = 1',
      'DELETE FROM log',
      'SELECT * FROM summary',
    ])
      assert.equal(findOffer([LOG, text]), undefined, text);
  });
});
