/**
 * Random runs while clients append to a list: partitions, crashes with torn writes, and message loss, drawn
 * from a seed, with coordinated and uncoordinated recovery. A slot must have one entry, the clients must see
 * a linearizable list, and every node must catch up after the faults.
 */
import assert from 'node:assert/strict';
import { agreement } from '../../../../checkers/index.ts';
import type { LogEntry } from '../../../../harness/history/checker.ts';
import { fastClient } from '../../../../targets/fast-paxos/client.ts';
import { node as program } from '../../../../targets/fast-paxos/node.ts';
import { disturb } from '../../../support/targets/disturb.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { problemsOf, startClients } from '../../../support/targets/list-workload.ts';
import { sized } from '../../../support/size.ts';

const SEEDS = sized({ quick: 2, full: 8 });
const FAULTS_MS = 6000;
/** Small enough that nodes compact their logs and send snapshots. */
const COMPACTION = { snapshotThreshold: 40, snapshotTrailing: 10, snapshotChunk: 500 };

/** The nodes' logs, in the form that checkers read. */
function logsOf(fabric: Fabric): Record<string, LogEntry[]> {
  return Object.fromEntries(
    fabric.ids.map((id) => [
      id,
      fabric.lines
        .filter(({ node }) => node === id)
        .map(({ time, level, event, fields }) => ({ ...fields, time, level, event })),
    ]),
  );
}

describe('fast-paxos under random faults', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const nodes = seed % 4 === 0 ? 3 : 5;
    const uncoordinated = seed % 2 === 1;
    const recovery = uncoordinated ? 'uncoordinated' : 'coordinated';
    it(`should stay safe with ${nodes} nodes, ${recovery} recovery and seed ${seed}`, async () => {
      const fabric = await Fabric.up({ nodes, program, seed, options: { ...COMPACTION, uncoordinated } });
      fabric.delay = [0.5, 20];
      const done = startClients(fabric, 5, FAULTS_MS, fastClient);
      await disturb(fabric, FAULTS_MS);
      await fabric.run(5000);

      const { value } = await fabric.ask('n1', 'read', { key: 'list' });
      assert.deepEqual(problemsOf(done, value as number[]), []);
      await fabric.run(500);
      for (const id of fabric.ids) assert.equal(fabric.status(id).applied, fabric.status('n1').applied, id);
      const { valid, problems } = await agreement.check([], { logs: logsOf(fabric), timeoutMs: 1000 });
      assert.deepEqual([valid, problems], [true, []]);
      const strange = fabric.lines.filter(({ level }) => level === 'error');
      assert.deepEqual(strange, []);
      // Guards against a run in which nothing happened.
      const succeeded = done.filter(({ completion }) => completion.type === 'ok');
      assert.ok(succeeded.length > 50, `${succeeded.length} operations succeeded`);
    });
  }
});
