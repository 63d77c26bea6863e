/** What shrinking may change in the scenarios of one target, and how much effort a candidate is worth. */
import type { Runtime } from '../../cluster/cluster.ts';
import { findKind } from '../../run/kind.ts';
import { hasDatabase } from '../../run/target/load-target.ts';
import { rangesByWorkload } from '../../run/target/search-options.ts';
import type { Testbed } from '../../run/testbed.ts';
import { CHEAP_RUNS, COSTLY_RUNS, GUEST_RUNS, type Effort } from './effort.ts';
import type { PassRules } from './simplify/pass.ts';

/** Even a small run of a server or an application is slow, and shrinking must leave time for the diagnosis. */
interface CostLimits {
  readonly extraTriesMax: number;
  /** A scenario that lists at most this many operations and faults gets only `REMOVING_PASSES`. */
  readonly removalsOnlyMax: number;
}

const WITH_DATABASE: CostLimits = { extraTriesMax: 1, removalsOnlyMax: 12 };
/** Without a database to start, a small run is cheap enough for more tries. */
const WITHOUT_DATABASE: CostLimits = { ...WITH_DATABASE, extraTriesMax: 6 };

export interface ShrinkRules extends Omit<PassRules, 'partsMax'> {
  readonly isExact: boolean;
  readonly isChaotic: boolean;
  readonly effort: Effort;
  readonly costLimits?: CostLimits;
}

/** Whether any change of a scenario alters all later events. Only the simulator keeps similar runs close. */
export function isChaotic({ simulates, isOpaque }: Pick<Runtime, 'simulates' | 'isOpaque'>): boolean {
  return simulates !== true || isOpaque === true;
}

export function buildShrinkRules(
  { families, target }: Pick<Testbed, 'families' | 'target'>,
  runtime: Pick<Runtime, 'simulates' | 'isOpaque'> = { simulates: true },
): ShrinkRules {
  if (isChaotic(runtime)) {
    const isExact = runtime.simulates === true;
    const effort = isExact ? GUEST_RUNS : COSTLY_RUNS;
    return { isExact, isChaotic: true, effort, families: [], nodesMin: Infinity };
  }
  const { hasInterchangeableNodes, isSlowToSimulate: startsWholePrograms } = findKind(target);
  // Unless the nodes are interchangeable, shrinking neither removes nodes nor picks other faults for them.
  const nodeRules = hasInterchangeableNodes
    ? { families, nodesMin: target.nodesMin ?? 1 }
    : { families: [], nodesMin: Infinity };
  const pollingWorkloads = target.workloads
    .filter(({ background }) => background?.devices)
    .map(({ name }) => name);
  const rules = { isExact: true, isChaotic: false, effort: CHEAP_RUNS, ...nodeRules, pollingWorkloads };
  if (!startsWholePrograms) return { ...rules, ranges: rangesByWorkload(target) };
  const startsDatabase = target.system !== undefined && hasDatabase(target.system);
  return { ...rules, costLimits: startsDatabase ? WITH_DATABASE : WITHOUT_DATABASE };
}
