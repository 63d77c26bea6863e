/** What a file says, in the ways that programs say it: flags, results, batches, names of locks, and other lines. */
import assert from 'node:assert/strict';
import { parseCheckOptions } from '../../../../../../harness/cli/check/options.ts';
import { checkText, verdict } from '../check-text.ts';
import { call, read, toEntries } from '../subjects.ts';

const KV = { model: 'kv' };
const MUTEX = { model: 'mutex' };
const REGISTER = { model: 'register' };
const QUEUE = { model: 'fifo-queue' };
const TOTAL = { checker: 'total-queue' };

const lines = (entries): string => entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');
const events = (...calls): string => lines(toEntries(calls));
/** Rows of one client, one after the other. */
const table = (header: string, ...rows: string[]): string =>
  `client,start,end,${header}\n${rows.map((row, at) => `1,${2 * at + 1},${2 * at + 2},${row}\n`).join('')}`;
const crashed = (f, value) => lines(['invoke', 'info'].map((type) => ({ process: 9, type, f, value })));
const reason = async (text: string, options): Promise<string> => (await checkText(text, options)).withheld;

const SPELLINGS = [
  ['t', 'f'],
  ['TRUE', 'FALSE'],
  ['Yes', 'No'],
  ['1', '0'],
  ['"""true"""', '"""false"""'],
];

describe('a flag', () => {
  it('should be read as databases and spreadsheets export it', async () => {
    for (const [yes, no] of SPELLINGS) {
      for (const [flag, is] of [
        [yes, true],
        [no, false],
      ]) {
        const cas = table('op,value,old,new,swapped', 'put,1,,,', `cas,,1,5,${flag}`, 'get,5,,,');
        assert.equal(await verdict(cas, KV), is, `matched ${flag}`);
        assert.equal(
          await verdict(table('op,value,found', 'put,1,', `get,1,${flag}`), KV),
          is,
          `found ${flag}`,
        );
        for (const name of ['timeout', 'error']) {
          const stale = table(`op,value,${name}`, `put,1,${no}`, `put,2,${flag}`, `get,1,${no}`);
          assert.equal(await verdict(stale, KV), is, `${name} ${flag}`);
        }
        const set = table('op,value,result', 'add,7,', `contains,7,${flag}`);
        assert.equal(await verdict(set, { model: 'set' }), is, `contains ${flag}`);
        const queue = table('op,value,ok', `enqueue,1,${flag}`, `dequeue,1,${yes}`);
        assert.equal(await verdict(queue, { ...QUEUE, fields: { matched: 'ok' } }), is, `enqueue ${flag}`);
        const locks = table('op,got', `acquire,${yes}`, `acquire,${flag}`);
        assert.equal(await verdict(locks, { ...MUTEX, fields: { matched: 'got' } }), !is, `lock ${flag}`);
      }
      assert.equal(await verdict(table('op,value,ok', `put,1,${yes}`, `get,2,${yes}`), KV), false);
    }
  });

  it('should be missing if it is NULL', async () => {
    for (const none of ['\\N', 'NULL', 'NA'])
      assert.equal(await verdict(table('op,value,error', `put,1,${none}`, `get,2,${none}`), KV), false);
    assert.equal(await verdict(table('op,value', 'get,\\N', 'put,1'), KV), true);
  });

  it('should be refused if it is any other text', async () => {
    for (const name of ['swapped', 'timeout', 'found']) {
      const text = table(`op,value,old,new,${name}`, 'cas,,,1,nein', 'get,1,,,nein');
      await assert.rejects(verdict(text, KV), new RegExp(`h:\\d: field "${name}": expected a flag.*"nein"`));
    }
  });

  it('should not be ignored in an unknown field of updates', async () => {
    const locks = (second: string): string => table('op,granted', 'acquire,true', `release,${second}`);
    await assert.rejects(verdict(locks('false'), MUTEX), /h:3: "granted" may say .*--field matched=granted/);
    assert.equal(await verdict(locks('true'), MUTEX), true);
  });

  it('should be read in the result of an update, unless that may be a value', async () => {
    const locks = (result: string): string => table('op,result', 'acquire,t', `acquire,${result}`);
    assert.equal(await verdict(locks('f'), MUTEX), true);
    assert.equal(await verdict(locks('t'), MUTEX), false);
    await assert.rejects(verdict(locks('0'), MUTEX), /returned 0; add --field matched=result/);
    const put = (value: string): string => table('op,value,result', `put,${value},f`, `get,,${value}`);
    await assert.rejects(verdict(put('g'), KV), /may be what the call returned/);
    assert.equal(await verdict(put('f'), KV), true);
  });
});

