import assert from 'node:assert/strict';
import { onKey, op, sequence } from '../../../../../../harness/generator/index.ts';
import { close } from '../../../../../../harness/run/drive/closing/close.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import { OK, TIMED_OUT, createToyRun } from '../../../../../support/toy-run.ts';

/** n1 serves 30 final reads. Returns how many of them n2 is asked for, if every `nth` fails after `failureMs`. */
async function countReads({ isSimulated = false, failureMs = 5, nth = 3 }) {
  const nodes = ['n1', 'n2'];
  const cluster = Object.assign(new FakeCluster(nodes), { system: { entries: nodes } });
  const reads = Array.from({ length: 30 }, (_, key) => onKey(key, op('read')));
  let count = 0;
  const serve = ({ node }) =>
    node === 'n2' && ++count % nth === 0 ? cluster.time.sleep(failureMs).then(() => TIMED_OUT) : OK;
  const workload = { finalGenerator: () => sequence(...reads) };
  const plan = { nodes, concurrency: 1 };
  await close(createToyRun({ cluster, serve, plan, workload, target: { system: {} }, isSimulated }), {});
  return count;
}

describe('the final reads at each replica', () => {
  it('should give up on a real node after four timeouts', async () => {
    assert.equal(await countReads({ failureMs: 10_000 }), 12);
  });

  it('should give up on a node that serves no reads', async () => {
    assert.equal(await countReads({ nth: 1 }), 1);
  });

  it('should ask for all keys if failures are quick, or if the node is simulated', async () => {
    assert.equal(await countReads({}), 30);
    assert.equal(await countReads({ isSimulated: true, failureMs: 10_000 }), 30);
  });
});
