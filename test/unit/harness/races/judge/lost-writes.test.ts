import assert from 'node:assert/strict';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { NOW, call, insert, name, nextId, prepareSingle, run, setKey, update } from '../runs.ts';

const balance = (value) => update('account', { balance: 100 }, { balance: value });
const toStatements = (texts) => texts.map((text) => [0, text]);

/** Each trial is `[outcome, changes, statements]`. The last one is judged. */
function judgeLast(write, texts, ...trials) {
  const alone = () => run('pay:ok', write(), toStatements(texts));
  const runs = trials.map(([outcome, changes, sent = []]) =>
    run(`pay:${outcome}`, changes, toStatements(sent)),
  );
  const [experiment, profile] = prepareSingle('break', runs.at(-1), alone);
  for (const trial of runs) profile.bookkeeping.learnFailure(trial, alone());
  return judge(experiment, profile).anomalies.map(name);
}

describe('a request that succeeds after a retry', () => {
  const DEBIT = 'UPDATE account SET balance = balance - $1';
  const RECORD = 'INSERT INTO payment VALUES (1)';
  const paid = (value) => [balance(value), insert('payment')];
  const judgeRetry = (fault, changes, ...sent) => {
    const alone = () => run('pay:ok', paid(90), toStatements([DEBIT, RECORD]));
    return judge(...prepareSingle(fault, run('pay:ok', changes, toStatements(sent)), alone)).anomalies.map(
      name,
    );
  };

  it('should fail if it has started over, and has left a wrong amount', () => {
    const judgeBalance = (value) => judgeRetry('break', paid(value), DEBIT, `!${RECORD}`, DEBIT, RECORD);
    assert.deepEqual(judgeBalance(80), ['failure: other data after an error [account]']);
    assert.deepEqual(judgeBalance(90), []);
  });

  it('should fail if it has undone too much after a lost reply', () => {
    const refund = 'UPDATE account SET balance = balance + $1';
    const judgeBalance = (value) => judgeRetry('lose', paid(value), `!${DEBIT}`, refund, DEBIT, RECORD);
    assert.deepEqual(judgeBalance(110), ['failure: other data after an error [account]']);
    assert.deepEqual(judgeBalance(90), []);
  });

  it('should get a warning if another statement has added its row again, but none for a note of the error', () => {
    const judgeExtraRow = (table) =>
      judgeRetry(
        'lose',
        [...paid(90), insert(table)],
        DEBIT,
        `!${RECORD}`,
        `INSERT INTO ${table} (id) SELECT 2`,
      );
    assert.deepEqual(judgeExtraRow('payment'), ['warning: other data after an error [payment]']);
    assert.deepEqual(judgeExtraRow('error'), []);
  });
});

