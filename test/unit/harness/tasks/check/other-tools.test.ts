/** Runs and workloads of other tools, and the notes that explain a verdict to their users. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { findJobs } from '../../../../../harness/tasks/check/files.ts';
import { parseCheckOptions } from '../../../../../harness/cli/check/options.ts';
import { checkFile } from '../../../../../harness/tasks/check/check-file.ts';
import { done, found, put, range, txn } from '../../../checkers/models/etcd-calls.ts';

const call = (f: string, argument: string, result = argument, type = 'ok'): string =>
  `{:process 0 :type :invoke :f :${f} :value ${argument}}\n{:process 0 :type :${type} :f :${f} :value ${result}}\n`;
const GOOD = call('write', '1') + call('read', 'nil', '1');
const CSV = 'client,op,value,start,end\n1,write,1,1,2\n2,read,1,3,4\n';

describe('files of other tools', () => {
  let directory = '';
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-tools-'))));
  after(() => rmSync(directory, { recursive: true }));

  function file(name: string, text: string): string {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }
  const check = (text: string, options: object = { model: 'register' }) =>
    checkFile(file('h', text), options);
  const notesOf = async (text: string): Promise<string> => (await check(text)).notes.join();
  const jobsIn = async (name: string): Promise<number> =>
    (await findJobs([join(directory, name)], true)).jobs.length;

  it('should be one history for each run of Jepsen, and one for each file elsewhere', async () => {
    for (const name of ['history.edn', 'other.edn', 'independent/1/history.edn'])
      file(`store/a/${name}`, GOOD);
    assert.equal(await jobsIn('store'), 3);
    const test = file('store/a/test.jepsen', 'JEPSEN\0');
    assert.equal(await jobsIn('store'), 1);
    for (const path of [test, dirname(test)]) assert.equal((await checkFile(path)).valid, true);
    await assert.rejects(checkFile(file('bare/test.jepsen', 'JEPSEN\0')), /expected the history.edn/);
  });

  it("should check the clients of etcd's report together", async () => {
    const save = (ClientId: number, Input: object, Output: object): string =>
      file(
        `etcd/client-${ClientId}/operations.json`,
        JSON.stringify({ ClientId, Input, Output, Call: 2 * ClientId, Return: 2 * ClientId + 1 }),
      );
    save(1, txn([put('a', '1')]), done(2));
    save(2, range('a'), { Revision: 2, Range: found(['a', '1', 2]) });
    assert.equal(await jobsIn('etcd'), 1);
    assert.equal((await checkFile(join(directory, 'etcd'))).valid, true);
    save(2, range('a'), { Revision: 1, Range: found() });
    assert.equal((await checkFile(join(directory, 'etcd'))).valid, false);
  });

  it('should find tables of calls in a directory, even ambiguous ones, and skip other tables', async () => {
    file('tables/calls.csv', CSV);
    file('tables/ambiguous.csv', CSV.replace('value', 'thread'));
    file('tables/load.csv', 'time,node,value\n1,n1,0.5\n');
    assert.equal(await jobsIn('tables'), 2);
  });

  it('should read --field, and refuse it the wrong way round', () => {
    const fieldsOf = (...field: string[]) => parseCheckOptions({ timeout: '1s', field }).fields;
    assert.deepEqual(fieldsOf('process=:who,key=', 'f=a.b'), { process: 'who', key: '', f: 'a.b' });
    assert.throws(() => fieldsOf('who=process'), /no field "who".*comes second/);
  });

  it('should ask for the clients only if the verdict depends on them', async () => {
    const text = CSV.replace('client', 'who');
    assert.equal((await check(text)).valid, true);
    for (const consistency of ['sequential', 'sessions']) {
      await assert.rejects(check(text, { model: 'register', consistency }), /--field process=.*who/);
    }
    await assert.rejects(check('{"who":1,"type":"ok","value":[["r",1,1]]}\n', {}), /--field process=/);
  });

  it("should read named clients in Jepsen's text", async () => {
    for (const name of ['c1', ':c1', '"c1"', 'INFO  my.log - worker-1']) {
      const lines = (f, argument, result) =>
        `${name}\t:invoke\t:${f}\t${argument}\n${name}\t:ok\t:${f}\t${result}\n`;
      const log = (value: string): string => lines('write', 1, 1) + lines('read', 'nil', value);
      assert.deepEqual([(await check(log('1'))).valid, (await check(log('7'))).valid], [true, false]);
    }
  });

  it('should not pass if no write succeeded', async () => {
    const [failed, read] = [call('write', '1', '1', 'fail'), call('read', 'nil')];
    const judge = (text: string) => check(text, { model: 'register' });
    assert.match((await judge(failed + read)).withheld, /Every write failed \(1\)/);
    assert.match(
      (await judge(failed + read + call('write', '2', '2', 'info'))).withheld,
      /No write is known/,
    );
    assert.equal((await judge(failed + GOOD)).valid, true);
    assert.equal((await judge(failed + call('read', 'nil', '1'))).valid, false);
  });

  it('should name Knossos only if reads of nil are the only violation', async () => {
    const lost = GOOD + call('read', 'nil');
    assert.match(await notesOf(lost), /Knossos/);
    assert.doesNotMatch(await notesOf(lost + call('read', 'nil', '9')), /Knossos/);
  });

  it("should apply Knossos's rule only to Jepsen's entries", async () => {
    const [lost, options] = [GOOD + call('read', 'nil'), { model: 'register', init: '0' }];
    assert.equal((await check(lost, options)).valid, true);
    assert.equal((await check(lost.replaceAll(':process', ':client'), options)).valid, false);
  });

  it('should use the order of a process only for the levels that ask for it, also without invocations', async () => {
    const txn = (process: number, step: string): string =>
      `{:process ${process} :type :ok :f :txn :value [${step}]}\n`;
    const stale = txn(0, '[:append :a 5]') + txn(0, '[:r :a []]') + txn(1, '[:r :a [5]]');
    const levels = {
      serializable: true,
      'read-atomic': true,
      causal: false,
      'strong-session-serializable': false,
    };
    for (const [level, valid] of Object.entries(levels))
      assert.equal((await check(stale, { levels: [level] })).valid, valid, level);
    const { valid, consistency } = await check(stale, {});
    assert.deepEqual([valid, consistency], [false, 'strong-session-serializable']);
    assert.equal((await check(stale.replace(':process 0', ':process 2'), {})).valid, true);
    for (const options of [
      { levels: ['strict-serializable'] },
      { anomalies: ['G-single-realtime'] },
      { assume: { linearizableKeys: true } },
    ])
      await assert.rejects(check(stale, options), /needs real time, but the history does not say when/);
  });

  it('should not rule out a cycle while reads return values of unknown origin', async () => {
    const skew =
      call('txn', '[[:r :x 0] [:w :y 1]]') +
      call('txn', '[[:r :y 0] [:w :x 1]]') +
      call('txn', '[[:r :x 1]]');
    const verdicts = [];
    for (const options of [
      { anomalies: ['G2'] },
      { anomalies: ['G2'], init: '0' },
      { anomalies: ['G1c'], init: '0' },
    ])
      verdicts.push((await check(skew, options)).valid);
    assert.deepEqual(verdicts, ['unknown', false, true]);
  });

  it('should take balances as a list', async () => {
    const bank = (last: string): string =>
      call('read', 'nil', '[5 5]') +
      call('transfer', '{:from 0 :to 1 :amount 2}') +
      call('read', 'nil', last);
    for (const options of [{ checker: 'bank' }, { model: 'bank', init: '[5,5]' }]) {
      assert.equal((await check(bank('[3 7]'), options)).valid, true);
      assert.equal((await check(bank('[3 5]'), options)).valid, false);
    }
    assert.equal((await check(call('read', 'nil', '[]'), { checker: 'bank' })).valid, 'unknown');
  });
});
