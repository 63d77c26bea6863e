import assert from 'node:assert/strict';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { call, insert, name, prepareSingle, run, update } from '../runs.ts';

/** `serial` and `trial` are the arguments of `run`. The first is a function, so that each run gets fresh ids. */
function judgeTrial(fault, serial, ...trial) {
  const alone = () => run('pay:ok', ...serial());
  return judge(...prepareSingle(fault, run(...trial), alone)).anomalies.map(name);
}

const withRetry = (by, text) => [
  [by, `!${text}`],
  [by, text],
];

describe('a request whose reply is lost', () => {
  const UPDATE = 'UPDATE account SET value = $1';
  const judgeRetry = (before, serial, found) => {
    const set = (value) => [update('account', { value: before }, { value })];
    return judgeTrial('lose', () => [set(serial), [[0, UPDATE]]], 'pay:ok', set(found), withRetry(0, UPDATE));
  };

  it('should fail a retry that moves an amount or extends a list again', () => {
    for (const values of [
      [100, 90, 80],
      ['1.50', '2.50', '3.50'],
      [[], ['a'], ['a', 'a']],
      [{ n: 0 }, { n: 1 }, { n: 2 }],
    ])
      assert.deepEqual(judgeRetry(...values), ['failure: repeated effect [account]'], String(values));
  });

  it('should accept a retry that sets the same value, or another status', () => {
    assert.deepEqual(judgeRetry(100, 90, 90), []);
    assert.deepEqual(judgeRetry('new', 'paid', 'retried'), []);
    assert.deepEqual(judgeRetry('new', 'paid', 'paid late'), []);
  });

  it('should fail a second call, but not a request that gives up or logs its error', () => {
    const charge = call('POST /charges', 'tea');
    const serial = () => [[charge, insert('payment')], [[0, 'POST /charges']]];
    const retried = withRetry(0, 'POST /charges');
    assert.deepEqual(judgeTrial('lose', serial, 'pay:ok', [charge, charge, insert('payment')], retried), [
      'failure: repeated effect [POST /charges]',
    ]);
    assert.deepEqual(
      judgeTrial('lose', serial, 'pay:ok', [charge, insert('payment'), insert('error')], retried),
      [],
    );
    assert.deepEqual(judgeTrial('lose', serial, 'pay:failed', [charge], retried.slice(0, 1)), []);
  });
});

describe('a job that meets a fault', () => {
  const ORDER = [0, 'INSERT INTO orders VALUES (1)'];
  const mail = call('POST /mails', 'hello');
  const serial = () => [
    [insert('orders'), mail],
    [ORDER, ['job', 'POST /mails']],
  ];
  const judgeMissing = (more) =>
    judgeTrial('kill', serial, 'pay:ok', [insert('orders')], [ORDER, ['job', '!POST /mails']], more);

  it('should tell a lost job from a stuck one, and from one that may still come', () => {
    assert.deepEqual(judgeMissing({}), ['warning: lost job [pay]']);
    assert.deepEqual(judgeMissing({ hasClaimedJob: true }), ['warning: stuck job [pay]']);
    assert.deepEqual(judgeMissing({ hasClaimedJob: true, awaitsRedelivery: true }), []);
  });

  it('should fail an effect that is repeated after a lost reply, and warn after a kill', () => {
    const judgeMails = (fault, ...mails) =>
      judgeTrial(
        fault,
        serial,
        'pay:ok',
        [insert('orders'), ...mails],
        [ORDER, ...withRetry('job', 'POST /mails')],
      );
    assert.deepEqual(judgeMails('lose', mail, mail), ['failure: repeated effect [POST /mails]']);
    assert.deepEqual(judgeMails('kill', mail, mail), ['warning: repeated job [POST /mails]']);
    assert.deepEqual(judgeMails('kill', mail), []);
  });

  it('should let another job overtake an interrupted one, but not let a job run twice', () => {
    const INVOICE = ['job', 'INSERT INTO invoice VALUES ($1, $2)'];
    const invoices = (...customers) =>
      customers.map((customer, index) => insert('invoice', { customer, number: index + 1 }));
    const inOrder = (...customers) => run('bill:ok', invoices(...customers), [INVOICE, INVOICE]);
    const judgeInvoices = (...customers) => {
      const trial = run('bill:ok', invoices(...customers), [...withRetry(...INVOICE), INVOICE]);
      const [experiment, profile] = prepareSingle('kill', trial, () => inOrder(7, 8));
      return judge({ ...experiment, jobOrders: [inOrder(8, 7)] }, profile).anomalies.map(name);
    };
    assert.deepEqual(judgeInvoices(8, 7), []);
    assert.deepEqual(judgeInvoices(7, 8, 7), ['warning: repeated job [invoice]']);
  });

  it('should owe a job to a killed request only if that has left data, whatever a start writes', () => {
    assert.deepEqual(judgeTrial('kill', serial, 'pay:failed', [insert('orders')], [ORDER]), [
      'warning: lost job [pay]',
    ]);
    assert.deepEqual(judgeTrial('kill', serial, 'pay:failed', [insert('instance')], []), []);
  });
});
