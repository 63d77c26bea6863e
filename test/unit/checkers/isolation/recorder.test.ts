/** No successful response is skipped: each one is judged, or the history is refused. */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { UsageError } from '../../../../harness/base/errors.ts';
import { alone, history, type Entry } from '../histories.ts';

const WRITES = { register: ['w', 'x', 1], list: ['append', 'x', 1], predicate: ['insert', 'x', 1] };
const READ = [['r', 'x', null]];

describe('the recorder of transactions', () => {
  for (const [kind, write] of Object.entries(WRITES)) {
    const value = kind === 'list' ? [1] : 1;
    const right = [['r', 'x', value]];
    /** The verdict on a write, a right read, and these entries. */
    const judge = async (...entries: Entry[]) => {
      const all = history(...alone(0, 'txn', [write]), ...alone(1, 'txn', READ, right), ...entries);
      try {
        return (await checkIsolation(all)).valid;
      } catch (error) {
        assert.ok(error instanceof UsageError);
        assert.match(error.message, /^operation \d/);
        return 'refused';
      }
    };

    it(`should pass only the right response to a read: ${kind}`, async () => {
      const responses = [
        [right, true],
        [READ, false],
        [[['r', 'x']], false],
        [[], false],
        [[['r', 'y', null]], false],
        [[...right, ['r', 'x', null]], false],
        [[['scan', 'x', value]], 'refused'],
        [[['rp', ['<', 2], {}]], 'refused'],
        [[['r']], 'refused'],
        [[null], 'refused'],
        [null, 'refused'],
        ['ok', 'refused'],
        [{ x: value }, 'refused'],
      ];
      for (const [response, expected] of responses)
        assert.equal(await judge(...alone(1, 'txn', READ, response)), expected, JSON.stringify(response));
    });

    it(`should refuse a successful response without a request: ${kind}`, async () => {
      assert.equal(await judge([2, 'ok', 'txn', READ]), 'refused');
      assert.equal(await judge([2, 'info', 'txn', READ]), true);
    });

    it(`should count a transaction as crashed if its client goes on without a response: ${kind}`, async () => {
      const entries = (seen) =>
        history([0, 'invoke', 'txn', [write]], ...alone(0, 'txn', READ, [['r', 'x', seen]]));
      assert.equal((await checkIsolation(entries(value))).valid, true);
      assert.equal((await checkIsolation(entries(kind === 'list' ? [2] : 2))).valid, false);
    });
  }
});