describe('false', () => {
  it('should stay a result where it can be one', async () => {
    assert.equal(await verdict(events(call('write', true), call('write', false), read(false))), true);
    assert.equal(await verdict(events(call('write', true), read(false))), false);
    assert.equal(await verdict(events(call('put', 1), call('cas', [1, 2], false)), KV), false);
    assert.equal(await verdict(events(call('put', 1), call('cas', [1, 2], 'false')), KV), false);
    assert.equal(await verdict(events(call('add', 1), call('contains', 1, false)), { model: 'set' }), false);
    const take = (result) => call('dequeue', null, result);
    assert.equal(await verdict(events(call('enqueue', false), take(false), take(null)), QUEUE), true);
    assert.equal(await verdict(events(take(false), call('enqueue', 1), take(1)), QUEUE), true);
  });

  it('should be named after a violation, with the option that ignores it', async () => {
    const text = events(call('write', 1, true), call('write', 2, false), read(2));
    assert.match((await checkText(text)).notes.join(), /returned false.*--ignore-results write/);
    assert.equal(await verdict(text, { ...REGISTER, ignoreResults: ['write'] }), true);
    assert.throws(() => parseCheckOptions({ timeout: '1s', ignoreResults: ['read'] }), /expected updates/);
  });
});

describe('a value that only the completion has', () => {
  const chosen = (last) => events(call('write', null, 3), call('write', null, 4), read(last));

  it('should be the value', async () => {
    assert.deepEqual([await verdict(chosen(4)), await verdict(chosen(3))], [true, false]);
    const added = (elements) => events(call('add', null, 3), read(elements));
    assert.equal(await verdict(added([3]), { checker: 'set' }), true);
    assert.equal(await verdict(added([]), { checker: 'set' }), false);
    assert.equal(await verdict(events(call('write', [null, 3], [1, 3]), read([1, 3]))), true);
    assert.equal(await verdict(events(call('write', 1), call('write', null, 'OK'), read(null))), true);
  });

  it('should be unknown for a write that crashed', async () => {
    assert.equal(await verdict(crashed('write', null) + chosen(4)), true);
    for (const last of [5, null])
      assert.match(
        await reason(crashed('write', null) + chosen(last), REGISTER),
        /write at operation 0 may explain/,
      );
  });

  it('should not fail a register with versions', async () => {
    const text = events(
      call('write', [null, 3], [1, 3]),
      call('cas', [null, [3, 4]], [2, [3, 4]]),
      read([2, 4]),
    );
    assert.match(await reason(text, { model: 'cas-register' }), /--field value=value\.1\./);
    assert.equal(await verdict(text, { model: 'cas-register', fields: { value: 'value.1' } }), true);
  });
});

describe('a batch', () => {
  const queue = (added, taken): string =>
    events(...added.map((one) => call('enqueue', one)), ...taken.map((one) => call('dequeue', null, one)));

  it('should be its elements', async () => {
    for (const [added, taken, valid] of [
      [[1, 2], [[1, 2], []], true],
      [[1, 2], [[1], []], false],
      [[1, 2], [[1, 2], [2]], false],
      [[[1, 2]], [1, 2], true],
      [[[1, 2]], [1, null], false],
      [[[1, 2]], [[[1, 2]]], true],
      [[[1, 2]], [[1, 2]], true],
      [[[1, 2]], [[1, 3]], false],
      [[[1, 2]], [[1], [2]], 'unknown'],
    ])
      assert.equal(await verdict(queue(added, taken), TOTAL), valid, JSON.stringify([added, taken]));
    assert.equal(await verdict(crashed('dequeue', null) + queue([1, 2, 3], [[1], []]), TOTAL), 'unknown');
  });

  it('should not fail a check that cannot read it', async () => {
    assert.match(await reason(queue([1, 2], [[1, 2]]), QUEUE), /batch.*--checker total-queue/);
    assert.equal(await verdict(queue([1, 2], [[7]]), QUEUE), false);
    assert.match(await reason(events(call('add', [1, 2]), read([1, 2])), { checker: 'set' }), /batch/);
    const found = (value) =>
      events(call('txn', [['w', 's', 7]]), call('txn', [['r', 's', null]], [['r', 's', value]]));
    assert.match(await reason(found({ $set: [7] }), {}), /seems to be a set/);
    assert.equal(await verdict(found({ $set: [8] }), {}), false);
  });

  it('should have no order if a drain returns a set', async () => {
    const drained = (result) => queue([1, 2], []) + events(call('drain', null, result));
    assert.equal(await verdict(drained({ $set: [2, 1] }), QUEUE), true);
    assert.equal(await verdict(drained({ $set: [2] }), QUEUE), false);
    assert.equal(await verdict(drained([2, 1]), QUEUE), false);
  });
});

