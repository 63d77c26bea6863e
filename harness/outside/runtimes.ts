/**
 * The runtimes of an outside system. The faults that a system can suffer depend on both the system and the place where
 * it runs, so each pair is a runtime of its own, with its own abilities. They keep the usual names, such as `docker`.
 */
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Runtime } from '../cluster/cluster.ts';
import { UsageError } from '../base/errors.ts';
import { withClientProxies } from './client-proxies.ts';
import type { System } from './system.ts';

/** Makes a runtime. `base` is the directory at which relative paths start. */
type Maker = (base: string) => Promise<Runtime>;

/** By name, the default first. Each is imported only when it is used. */
function makersOf(system: System): Readonly<Partial<Record<string, Maker>>> {
  switch (system.kind) {
    case 'service':
      return {
        ...(system.image !== undefined && {
          docker: async (base) => (await import('./pods/service.ts')).serviceInPods(system, base),
        }),
        ...(system.command !== undefined && {
          process: async (base) => (await import('./processes/runtime.ts')).serviceAsProcesses(system, base),
        }),
      };
    case 'compose':
      return { docker: async (base) => (await import('./compose/runtime.ts')).composeRuntime(system, base) };
    case 'running':
      return { running: async () => (await import('./running.ts')).runningRuntime(system) };
    case 'kubernetes':
      return { running: async () => (await import('./kubernetes/runtime.ts')).kubernetesRuntime(system) };
    case 'maelstrom':
      return {
        process: async (base) => (await import('./maelstrom/runtime.ts')).maelstromRuntime(system, base),
      };
  }
}

export function runtimeNames(system: System): string[] {
  return Object.keys(makersOf(system));
}

const NEEDS: Readonly<Partial<Record<string, string>>> = { docker: 'an `image`', process: 'a `command`' };

/** The runtime of this name, or the system's default. Throws a UsageError if the system cannot run there. */
export function runtimeOfSystem(
  system: System,
  targetModule: string,
  name: string | undefined,
): Promise<Runtime> {
  const makers = new Map(Object.entries(makersOf(system)));
  const names = [...makers.keys()];
  const chosen = name ?? names[0];
  const make = makers.get(chosen);
  if (make !== undefined) {
    const runtime = make(dirname(fileURLToPath(targetModule)));
    // Maelstrom's programs have no addresses: the harness is their network.
    return system.kind === 'maelstrom' ? runtime : runtime.then(withClientProxies);
  }
  const need = system.kind === 'service' ? NEEDS[chosen] : undefined;
  const why =
    chosen === 'sim'
      ? 'only programs that are written for splitbrain (`nodeModule`) can be simulated'
      : `this ${system.kind}(…) cannot run on that runtime${need === undefined ? '' : ` without ${need}`}`;
  throw new UsageError(`--runtime ${chosen}: ${why}; use --runtime ${names.join(' or ')}`);
}
