/** All targets, faults, runtimes and reports by name. */
import type { Runtime } from '../cluster/cluster.ts';
import { dockerRuntime } from '../programs/docker/runtime.ts';
import { processRuntime } from '../programs/process/runtime.ts';
import { simRuntime } from '../simulator/runtime.ts';
import { UsageError, didYouMean } from '../base/errors.ts';
import { runtimeNames, runtimeOfSystem } from '../external/runtimes.ts';
import { withBarrier } from '../project/barrier/target.ts';
import { type Target, findSystem } from '../run/target/target.ts';
import { VM } from '../base/simulators.ts';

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
  if (name === VM)
    throw new UsageError(`--runtime ${VM}: only a server runs in a guest; a node program has --runtime sim`);
  throw new UsageError(
    `--runtime: there is no runtime "${name}"${didYouMean(name, names)}; there are ${names.join(', ')}`,
  );
}

export function listRuntimeNames({ system }: Target): string[] {
  return system === undefined ? runtimes.map(({ name }) => name) : runtimeNames(system);
}

/** Whether the target is of a kind that the simulator takes: a node program or a Node application. */
export function canSimulate(target: Target): boolean {
  return listRuntimeNames(target).includes(simRuntime.name);
}

export interface RuntimeChoice {
  readonly runtime?: string | undefined;
  readonly variant?: string | undefined;
}

/**
 * The runtime for this target. For an external system, it has only the abilities that the system supports too.
 * `defaultRuntime` is the default for a node program. An external system has its own.
 */
export async function resolveRuntime(
  target: Target,
  targetModule: string,
  { runtime, variant = '' }: RuntimeChoice,
  defaultRuntime = dockerRuntime.name,
): Promise<Runtime> {
  const system = findSystem(target, variant);
  if (system === undefined) return findRuntime(runtime ?? defaultRuntime);
  assertHasProgram(target, variant);
  return runtimeOfSystem(withBarrier(system, targetModule), targetModule, runtime, variant);
}

export function assertHasProgram(target: Target, variant?: string): void {
  const system = findSystem(target, variant);
  if (system?.kind === 'roles' && Object.values(system.roles).some(({ runs }) => runs === 'tests'))
    throw new UsageError(
      `${target.name}: app: expected either a start function, or a command or an image with their args. ` +
        'Or race the requests inside its tests, with splitbrain races <target> -- npm test',
    );
}
