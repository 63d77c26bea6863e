/**
 * What shrinking in the simulator may change in the scenarios (descriptions of runs) of one target, and how much effort
 * a simpler scenario is worth. candidates.ts follows these rules, and hands them on to the passes in simplify/.
 */
import { findKind } from '../../run/kind.ts';
import { hasDatabase } from '../../run/target/load-target.ts';
import { rangesByWorkload } from '../../run/target/search-options.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { PassRules } from './simplify/pass.ts';
import type { ZoomGuesses } from './zoom.ts';

/**
 * Even the smallest run of a server or an application starts whole programs. Polishing such a run would use up the time
 * that the diagnosis of its cause needs, so these limits apply.
 */
interface CostLimits {
  /** The most seeds besides its own under which a simpler scenario is tried. */
  readonly otherSeedsMax: number;
  /** A scenario that lists at most this many operations and faults gets only `REMOVING_PASSES`. */
  readonly removalsOnlyMax: number;
}

const WITH_DATABASE: CostLimits = { otherSeedsMax: 1, removalsOnlyMax: 12 };
/** Without a database to start, a small run is cheap enough for more seeds. */
const WITHOUT_DATABASE: CostLimits = { ...WITH_DATABASE, otherSeedsMax: 6 };

export interface ShrinkRules extends Omit<PassRules, 'partsMax' | 'finalOperations'> {
  /** Present only for servers and applications. */
  readonly costLimits?: CostLimits;
  /** The estimated cost (size.ts) of a run whose guesses the caller has tried already. */
  readonly guessedCost?: number | undefined;
  /** Whether to stop before the rounds that try many seeds (rounds.ts). */
  readonly onlyEarlyRounds?: boolean;
  /** Describes the run of the scenario that is being shrunk. Without this function, there are no guesses. */
  readonly describeRun?: () => FailingRun;
}

export interface FailingRun {
  /** The number of client operations in the run, including the final operations that follow the faults. */
  readonly operations: number;
  /** Small excerpts of the run that may fail alone. Undefined if the run gave no evidence to cut them from. */
  readonly guesses: ZoomGuesses | undefined;
}

export function buildShrinkRules({ families, target }: Pick<Testbed, 'families' | 'target'>): ShrinkRules {
  const { hasInterchangeableNodes, isSlowToSimulate: startsWholePrograms } = findKind(target);
  // Unless any node can stand for any other, shrinking neither removes nodes nor picks other faults for them.
  const nodeRules = hasInterchangeableNodes
    ? { families, nodesMin: target.nodesMin ?? 1 }
    : { families: [], nodesMin: Infinity };
  const pollingWorkloads = target.workloads
    .filter(({ background }) => background?.devices)
    .map(({ name }) => name);
  if (!startsWholePrograms) return { ...nodeRules, pollingWorkloads, ranges: rangesByWorkload(target) };
  const startsDatabase = target.system !== undefined && hasDatabase(target.system);
  return { ...nodeRules, pollingWorkloads, costLimits: startsDatabase ? WITH_DATABASE : WITHOUT_DATABASE };
}
