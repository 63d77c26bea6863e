import assert from 'node:assert/strict';
import { onKey, onThreads, op, sequence } from '../../../../../../harness/generator/index.ts';
import { findAudit } from '../../../../../../harness/history/recovery.ts';
import { close } from '../../../../../../harness/run/drive/closing/close.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import {
  OK,
  TIMED_OUT,
  createToyRun,
  injectFault,
  recordCalls,
  toyFault,
} from '../../../../../support/toy-run.ts';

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

describe('the retries of an update that has kept failing', () => {
  const FAILURES = {
    refusal: { type: 'fail', error: { code: 'the key was not read' } },
    error: { type: 'info', error: 'the key was not read' },
  };

  /** The client deletes only a key that it has read. Returns the audit's outages. */
  async function audit({ isStuck, failure }) {
    const client = ({ node }) => {
      const seen = new Set();
      return {
        invoke({ f, key }) {
          if (f === 'read') seen.add(key);
          const isServed = f === 'read' || (seen.has(key) && !isStuck);
          return Promise.resolve({ node, ...(isServed ? OK : failure) });
        },
      };
    };
    // The client that retries is not the one that makes the final read.
    const workload = { finalGenerator: () => onThreads((thread) => thread === 2, onKey('x', op('read'))) };
    const plan = { recoveryLimitMs: 1000, audit: { limitMs: 1000, sample: 0, removalShare: 0 } };
    const run = createToyRun({ target: { client }, workload, plan });
    recordCalls(run, { f: 'delete', key: 'y', node: 'n1' });
    await injectFault(run, toyFault(0, 0, 1));
    await run.faults.healAll();
    recordCalls(run, { f: 'delete', key: 'x', node: 'n1', times: 10, ...failure });
    await close(run, {});
    return findAudit(run.recorder.operations).value.outages.map(({ f }) => f);
  }

  for (const [name, failure] of Object.entries(FAILURES)) {
    it(`should read the key first after each ${name}, because the client may need its version`, async () => {
      assert.deepEqual(await audit({ isStuck: false, failure }), []);
    });

    it(`should report the update if the ${name} comes even then`, async () => {
      assert.deepEqual(await audit({ isStuck: true, failure }), ['delete']);
    });
  }

  it('should not read first after timeouts, which no read can cure', async () => {
    assert.deepEqual(await audit({ isStuck: false, failure: TIMED_OUT }), ['delete']);
  });
});
