/**
 * Works out which nodes a run's cluster has, and which program they run. Stored runs and simulations in memory share
 * this code, so that a plan gives the same cluster in both.
 */
import { defined } from '../base/json.ts';
import type { Ability } from '../cluster/abilities.ts';
import type { ClusterPlan, Runtime } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { TestPlan } from '../store/results.ts';
import { overrideOptions } from './target/search-options.ts';
import { type Target, findProgram } from './target/target.ts';

/** Returns `count` node names, skipping the first `skipped` names: `nodeNames(2, 3)` is `['n4', 'n5']`. */
export function nodeNames(count: number, skipped = 0): NodeId[] {
  return Array.from({ length: count }, (_, index) => `n${skipped + index + 1}`);
}

/** Returns the names of `count` nodes on this runtime. If the system has a fixed set of nodes, `count` is ignored. */
export function listNodesOnRuntime(
  { nodes: fixedNodes, firstNumber = 1 }: Runtime,
  count: number,
): readonly NodeId[] {
  return fixedNodes ?? nodeNames(count, firstNumber - 1);
}

type NodeFieldsOfTestPlan = Pick<
  TestPlan,
  'nodes' | 'spares' | 'variant' | 'options' | 'rarePaths' | 'startTrouble' | 'keepsGoing'
>;

/** Builds the part of a cluster's plan that describes the nodes, for faults that need these `abilities`. */
export function planClusterNodes(
  plan: NodeFieldsOfTestPlan,
  target: Target,
  abilities: ReadonlySet<Ability>,
): Omit<ClusterPlan, 'runId' | 'seed' | 'settings' | 'directory' | 'progress'> {
  const { nodes, spares = [], variant, options = {}, rarePaths, startTrouble, keepsGoing } = plan;
  const nodeModule = findProgram(target, variant);
  return {
    nodes,
    options: overrideOptions(target.options ?? {}, options),
    ...defined({ nodeModule, rarePaths, startTrouble, keepsGoing }),
    abilities,
    // Preparing each version takes time, so only runs with upgrades do it.
    ...(abilities.has('upgrade') && { versions: listUpgradeVersions(target, nodeModule) }),
    ...(spares.length > 0 && { spares }),
  };
}

/** The URLs of the programs that a node can be upgraded to: each variant, and as `current` the initial program. */
function listUpgradeVersions({ variants = {} }: Target, current: string | undefined): Record<string, string> {
  const variantModules = Object.entries(variants).map(
    ([name, { nodeModule }]) => [name, nodeModule] as const,
  );
  return defined({ ...Object.fromEntries(variantModules), current });
}