describe('keys', () => {
  it('should be unknown where it matters whether values name locks', async () => {
    const locks = (...steps: string[]): string => events(...steps.map((step) => call(...step.split(' '))));
    for (const [text, asOne] of [
      [locks('acquire a', 'acquire b', 'release a'), false],
      [locks('acquire a', 'acquire b'), false],
      [locks('acquire b', 'release b', 'acquire a', 'release b', 'acquire a'), true],
    ]) {
      assert.match(await reason(text, MUTEX), /--key value .*--key field/);
      assert.equal(await verdict(text, { ...MUTEX, key: 'field' }), asOne);
      assert.equal(await verdict(text, { ...MUTEX, key: 'value' }), !asOne);
    }
    assert.equal(await verdict(locks('acquire a', 'release a', 'acquire b'), MUTEX), true);
    assert.equal(await verdict(locks('acquire a', 'acquire b', 'acquire a'), MUTEX), false);
    assert.equal(await verdict(locks('acquire id1', 'release id2', 'acquire id3'), MUTEX), true);
  });

  it('should be found before the steps of transactions', async () => {
    const groups = (found) =>
      events(
        call('txn', [4, [['w', 0, 1]]]),
        call('txn', [5, [['w', 0, 2]]]),
        call('txn', [4, [['r', 0, null]]], [4, [['r', 0, found]]]),
      );
    assert.equal(await verdict(groups(1), { model: 'multi-register' }), true);
    assert.equal(await verdict(groups(2), { model: 'multi-register' }), false);
  });

  it('should let an eventual counter count down', async () => {
    const text = (sum) => events(call('increment', 8), call('decrement', 3), call('final-read', 'n1', sum));
    assert.equal(await verdict(text(5), { checker: 'pn-counter' }), true);
    assert.equal(await verdict(text(11), { checker: 'pn-counter' }), false);
  });
});

describe('lines that are no operations', () => {
  const around = (line: string, last: number): string =>
    line + events(call('write', 1)) + line + events(call('write', 2), read(last));

  it('should be skipped if they are remarks, or if the user names them', async () => {
    for (const [line, skipLines] of [
      ['{"type":"info","stage":"repair"}\n'],
      ['{"level":"warn","msg":"slow"}\n', /"msg"/],
      ['# seed=4 {x}\n', /^#/],
    ]) {
      assert.equal(await verdict(around(line, 2), { ...REGISTER, skipLines }), true, line);
      assert.equal(await verdict(around(line, 1), { ...REGISTER, skipLines }), false, line);
    }
    await assert.rejects(verdict(around('{"level":"warn"}\n', 2)), /--skip-lines/);
    assert.throws(() => parseCheckOptions({ timeout: '1s', skipLines: '(' }), /not a regular expression/);
  });

  it('should not include the completions of a file without processes', async () => {
    const text =
      crashed('write', 2).replace(/,"f":"write","value":2}\n$/, '}\n') + events(call('write', 1), read(2));
    assert.equal(await verdict(text.replaceAll(/"process":\d,/g, '')), true);
  });
});

describe("Porcupine's events", () => {
  const fields = { type: 'Kind', process: 'Id', f: 'Value.Op', value: 'Value.Value' };
  const text = (found: number): string =>
    lines(
      [
        [{ Op: 'put', Key: 'x', Value: 1 }, 0],
        [{ Op: 'put', Key: 'y', Value: 2 }, 0],
        [{ Op: 'get', Key: 'x', Value: 0 }, found],
      ].flatMap(([input, output], Id) => [
        { ClientId: Id % 2, Kind: false, Value: input, Id },
        { ClientId: Id % 2, Kind: true, Value: { Value: output }, Id },
      ]),
    );

  it('should be mapped with the option that the error names, and keep their keys', async () => {
    await assert.rejects(verdict(text(1), KV), /--field type=Kind,process=Id/);
    assert.equal(await verdict(text(1), { ...KV, fields }), true);
    assert.equal(await verdict(text(2), { ...KV, fields }), false);
  });
});

describe('a file', () => {
  it('should not pass if it may hold several histories', async () => {
    const one = lines(toEntries([call('write', 1), read(1)]).map((entry, index) => ({ ...entry, index })));
    assert.equal(await verdict(one), true);
    assert.match(await reason(one + one, REGISTER), /several histories: index 0 is repeated on line 5/);
    assert.equal(await verdict(one + one, { ...REGISTER, fields: { index: '' } }), true);
  });

  it('should not pass a limit of staleness if the unit of its times is in doubt', async () => {
    const options = { consistency: 'staleness', maxStalenessNs: 1e6 };
    const text = table('op,value', 'write,1', 'write,2', 'read,1');
    assert.match(await reason(text, options), /read as nanoseconds/);
    assert.equal(await verdict(text.replace('start,end', 'start_ns,end_ns'), options), true);
    assert.equal(await verdict(text.replace('start,end', 'start_s,end_s'), options), false);
  });

  it('should be told which limit it exceeds', async () => {
    const long = events(call('add', 7), read(7)).replaceAll('7', '1'.repeat(1001));
    for (const options of [{ checker: 'counter' }, { model: 'counter' }])
      await assert.rejects(verdict(long, options), /more than 1,000 digits/);
    const late = 'client,op,value,start,end\n1,write,1,2026-01-01T00:00:00Z,2026-04-17T00:00:00Z\n';
    await assert.rejects(verdict(late), /more than 104 days/);
  });
});
