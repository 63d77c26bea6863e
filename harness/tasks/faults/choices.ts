/** Finds the faults and runtimes that `splitbrain faults` shows. */
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { UsageError } from '../../base/errors.ts';
import { withParam } from '../../base/loading/parameters.ts';
import { loadTarget } from '../../run/target/load-target.ts';
import { resolveTargetModule } from '../../run/target/reference.ts';
import { listUsableFamilies } from '../../run/script/nemesis-spec.ts';
import * as registry from '../../stock/registry.ts';

interface Choices {
  readonly faults: readonly FaultFamily[];
  readonly runtimes: readonly Runtime[];
  /** A line for each of the target's runtimes that cannot be used on this machine. */
  readonly obstacles?: readonly string[];
}

/** The families that a target allows, and the runtimes on which it runs. Throws a UsageError if it runs on none. */
export async function findChoices(reference: string | undefined, param?: string): Promise<Choices> {
  if (reference === undefined && param !== undefined)
    throw new UsageError('--param: name the target that has the parameter');
  if (reference === undefined) return registry;
  const module = withParam(resolveTargetModule(reference, registry.targets), param);
  const target = await loadTarget(module);
  const runtimes: Runtime[] = [];
  const obstacles: string[] = [];
  for (const name of registry.listRuntimeNames(target)) {
    try {
      const runtime = await registry.resolveRuntime(target, module, { runtime: name });
      runtimes.push(runtime);
      const availability = await runtime.probe();
      if (!availability.available)
        obstacles.push(`${name} is not available here: ${availability.detail}; ${availability.remedy}`);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      obstacles.push(`${name} is not available here: ${error.message}`);
    }
  }
  if (runtimes.length === 0) throw new UsageError(obstacles.join('\n'));
  const usable = runtimes.flatMap((runtime) => listUsableFamilies(registry.faults, runtime, target));
  return { faults: registry.faults.filter((family) => usable.includes(family)), runtimes, obstacles };
}
