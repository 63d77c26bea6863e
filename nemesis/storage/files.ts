/**
 * Kills nodes and restarts them on altered files: files lose their end, blocks change places, or the whole disk is from
 * some time ago, as after a restore from a backup. If a node refuses to start from them, its own files are restored. A
 * node that starts keeps the altered files.
 *
 * The node is down meanwhile, so only the runtime can confirm what was done to its disk.
 */
import { z } from 'zod';
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { SavedDisk } from '../../harness/cluster/cluster.ts';
import type { Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { FullCluster } from '../../harness/cluster/full-cluster.ts';
import { probeHealth, ANSWER_MS } from '../../harness/cluster/probe.ts';
import { HarnessError } from '../../harness/base/errors.ts';
import { ownField } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMING } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  eventually,
  createDistrustMark,
  isDown,
  addEvidence,
} from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, inState, mapValues, type Range } from '../common/family.ts';
import { ANY_ERROR, unlockFiles, lockFiles } from './file-locks.ts';
import { DAMAGE_AIMED, chooseDamaged, drawDamageAim, noteDamaged } from './minority.ts';
import { ALIVE, createOutage } from '../common/outage.ts';

const DAMAGES_MAX = 4;
const SWAPS_MAX = 16;
/** Shifting a position repeatedly by this fraction covers the disk evenly. */
const GOLDEN_RATIO = 0.618034;
const ROLLBACK_AGE_MS: Range = [300, 2000];
/** How long to watch a restarted program. It may reject its files even after it has begun to listen. */
const REFUSAL_MS = 2000;

const PARAMETERS = z.strictObject({ ...DAMAGE_AIMED, agoMs: z.number() });
type FileParameters = z.infer<typeof PARAMETERS>;

/** Damages the disk of a node that is down. Returns the number of changes. */
type Damage = (node: NodeId, cluster: FullCluster, places: readonly number[]) => Promise<number>;

const truncate: Damage = async (node, cluster, places) => {
  const done = await cluster.disks.truncate(node, places);
  return done.filter(({ was, is }) => is < was).length;
};

/** Swaps blocks. Swapping equal blocks would change nothing, so it then tries other places across the disk. */
const swap: Damage = async (node, cluster, places) => {
  for (let attempt = 0; attempt < SWAPS_MAX; attempt++) {
    const shifted = places.map((place) => (place + attempt * GOLDEN_RATIO) % 1);
    // Each place is paired with the next, and the last with its mirror image on the disk.
    const pairs = shifted.map((place, index): [number, number] => [place, shifted[index + 1] ?? 1 - place]);
    const done = await cluster.disks.swap(node, pairs);
    if (done.length > 0) return done.length;
  }
  return 0;
};

const KINDS: Readonly<Record<string, { readonly words: string; readonly needs: readonly Ability[] }>> = {
  truncate: { words: 'files truncated', needs: ['truncate', 'rollback', 'kill'] },
  swap: { words: 'blocks of files exchanged', needs: ['swap', 'rollback', 'kill'] },
  rollback: { words: 'disks as they were before', needs: ['rollback', 'kill'] },
};

/**
 * Restarts a node on damaged files, and throws if the node refuses them. An external system may refuse late: etcd
 * listens before it reads its log, and notices lost entries only when the leader refers to them.
 */
export async function restartOnDamage(node: NodeId, cluster: FullCluster): Promise<void> {
  await cluster.restart(node);
  if (cluster.system === undefined) return;
  const hasFailed = async (): Promise<boolean> =>
    !(await probeHealth(cluster, node, ANSWER_MS)) && (await cluster.state(node)) !== 'paused';
  if (await eventually(cluster.time, REFUSAL_MS, hasFailed))
    throw new HarnessError(`${node} did not keep running on its damaged files`);
}

export function describeRefusals(nodes: readonly NodeId[]): string {
  return `${nodes.length === 0 ? 'all started' : `${nodes.join(' ')} refused to start`} from what was there`;
}

function createDamageFault(
  kind: string,
  nodes: readonly NodeId[],
  parameters: FileParameters,
  ledger: FaultLedger,
): Fault {
  const { cluster } = ledger;
  const { words } = KINDS[kind];
  /** The disks when the fault began. Empty unless the kind is `rollback`. */
  const rollbackDisks = new Map<NodeId, SavedDisk>();
  const originalDisks = new Map<NodeId, SavedDisk>();
  const damaged = new Set<NodeId>();
  const outage = createOutage(ledger);
  const distrust = createDistrustMark(nodes, ledger);
  const refused = new Set<NodeId>();
  const editFiles = kind === 'swap' ? swap : truncate;
  const damage = async (node: NodeId): Promise<void> => {
    originalDisks.set(node, await cluster.disks.save(node));
    const rollbackDisk = rollbackDisks.get(node);
    if (rollbackDisk !== undefined) {
      await cluster.disks.load(rollbackDisk);
      damaged.add(node);
      return;
    }
    const changes = await editFiles(node, cluster, ownField(parameters.places, node) ?? []);
    if (changes > 0) damaged.add(node);
  };
  const restartOrRestore = async (node: NodeId): Promise<void> => {
    try {
      await restartOnDamage(node, cluster);
    } catch {
      refused.add(node);
      if ((await cluster.state(node)) !== 'down') await cluster.kill(node);
      const original = originalDisks.get(node);
      if (original !== undefined) await cluster.disks.load(original);
      await cluster.restart(node);
    }
  };
  const isDownAndDamaged = async (node: NodeId) => (await isDown(node, cluster)) && damaged.has(node);
  return {
    ...inState(nodes, `killed, ${words}`, { stops: true }),
    async inject(holds) {
      lockFiles(nodes, ledger);
      noteDamaged(nodes, ledger);
      if (kind === 'rollback') {
        for (const node of nodes) rollbackDisks.set(node, await cluster.disks.save(node));
        await cluster.time.sleep(parameters.agoMs);
      }
      distrust.set();
      await outage.begin(nodes, ALIVE, (node) => cluster.kill(node));
      holds?.();
      for (const node of nodes) await damage(node);
    },
    confirm: () => confirmEach(nodes, `down, ${words} by the word of the runtime`, isDownAndDamaged),
    async heal() {
      await outage.end(nodes, restartOrRestore);
      distrust.clear();
      unlockFiles(nodes, ledger);
      const healed = await confirmHealed(nodes, 'answering again', ledger, (node) =>
        probeHealth(cluster, node, ANSWER_MS),
      );
      return addEvidence(healed, describeRefusals([...refused].sort()));
    },
  };
}

export const files = defineNodeFamily({
  name: 'files',
  summary: 'kills nodes, and restarts them with truncated, scrambled or outdated data files',
  kinds: {
    truncate: "cuts off the end of a node's data files",
    swap: "swaps blocks of a node's data files",
    rollback: "restores an earlier snapshot of a node's data files, so even synced writes are lost",
  },
  aimed: AIMING,
  needs: mapValues(KINDS, ({ needs }) => needs),
  parameters: PARAMETERS,
  draw(_, nodes, random, aim) {
    return { ...drawDamageAim(nodes, random, DAMAGES_MAX, aim), agoMs: drawWhole(random, ROLLBACK_AGE_MS) };
  },
  states: ['running'],

  strike(running, { kind, parameters }, ledger) {
    const nodes = chooseDamaged(running, parameters, ledger);
    if (typeof nodes === 'string') return nodes;
    return { ...createDamageFault(kind, nodes, parameters, ledger), errors: ANY_ERROR };
  },
});
