import assert from 'node:assert/strict';
import { invariants } from '../../../../checkers/standard/invariants.ts';
import { history } from '../histories.ts';

const buy = (process, key) => ['invoke', 'ok'].map((type) => [process, type, 'buy', 1, { key }]);

function judge(outcome) {
  const last = ['nemesis', 'info', 'invariants', { name: 'once', checks: 3, hasChanged: true, ...outcome }];
  return invariants.check(history(...buy(0, 'op1'), ...buy(1, 'op2'), ...buy(2, 'op3'), last), {});
}

describe('the checker invariants', () => {
  it('should pass an invariant that held while its data changed', () => {
    assert.partialDeepStrictEqual(judge({}), { valid: true, summary: '1 invariant held in 3 checks.' });
  });

  it('should be unknown if the data never changed, or if the last check was impossible', () => {
    const [unchanged, unchecked] = [judge({ hasChanged: false }), judge({ error: 'timed out' })];
    assert.deepEqual([unchanged.valid, unchecked.valid], ['unknown', 'unknown']);
    assert.match(unchanged.summary, /was not tested/);
    assert.match(unchecked.summary, /could not be checked at the end of the run: timed out/);
  });

  it('should be unknown if a check gave no clear answer, and count those that were skipped', () => {
    assert.equal(judge({ unclear: 'it threw' }).valid, 'unknown');
    assert.partialDeepStrictEqual(judge({ skipped: { count: 2, why: 'refused' } }), {
      valid: true,
      summary: '1 invariant held in 3 checks. 2 more checks could not read the data: refused.',
    });
    assert.equal(judge({}).notes, undefined);
  });

  it('should be unknown if an invariant returns nothing, or reads a table that stayed empty', () => {
    const [silent, empty] = [judge({ isSilent: true }), judge({ emptyTables: ['sale'] })];
    assert.deepEqual([silent.valid, empty.valid], ['unknown', 'unknown']);
    assert.match(silent.problems[0].explanation, /returns nothing.* Return its condition/);
    assert.match(empty.summary, /the table sale stayed empty/);
  });

  it('should fail with the rows, and the operation that they mention', () => {
    const { valid, problems } = judge({ broken: { rows: [{ sale: 'op2' }], count: 2, heldNs: 0 } });
    assert.equal(valid, false);
    assert.equal(problems[0].sentence, 'The invariant "once" is violated by {"sale":"op2"} and 1 more row.');
    assert.deepEqual(problems[0].operations, [2]);
  });
});