describe('a request with a broken connection', () => {
  const cached = setKey('cache:*', 'cache:1', 'x', true);
  const everything = () => [balance(90), insert('payment'), cached];
  const judgeBroken = (outcome, changes) => judgeLast(everything, [], [outcome, changes]);

  it('should accept all or nothing, and an empty cache', () => {
    assert.deepEqual(judgeBroken('ok', everything()), []);
    assert.deepEqual(judgeBroken('ok', everything().slice(0, 2)), []);
    assert.deepEqual(judgeBroken('failed', everything()), []);
    assert.deepEqual(judgeBroken('failed', []), []);
    assert.deepEqual(judgeBroken('failed', [cached, setKey('lock', 'lock', '1', true), insert('error')]), []);
  });

  it('should fail a failed request that has moved an amount out of its range, as by a wrong compensation', () => {
    const judgeAmount = (value, text = 'UPDATE account SET balance = balance + $1') =>
      judgeLast(() => [balance(90)], [text], ['failed', [balance(value)], [text]]);
    for (const value of [110, 80])
      assert.deepEqual(judgeAmount(value), ['failure: other data after an error [account]']);
    assert.deepEqual(judgeAmount(90), []);
    // A number that is only set may be a status.
    assert.deepEqual(judgeAmount(110, 'UPDATE account SET balance = $1'), []);
  });

  it('should only warn if a failed request has counted its attempts', () => {
    const text = 'UPDATE account SET balance = balance + 1';
    assert.deepEqual(
      judgeLast(() => [balance(101)], [text], ['failed', [balance(103)], [text]]),
      ['warning: other data after an error [account]'],
    );
  });

  it('should fail a success for each table whose row or update is missing', () => {
    assert.deepEqual(judgeBroken('ok', [balance(90), cached]), ['failure: lost write [payment]']);
    assert.deepEqual(judgeBroken('ok', []), [
      'failure: lost write [account]',
      'failure: lost write [payment]',
    ]);
  });

  it('should only warn about a success with other data', () => {
    assert.deepEqual(judgeBroken('ok', [...everything(), insert('payment')]), [
      'warning: other data after an error [payment]',
    ]);
  });

  it('should warn about a request that commits in parts, under one name', () => {
    for (const part of [balance(90), insert('payment')])
      assert.deepEqual(judgeBroken('failed', [part]), ['warning: commits in parts [pay]']);
  });

  it('should fail a success whose last update is lost, but not one that has sent it again', () => {
    const order = (status) => [insert('orders', { status })];
    const [add, finish] = ['INSERT INTO orders VALUES (1)', 'UPDATE orders SET status = 1'];
    const judgeWith = (...sent) =>
      judgeLast(() => order('paid'), [add, finish], ['ok', order('other'), sent]);
    assert.deepEqual(judgeWith(add, `!${finish}`), ['failure: lost write [orders]']);
    assert.deepEqual(judgeWith(add, `!${finish}`, finish), ['warning: other data after an error [orders]']);
  });

  it('should fail a lost call, unless the request has stored it for a retry', () => {
    const write = () => [insert('member'), call('POST /mails', 'welcome')];
    const judgeWith = (changes, ...more) =>
      judgeLast(write, ['POST /mails'], ['ok', changes, ['!POST /mails', ...more]]);
    assert.deepEqual(judgeWith([insert('member')]), ['failure: lost write [POST /mails]']);
    assert.deepEqual(judgeWith([insert('member'), insert('retry')], 'INSERT INTO retry VALUES (1)'), [
      'warning: other data after an error [POST /mails]',
    ]);
  });

  it('should take another status for a record of a lost call, but not a value that is missing', () => {
    const write = () => [insert('orders', { charge: 'paid' }), call('POST /charges', '')];
    const judgeWith = (charge) =>
      judgeLast(write, ['POST /charges'], ['ok', [insert('orders', { charge })], ['!POST /charges']]);
    assert.deepEqual(judgeWith('due'), ['warning: other data after an error [POST /charges]']);
    assert.deepEqual(judgeWith(null), [
      'failure: lost write [POST /charges]',
      'failure: lost write [orders]',
    ]);
  });

  it('should accept a lost line of a log that the request also writes when it fails', () => {
    const [pay, log] = ['UPDATE account SET balance = 90', 'INSERT INTO log VALUES (1)'];
    const judgeWith = (...trials) =>
      judgeLast(() => [balance(90), insert('log')], [pay, log], ...trials, [
        'ok',
        [balance(90)],
        [pay, `!${log}`],
      ]);
    assert.deepEqual(judgeWith(['failed', [insert('log')], [`!${pay}`, log]]), []);
    assert.deepEqual(judgeWith(['failed', [], [`!${pay}`]]), ['failure: lost write [log]']);
  });
});

