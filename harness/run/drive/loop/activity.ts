/**
 * Finds the moments at which a step's fault is most likely to do damage, such as an election or a snapshot. The harness
 * knows no protocol and no storage engine, so it watches the nodes' files. Only the simulator and a guest report those.
 */
import type { Random } from '../../../base/random.ts';
import { Bell, NANOS_PER_MS } from '../../../base/time.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Rejoin, Series } from '../../script/script.ts';
import type { LiveRun } from '../live-run.ts';
import type { Load } from '../load.ts';

/**
 * Each client's first `baseline` writes of a series show what the nodes normally do to their files. A series ends after
 * `max` writes, or after `limitMs`, so that a system with slow writes does not spend its whole run on one step.
 */
const WRITES = { baseline: 3, max: 300, limitMs: 10_000 };
/** After a node has died at a crash point, the chance that the next step attacks one of its peers. */
const ATTACK_PEER_CHANCE = 0.75;
/** A series that should make the victim lag behind the other nodes writes to this many keys. */
const LAG_KEYS = 12;
/** A file operation counts as routine if the baseline has it this often. A checkpoint may fall there once by chance. */
const ROUTINE_COUNT_MIN = 2;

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
    [Symbol.dispose]: () => cluster.watchActivity?.(undefined),
  };
  const synced: NodeId[] = [];
  cluster.watchActivity?.(({ node, what }) => {
    if (what === 'died') {
      watch.deadNode = node;
      // Only the peers that got the dead node's last message know what it has forgotten, so mostly attack one of them.
      // Otherwise keep the dead node away, so that its peers must finish what it has begun.
      const peers = ledger.members().filter((member) => member !== node && !victims.includes(member));
      watch.busyNode = peers.length > 0 && random.chance(ATTACK_PEER_CHANCE) ? random.pick(peers) : node;
      ended.ring();
    }
    if (what !== 'synced' || victims.includes(node)) return;
    load.noteSync?.(node);
    if (node === synced.at(-1)) return;
    synced.push(node);
    if (synced.length < syncsMax) return;
    watch.busyNode = node;
    ended.ring();
  });
  return watch;
}

/** Whether a load's writes have ever caused new activity. If a whole series has not, later series skip the attempt. */
const causesNewActivity = new WeakMap<Load, boolean>();

/**
 * Writes at the serving node until some node does something new to its files, such as a compaction or a snapshot, and
 * returns that node. Undefined if none does.
 */
export async function provokeNewActivity(
  { cluster, time, pacing }: LiveRun,
  load: Load,
  servingNode: NodeId,
  { writesMin, tailMs }: Series,
): Promise<NodeId | undefined> {
  if (load.addData === undefined) return undefined;
  const { writers, periodMs } = pacing.series;
  const keyCount = writesMin > 0 ? LAG_KEYS : writers;
  const writesMax = writesMin + (causesNewActivity.get(load) === false ? 0 : WRITES.max);
  const baseline = new Map<string, number>();
  const findDeadline = (): number => time.now() + WRITES.limitMs * NANOS_PER_MS;
  let deadlineNs = findDeadline();
  let activeNode: NodeId | undefined;
  let begunWrites = 0;
  let writes = 0;
  cluster.watchActivity?.(({ node, what, file }) => {
    const activity = `${node} ${what} ${file}`;
    const count = baseline.get(activity) ?? 0;
    if (writes < WRITES.baseline * writers) baseline.set(activity, count + 1);
    else if (count < ROUTINE_COUNT_MIN && what !== 'died') {
      causesNewActivity.set(load, true);
      if (writes < writesMin || activeNode !== undefined) return;
      activeNode = node;
      deadlineNs = time.now() + tailMs * NANOS_PER_MS;
    }
  });
  const write = async (): Promise<boolean> => {
    while (time.now() < deadlineNs && begunWrites < writesMax) {
      if (begunWrites === writesMin) deadlineNs = findDeadline();
      const period = periodMs > 0 ? time.sleep(periodMs) : undefined;
      if ((await load.addData?.(servingNode, begunWrites++ % keyCount)) !== true) return false;
      writes++;
      await period;
    }
    return true;
  };
  const outcomes = await Promise.all(Array.from({ length: writers }, write));
  cluster.watchActivity?.(undefined);
  if (outcomes.includes(true)) causesNewActivity.getOrInsert(load, false);
  return activeNode;
}

/** Waits until one of these nodes is in the middle of catching up, as far as the cluster can tell. */
export async function awaitCatchingUp(
  { cluster, time }: LiveRun,
  nodes: readonly NodeId[],
  { changes, ms }: Rejoin,
  limitMs: number,
): Promise<void> {
  if (cluster.watchActivity === undefined) return time.sleep(ms);
  const seen = new Bell();
  let changesSeen = 0;
  cluster.watchActivity(({ node }) => {
    if (!nodes.includes(node)) return;
    changesSeen++;
    // A node that has missed little changes its files only once or twice, so the wait ends `ms` after the first change.
    if (changesSeen === 1) void time.sleep(ms, seen).then(() => seen.ring());
    if (changesSeen === changes) seen.ring();
  });
  await time.sleep(limitMs, seen);
  cluster.watchActivity(undefined);
}
