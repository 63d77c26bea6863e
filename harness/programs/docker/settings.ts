/** The settings of the docker runtime (`ClusterPlan.settings`). The only one is `memoryMiB`, each node's limit. */
import { UsageError } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';

/** Enough for any target, and quickly used up by the fault family `memory`. */
const MEMORY_MIB_DEFAULT = 512;
/** Node.js itself needs nearly this much. */
export const MEMORY_MIB_MIN = 64;

/** Throws a UsageError for a wrong limit. */
export function readMemoryMiB({ memoryMiB = MEMORY_MIB_DEFAULT }: JsonObject = {}): number {
  if (typeof memoryMiB === 'number' && Number.isInteger(memoryMiB) && memoryMiB >= MEMORY_MIB_MIN)
    return memoryMiB;
  throw new UsageError(
    `settings.memoryMiB: expected an integer of at least ${MEMORY_MIB_MIN}, got ${JSON.stringify(memoryMiB)}`,
  );
}
