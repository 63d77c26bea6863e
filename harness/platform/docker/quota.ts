/** Limits the resources of an existing container. A limit survives restarts. */
import type Docker from 'dockerode';
import { HarnessError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import type { Container } from './container.ts';

/** In microseconds: the engine's default period, and the smallest quota that the kernel accepts. */
const CPU_PERIOD = 100_000;
const CPU_QUOTA_MIN = 1000;

/** The limits for this share of a processor. 1 means no limit. */
export function createCpuLimits(share: number): Docker.HostConfig {
  const quota = share >= 1 ? -1 : Math.max(CPU_QUOTA_MIN, Math.round(share * CPU_PERIOD));
  return { CpuPeriod: CPU_PERIOD, CpuQuota: quota };
}

export async function setLimits(
  node: NodeId,
  container: Container,
  limits: Docker.HostConfig,
): Promise<void> {
  const result: unknown = await container.ask('limit', (made) => made.update(limits));
  // The engine reports no error when the kernel lacks a limit.
  const warnings = (result as { Warnings?: readonly string[] | null }).Warnings ?? [];
  if (warnings.length > 0) throw new HarnessError(`Node ${node}: ${warnings.join('; ')}`);
}
