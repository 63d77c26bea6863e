/**
 * Finds the faults that a simulated failure needs, for triage.ts. It repeats the failing scenario with fewer and fewer
 * kinds of faults, and keeps each removal after which the failure still shows. For example, a run with `kill`, `pause`
 * and `partition` that also fails with `kill` alone, but not without it, needs `kill`.
 *
 * Removing a fault shifts the timing of the rest of a run, and that alone can hide a rare failure. So one passing rerun
 * says little. Faults count as needed only if the failure stays away without each of them under two seeds, and if it
 * has survived some change of timing while they were present.
 */
import { hasFaults } from '../../history/findings/key.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Failure, Outcome } from '../evaluate/evaluate.ts';
import { withoutAnyFault, keepFaults } from './scenarios.ts';

/** A run that has shown a certain failure: a run of the search, or a rerun of such a run. */
export interface Witness {
  readonly scenario: Scenario;
  readonly outcome: Pick<Outcome, 'symptoms' | 'operations'> & { readonly failure: Failure };
  /** The faults of the run that may have caused the failure, each as `family` or `family:kind`. */
  readonly faults: readonly string[];
  /** The seed of the search's original run. The scenario of a rerun may have another seed. */
  readonly seed: string;
  /** The number of runs that the search had made up to and including the original run. */
  readonly after: number;
  /** True if the run crashed its process or ran out of time, so that reruns would cost too much. */
  readonly isCostly: boolean;
}

export interface Cause {
  /** The faults that the failure needs together. Empty if it needs no scheduled fault. */
  readonly needs: readonly string[];
  /** False if the failure needs settings of the simulator, such as lost messages, which `needs` cannot express. */
  readonly isProved: boolean;
  /** The simplest run that has shown the failure. */
  readonly witness: Witness;
}

/**
 * Runs a scenario and looks for the failure under investigation. Resolves with the run if the failure shows, with
 * `gone` if it does not, and with `unknown` if the run could not be made to its end.
 */
export type Retry = (scenario: Scenario) => Promise<Witness | 'gone' | 'unknown'>;

/** A failure that seems to need more kinds of faults than this is probably just sensitive to timing. */
const NEEDS_MAX = 3;
/** The suspected faults are removed in at most this many groups, which limits the reruns for a long list. */
const GROUPS_MAX = 4;
/** Many races need no fault, and one rerun often misses them. So this many more seeds are tried without faults. */
const FAULTLESS_SEEDS = 2;
/** The number of other seeds under which a failure gets the chance to prove that it survives a change of timing. */
const CONFIRMING_SEEDS = 2;

/**
 * Returns undefined if the reruns prove nothing.
 *
 * @param earlierAttempts how often this failure was investigated before. A failure that keeps coming back under other
 * faults may be a rare race that needs none, so it gets more reruns without faults.
 */
export async function findCause(
  original: Witness,
  retry: Retry,
  earlierAttempts: number,
): Promise<Cause | undefined> {
  let witness = original;
  let needs = original.faults;
  /** Reruns the candidates in order. The first that shows the failure becomes the witness, and narrows `needs`. */
  const tryCandidates = async (candidates: readonly Scenario[]): Promise<'shown' | 'gone' | 'unknown'> => {
    for (const candidate of candidates) {
      const result = await retry(candidate);
      if (result === 'gone') continue;
      if (result === 'unknown') return result;
      witness = result;
      needs = needs.filter((need) => hasFaults(result.faults, [need]));
      return 'shown';
    }
    return 'gone';
  };

  if (hasScheduledFaults(original.scenario)) {
    const faultless = keepFaults(original.scenario, []);
    const otherSeeds = listReseeded(faultless, FAULTLESS_SEEDS * (earlierAttempts + 1));
    if ((await tryCandidates([faultless, ...otherSeeds])) === 'unknown') return undefined;
  }

  for (;;) {
    const { scenario } = witness;
    const hasNoFaultAtAll = withoutAnyFault(scenario) === scenario;
    if (hasNoFaultAtAll) return { needs: [], isProved: true, witness };
    const result = await tryCandidates(listSimplerScenarios(scenario, needs));
    if (result === 'unknown') return undefined;
    if (result === 'shown') continue;
    // Without scheduled faults, what remains are settings of the simulator, such as lost messages.
    if (!hasScheduledFaults(scenario)) return { needs: [], isProved: false, witness };
    break;
  }

  if (needs.length === 0 || needs.length > NEEDS_MAX) return undefined;
  const cause = { needs, isProved: true, witness };
  // A rerun that has shown the failure had other timing already. Otherwise, another seed must show it.
  if (witness !== original) return cause;
  const confirmation = await tryCandidates(
    listReseeded(keepFaults(original.scenario, needs), CONFIRMING_SEEDS),
  );
  return confirmation === 'shown' ? cause : undefined;
}

/** Whether the schedule has a fault that could be a cause. Mild delays are not such faults. */
function hasScheduledFaults(scenario: Scenario): boolean {
  return keepFaults(scenario, []) !== scenario;
}

/** Scenarios with fewer of the suspected faults, in the order in which to try them. */
function listSimplerScenarios(scenario: Scenario, suspects: readonly string[]): Scenario[] {
  if (!hasScheduledFaults(scenario)) return [withoutAnyFault(scenario)];
  const halves = suspects.length > 1 ? splitEvenly(suspects, 2) : [];
  const withOneHalf = halves.map((half) => keepFaults(scenario, half));
  const withoutOneGroup = splitEvenly(suspects, GROUPS_MAX).map((group) => {
    const remaining = suspects.filter((suspect) => !group.includes(suspect));
    return keepFaults(scenario, remaining);
  });
  // Once the suspects are few enough to be reported, each removal gets a second seed.
  const withSecondSeed =
    suspects.length > NEEDS_MAX ? [] : withoutOneGroup.flatMap((simpler) => listReseeded(simpler, 1));
  return [...withOneHalf, ...withoutOneGroup, ...withSecondSeed];
}

/** Splits the items into consecutive groups of nearly equal size. No group is empty. */
function splitEvenly<T>(items: readonly T[], groupsMax: number): T[][] {
  const groupCount = Math.min(groupsMax, items.length);
  return [...Map.groupBy(items, (_, index) => Math.floor((index * groupCount) / items.length)).values()];
}

/** Copies of the scenario with other seeds. The same faults then meet other operations. */
function listReseeded(scenario: Scenario, count: number): Scenario[] {
  return Array.from({ length: count }, (_, index) => ({
    ...scenario,
    seed: `${scenario.seed}-${index + 1}`,
  }));
}
