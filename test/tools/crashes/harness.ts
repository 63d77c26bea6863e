/**
 * A harness that injects faults until it is killed. It starts a cluster on the given runtime, and begins and heals
 * faults of all possible families at random, several at once. It prints a line of JSON for each action.
 *
 *   node test/tools/crashes/harness.ts <runtime> <run id> <directory> <seed>
 */
import type { Fault } from '../../../harness/cluster/fault.ts';
import { supportedKinds } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { findRuntime, faults } from '../../../harness/stock/registry.ts';
import { messageOf } from '../../../harness/base/errors.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { roster } from '../../fixtures/targets/roster-target.ts';

const [runtimeName = '', runId = '', directory = '', seed = ''] = process.argv.slice(2);
const NODES = ['n1', 'n2', 'n3'];
const AT_ONCE = 6;

const say = (what: object): void => void process.stdout.write(`${JSON.stringify(what)}\n`);

const runtime = findRuntime(runtimeName);
const nodeModule = moduleBeside(import.meta.url, '../../fixtures/nodes/roster-node');
const cluster = runtime.create({
  runId,
  nodes: NODES,
  spares: ['n4'],
  nodeModule,
  versions: { other: nodeModule, current: nodeModule },
  options: {},
  seed,
  directory,
  progress: (line) => say({ progress: line }),
});
const ledger = createLedger(cluster, roster);
const random = createRandom(seed);
const inForce = new Set<{ readonly name: string; readonly fault: Fault }>();
const able = faults.filter((family) => supportedKinds(family, runtime.abilities).length > 0);

async function begin(): Promise<void> {
  const family = random.pick(able);
  const kind = random.pick(supportedKinds(family, runtime.abilities));
  const fault = await family.aim(family.plan(kind, NODES, random), ledger);
  if (typeof fault === 'string') return;
  const held = { name: `${family.name}:${kind}`, fault };
  inForce.add(held);
  say({ begins: held.name, inForce: inForce.size });
  await fault.inject();
}

async function end(): Promise<void> {
  const held = random.pick([...inForce]);
  inForce.delete(held);
  say({ ends: held.name, inForce: inForce.size });
  await held.fault.heal();
}

say({ starting: runId });
await cluster.start();
say({ started: runId });
for (;;) {
  const action = inForce.size === 0 || (inForce.size < AT_ONCE && random.chance(0.7)) ? begin : end;
  // Failures do not matter here: the next start must clean the machine in any case.
  await action().catch((error: unknown) => say({ failed: messageOf(error) }));
}
