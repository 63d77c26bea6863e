import assert from 'node:assert/strict';
import { Workers } from '../../../../../harness/generator/context.ts';
import { ReplicaReads } from '../../../../../harness/run/phases/replica-reads.ts';

/** n1 has served 30 keys. Returns how many of them n2 is asked for, if every third read fails after `failureMs`. */
function countReads({ isSimulated, failureMs }) {
  const reads = new ReplicaReads(isSimulated);
  const record = (key, node, type, tookMs) => {
    reads.add({ type: 'invoke', process: 0, f: 'read', key, value: null, time: 0 });
    reads.add({ type, process: 0, f: 'read', key, value: null, node, time: tookMs * 1e6 });
  };
  for (let key = 0; key < 30; key++) record(key, 'n1', 'ok', 1);
  const context = new Workers(1, 'seed').at(0);
  let count = 0;
  for (let step = reads.begin('n2').next(context); step !== undefined; step = step.next.next(context)) {
    if (++count % 3 === 0) record(step.operation.key, 'n2', 'info', failureMs);
    else record(step.operation.key, 'n2', 'ok', 1);
  }
  return count;
}

describe('the final reads at each replica', () => {
  it('should give up on a real node after four timeouts', () => {
    assert.equal(countReads({ isSimulated: false, failureMs: 10_000 }), 12);
  });

  it('should ask for all keys if failures are quick, or if the node is simulated', () => {
    assert.equal(countReads({ isSimulated: false, failureMs: 5 }), 30);
    assert.equal(countReads({ isSimulated: true, failureMs: 10_000 }), 30);
  });
});
