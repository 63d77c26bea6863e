/** Drives test/fixtures/nodes/counting-node.ts under a fault. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { createRandom } from '../../harness/base/random.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { createLedger } from '../../harness/cluster/ledger.ts';
import { faults } from '../../nemesis/index.ts';

export const COUNTING = moduleBeside(import.meta.url, '../fixtures/nodes/counting-node');

export interface Counted {
  /** The first count that no sequence of additions explains. */
  readonly wrong: string | undefined;
  readonly evidence: string;
}

/** Adds to the counter of n1 under the fault `family:kind`, until the count is wrong or after `additions` tries. */
export async function countUnder(cluster: Cluster, name: string, additions: number): Promise<Counted> {
  const [familyName, kind] = name.split(':');
  const family = faults.find((candidate) => candidate.name === familyName) ?? assert.fail(name);
  const fault = await family.aim(family.plan(kind, cluster.nodes, createRandom(1)), createLedger(cluster));
  if (typeof fault === 'string') assert.fail(fault);
  await fault.inject();
  let [least, most] = [0, 0];
  let wrong: string | undefined;
  for (let tries = 0; tries < additions && wrong === undefined; tries++) {
    const reply = await cluster.call('n1', 'add', {}, 1000);
    if (reply.kind === 'lost') most++;
    if (reply.kind === 'answer') {
      const before = Number(reply.body) - 1;
      if (before < least || before > most) wrong = `${before} instead of ${least} to ${most}`;
      least = most = before + 1;
    }
    await cluster.time.sleep(10);
  }
  const { confirmed, evidence } = (await fault.conclude?.()) ?? assert.fail(`${name} holds up the nemesis`);
  assert.equal(confirmed, true, evidence);
  assert.equal((await fault.heal()).confirmed, true);
  return { wrong, evidence };
}
