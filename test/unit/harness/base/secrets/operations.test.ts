import assert from 'node:assert/strict';
import { restoreSecrets } from '../../../../../harness/base/secrets/operations.ts';
import { learnVariables } from '../../../../../harness/base/secrets/variables.ts';
import { compareHistories } from '../../../../../harness/repro/run/compare-histories.ts';
import { recordTo } from '../../../../../harness/history/recorder.ts';

/** Records each call, given as its argument and its result. Returns the entries in memory and those in the file. */
function record(calls, isSimulated = false) {
  let text = '';
  const write = (bytes) => ((text += bytes.toString()), bytes.length);
  const recorder = recordTo('history', { write, close: () => undefined }, isSimulated);
  for (const [argument, result, more] of calls) {
    recorder.record({ time: 0, process: 0, type: 'invoke', f: 'call', value: argument, ...more });
    recorder.record({ time: 0, process: 0, type: 'ok', f: 'call', value: result, ...more });
  }
  const stored = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).value);
  return { history: recorder.operations, text, stored };
}

describe('the secrets of operations', () => {
  it('should be hidden in the file, kept in memory, and restored from their variable', () => {
    learnVariables({ OPERATION_KEY: 'o5Pw8Er2Ty' });
    const { history, stored } = record([['use o5Pw8Er2Ty', null]]);
    assert.deepEqual([history[0].value, stored[0]], ['use o5Pw8Er2Ty', 'use hidden(OPERATION_KEY)']);
    assert.equal(restoreSecrets(stored[0]), 'use o5Pw8Er2Ty');
    assert.throws(
      () => restoreSecrets('hidden(UNSET_KEY)'),
      /set UNSET_KEY to the value of "hidden\(UNSET_KEY\)"/,
    );
  });

  it('should stay in the file if the workload makes them up', () => {
    const tokens = Array.from({ length: 10 }, (_, at) => ({ token: `made-up-${at}` }));
    assert.deepEqual(record(tokens.map((value) => [value, value])).stored.at(-1), tokens.at(-1));
  });

  for (const [system, token, isKept] of [
    ['real', 'r4Ea7Lk9', false],
    ['simulated', 's4Im7Lk9', true],
  ])
    it(`should be ${isKept ? 'kept' : 'hidden'} in an invocation if a ${system} system has issued them`, () => {
      const { stored } = record(
        [
          [null, { token }],
          [{ token }, null],
        ],
        system === 'simulated',
      );
      assert.equal(stored[2].token === token, isKept);
    });

  it("should not include the operation's key, even where a query has it", () => {
    const key = '9f86d081884c7d65';
    const { stored } = record([[null, `GET /?key=${key} and /?key=2c26b46b68ffc68f`, { key }]]);
    assert.match(stored[1], /key=9f86d081884c7d65 and \/\?key=hidden\(/);
  });
});

describe('a replay of a history with secrets', () => {
  it('should be the same whatever was hidden, and differ in any other value', () => {
    const { history, text } = record([[null, { token: 'h6Gf3Ds9', seat: 1 }]]);
    assert.doesNotMatch(text, /h6Gf3Ds9/);
    assert.equal(compareHistories({ history: text, complete: true }, history).same, true);
    const other = text.replace('"seat":1', '"seat":2');
    assert.equal(compareHistories({ history: other, complete: true }, history).same, false);
  });
});
