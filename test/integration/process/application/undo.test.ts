/** The tries of shrinking on an application: when it is undone, and when it is started again. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ClusterEvaluator } from '../../../../harness/explore/shrink/cluster-evaluator.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const TARGET = join(ROOT, 'test/fixtures/external/visits/target.ts');

/** Makes a try with each number of visits, and tells of each its verdict, its cluster and the starts so far. */
async function attempt(param, wanted) {
  const options = { runtime: 'process', nemesis: 'none', operationTimeout: '60s', timeLimit: '2m', param };
  const subject = await loadSubject(TARGET, options);
  const { testbed, runtime } = subject;
  const { rate: _rate, ...planned } = planTest(subject, options).createScenario('1');
  let starts = 0;
  const create = (plan) => (starts++, runtime.create(plan));
  const tries = new ClusterEvaluator(testbed, { ...runtime, create }, new AbortController().signal);
  const seen = [];
  try {
    for (const { visits, needsFresh = false } of wanted) {
      const operations = Array(visits).fill({ at: 0, thread: 0, f: 'visit', key: 'a', value: null });
      const outcome = await tries.evaluate({ ...planned, operations }, { needsFreshCluster: needsFresh });
      seen.push(
        `${outcome.valid === false ? 'fails' : 'holds'} ${outcome.isShared ? 'kept' : 'fresh'} ${starts}`,
      );
    }
  } finally {
    await tries.close();
  }
  return seen;
}

describe('tries on an application', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  it('should restore rows, ids, cookies and state, and confirm a failure after a new start', async () => {
    const wanted = [{ visits: 1 }, { visits: 1 }, { visits: 2 }, { visits: 2, needsFresh: true }];
    assert.deepEqual(await attempt('remembers=false', wanted), [
      'holds kept 1',
      'holds kept 1',
      'fails kept 1',
      'fails fresh 2',
    ]);
  });

  it('should start anew for each try if an instance remembers earlier ones', async () => {
    const wanted = [{ visits: 1 }, { visits: 1 }];
    assert.deepEqual(await attempt('remembers=true', wanted), ['holds kept 1', 'holds fresh 2']);
  });
});
