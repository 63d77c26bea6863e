/**
 * Finds moments inside the nodes at which a step's fault hits hardest (steps.ts). The harness knows no protocol and no
 * storage engine, so it goes by what the nodes do to their files. Only a cluster with a `record` reports that.
 */
import type { Random } from '../../../base/random.ts';
import { type Bell, NANOS_PER_MS } from '../../../base/time.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import type { Load } from '../load/load.ts';

/**
 * The first `baseline` writes of a series show what the nodes normally do to their files. A series ends after `max`
 * writes, or after `limitMs`, so that a system with slow writes does not spend its whole run on one step.
 */
const WRITES = { baseline: 5, max: 300, limitMs: 10_000 };

interface WatchedWait {
  readonly victims: readonly NodeId[];
  /** The wait ends after this many syncs. Several syncs in a row at one node count once. */
  readonly syncsMax: number;
  readonly random: Random;
  readonly ended: Bell;
}

interface FailoverWatch extends Disposable {
  /** The node that the next step attacks if no node serves in this wait. Without an event, it is a random member. */
  busyNode: NodeId;
  /** The latest node that has died at a crash point. */
  deadNode?: NodeId;
}

/**
 * Ends the wait in the middle of a failover: when the nodes have synced files, as they do when they vote or take over,
 * or when a node dies at a *crash point*, which is a fault that kills a node at a chosen moment of its work.
 */
export function watchFailover({ cluster, ledger }: LiveRun, load: Load, wait: WatchedWait): FailoverWatch {
  const { victims, syncsMax, random, ended } = wait;
  const watch: FailoverWatch = {
    busyNode: random.pick(ledger.members()),
    [Symbol.dispose]: () => cluster.record?.watch(undefined),
  };
  const synced: NodeId[] = [];
  cluster.record?.watch(({ node, what }) => {
    if (what === 'died') {
      watch.deadNode = node;
      // Only the nodes that got the dead node's last message know what it has forgotten, so attack such a node.
      const witnesses = ledger.members().filter((member) => member !== node && !victims.includes(member));
      if (witnesses.length > 0) watch.busyNode = random.pick(witnesses);
      ended.ring();
    }
    if (what !== 'synced' || victims.includes(node)) return;
    load.noteSync?.(node);
    if (node === synced.at(-1) || synced.push(node) < syncsMax) return;
    watch.busyNode = node;
    ended.ring();
  });
  return watch;
}

/** The loads whose series of writes has reached `WRITES.max`. Their later series would be wasted too. */
const fruitless = new WeakSet<Load>();

/**
 * Writes at the serving node until some node does something new to its files, such as a compaction or a snapshot, and
 * returns that node. Undefined if none does.
 */
export async function provokeNewActivity(
  { cluster: { record }, time }: LiveRun,
  load: Load,
  servingNode: NodeId,
): Promise<NodeId | undefined> {
  if (fruitless.has(load) || load.addData === undefined) return undefined;
  const deadlineNs = time.now() + WRITES.limitMs * NANOS_PER_MS;
  const baseline = new Set<string>();
  let activeNode: NodeId | undefined;
  let writes = 0;
  record?.watch(({ node, what, file }) => {
    const activity = `${what} ${file}`;
    if (writes < WRITES.baseline) baseline.add(activity);
    else if (!baseline.has(activity)) activeNode ??= node;
  });
  const needsMoreWrites = (): boolean =>
    activeNode === undefined && time.now() < deadlineNs && writes < WRITES.max;
  while (needsMoreWrites() && (await load.addData(servingNode))) writes++;
  record?.watch(undefined);
  if (writes === WRITES.max) fruitless.add(load);
  return activeNode;
}
