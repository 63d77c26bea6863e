import assert from 'node:assert/strict';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { call, insert, name, prepareSingle, remove, run, setKey, update } from '../runs.ts';

const FAILURE = ['failure: commits in parts [pay]'];
const WARNING = ['warning: commits in parts [pay]'];
const DEBIT = 'UPDATE account SET balance = balance - 10';
const CREDIT = 'UPDATE account SET balance = balance + 10';
const COUNT = 'UPDATE page SET views = views + 1';

const account = (id, balance) => () => update('account', { id, balance: 100 }, { balance });
const views = () => update('page', { views: 0 }, { views: 1 });
const newRow = (table, row) => () => insert(table, row);

/** The request has made the first write and not the second. Writes are functions, so each run gets fresh ids. */
function judgeHalves(made, missing, texts, { fault = 'break', leftovers = [] } = {}) {
  const sent = texts.map((text) => [0, text]);
  const alone = () => run('pay:ok', [made(), missing()], sent);
  return judge(...prepareSingle(fault, run('pay:failed', [made(), ...leftovers], sent), alone)).anomalies;
}
const listNames = (...halves) => judgeHalves(...halves).map(name);

describe('a request that stops halfway', () => {
  it('should fail half a transfer, and say which row has which half', () => {
    const [{ severity, sentence }] = judgeHalves(account('ann', 90), account('bob', 110), [DEBIT, CREDIT]);
    assert.equal(severity, 'failure');
    assert.equal(
      sentence,
      'with a broken connection, pay stopped halfway: it changed `account.balance` (id "ann") from 100 to 90, ' +
        'but did not change `account.balance` (id "bob") from 100 to 110',
    );
  });

  it('should fail whichever half comes first, also with a fee, a single unit, or a kill', () => {
    const texts = [DEBIT, CREDIT];
    assert.deepEqual(listNames(account('bob', 109), account('ann', 90), texts), FAILURE);
    assert.deepEqual(listNames(account('bob', 101), account('ann', 99), texts), FAILURE);
    assert.deepEqual(listNames(account('ann', 90), account('bob', 110), texts, { fault: 'kill' }), FAILURE);
  });

  it('should fail balances that are set to opposite changes, but not numbers that are unrelated', () => {
    const texts = ['UPDATE account SET balance = $1'];
    assert.deepEqual(listNames(account('ann', '89.90'), account('bob', '110.10'), texts), FAILURE);
    assert.deepEqual(listNames(account('ann', 90), account('bob', 103), texts), WARNING);
  });

  it('should fail one side of a ledger, but not one of two other rows', () => {
    const entry = (amount) => newRow('ledger', { amount });
    assert.deepEqual(listNames(entry(-10), entry(10), []), FAILURE);
    assert.deepEqual(listNames(entry(10), entry(10), []), WARNING);
    assert.deepEqual(
      listNames(newRow('member'), newRow('session'), ['SELECT * FROM member, session']),
      WARNING,
    );
  });

  it('should fail an order that is not paid, but not a line of a log that names the amount', () => {
    const order = newRow('orders', { total: 10 });
    assert.deepEqual(listNames(order, account('ann', 90), ['SELECT * FROM orders', DEBIT]), FAILURE);
    assert.deepEqual(listNames(order, account('ann', 90), [DEBIT]), WARNING);
  });

  it('should fail a debit without its order, but not one without a count or a call', () => {
    assert.deepEqual(listNames(account('ann', 90), newRow('orders'), [DEBIT]), FAILURE);
    assert.deepEqual(listNames(account('ann', 90), views, [DEBIT, COUNT]), WARNING);
    assert.deepEqual(
      listNames(account('ann', 90), () => call('POST /mails', ''), [DEBIT]),
      WARNING,
    );
    assert.deepEqual(listNames(views, account('ann', 99), [COUNT, DEBIT]), WARNING);
  });

  it('should not fail a debit whose only missing write is one that the request can do without', () => {
    const sent = [[0, DEBIT]];
    const debit = account('ann', 90);
    const alone = () => run('pay:ok', [debit(), insert('page_view')], sent);
    const [experiment, profile] = prepareSingle('kill', run('pay:failed', [debit()], sent), alone);
    profile.bookkeeping.learnOptionalWrites([run('pay:ok', [debit()], sent)], alone());
    assert.deepEqual(judge(experiment, profile).anomalies.map(name), WARNING);
  });

  it('should fail half a transfer within one hash of Redis', () => {
    const hash = (value) => ({
      ...setKey('bank', 'bank', value),
      before: { key: 'bank', value: { ann: '100', bob: '100' }, expires: false },
    });
    const sent = [[0, 'redis HINCRBY bank ann -10']];
    const trial = run('pay:failed', [hash({ ann: '90', bob: '100' })], sent);
    const alone = () => run('pay:ok', [hash({ ann: '90', bob: '110' })], sent);
    assert.deepEqual(judge(...prepareSingle('break', trial, alone)).anomalies.map(name), FAILURE);
  });

  it('should fail a row that is lost on its way to another table, but not a token that is used up', () => {
    const deletion = () => remove('inbox', { owner: 'ann', text: 'hello' });
    assert.deepEqual(listNames(deletion, newRow('archive', { owner: 'ann', text: 'hello' }), []), FAILURE);
    assert.deepEqual(listNames(deletion, newRow('session', { owner: 'ann' }), []), WARNING);
  });

  it('should only warn if a row that is read records the unfinished work', () => {
    const judgeWith = (...texts) =>
      listNames(account('ann', 90), account('bob', 110), [DEBIT, ...texts], { leftovers: [insert('retry')] });
    assert.deepEqual(judgeWith('SELECT * FROM retry'), WARNING);
    assert.deepEqual(judgeWith(), FAILURE);
  });
});

describe('a job that moves an amount', () => {
  function judgeJob(changes, texts) {
    const toJob = (text) => ['job', text];
    const alone = () =>
      run('pay:ok', [account('ann', 90)(), account('bob', 110)()], [DEBIT, CREDIT].map(toJob));
    const trial = run(
      'pay:ok',
      changes.map((write) => write()),
      texts.map(toJob),
    );
    return judge(...prepareSingle('break', trial, alone)).anomalies.map(name);
  }

  it('should fail if it stops between the debit and the credit, and warn if it never begins', () => {
    assert.deepEqual(judgeJob([account('ann', 90)], [DEBIT, `!${CREDIT}`]), [
      ...FAILURE,
      'warning: lost job [pay]',
    ]);
    assert.deepEqual(judgeJob([], [`!${DEBIT}`]), ['warning: lost job [pay]']);
  });

  it('should fail if its second delivery debits again', () => {
    const texts = [DEBIT, `!${CREDIT}`, DEBIT, CREDIT];
    assert.deepEqual(judgeJob([account('ann', 80), account('bob', 110)], texts), [
      'failure: repeated job [account]',
    ]);
    assert.deepEqual(judgeJob([account('ann', 90), account('bob', 110)], texts), []);
  });
});
