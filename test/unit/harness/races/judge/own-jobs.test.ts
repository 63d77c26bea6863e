import assert from 'node:assert/strict';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { call, insert, name, prepareSingle, run, setKey, update } from '../runs.ts';

describe('a request whose job overtakes it', () => {
  const ERROR = 'warning: concurrent error [bill]';
  const SENT = [
    [0, 'UPDATE bill SET due = 80'],
    [0, 'INSERT INTO error_log VALUES (1)'],
    [0, 'POST /notices'],
    ['job', 'INSERT INTO debit VALUES (1)'],
  ];
  const collect = (amount) => [update('bill', { due: 100 }, { due: 80 }), insert('debit', { amount })];
  const judgeTrial = (outcome, changes) =>
    judge(
      ...prepareSingle(undefined, run(`bill:${outcome}`, changes, SENT), () =>
        run('bill:ok', collect(80), SENT),
      ),
    ).anomalies;
  const listNames = (outcome, changes) => judgeTrial(outcome, changes).map(name);

  it('should leave the data of a serial run if it succeeds', () => {
    assert.deepEqual(listNames('ok', collect(80)), []);
    assert.deepEqual(listNames('ok', collect(100)), ['failure: early job [debit]']);
    assert.deepEqual(listNames('ok', []), ['failure: early job [bill]', 'failure: early job [debit]']);
    assert.deepEqual(listNames('ok', [...collect(80), insert('error_log')]), [
      'failure: early job [error_log]',
    ]);
  });

  for (const outcome of ['failed', 'refused'])
    describe(`and that has ${outcome}`, () => {
      it('should fail for wrong data', () => {
        assert.deepEqual(listNames(outcome, collect(100)), ['failure: early job [debit]', ERROR]);
        assert.match(
          judgeTrial(outcome, collect(100))[0].sentence,
          /bill (failed|was refused) and left `debit.amount` at 100; when the job runs afterwards, it leaves 80$/,
        );
      });

      it('should fail if it has rolled back, and the work of its job or a call remains', () => {
        for (const rest of [insert('debit', { amount: 80 }), call('POST /notices', 'billed')])
          assert.ok(listNames(outcome, [rest]).includes('failure: early job [bill]'));
      });

      it('should only get a warning for all or nothing, also beside a log and a key that expires', () => {
        for (const data of [collect(80), []])
          for (const rest of [[], [insert('error_log'), setKey('lock', 'lock', 'taken', true)]])
            assert.deepEqual(listNames(outcome, [...data, ...rest]), [ERROR]);
      });
    });
});
