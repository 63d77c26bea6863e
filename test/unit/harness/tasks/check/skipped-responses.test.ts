/**
 * A pass never rests on a skipped response that could have shown a violation. Every model, property and checker of
 * `splitbrain check` has a valid history in subjects.ts. Its marked response is damaged in several ways, and must then
 * not pass.
 */
import assert from 'node:assert/strict';
import { models } from '../../../../../checkers/models/index.ts';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { checkers } from '../../../../../harness/tasks/check/properties.ts';
import { checkText } from './check-text.ts';
import { BANK, call, COUNTER, read, REGISTER, set, SUBJECTS, toEntries, transactions } from './subjects.ts';

/** Any value is a good id, so `unique-ids` has a test of its own. The responses of these locks have no result. */
const WITHOUT_SUBJECT = ['unique-ids', 'mutex', 'semaphore', 'read-write-lock'];

const DAMAGES = { nil: null, 'no value': undefined, 'a map': { strange: 'x' }, 'a string': 'strange' };

/** Our format as the recorder writes it, as the guide does, and as one list. */
const FORMS = {
  recorded: (entries) =>
    entries.map((entry, index) => JSON.stringify({ index, time: index, ...entry })).join('\n'),
  plain: (entries) => entries.map((entry) => JSON.stringify(entry)).join('\n'),
  list: (entries) => JSON.stringify(entries),
};

const damage = (calls, result) => calls.map((each) => (each.isMarked ? { ...each, result } : each));
const check = (calls, options) => checkText(FORMS.plain(toEntries(calls)), options);
const judge = async (calls, options) => (await check(calls, options)).valid;

