/** All targets, faults, runtimes and reports by name. */
import type { Runtime } from '../cluster/cluster.ts';
import { dockerRuntime } from '../runtimes/docker/runtime.ts';
import { processRuntime } from '../runtimes/process/runtime.ts';
import { simRuntime } from '../runtimes/sim/runtime.ts';
import { UsageError, didYouMean } from '../base/errors.ts';
import { runtimeNames, runtimeOfSystem } from '../outside/runtimes.ts';
import type { Target } from '../run/target.ts';

export { faults } from '../../nemesis/index.ts';
export { reporters } from './reports.ts';
export { targets } from '../../targets/index.ts';

/** All runtimes, the preferred first. */
export const runtimes: readonly Runtime[] = [dockerRuntime, processRuntime, simRuntime];

/** Throws a UsageError that lists all runtimes if there is none of this name. */
export function findRuntime(name: string): Runtime {
  const found = runtimes.find((runtime) => runtime.name === name);
  if (found !== undefined) return found;
  const names = runtimes.map((runtime) => runtime.name);
  throw new UsageError(
    `--runtime: there is no runtime "${name}"${didYouMean(name, names)}; there are ${names.join(', ')}`,
  );
}

/** Whether the target is of a kind that the simulator takes: a node program or a Node application. */
export function canSimulate({ system }: Target): boolean {
  return system === undefined || runtimeNames(system).includes(simRuntime.name);
}

/** The runtime for this target. For an outside system, it has only the abilities that the system supports too. */
export async function resolveRuntime(
  target: Target,
  targetModule: string,
  { runtime, variant = '' }: { readonly runtime?: string | undefined; readonly variant?: string | undefined },
): Promise<Runtime> {
  const system = target.variants?.[variant]?.system ?? target.system;
  return system === undefined
    ? findRuntime(runtime ?? 'docker')
    : runtimeOfSystem(system, targetModule, runtime, variant);
}
