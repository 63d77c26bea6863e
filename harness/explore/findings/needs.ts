/**
 * Finds the kinds of fault that a simulated failure needs, by a few reruns with fewer kinds.
 *
 * Leaving out a fault shifts the rest of a run, and that alone can hide a rare failure. So a rerun that passes says
 * little. Faults count as needed only if the failure also survives a shift while they are there, and stays away
 * without each of them under two seeds.
 */
import { hasFaults } from '../../history/findings/key.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Failure, Outcome } from '../evaluate/evaluate.ts';
import { calmDown, keepFaults } from './scenarios.ts';

/** A run that has shown a failure. */
export interface Witness {
  readonly scenario: Scenario;
  readonly outcome: Pick<Outcome, 'symptoms' | 'operations'> & { readonly failure: Failure };
  /** Its confirmed faults that the failure may need. */
  readonly faults: readonly string[];
  /** The seed and the number of the search's run from which it comes. */
  readonly seed: string;
  readonly after: number;
  /** It ended its process or ran out of time, so a rerun would cost too much. */
  readonly isCostly: boolean;
}

export interface Cause {
  readonly needs: readonly string[];
  readonly isProved: boolean;
  readonly witness: Witness;
}

/** `unknown`: the rerun could not be made, or not to its end. */
export type Retry = (scenario: Scenario) => Promise<Witness | 'gone' | 'unknown'>;

/** A failure that seems to need more kinds than this is only sensitive to shifts. */
const NEEDS_MAX = 3;
const PARTS_MAX = 4;
/** Many races need no fault, and one rerun often misses them. So other seeds are tried before subsets of the faults. */
const BARE_TRIES = 2;

/**
 * Undefined if the reruns prove nothing.
 *
 * @param attempts how often this failure was investigated before. One that keeps coming back under other faults may
 * only be rare, so it gets more tries without any.
 */
export async function findCause(first: Witness, retry: Retry, attempts: number): Promise<Cause | undefined> {
  let witness = first;
  let needs = first.faults;
  const takeFirst = async (scenarios: readonly Scenario[]): Promise<boolean | 'unknown'> => {
    for (const scenario of scenarios) {
      const result = await retry(scenario);
      if (result === 'gone') continue;
      if (result === 'unknown') return result;
      witness = result;
      needs = needs.filter((need) => hasFaults(result.faults, [need]));
      return true;
    }
    return false;
  };
  const bare = keepFaults(first.scenario, []);
  const others = Array.from({ length: BARE_TRIES * (attempts + 1) }, (_, turn) => reseed(bare, turn + 1));
  if (bare !== first.scenario && (await takeFirst([bare, ...others])) === 'unknown') return undefined;
  for (;;) {
    const { scenario } = witness;
    if (calmDown(scenario) === scenario) return { needs: [], isProved: true, witness };
    // It needs the simulator's own troubles, such as lost messages, and no name can say that.
    const hasOnlyTroubles = keepFaults(scenario, []) === scenario;
    const isTaken = await takeFirst(listSimpler(scenario, needs));
    if (isTaken === 'unknown') return undefined;
    if (hasOnlyTroubles && !isTaken) return { needs: [], isProved: false, witness };
    if (!isTaken) break;
  }
  if (needs.length === 0 || needs.length > NEEDS_MAX) return undefined;
  const cause = { needs, isProved: true, witness };
  if (witness !== first) return cause;
  const shifted = [1, 2].map((turn) => reseed(keepFaults(first.scenario, needs), turn));
  return (await takeFirst(shifted)) === true ? cause : undefined;
}

/** Scenarios with fewer faults, the likeliest first. */
function listSimpler(scenario: Scenario, needs: readonly string[]): Scenario[] {
  const keep = (kept: readonly string[]): Scenario => keepFaults(scenario, kept);
  if (keep([]) === scenario) return [calmDown(scenario)];
  const halves = needs.length > 1 ? split(needs, 2) : [];
  const rests = split(needs, PARTS_MAX).map((part) => keep(needs.filter((need) => !part.includes(need))));
  const shifted = needs.length > NEEDS_MAX ? [] : rests.map((rest) => reseed(rest, 1));
  return [...halves.map(keep), ...rests, ...shifted];
}

function split<T>(items: readonly T[], partsMax: number): T[][] {
  const parts = Math.min(partsMax, items.length);
  return [...Map.groupBy(items, (_, at) => Math.floor((at * parts) / items.length)).values()];
}

/** The same faults meet other operations. */
function reseed(scenario: Scenario, turn: number): Scenario {
  return { ...scenario, seed: `${scenario.seed}-${turn}` };
}
