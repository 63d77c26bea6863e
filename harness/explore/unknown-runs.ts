/**
 * Keeps track of the runs whose verdict is unknown, and decides whether a search (explore.ts) or an entry of a suite
 * can pass in spite of them. A run is unknown if it neither passed nor failed, for example because too few operations
 * succeeded.
 *
 * A few unknown runs are normal. But they must not hide something: if every run with a certain workload or fault type
 * is unknown, that workload or fault type was never tested, however many other runs passed.
 */
import { getOrInsert } from '../base/collections.ts';
import { tellsOfNoMemory } from '../base/threads/memory.ts';
import type { Outcome } from './evaluate/evaluate.ts';
import type { Scenario } from '../run/repro/scenario.ts';

/** The runs that are unknown for the same reason, apart from the numbers in that reason. */
export interface UnknownReason {
  /** The reason as the run with the lowest seed gave it. */
  readonly reason: string;
  readonly runs: number;
  /** The lowest few seeds of these runs. */
  readonly seeds: readonly string[];
}

/** A workload or a fault type that was in many runs, all of which are unknown. */
export interface UntestedPart {
  /** The workload or fault type in words: `the workload kv`, `faults of type kill`. */
  readonly part: string;
  readonly runs: number;
  /** The lowest few seeds of these runs. */
  readonly seeds: readonly string[];
}

/** A summary of the unknown runs. */
export interface UnknownRunSummary {
  /** The number of unknown runs. */
  readonly runs: number;
  /** The number of runs that are unknown only because too little happened, or because no probe confirmed a fault. */
  readonly thin: number;
  /** The number of runs that the harness could not perform, or not as planned. */
  readonly harnessFailures: number;
  /** The first run in which the target's client reported wrong outcomes, if any. Such a run ends a search. */
  readonly clientBug?: UnknownReason | undefined;
  /** The most common reason comes first. */
  readonly reasons: readonly UnknownReason[];
  readonly untested: readonly UntestedPart[];
}

/** The fields of a scenario and of its outcome that this file reads. A suite passes only these, from its journal. */
type RunPlan = Pick<Scenario, 'seed' | 'workload'> & {
  readonly faults: readonly { readonly plan: { readonly family: string } }[];
};
type RunVerdict = Pick<Outcome, 'valid' | 'unknown' | 'thin' | 'harnessFailed' | 'hasClientBug'>;

/** The runs that had one workload or fault type. */
interface PartTally {
  runs: number;
  /** Whether any of the runs has passed or failed. */
  hasVerdict: boolean;
  lowestUnknownSeeds: readonly string[];
}

/** A pass needs a verdict in at least half of the runs. */
const UNKNOWN_SHARE_MAX = 1 / 2;
/** A report needs only a few seeds with which the user can repeat an unknown run. */
const SEEDS_KEPT = 5;
/** A workload or fault type counts as untested from this many runs on. Fewer runs may all be unknown by chance. */
const UNTESTED_RUNS_MIN = 10;
/** A number with its unit of time, if it has one: `12`, `1.5 s`. */
const NUMBER_OR_DURATION = /\d[\d.]*( (ms|s|m|h)\b)?/g;
/** A list that repeats one word: `n#, n#, n#`. */
const REPEATED_WORD = /(\S+)(, \1)+/g;

/** Whether a search with this number of runs may pass although some of them are unknown. */
export function hasEnoughVerdicts(runs: number, summary: UnknownRunSummary): boolean {
  // The history that exhausts a checker's memory is often the history with the violation.
  if (summary.reasons.some(({ reason }) => tellsOfNoMemory(reason))) return false;
  if (summary.clientBug !== undefined || summary.untested.length > 0) return false;
  return runs > 0 && summary.runs <= UNKNOWN_SHARE_MAX * runs;
}

/** Must be given every run of a search, including the runs that have a verdict. */
export class UnknownRunTally {
  /** The key is the result of `generalizeReason`. */
  readonly #reasons = new Map<string, UnknownReason>();
  /** The key is the workload or fault type in words, as in `UntestedPart.part`. */
  readonly #parts = new Map<string, PartTally>();
  #unknownRuns = 0;
  #thinRuns = 0;
  #harnessFailures = 0;
  #clientBug: UnknownReason | undefined;

  get state(): UnknownRunSummary {
    const untested = [...this.#parts]
      .filter(([, { runs, hasVerdict }]) => runs >= UNTESTED_RUNS_MIN && !hasVerdict)
      .map(([part, { runs, lowestUnknownSeeds }]) => ({ part, runs, seeds: lowestUnknownSeeds }));
    return {
      runs: this.#unknownRuns,
      thin: this.#thinRuns,
      harnessFailures: this.#harnessFailures,
      ...(this.#clientBug && { clientBug: this.#clientBug }),
      reasons: [...this.#reasons.values()].sort((a, b) => b.runs - a.runs),
      untested,
    };
  }

  add(scenario: RunPlan, outcome: RunVerdict): void {
    const isUnknown = outcome.valid === 'unknown';
    for (const part of describeParts(scenario)) {
      const tally = getOrInsert(this.#parts, part, (): PartTally => ({
        runs: 0,
        hasVerdict: false,
        lowestUnknownSeeds: [],
      }));
      tally.runs++;
      if (isUnknown) tally.lowestUnknownSeeds = keepLowest([...tally.lowestUnknownSeeds, scenario.seed]);
      else tally.hasVerdict = true;
    }
    if (isUnknown) this.#addUnknownRun(scenario.seed, outcome);
  }

  #addUnknownRun(seed: string, outcome: RunVerdict): void {
    const reason = outcome.unknown ?? 'no reason was given';
    if (outcome.hasClientBug === true) this.#clientBug ??= { reason, runs: 1, seeds: [seed] };
    this.#unknownRuns++;
    if (outcome.thin === true) this.#thinRuns++;
    if (outcome.harnessFailed === true) this.#harnessFailures++;
    const key = generalizeReason(reason);
    const earlier = this.#reasons.get(key) ?? { reason, runs: 0, seeds: [] };
    const seeds = keepLowest([...earlier.seeds, seed]);
    const hasLowestSeed = seeds[0] === seed;
    this.#reasons.set(key, {
      reason: hasLowestSeed ? reason : earlier.reason,
      runs: earlier.runs + 1,
      seeds,
    });
  }
}

/** Keeps the lowest seeds and not the first, because runs end in any order, and the report must not depend on that. */
function keepLowest(seeds: readonly string[]): string[] {
  return seeds.toSorted((a, b) => Number(a) - Number(b)).slice(0, SEEDS_KEPT);
}

/** The workload and the fault types of a run, in the words of a report. */
function describeParts({ workload, faults }: RunPlan): Set<string> {
  const faultTypes = faults.map(({ plan }) => `faults of type ${plan.family}`);
  return new Set([`the workload ${workload}`, ...faultTypes]);
}

/** Removes what differs from run to run: `n1, n3 were silent for 2.5 s` becomes `n# were silent for #`. */
function generalizeReason(reason: string): string {
  return reason.replaceAll(NUMBER_OR_DURATION, '#').replaceAll(REPEATED_WORD, '$1');
}
