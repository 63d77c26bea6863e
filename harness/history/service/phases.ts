/**
 * Counts the successes in a history by node, and by their place among the faults. The evidence for a verdict has the
 * sums, and the page's table of nodes has the parts, so the two always agree.
 */
import { type History, isClient } from '../operation.ts';
import { PROGRESS } from '../progress.ts';

/** Before the first confirmed fault, while one was in force, between two, and after the last. */
export const PHASES = ['before', 'during', 'between', 'after'] as const;

export type Successes = Record<(typeof PHASES)[number], number>;

interface Fault {
  readonly family: string;
  readonly confirmed: boolean;
  readonly start: number;
  readonly end?: number;
}

/** The faults that divide a run. Those of the progress check and the audit come after the workload. */
export function listDividingFaults<Given extends Fault>(faults: readonly Given[]): Given[] {
  return faults.filter(({ family, confirmed }) => confirmed && family !== PROGRESS);
}

/**
 * The key `undefined` has the operations that name no node.
 *
 * @param allFaults in the order of their starts
 */
export function countSuccesses(
  history: History,
  allFaults: readonly Fault[],
): Map<string | undefined, Successes> {
  const faults = listDividingFaults(allFaults);
  const byNode = new Map<string | undefined, Successes>();
  let begunFaultCount = 0;
  let allHealedNs = 0;
  for (const entry of history) {
    if (entry.type !== 'ok' || !isClient(entry)) continue;
    while (begunFaultCount < faults.length && faults[begunFaultCount].start <= entry.time) {
      // A fault without an end was never healed.
      allHealedNs = Math.max(allHealedNs, faults[begunFaultCount].end ?? Infinity);
      begunFaultCount++;
    }
    const successes = byNode.getOrInsertComputed(entry.node, createSuccesses);
    if (begunFaultCount === 0) successes.before++;
    else if (entry.time < allHealedNs) successes.during++;
    else if (begunFaultCount < faults.length) successes.between++;
    else successes.after++;
  }
  return byNode;
}

export const createSuccesses = (): Successes => ({ before: 0, during: 0, between: 0, after: 0 });

export function sumSuccesses(parts: Iterable<Successes>): Successes {
  const total = createSuccesses();
  for (const part of parts) for (const phase of PHASES) total[phase] += part[phase];
  return total;
}
