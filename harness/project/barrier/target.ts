/** Gives a target's system its barrier. Every command imports this file, so the barrier itself is loaded on demand. */
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RaiseBarrier } from '../../external/barrier.ts';
import type { System } from '../../external/system.ts';

export function withBarrier(system: System, targetModule: string): System {
  const barrier: RaiseBarrier = async (site) => {
    const { raiseBarrier } = await import('./application.ts');
    return raiseBarrier(dirname(fileURLToPath(targetModule)), site);
  };
  if (system.kind === 'compose') return { ...system, barrier };
  if (system.kind !== 'roles') return system;
  const roles = Object.entries(system.roles).map(([name, role]) => [name, { ...role, barrier }] as const);
  return { ...system, roles: Object.fromEntries(roles) };
}
