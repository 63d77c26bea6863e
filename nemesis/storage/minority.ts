/**
 * Keeps the damaged nodes of an external system in a minority, over a whole run. Damage outlasts its fault, even where
 * it is undone: the program may have dropped the damaged records by then. No protocol survives that on a majority, so
 * a failure would say nothing. A user who names the nodes gets those nodes.
 */
import { z } from 'zod';
import type { Random } from '../../harness/base/random.ts';
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, AIMS, drawAim } from '../common/aim.ts';
import { perRun } from '../common/family.ts';
import { selectUnlocked } from './file-locks.ts';

export const DAMAGE_AIMED = {
  ...AIMED,
  /** True if the user chose an aim such as `majority`, which then overrides the limit to a minority. */
  isGiven: z.boolean().exactOptional(),
  /** Places for every node, because the struck nodes may be known only when the fault begins. */
  places: z.record(z.string(), z.array(z.number())),
};
type Aim = z.infer<z.ZodObject<typeof DAMAGE_AIMED>>;

const damagedNodes = perRun(() => new Set<NodeId>());

/** Picks the nodes, and up to `placesMax` places on the disk of each. */
export function drawDamageAim(
  nodes: readonly NodeId[],
  random: Random,
  placesMax: number,
  given?: string,
): Aim {
  const aimed = {
    ...drawAim(nodes, random, given),
    ...(Object.hasOwn(AIMS, given ?? '') && { isGiven: true }),
  };
  const drawPlaces = (): number[] => Array.from({ length: 1 + random.int(placesMax) }, () => random.next());
  return { ...aimed, places: Object.fromEntries(nodes.map((node) => [node, drawPlaces()])) };
}

/** How many nodes may be damaged. 0 if the nodes are not the replicas of an external system, or are too few. */
function countTolerated({ cluster: { system, nodes } }: FaultLedger): number {
  return system === undefined || system.application !== undefined ? 0 : Math.ceil(nodes.length / 2) - 1;
}

/** The nodes to damage in place of the wanted ones, or the reason why there are none. */
export function chooseDamaged(
  wanted: readonly NodeId[],
  { aim, isGiven = !Object.hasOwn(AIMS, aim) }: Omit<Aim, 'places'>,
  ledger: FaultLedger,
): readonly NodeId[] | string {
  const tolerated = countTolerated(ledger);
  if (isGiven || tolerated === 0) return selectUnlocked(wanted, ledger);
  const minority = [...new Set([...damagedNodes(ledger), ...wanted])].slice(0, tolerated);
  const allowed = wanted.filter((node) => minority.includes(node));
  return selectUnlocked(allowed.length > 0 ? allowed : minority.slice(0, wanted.length), ledger);
}

export function noteDamaged(nodes: readonly NodeId[], ledger: FaultLedger): void {
  for (const node of nodes) damagedNodes(ledger).add(node);
}

/** Whether the node is among the first that were damaged, which form a minority. */
export function mayStayDamaged(node: NodeId, ledger: FaultLedger): boolean {
  return [...damagedNodes(ledger)].slice(0, countTolerated(ledger)).includes(node);
}
