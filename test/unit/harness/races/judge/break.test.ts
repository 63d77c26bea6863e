import assert from 'node:assert/strict';
import { judgeFault } from '../../../../../harness/races/judge/fault.ts';
import { call, createKnowledge, insert, name, run, setKey, update } from './runs.ts';

const balance = (value) => update('account', { balance: 100 }, { balance: value });
const toStatements = (texts) => texts.map((text) => [0, text]);

/** Each trial is `[outcome, changes, statements]`. The last one is judged. */
function judgeLast(write, texts, ...trials) {
  const knowledge = createKnowledge();
  const alone = () => run('pay:ok', write(), toStatements(texts));
  knowledge.noise.compare([alone(), alone()]);
  const runs = trials.map(([outcome, changes, sent = []]) =>
    run(`pay:${outcome}`, changes, toStatements(sent)),
  );
  for (const trial of runs) knowledge.bookkeeping.learnFailure(trial, alone());
  return judgeFault(runs.at(-1), alone(), knowledge, 'break').map(name);
}

describe('a request with a broken connection', () => {
  const cached = setKey('cache:*', 'cache:1', 'x', true);
  const all = () => [balance(90), insert('payment'), cached];
  const judgeBroken = (outcome, changes) => judgeLast(all, [], [outcome, changes]);

  it('should accept all or nothing, and an empty cache', () => {
    assert.deepEqual(judgeBroken('ok', all()), []);
    assert.deepEqual(judgeBroken('ok', all().slice(0, 2)), []);
    assert.deepEqual(judgeBroken('failed', all()), []);
    assert.deepEqual(judgeBroken('failed', []), []);
    assert.deepEqual(judgeBroken('failed', [cached, setKey('lock', 'lock', '1', true), insert('error')]), []);
  });

  it('should fail a success for each table whose row or update is missing', () => {
    assert.deepEqual(judgeBroken('ok', [balance(90), cached]), ['failure: lost write [payment]']);
    assert.deepEqual(judgeBroken('ok', []), [
      'failure: lost write [account]',
      'failure: lost write [payment]',
    ]);
  });

  it('should only warn about a success with other data', () => {
    assert.deepEqual(judgeBroken('ok', [...all(), insert('payment')]), [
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
    const judge = (...sent) => judgeLast(() => order('paid'), [add, finish], ['ok', order('other'), sent]);
    assert.deepEqual(judge(add, `!${finish}`), ['failure: lost write [orders]']);
    assert.deepEqual(judge(add, `!${finish}`, finish), ['warning: other data after an error [orders]']);
  });

  it('should fail a lost call, unless the request has stored it for a retry', () => {
    const write = () => [insert('member'), call('POST /mails', 'welcome')];
    const judge = (changes, ...more) =>
      judgeLast(write, ['POST /mails'], ['ok', changes, ['!POST /mails', ...more]]);
    assert.deepEqual(judge([insert('member')]), ['failure: lost write [POST /mails]']);
    assert.deepEqual(judge([insert('member'), insert('retry')], 'INSERT INTO retry VALUES (1)'), [
      'warning: other data after an error [POST /mails]',
    ]);
  });

  it('should take another status for a record of a lost call, but not a value that is missing', () => {
    const write = () => [insert('orders', { charge: 'paid' }), call('POST /charges', '')];
    const judge = (charge) =>
      judgeLast(write, ['POST /charges'], ['ok', [insert('orders', { charge })], ['!POST /charges']]);
    assert.deepEqual(judge('due'), ['warning: other data after an error [POST /charges]']);
    assert.deepEqual(judge(null), ['failure: lost write [POST /charges]', 'failure: lost write [orders]']);
  });

  it('should accept a lost line of a log that the request also writes when it fails', () => {
    const [pay, log] = ['UPDATE account SET balance = 90', 'INSERT INTO log VALUES (1)'];
    const judge = (...trials) =>
      judgeLast(() => [balance(90), insert('log')], [pay, log], ...trials, [
        'ok',
        [balance(90)],
        [pay, `!${log}`],
      ]);
    assert.deepEqual(judge(['failed', [insert('log')], [`!${pay}`, log]]), []);
    assert.deepEqual(judge(['failed', [], [`!${pay}`]]), ['failure: lost write [log]']);
  });
});