/** The verdict, or the message of a refusal. */
async function tryCheck(text, options) {
  try {
    return (await checkText(text, options)).valid;
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
}

describe('a damaged response', () => {
  it('should be tried with every model and every checker', () => {
    const tried = [
      ...SUBJECTS.map(([{ model, checker }]) => checker ?? `model ${model}`),
      ...WITHOUT_SUBJECT,
    ];
    const isTried = (name) => tried.includes(name) || WITHOUT_SUBJECT.includes(name.replace('model ', ''));
    const all = [...Object.keys(models).map((model) => `model ${model}`), ...checkers];
    assert.deepEqual(
      all.filter((name) => !isTried(name)),
      [],
    );
  });

  for (const [options, calls, init] of SUBJECTS) {
    const { f } = calls.find(({ isMarked }) => isMarked);
    it(`to ${f} should not pass with ${JSON.stringify(options)}`, async () => {
      for (const given of init === undefined ? [options] : [options, { ...options, init }]) {
        for (const [form, write] of Object.entries(FORMS)) {
          const where = `${form}, --init ${given.init}`;
          assert.equal(await tryCheck(write(toEntries(calls)), given), true, where);
          for (const [name, result] of Object.entries(DAMAGES)) {
            const valid = await tryCheck(write(toEntries(damage(calls, result))), given);
            assert.notEqual(valid, true, `${name}, ${where}`);
          }
        }
      }
    });
  }
});

describe('a read of nil', () => {
  const ZERO = { model: 'register', init: '0' };

  for (const [options, calls] of [
    [ZERO, REGISTER],
    [{ ...ZERO, consistency: 'sessions' }, REGISTER],
    [{ checker: 'counter' }, COUNTER],
    [{ checker: 'bank' }, BANK],
    [{ checker: 'set' }, set('add')],
    SUBJECTS.find(([{ checker }]) => checker === 'g-counter'),
  ]) {
    it(`should be unknown with ${JSON.stringify(options)} until --nil-reads settles it`, async () => {
      const lost = damage(calls, null);
      const { valid, withheld, summary } = await check(lost, options);
      assert.equal(valid, 'unknown');
      assert.match(withheld ?? summary, /--nil-reads absent .*--nil-reads unknown/);
      assert.equal(await judge(lost, { ...options, nilReads: 'absent' }), false);
      assert.equal(await judge(lost, { ...options, nilReads: 'unknown' }), true);
    });
  }

  it('should pass before the object is created', async () => {
    assert.equal(await judge([read(null), ...REGISTER], ZERO), true);
    assert.equal(await judge([read(0), read(null), ...REGISTER], ZERO), 'unknown');
    assert.equal(await judge([read(null), ...COUNTER], { checker: 'counter' }), true);
    assert.equal(await judge([read(null), ...COUNTER], { model: 'counter' }), true);
  });

  it('should be in doubt only on its own key', async () => {
    const onKey = (key, calls) => calls.map((each) => ({ ...each, more: { key } }));
    assert.equal(await judge([...onKey('a', REGISTER), ...onKey('b', [read(null)])], ZERO), true);
    const lost = [...onKey('a', REGISTER), ...onKey('b', damage(REGISTER, null))];
    assert.equal(await judge(lost, { ...ZERO, onlyKey: 'a' }), true);
    assert.equal(await judge(lost, { ...ZERO, onlyKey: 'b' }), 'unknown');
    const counters = (sum) => [...onKey('a', damage(COUNTER, sum)), ...onKey('b', damage(COUNTER, null))];
    assert.equal(await judge(counters(3), { checker: 'counter' }), 'unknown');
    assert.equal(await judge(counters(4), { checker: 'counter' }), false);
  });

  it('should not hide another violation, or end its session', async () => {
    for (const consistency of ['linearizable', 'sequential', 'sessions']) {
      const options = { ...ZERO, consistency };
      assert.equal(await judge([call('write', 1), read(null), read(0)], options), false, consistency);
      assert.equal(await judge([call('write', 1), read(null), read(1)], options), 'unknown', consistency);
    }
  });

  it('should not pass as an id', async () => {
    const ids = (...results) => results.map((result) => call('generate', null, result));
    assert.equal(await judge(ids(1, 2), { checker: 'unique-ids' }), true);
    assert.equal(await judge(ids(1, null, 2), { checker: 'unique-ids' }), 'unknown');
    assert.equal(await judge(ids(1, null, 2), { checker: 'unique-ids', nilReads: 'unknown' }), true);
    assert.equal(await judge(ids(1, null, 1), { checker: 'unique-ids' }), false);
  });
});

describe('a response', () => {
  it('should be checked if only the response has the key', async () => {
    const history = (f, first, last) => {
      const calls = [call(f, 1), read(first), read(last)].map((each) => ({ ...each, more: { key: 'a' } }));
      return FORMS.plain(toEntries(calls).with(4, { process: 0, type: 'invoke', f: 'read', value: null }));
    };
    for (const [options, f, right, wrong] of [
      [{ model: 'register', onlyKey: 'a' }, 'write', 1, 2],
      [{ checker: 'set' }, 'add', [1], []],
    ]) {
      assert.equal(await tryCheck(history(f, right, right), options), true);
      assert.equal(await tryCheck(history(f, right, wrong), options), false);
    }
  });

  it("should keep Jepsen's meaning of nil in Jepsen's files, unless it is the last read", async () => {
    const judgeEdn = (...results) => {
      const entries = toEntries([call('add', 3), ...results.map(read)]);
      const lines = entries.map(
        ({ type, f, value }) => `{:process 0 :type :${type} :f :${f} :value ${value ?? 'nil'}}`,
      );
      return tryCheck(lines.join('\n'), { checker: 'counter' });
    };
    assert.equal(await judgeEdn(null, 3), true);
    assert.equal(await judgeEdn(null, 2), false);
    assert.equal(await judgeEdn(3, null), 'unknown');
  });

  it('should count for a long fork if its transaction also writes', async () => {
    const txn = (x, y, ...writes) =>
      call('txn', [['r', 'x', null], ['r', 'y', null], ...writes], [['r', 'x', x], ['r', 'y', y], ...writes]);
    const before = [call('txn', [['w', 'x', 1]]), call('txn', [['w', 'y', 1]]), txn(1, null)];
    assert.equal(await judge([...before, txn(1, 1, ['w', 'z', 1])], { checker: 'long-fork' }), true);
    assert.equal(await judge([...before, txn(null, 1, ['w', 'z', 1])], { checker: 'long-fork' }), false);
  });

  it('should not be skipped by durability because its request has no steps', async () => {
    const calls = transactions('append', [1]);
    const lost = [...calls, read([['r', 'x', []]])];
    assert.equal(await judge([...calls, call('ping', null, 'pong')], { checker: 'durability' }), true);
    assert.equal(await judge(lost, { checker: 'durability' }), 'unknown');
    assert.equal(await judge(lost, { checker: 'durability', rename: new Map([['read', 'txn']]) }), false);
  });

  it('should keep the session guarantees from passing if a cas missed without an explanation', async () => {
    const missing = (expected) => [call('write', 1), read(1), call('cas', [expected, 2], false)];
    assert.equal(await judge(missing(0), { consistency: 'sessions' }), true);
    assert.equal(await judge(missing(1), { consistency: 'sessions' }), 'unknown');
    assert.equal(await judge([...missing(1), read(null)], { consistency: 'sessions' }), false);
  });

  it('should keep a history from passing if it has a result that no check reads', async () => {
    const sums = (last) => [call('add', 1), call('add', 1, 2), call('add', 1, last), read(3)];
    for (const options of [{ model: 'counter' }, { checker: 'counter' }]) {
      const { valid, withheld } = await check(sums(2), options);
      assert.equal(valid, 'unknown');
      assert.match(withheld, /--model add-and-get.*--ignore-results add/);
      assert.equal(await judge(sums(2), { ...options, ignoreResults: ['add'] }), true);
    }
    assert.equal(await judge(sums(2), { model: 'add-and-get' }), false);
    assert.equal(await judge(sums(3), { model: 'add-and-get' }), true);
    assert.equal(
      await judge([call('increment', null, 1), call('increment', null, 2), read(2)], { checker: 'counter' }),
      'unknown',
    );
    const rows = (count) => [call('write', 5, 1), call('write', 6, count), read(6)];
    assert.equal(await judge(rows(1), { model: 'register' }), true);
    assert.equal(await judge(rows(0), { model: 'register' }), 'unknown');
  });

  it('should be unknown if it only wraps the written value, and fail if that value is wrong too', async () => {
    for (const [wrap, output] of [
      [(value, version) => ({ version, value }), 'value.value'],
      [(value, version) => [`v${version}`, value], 'value.1'],
    ]) {
      const versioned = (last) => [call('write', 1), read(wrap(1, 1)), call('write', 2), read(wrap(last, 2))];
      const { valid, withheld } = await check(versioned(2), { model: 'register' });
      assert.deepEqual([valid, /--field output=(\S+)/.exec(withheld)[1]], ['unknown', output]);
      assert.equal(await judge(versioned(2), { model: 'register', fields: { output } }), true);
      assert.equal(await judge(versioned(1), { model: 'register', fields: { output } }), false);
    }
    const stale = [call('write', 'a'), call('write', 'b'), read({ value: 'a' })];
    const { valid, notes } = await check(stale, { model: 'register' });
    assert.equal(valid, false);
    assert.match(notes.join(), /has another shape than the read of it/);
  });
});
