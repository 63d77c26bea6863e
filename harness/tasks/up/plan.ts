/** Checks the options of `splitbrain up` before anything starts, and makes the cluster's directory. */
import { UsageError } from '../../base/errors.ts';
import { createRunDirectory } from '../../store/directory.ts';
import { type ClusterOptions, prepareOutDirectory } from '../../plan/values.ts';
import { parseOptions } from '../../plan/options.ts';
import { planNodes, requireVariant } from '../../plan/plan.ts';
import { parseNodeOptions } from './node-options.ts';
import { assertFlagApplies } from '../../run/kind.ts';
import { loadTarget } from '../../run/target/load-target.ts';
import { resolveTargetModule } from '../../run/target/reference.ts';
import { parseHost, type OwnCluster } from '../common/own-cluster.ts';
import { resolveRuntime, targets } from '../../stock/registry.ts';

export interface UpOptions extends ClusterOptions {
  readonly nodes?: string;
  readonly spares?: string;
  readonly option?: readonly string[];
  readonly variant?: string;
}

export async function planCluster(reference: string, options: UpOptions): Promise<OwnCluster> {
  const targetModule = resolveTargetModule(reference, targets);
  const target = await loadTarget(targetModule);
  const { system } = target;
  requireVariant(target, options.variant);
  if (system !== undefined && !['service', 'roles', 'compose'].includes(system.kind))
    throw new UsageError(
      `up starts nodes that have addresses, which ${system.kind}(…) does not; use splitbrain test`,
    );
  assertFlagApplies(target, '--memory', options.memory);
  const host = parseHost(options, await resolveRuntime(target, targetModule, options));
  const { nodes: count, spares = 0 } = parseOptions(options, 'test');
  const nodes = planNodes(count, target, host.runtime).length;
  if (spares > 0 && target.membership === undefined)
    throw new UsageError(`--spares: the members of ${target.name} cannot change; use --nodes`);
  const nodeOptions = parseNodeOptions(target, options.option);
  const directory = createRunDirectory(prepareOutDirectory(options.out), target.name, new Date(), 'up');
  return { ...options, ...host, target, nodeOptions, nodes, spares, directory };
}
