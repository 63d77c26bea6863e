import assert from 'node:assert/strict';
import { attributeStatements } from '../../../../../../harness/run/checks/evidence/attribute.ts';
import { describeResends } from '../../../../../../harness/run/checks/evidence/resends.ts';

/** Call n has the index 2n. */
const toHistory = (calls) =>
  calls.flatMap(({ from, to, value = null, key = 'k' }, process) =>
    [from, to].map((ms, at) => {
      const type = at === 0 ? 'invoke' : 'ok';
      return { index: 2 * process + at, time: ms * 1e6, process, type, f: 'write', key, value, node: 'app' };
    }),
  );
const USUAL = { from: 'app', to: 'db', connection: 1, outcome: 'OK', continues: false, fault: '' };
const sent = (atMs, text, more = {}) => ({ ...USUAL, atMs, text, ...more });
const attribute = (calls, statements) =>
  attributeStatements(statements, { history: toHistory(calls), startedMs: 0 });
const summarize = (calls, statements) =>
  attribute(calls, statements).map(({ operation, isGuess }) => `${operation}${isGuess ? '?' : ''}`);
const RIVALS = [
  { from: 10, to: 50, value: 'ann' },
  { from: 10, to: 50, value: 'bob' },
];

describe('attributeStatements', () => {
  it('should believe a trace, whatever values the statement has', () => {
    const statements = [sent(20, 'SET bob', { operation: 0 }), sent(21, 'SET bob', { operation: null })];
    assert.deepEqual(summarize(RIVALS, statements), ['0', 'undefined']);
  });

  it('should guess whole transactions by their values, and nothing without values', () => {
    const inside = { continues: true };
    const statements = [sent(20, 'BEGIN'), sent(21, 'SET bob', inside), sent(30, 'SET bobby')];
    assert.deepEqual(summarize(RIVALS, statements), ['2?', '2?', 'undefined?']);
  });

  it('should give the rest of a transaction to the operation of its traced statement', () => {
    const statements = [sent(20, 'BEGIN', { operation: 0 }), sent(21, 'SET bob', { continues: true })];
    assert.deepEqual(summarize(RIVALS, statements), ['0', '0?']);
  });

  it('should be sure of the only request at work, unless the instance has background work', () => {
    const own = [sent(20, 'GET a'), sent(30, 'GET b')];
    assert.deepEqual(summarize([RIVALS[0]], own), ['0', '0']);
    assert.deepEqual(summarize([RIVALS[0]], [...own, sent(90, 'GET job')]), ['0?', '0?', 'undefined?']);
  });

  it('should handle a long run @full', () => {
    const calls = Array.from({ length: 100_000 }, (_, at) => ({ from: at, to: at + 4, value: `v${at}` }));
    const found = attribute(
      calls,
      calls.map(({ from, value }) => sent(from + 1, `SET ${value}`)),
    );
    assert(found.every(({ operation }, at) => operation === 2 * at));
  });
});

describe('describeResends', () => {
  const calls = [RIVALS[0], { from: 60, to: 70 }, { from: 60, to: 70, key: 'other' }];
  function tell({ first = {}, second = {}, text = 'SET k ann', culprit = 0 }) {
    const copies = [
      sent(20, text, { fault: 'reply lost', ...first }),
      sent(30, text, { connection: 2, ...second }),
    ];
    return describeResends({ culprit }, attribute([...calls, RIVALS[1]], copies), toHistory(calls));
  }
  const resent = { first: { operation: 0 }, second: { operation: 0, copyOf: 1 } };

  it('should tell the driver from the application, and admit when it cannot', () => {
    assert.match(tell(resent), /^The driver on app sent SET k ann twice: .* both copies reached db/);
    const traced = { operation: 0, line: { file: '/app.js', line: 1, column: 1 } };
    assert.match(tell({ first: traced, second: traced }), /^The application on app sent/);
    assert.match(tell({}), /no trace that tells whether the driver or the application/);
  });

  it("should tell of another operation on the problem's key, but not on another key", () => {
    assert.match(tell({ ...resent, culprit: 2 }), /^The driver/);
    assert.equal(tell({ ...resent, culprit: 4 }), undefined);
  });

  it('should ignore reads, copies that never arrived or were answered, and the writes of two operations', () => {
    assert.equal(tell({ ...resent, text: 'GET ann' }), undefined);
    assert.equal(tell({ ...resent, first: { operation: 0, outcome: 'never arrived' } }), undefined);
    assert.equal(tell({ first: { fault: '' } }), undefined);
    assert.equal(tell({ ...resent, second: { operation: 6 } }), undefined);
  });
});
