/** A run of Maelstrom is checked by the rule of its workload. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkFile } from '../../../../../harness/tasks/check/check-file.ts';
import { formatDetails, formatBrief } from '../../../../../harness/cli/check/output.ts';

const PAUSE = 'pause';
const call = (process, f, request, response = request, type = 'ok') => [
  `:process ${process} :type :invoke :f :${f} :value ${request}`,
  `:process ${process} :type :${type} :f :${f} :value ${response}`,
];
const read = (process, response, type?) => call(process, 'read', 'nil', response, type);
const log = (name, more = '') => `Running test:\n{:db #object[maelstrom.db]\n :name "${name}"\n ${more}}\n`;

const counter = (last, type?) => [call(0, 'add', 3), read(1, 0), PAUSE, read(1, last, type), read(0, 3)];
const set = (f) => (last) => [call(0, f, 1), read(1, '[]'), PAUSE, read(1, last), read(0, '[1]')];
const sends = [0, 1, 2].map((at) => call(0, 'send', `[[:send "a" ${at}]]`, `[[:send "a" [${at} ${at}]]]`));
const kafka = (pairs) => [
  ...sends,
  call(1, 'poll', '[[:poll]]', `[[:poll {"a" ${pairs}}]]`),
  PAUSE,
  call(1, 'poll', '[[:poll]]'),
];
const txn = (f) => (last) => [
  call(0, 'txn', `[[:${f} 1 1]]`),
  call(1, 'txn', '[[:r 1 nil]]', `[[:r 1 ${last}]]`),
];
const linKv = (last) => [call(0, 'write', '[0 1]'), call(1, 'read', '[0 nil]', last)];

/** For each workload: its history, a right response and a wrong one. */
const WORKLOADS = {
  'g-counter': [counter, 3, 0],
  'pn-counter': [counter, 3, 4],
  broadcast: [set('broadcast'), '[1 1]', 'nil'],
  'g-set': [set('add'), '[1]', '[1 2]'],
  kafka: [kafka, '[[0 0] [1 1] [2 2]]', '[[0 0] [2 2]]'],
  echo: [(text) => [call(0, 'echo', '"a"', `{:echo "${text}"}`)], 'a', 'b'],
  'unique-ids': [(id) => [call(0, 'generate', 'nil', 1), call(1, 'generate', 'nil', id)], 2, 1],
  'lin-kv': [linKv, '[0 1]', '[0 2]'],
  'txn-list-append': [txn('append'), '[1]', '[]'],
  'txn-rw-register': [txn('w'), 1, 'nil'],
};

describe('a run of Maelstrom', () => {
  let store = '';
  let runs = 0;
  before(() => (store = mkdtempSync(join(tmpdir(), 'splitbrain-maelstrom-'))));
  after(() => rmSync(store, { recursive: true }));

  function save(folder, calls, logText?) {
    const directory = join(store, folder, String(runs++));
    mkdirSync(directory, { recursive: true });
    let time = 0;
    const lines = calls.flat().map((entry) => {
      time += entry === PAUSE ? 1e10 : 1e6;
      return entry === PAUSE ? '' : `{:time ${time} ${entry}}\n`;
    });
    writeFileSync(join(directory, 'history.edn'), lines.join(''));
    if (logText !== undefined) writeFileSync(join(directory, 'jepsen.log'), logText);
    return directory;
  }
  const check = async (...run) => (await checkFile(save(...run))).valid;

  for (const [name, [calls, right, wrong]] of Object.entries(WORKLOADS)) {
    it(`should be checked by the rule of ${name}, which its folder or its log names`, async () => {
      const checked = await checkFile(save(name, calls(right)));
      assert.equal(checked.valid, true);
      assert.ok(formatDetails(checked).includes(`Maelstrom's workload ${name}: --`));
      assert.ok(formatBrief(checked).includes(`Maelstrom's ${name}`));
      assert.equal(await check('moved', calls(wrong), log(name)), false);
    });
  }

  it("should be recognised behind a link, and not in a test of Jepsen's with the same name", async () => {
    symlinkSync(save('g-counter', counter(3)), join(store, 'latest'));
    assert.equal((await checkFile(join(store, 'latest'))).workload, 'g-counter');
    assert.equal((await checkFile(save('echo', linKv('[0 1]'), '{:name "echo"}'))).workload, undefined);
  });

  it('should be checked by the rule that the user names', async () => {
    const directory = save('g-counter', counter(3));
    assert.equal((await checkFile(directory, { checker: 'counter' })).valid, false);
    assert.equal((await checkFile(join(directory, 'history.edn'), { checker: 'g-counter' })).valid, true);
  });

  it('should take the isolation level and the availability from the log', async () => {
    const calls = [...txn('w')('nil'), call(2, 'txn', '[[:w 2 1]]', undefined, 'fail')];
    const checkWith = (share) =>
      check(
        'moved',
        calls,
        log('txn-rw-register', `:consistency-models (:read-committed)\n :availability ${share}`),
      );
    assert.deepEqual(
      [await checkWith('nil'), await checkWith(0.5), await checkWith(':total')],
      [true, true, false],
    );
  });

  it('should not pass without evidence', async () => {
    for (const [name, calls] of [
      ['g-counter', counter(3).filter((entry) => entry !== PAUSE)],
      ['g-counter', counter('nil', 'fail')],
      ['g-counter', [call(0, 'add', 3, 3, 'info'), PAUSE, read(1, 0)]],
      ['kafka', kafka('[[0 0] [1 1]]')],
      ['kafka', kafka('[[0 0] [1 1]]').slice(0, -1)],
      ['lin-kv', [...linKv('[0 1]'), call(0, 'cas', '[0 [1 2]]', undefined, 'fail')]],
    ])
      assert.equal(await check(name, calls), 'unknown', calls.join());
  });
});
