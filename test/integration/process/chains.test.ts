/** Chains of crashes on local processes; test/unit/nemesis/chains.test.ts has more of them in the simulator. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonObject } from '../../../harness/base/json.ts';
import type { Cluster } from '../../../harness/cluster/cluster.ts';
import type { Ambush } from '../../../harness/node/fault-state.ts';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { COUNTING } from '../../support/counting.ts';

/** Lays the ambush, does the work, and returns the moment at which n1 died. */
async function dieIn(
  cluster: Cluster,
  changes: Partial<Ambush>,
  work: () => Promise<unknown>,
): Promise<string> {
  const ambush: Ambush = { on: [], meanMs: 0, later: 0, torn: false, seed: '1', ...changes };
  let moment = 'no death';
  await cluster.crashes?.ambush?.('n1', ambush, (named) => (moment = named));
  await work();
  await cluster.crashes?.callOff?.('n1', ambush);
  return moment;
}

async function countAfter(
  options: JsonObject,
  crashes: (cluster: Cluster) => Promise<void>,
): Promise<unknown> {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-chains-'));
  const plan = { runId: `chains-${process.pid}`, nodes: ['n1'], nodeModule: COUNTING, seed: '1', directory };
  const cluster = processRuntime.create({ ...plan, options, progress: () => undefined });
  try {
    await cluster.start();
    await crashes(cluster);
    await cluster.restart('n1');
    const reply = await cluster.call('n1', 'read', {}, 5000);
    return reply.kind === 'answer' ? reply.body : reply.error;
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

describe('crashes at moments in processes', () => {
  const dieAfterAnswer = async (cluster: Cluster): Promise<void> => {
    const add = async (): Promise<void> =>
      assert.deepEqual(await cluster.call('n1', 'add', {}, 5000), { kind: 'answer', body: 1 });
    assert.equal(await dieIn(cluster, { on: ['answer'] }, add), 'answered add');
  };
  const dieTwice = async (cluster: Cluster): Promise<void> => {
    await dieAfterAnswer(cluster);
    const moment = await dieIn(cluster, { on: ['start'] }, () => assert.rejects(cluster.restart('n1')));
    assert.equal(moment, 'began to recover and then replaced base');
  };

  it('should let an answer arrive, and lose what was not synced before it', async () => {
    assert.equal(await countAfter({ mistake: 'answers-early' }, dieAfterAnswer), 0);
  });

  it('should interrupt a recovery, which only a correct program survives', async () => {
    assert.equal(await countAfter({ mistake: 'replays-twice' }, dieTwice), 2);
    assert.equal(await countAfter({}, dieTwice), 1);
  });
});