describe('a request that succeeds without one of its rows', () => {
  const [NOTE, VIEW] = ['INSERT INTO note VALUES (1)', 'INSERT INTO page_view VALUES (1)'];
  const note = () => insert('note');
  const view = () => insert('page_view');
  const WARNING = ['warning: other data after an error [page_view]'];
  const FAILURE = ['failure: lost write [page_view]'];

  /** Each of `kept` gives the changes of one trial that has succeeded. The last trial is judged. */
  function judgeKept(write, texts, ...kept) {
    const alone = () => run('add:ok', write(), toStatements(texts));
    const trials = kept.map((changes) => run('add:ok', changes, toStatements(texts)));
    const [experiment, profile] = prepareSingle('break', trials.at(-1), alone);
    profile.bookkeeping.learnOptionalWrites(trials, alone());
    return judge(experiment, profile).anomalies;
  }
  const listNames = (...runs) => judgeKept(...runs).map(name);
  const both = () => [note(), view()];

  it('should only warn if nothing reads the row, whichever write comes first', () => {
    assert.deepEqual(listNames(both, [NOTE, VIEW], [note()]), WARNING);
    assert.deepEqual(listNames(both, [VIEW, NOTE], [note()]), WARNING);
    assert.deepEqual(listNames(both, [NOTE, VIEW, 'SELECT * FROM page_view'], [note()]), FAILURE);
  });

  it('should fail if the request insists on none of its writes', () => {
    assert.deepEqual(
      listNames(() => [view()], [VIEW], []),
      FAILURE,
    );
    assert.deepEqual(listNames(both, [NOTE, VIEW], [view()], [note()]), FAILURE);
  });

  it('should only warn about a lost count, but fail any other lost update', () => {
    const judgeUpdate = (text, n) =>
      listNames(() => [note(), update('page_view', { n: 0 }, { n })], [NOTE, text], [note()]);
    assert.deepEqual(judgeUpdate('UPDATE page_view SET n = n + 1', 1), WARNING);
    assert.deepEqual(judgeUpdate('UPDATE page_view SET n = n + 5', 5), FAILURE);
    assert.deepEqual(judgeUpdate('UPDATE page_view SET n = 1', 1), FAILURE);
  });

  it('should fail a row that records the amount which the request has taken', () => {
    const texts = ['UPDATE account SET balance = balance - 10', VIEW];
    const judgeRow = (row) => listNames(() => [balance(90), insert('page_view', row)], texts, [balance(90)]);
    assert.deepEqual(judgeRow({ amount: 10 }), FAILURE);
    assert.deepEqual(judgeRow({ status: 200 }), WARNING);
  });
});

describe('the response of a request that has lost a call', () => {
  /** @param respond gets the number of the run. The trial has 0, and the serial runs follow. */
  function judgeResponse(respond, lost = call('POST /mails', 'welcome')) {
    let count = 0;
    const observe = (changes, text) =>
      run('pay:ok', changes, [[0, text]], { results: [JSON.stringify(respond(count++))] });
    const trial = observe([balance(90)], '!POST /mails');
    const prepared = prepareSingle('break', trial, () => observe([balance(90), lost], 'POST /mails'));
    return judge(...prepared).anomalies.map(({ severity }) => severity);
  }

  it('should not tell the client if it differs only by ids, times or other noise', () => {
    for (const respond of [
      () => ({ id: nextId() }),
      (count) => ({ at: new Date(NOW + count).toISOString() }),
      (count) => ({ tookMs: count }),
      (count) => ({ motto: 'go '.repeat(count) }),
    ])
      assert.deepEqual(judgeResponse(respond), ['failure'], String(respond));
  });

  it('should tell the client by a value or a field beside its noise', () => {
    assert.deepEqual(
      judgeResponse((count) => ({ tookMs: count, mailed: count > 0 })),
      ['warning'],
    );
    assert.deepEqual(
      judgeResponse((count) => ({ id: nextId(), error: count > 0 ? undefined : 'no mail' })),
      ['warning'],
    );
  });

  it('should not excuse a lost row', () => {
    assert.deepEqual(
      judgeResponse((count) => ({ saved: count > 0 }), update('member', { n: 0 }, { n: 1 })),
      ['failure'],
    );
  });
});
