/** The nodes of a run's cluster and the programs that they run, for runs with a directory and runs in memory alike. */
import { defined } from '../base/json.ts';
import type { Ability } from '../cluster/abilities.ts';
import type { ClusterPlan, Runtime } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { TestPlan } from '../store/results.ts';
import { withDrawn } from './target/search-options.ts';
import { type Target, findProgram } from './target/target.ts';

/** Names of `count` nodes: n1, n2, … With `after`, the names that follow the first `after` nodes. */
export function nodeNames(count: number, after = 0): NodeId[] {
  return Array.from({ length: count }, (_, index) => `n${after + index + 1}`);
}

/** Names of `count` nodes on this runtime, unless its system has a fixed set of nodes. */
export function nodesOn({ nodes, firstNumber = 1 }: Runtime, count: number): readonly NodeId[] {
  return nodes ?? nodeNames(count, firstNumber - 1);
}

/** The part of a cluster's plan that follows from the test's plan. `abilities`: everything that the faults need. */
export function clusterNodes(
  {
    nodes,
    spares = [],
    variant,
    options = {},
    rarePaths,
    startTrouble,
    keepsGoing,
    rules,
  }: Pick<
    TestPlan,
    'nodes' | 'spares' | 'variant' | 'options' | 'rarePaths' | 'startTrouble' | 'keepsGoing' | 'rules'
  >,
  target: Target,
  abilities: ReadonlySet<Ability>,
): Omit<ClusterPlan, 'runId' | 'seed' | 'settings' | 'directory' | 'progress'> {
  const nodeModule = findProgram(target, variant);
  return {
    nodes,
    options: withDrawn(target.options ?? {}, options),
    ...defined({ nodeModule, rarePaths, startTrouble, keepsGoing, rules }),
    abilities,
    // Preparing each version takes time, so only runs with upgrades do it.
    ...(abilities.has('upgrade') && { versions: listVersions(target, nodeModule) }),
    ...(spares.length > 0 && { spares }),
  };
}

/** The programs to upgrade to: the variants, and `current` for the one that the run began with. */
function listVersions({ variants = {} }: Target, current: string | undefined): Record<string, string> {
  const named = Object.entries(variants).map(([name, variant]) => [name, variant.nodeModule] as const);
  return defined({ ...Object.fromEntries(named), current });
}
