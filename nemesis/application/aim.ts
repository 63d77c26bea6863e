/**
 * Selects the nodes for an application's faults. A plan knows only the names of nodes, and not which are instances or
 * databases. So it lists all candidates in random order, and the choice is made when the fault begins.
 */
import { z } from 'zod';
import { type Random, createRandom } from '../../harness/base/random.ts';
import type { Application } from '../../harness/cluster/application.ts';
import type { Fault, FaultFamily, FaultLedger } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';

/** The part of a family whose only parameters are the candidates. */
export const CANDIDATES = {
  aimed: AIMING,
  parameters: z.strictObject(AIMED),
  draw: (_kind: string, nodes: readonly NodeId[], random: Random, aim = 'all') => drawAim(nodes, random, aim),
};

export function findCandidates(
  group: 'instances' | 'databases',
  candidates: readonly NodeId[],
  { cluster }: FaultLedger,
): { readonly application: Application; readonly nodes: NodeId[] } | string {
  const application = cluster.system?.application;
  if (application === undefined) return 'this fault needs an application with a database';
  const nodes = candidates.filter((node) => application[group].includes(node));
  return nodes.length > 0
    ? { application, nodes }
    : `it is aimed at none of the ${group}, ${application[group].join(' ')}`;
}

export function aimAtNode(family: FaultFamily, node: NodeId, ledger: FaultLedger): Promise<Fault | string> {
  const plan = family.plan(node, ledger.cluster.nodes, createRandom(node));
  return family.aim(plan, ledger);
}
