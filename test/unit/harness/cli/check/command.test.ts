/** The options of `splitbrain check`: how they are read, and which combinations are refused. */
import assert from 'node:assert/strict';
import { parseCheckOptions, type CheckArguments } from '../../../../../harness/cli/check/options.ts';

const options = (given: Partial<CheckArguments>): ReturnType<typeof parseCheckOptions> =>
  parseCheckOptions({ consistency: 'linearizable', key: 'field', timeout: '60s', ...given });

const refused = (given: Partial<CheckArguments>, message: RegExp): void =>
  assert.throws(() => options(given), { name: 'UsageError', message });

describe('options of splitbrain check', () => {
  it('should be converted to one unit', () => {
    const asked = options({ timeout: '2m', memory: '0.5GiB', init: '{"x":0}' });
    assert.deepEqual([asked.timeoutMs, asked.memoryBytes, asked.init], [120_000, 2 ** 29, '{"x":0}']);
    const staleness = options({ consistency: 'staleness', maxStaleness: '50ms' });
    assert.ok(staleness.consistency === 'staleness' && staleness.maxStalenessNs === 50e6);
    const strict = options({ consistency: 'staleness' });
    assert.ok(strict.consistency === 'staleness' && strict.maxStalenessNs === 0);
  });

  it('should be refused if they are malformed', () => {
    refused({ timeout: 'soon' }, /--timeout: "soon" is not a duration; expected for example 500ms/);
    refused({ timeout: '0s' }, /--timeout: expected a time longer than 0/);
    refused({ memory: 'much' }, /--memory: "much" is not a size/);
    refused({ consistency: 'staleness', maxStaleness: 'old' }, /--max-staleness: "old" is not a duration/);
    refused({ format: 'papyrus' }, /papyrus/);
    refused(
      { init: '{"x":' },
      /--init: \{"x": is neither JSON nor EDN; expected a value such as 0, unlocked/,
    );
    for (const init of ['unlocked', 'nil', ':a', '#{1 2}', '{:x 1}'])
      assert.equal(options({ init }).init, init);
  });

  it('should be refused if they have no effect on the check', () => {
    refused(
      { maxStaleness: '1s' },
      /--max-staleness has no effect with --consistency linearizable, only with staleness/,
    );
    refused(
      { consistency: 'sessions', algorithm: 'wgl' },
      /--algorithm has no effect with --consistency sessions/,
    );
    refused(
      { consistency: '2-atomic', witness: true },
      /--witness .*, only with linearizable and sequential/,
    );
    refused(
      { consistency: 'staleness', memory: '1GB' },
      /--memory has no effect with --consistency staleness/,
    );
    assert.equal(options({ consistency: 'sequential', memory: '1GB', witness: true }).memoryBytes, 2 ** 30);
    assert.equal(options({ algorithm: 'wgl' }).consistency, 'linearizable');
  });

  it('should belong to a checker for a workload, or to a promise', () => {
    const workload = { consistency: undefined, checker: 'set-full' } as const;
    assert.deepEqual([options(workload).checker, options(workload).maxStalenessNs], ['set-full', undefined]);
    assert.equal(options({ ...workload, maxStaleness: '0' }).maxStalenessNs, 0);
    const bank = options({ consistency: undefined, checker: 'bank', total: '1e3', negativeBalances: true });
    assert.deepEqual([bank.total, bank.negativeBalances], [1000, true]);
    refused(
      { ...workload, group: '2' },
      /--group has no effect with --checker set-full, only with --checker long-/,
    );
    refused({ ...workload, model: 'set' }, /--checker set-full cannot be combined with --model/);
    refused(
      { ...workload, consistency: 'sessions' },
      /cannot be combined with --consistency; remove one of them/,
    );
    refused({ checker: 'long-fork', consistency: undefined, group: 'all' }, /--group: "all" is not a number/);
    refused(
      { total: '5' },
      /--total has no effect with --consistency linearizable, only with --checker bank/,
    );
  });

  it('should be refused if they contradict each other', () => {
    refused({ consistency: 'sessions', model: 'fifo-queue' }, /works with register, .*, not with fifo-queue/);
    assert.equal(options({ consistency: 'sessions', model: 'kv' }).model, 'kv');
    assert.equal(options({ consistency: 'sequential', model: 'fifo-queue' }).model, 'fifo-queue');
    refused(
      { consistency: 'sequential', key: 'none' },
      /--key none has no effect with --consistency sequential/,
    );
    refused({ onlyKey: '7', key: 'none' }, /--only-key: --key none says/);
    assert.equal(options({ onlyKey: '7', key: 'tuple' }).onlyKey, '7');
  });
});
