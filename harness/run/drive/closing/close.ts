/** The closing phase heals the cluster, tests progress, reads each key at each node, and audits the recovery. */
import { plural } from '../../../base/words.ts';
import type { LiveRun } from '../live-run.ts';
import type { Watcher } from '../watcher.ts';
import { Audit } from './audit.ts';
import type { Demand } from './demands.ts';
import { readDevices } from './devices.ts';
import { FinalOperations } from './final.ts';
import { heal } from './heal.ts';
import { testProgress } from './progress.ts';
import { Retries } from './retries.ts';

export async function close(run: LiveRun, watcher: Watcher): Promise<void> {
  const { plan, final: hasFinal = true } = run.request;
  const mayContinue = (): boolean => !run.clientsStopped.aborted;
  run.activity = 'the faults were being healed';
  await heal(run);
  // All faults are healed, so a node that is still down has exited on its own.
  const nodesToCheck = run.stopsAtExit && mayContinue() ? run.ledger.members() : [];
  for (const node of nodesToCheck) if ((await run.cluster.state(node)) === 'down') run.onExit(node);

  run.activity = 'it waited for progress or background work';
  if (mayContinue()) await testProgress(run);
  if (mayContinue()) await watcher.drain?.(run.clientsStopped);

  // A user's checker may look for the final operations after the nemesis's last entry, and a term is such an entry.
  run.leaders.stopRecordingTerms();
  run.activity = 'it made its final operations and checks of the data';
  if (mayContinue() && hasFinal) await readDevices(run);
  const final = mayContinue() && hasFinal ? new FinalOperations(run) : undefined;
  const audit = final && plan.audit && new Audit(run, plan.audit, final);
  if (final !== undefined && (await final.perform())) await readEveryReplica(run, final);
  await watcher.finish?.(run.clientsStopped);

  run.activity = 'it audited the recovery';
  if (mayContinue()) await audit?.perform();
}

/**
 * A workload reads a key at whichever node its client happens to use, but a lost write may show on only one replica. A
 * missing read is only mentioned: a follower need not serve reads, and the checkers see the other nodes' reads.
 */
async function readEveryReplica(run: LiveRun, final: FinalOperations): Promise<void> {
  const nodes = run.cluster.system?.entries ?? [];
  if (run.kind.hasReplicas !== true || nodes.length < 2) return;
  for (const node of nodes) {
    const missing = [...final.reads.values()].flatMap(({ invoke, nodes: servers }): Demand[] => {
      const activity = run.service.findActivity(invoke);
      // If a client did not say which node served the read, it may have been this node.
      const isMissing = activity !== undefined && !servers.has(node) && !servers.has(undefined);
      return isMissing ? [{ activity, tally: activity, invoke, node, isFinalRead: true }] : [];
    });
    const { size } = await new Retries(run).retry(missing, { nodes: [node], limitMs: 0, isRecorded: true });
    if (size > 0)
      run.request.observer.phase(
        `${node} did not serve ${plural(size, 'final read')} that other nodes served`,
        'routine',
      );
  }
}
