/**
 * Finds the faults that a simulated failure needs. For example, a run with `kill`, `pause` and `partition` that also
 * fails with `kill` alone, but not without it, needs `kill`. There are three phases:
 *
 * 1. Repeat the failing scenario without its scheduled faults, since many races need none.
 * 2. Remove more and more of the suspected faults, and keep each removal after which the failure still shows.
 * 3. If no rerun has shown the failure, confirm the remaining faults under other seeds.
 *
 * Removing a fault shifts the timing of the rest of a run, and that alone can hide a rare failure. So one passing rerun
 * says little. Faults count as needed only if the failure stays away without each of them under two seeds, and if it
 * has survived some change of timing while they were present.
 */
import { hasFaults } from '../key.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Failure, Outcome } from '../../explore/evaluate/evaluate.ts';
import { hasNoFaultAtAll, hasScheduledFaults, keepFaults, withoutAnyFault } from './scenarios.ts';

export interface Witness {
  readonly scenario: Scenario;
  readonly outcome: Pick<Outcome, 'symptoms' | 'operations'> & { readonly failure: Failure };
  /** The faults of the run that may have caused the failure, each as `family` or `family:kind`. */
  readonly faults: readonly string[];
  /** The seed of the search's original run. The scenario of a rerun may have another seed. */
  readonly seed: string;
  /** The number of runs that the search had made up to and including the original run. */
  readonly after: number;
  /** Such a run is not repeated, because its reruns would cost too much. */
  readonly hasCrashedOrTimedOut: boolean;
}

export interface Cause {
  /** The faults that the failure needs together. Empty if it needs no scheduled fault. */
  readonly needs: readonly string[];
  /** False if the failure needs settings of the simulator, such as lost messages, which `needs` cannot express. */
  readonly isProved: boolean;
  readonly witness: Witness;
}

/** Whether a rerun has shown the failure under investigation. `unknown` means that it could not be made to its end. */
export type RetryResult =
  | { readonly failure: 'shown'; readonly witness: Witness }
  | { readonly failure: 'gone' }
  | { readonly failure: 'unknown' };

export type Retry = (scenario: Scenario) => Promise<RetryResult>;

/** What an investigation has learned so far. */
interface Progress {
  /** The latest run that has shown the failure, which is also the simplest. */
  readonly witness: Witness;
  /** The faults that were in every run which has shown the failure. */
  readonly suspects: readonly string[];
}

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
  const faultless = await retryUntilShown(listFaultlessScenarios(original.scenario, earlierAttempts), retry);
  if (faultless.failure === 'unknown') return undefined;
  const initial = { witness: original, suspects: original.faults };
  const start = faultless.failure === 'shown' ? narrow(initial, faultless.witness) : initial;

  const simplest = await removeFaults(start, retry);
  if (simplest === undefined) return undefined;
  const { witness, suspects } = simplest;
  if (hasNoFaultAtAll(witness.scenario)) return { needs: [], isProved: true, witness };
  // Without scheduled faults, what remains are settings of the simulator, such as lost messages.
  if (!hasScheduledFaults(witness.scenario)) return { needs: [], isProved: false, witness };
  if (suspects.length === 0 || suspects.length > NEEDS_MAX) return undefined;

  // If a rerun has shown the failure, the failure has survived a change of timing already.
  if (witness === original) {
    const otherSeeds = listReseeded(keepFaults(original.scenario, suspects), CONFIRMING_SEEDS);
    const confirmation = await retryUntilShown(otherSeeds, retry);
    if (confirmation.failure !== 'shown') return undefined;
  }
  return { needs: suspects, isProved: true, witness };
}

async function removeFaults(progress: Progress, retry: Retry): Promise<Progress | undefined> {
  const { witness, suspects } = progress;
  if (hasNoFaultAtAll(witness.scenario)) return progress;
  const result = await retryUntilShown(listSimplerScenarios(witness.scenario, suspects), retry);
  if (result.failure === 'unknown') return undefined;
  return result.failure === 'gone' ? progress : removeFaults(narrow(progress, result.witness), retry);
}

async function retryUntilShown(scenarios: readonly Scenario[], retry: Retry): Promise<RetryResult> {
  for (const scenario of scenarios) {
    const result = await retry(scenario);
    if (result.failure !== 'gone') return result;
  }
  return { failure: 'gone' };
}

function narrow({ suspects }: Progress, witness: Witness): Progress {
  return { witness, suspects: suspects.filter((suspect) => hasFaults(witness.faults, [suspect])) };
}

function listFaultlessScenarios(scenario: Scenario, earlierAttempts: number): Scenario[] {
  if (!hasScheduledFaults(scenario)) return [];
  const faultless = keepFaults(scenario, []);
  return [faultless, ...listReseeded(faultless, FAULTLESS_SEEDS * (earlierAttempts + 1))];
}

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

function splitEvenly<T>(items: readonly T[], groupsMax: number): T[][] {
  const groupCount = Math.min(groupsMax, items.length);
  return [...Map.groupBy(items, (_, index) => Math.floor((index * groupCount) / items.length)).values()];
}

function listReseeded(scenario: Scenario, count: number): Scenario[] {
  const seeds = Array.from({ length: count }, (_, index) => `${scenario.seed}-${index + 1}`);
  return seeds.map((seed) => ({ ...scenario, seed }));
}
