/** The runs of a search share the containers of a real etcd. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runInTurn } from '../../../support/e2e/cluster-reuse.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requireDocker } from '../engine.ts';

/** Its first read would show the data of an earlier run. */
const operations = [0, 1, 2, 3].flatMap((value) => [
  { at: 0, thread: 0, f: 'read', value: null, key: 0 },
  { at: 0, thread: 0, f: 'write', value, key: 0 },
]);

describe('the runs of a search in containers', () => {
  before(requireDocker);
  let store;
  beforeEach(() => (store = temporaryDirectory()));
  afterEach(() => store.remove());

  it('should share a cluster that has the detour for the slow link of a later run', async () => {
    const { runs, seen } = await runInTurn([{ operations }, { operations, fault: 'slow-link:one' }], {
      target: join(ROOT, 'targets/external/etcd.ts'),
      runtime: 'docker',
      workload: 'register',
      nodes: ['n1', 'n2', 'n3'],
      store: store.path,
    });
    assert.deepEqual(seen, ['true 1', 'true 1']);
    assert.deepEqual(
      runs[1].record.results.faults.map(({ confirmed }) => confirmed),
      [true],
    );
  });
});
