/** Two rules hold for every model and checker: a call that returned false had no effect, and keys are kept apart. */
import assert from 'node:assert/strict';
import { linearizable } from '../../../../../checkers/linearizable/index.ts';
import { models } from '../../../../../checkers/models/index.ts';
import { checkSequential } from '../../../../../checkers/weaker/sequential.ts';
import { totalQueue } from '../../../../../checkers/workloads/total-queue.ts';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { checkers } from '../../../../../harness/tasks/check/properties.ts';
import { alone, history } from '../../../checkers/histories.ts';
import { checkText } from './check-text.ts';
import { call, SUBJECTS, toEntries } from './subjects.ts';

const lock = (suffix = '') => ['acquire', 'release', 'acquire'].map((f) => call(f + suffix, null));

const ALL = [
  ...SUBJECTS,
  [{ model: 'mutex' }, lock()],
  [{ model: 'semaphore' }, lock()],
  [{ model: 'read-write-lock' }, lock('-write')],
  [{ checker: 'unique-ids' }, [call('generate', null, 1), call('generate', null, 2)]],
];

/** The verdict, or `refused` if the check does not take the history. */
async function judge(entries, options) {
  try {
    return (await checkText(entries.map((entry) => JSON.stringify(entry)).join('\n'), options)).valid;
  } catch (error) {
    if (error instanceof UsageError) return 'refused';
    throw error;
  }
}

describe('every model and checker', () => {
  it('should have a subject', () => {
    const tried = ALL.map(([{ model, checker }]) => checker ?? `model ${model}`);
    const all = [...Object.keys(models).map((model) => `model ${model}`), ...checkers];
    assert.deepEqual(
      all.filter((name) => !tried.includes(name)),
      [],
    );
  });

  for (const [options, calls] of ALL) {
    const name = `${JSON.stringify(options)}, ${calls.at(-1).f}`;
    // The update that the later operations depend on. A register's first write is overwritten.
    const [first, ...rest] = calls.slice(calls[1].f === 'write' ? 1 : 0);

    // An echo changes nothing, so false is a wrong echo.
    if (options.checker !== 'echo') {
      it(`should take a call that returned false for one that failed: ${name}`, async () => {
        const refused = toEntries([{ ...first, result: false }]);
        assert.equal(await judge([...refused, ...refused, ...toEntries(calls)], options), true);
        assert.notEqual(await judge([...refused, ...toEntries(rest)], options), true);
      });
    }

    // The keys of these are inside their operations.
    if (options.checker === 'kafka' || options.model === 'etcd') continue;
    it(`should keep keys apart: ${name}`, async () => {
      const on = (key, some) => toEntries(some.map((each) => ({ ...each, more: { key } })));
      const mixed = calls.flatMap((each) => [...on('a', [each]), ...on('b', [each])]);
      assert.equal(await judge(mixed, options), true);
      // These do not need the update to explain the other operations.
      if (['echo', 'subkeys', 'unique-ids', 'bank', 'long-fork'].includes(options.checker)) return;
      assert.notEqual(await judge([...on('a', [first]), ...on('b', rest)], options), true);
    });
  }
});

describe('the checkers of a run', () => {
  const context = { logs: {}, timeoutMs: 10_000 };
  const locks = (result) => history(...alone(0, 'acquire', null, true), ...alone(1, 'acquire', null, result));

  it('should know that a call which returned false had no effect', async () => {
    for (const result of [false, true]) {
      const checker = linearizable('mutex');
      assert.equal((await checker.check(locks(result), context)).valid, !result);
      assert.equal(checkSequential(locks(result), { model: models.mutex }).valid, !result);
      const [byEntry, byBatch] = [await checker.online(), await checker.online()];
      assert.equal(
        locks(result).some((entry) => byEntry.add(entry) !== undefined),
        result,
      );
      assert.equal(byBatch.addBatch(locks(result)) !== undefined, result);
      const queue = history(...alone(0, 'enqueue', 1, result), ...alone(0, 'drain', null, [1]));
      assert.equal((await totalQueue.check(queue, context)).valid, result);
    }
  });

  it("should leave the meaning of false to a user's model", async () => {
    assert.equal((await linearizable({ ...models.mutex }).check(locks(false), context)).valid, false);
  });
});
