import assert from 'node:assert/strict';
import { listRegressionRequirements } from '../../../../../harness/repro/tasks/regression.ts';
import { listRegressionPreconditions } from '../../../../../harness/repro/run/regression-rules.ts';
import { Checklist } from '../../../../../harness/run/checks/checklist.ts';

function listMissing(failure, met) {
  const required = listRegressionRequirements({ scenario: { faults: [] }, failure });
  const { missing } = new Checklist(required, listRegressionPreconditions(required)).add({ met });
  return missing.map(({ requirement }) => requirement);
}

describe('what a regression must show', () => {
  for (const [kind, summary] of [
    ['invariants', 'The invariant "paid "once"" is violated by {"note":"\\" is violated"}.'],
    ['assertions', 'The nodes violated the invariant "paid "once"" after 1.2 s.'],
  ])
    it(`should be its own invariant, and not just the check ${kind}`, () => {
      const failure = { kind, summary };
      assert.deepEqual(listMissing(failure, [`check ${kind}`, 'invariant other']), ['invariant paid "once"']);
      assert.deepEqual(listMissing(failure, ['invariant paid "once"']), []);
    });

  it('should be a pass of its check, unless that check has no result without a bug', () => {
    assert.deepEqual(listMissing({ kind: 'bank', summary: '' }, []), ['check bank']);
    assert.deepEqual(listMissing({ kind: 'uncaught', summary: '' }, []), []);
  });
});
