/**
 * Keeps track of the runs whose verdict is unknown, and decides whether a search or an entry of a suite can pass in
 * spite of them.
 *
 * A few unknown runs are normal. But they must not hide something: if every run with a certain workload or fault type
 * is unknown, that workload or fault type was never tested, however many other runs passed.
 */
import { isOutOfMemoryReason } from '../base/threads/memory.ts';
import type { Outcome } from './evaluate/evaluate.ts';
import type { Scenario } from '../repro/run/scenario.ts';

interface SomeRuns {
  readonly runs: number;
  readonly seeds: readonly string[];
}

/** The runs that are unknown for the same reason, apart from the numbers in that reason. */
export interface UnknownReason extends SomeRuns {
  readonly reason: string;
}

/** A workload or a fault type that was in many runs, all of which are unknown. */
export interface UntestedPart extends SomeRuns {
  /** The workload or fault type in words: `the workload kv`, `faults of type kill`. */
  readonly part: string;
}

export interface UnknownRunSummary {
  readonly runs: number;
  /** The number of runs that are unknown only because too little happened, or because no probe confirmed a fault. */
  readonly thin: number;
  readonly harnessFailures: number;
  /** The first run in which the target's client reported wrong outcomes, if any. Such a run ends a search. */
  readonly clientBug?: UnknownReason | undefined;
  readonly reasons: readonly UnknownReason[];
  readonly untested: readonly UntestedPart[];
}

/** The fields of a scenario and of its outcome that this file reads. A suite passes only these, from its journal. */
type RunPlan = Pick<Scenario, 'seed' | 'workload'> & {
  readonly faults: readonly { readonly plan: { readonly family: string } }[];
};
type RunVerdict = Pick<Outcome, 'valid' | 'unknown' | 'thin' | 'harnessFailed' | 'hasClientBug'>;

const UNKNOWN_SHARE_MAX = 1 / 2;
/** A report needs only a few seeds with which the user can repeat an unknown run. */
const SEEDS_KEPT = 5;
/** A workload or fault type counts as untested from this many runs on. Fewer runs may all be unknown by chance. */
const UNTESTED_RUNS_MIN = 10;
/** A number with its unit of time, if it has one: `12`, `1.5 s`. */
const NUMBER_OR_DURATION = /\d[\d.]*( (ms|s|m|h)\b)?/g;
/** A list that repeats one word: `n#, n#, n#`. */
const REPEATED_WORD = /(\S+)(, \1)+/g;

export function hasEnoughVerdicts(runs: number, summary: UnknownRunSummary): boolean {
  // The history that exhausts a checker's memory is often the history with the violation.
  if (summary.reasons.some(({ reason }) => isOutOfMemoryReason(reason))) return false;
  if (summary.clientBug !== undefined || summary.untested.length > 0) return false;
  return runs > 0 && summary.runs <= UNKNOWN_SHARE_MAX * runs;
}

/** Must be given every run of a search, including the runs that have a verdict. */
export class UnknownRunTally {
  readonly #reasons = new Map<string, UnknownReason>();
  readonly #parts = new Map<string, SomeRuns>();
  readonly #partsWithVerdict = new Set<string>();
  readonly #counts = { runs: 0, thin: 0, harnessFailures: 0 };
  #clientBug: UnknownReason | undefined;

  get state(): UnknownRunSummary {
    const untested = [...this.#parts]
      .filter(([part, { runs }]) => runs >= UNTESTED_RUNS_MIN && !this.#partsWithVerdict.has(part))
      .map(([part, runs]) => ({ part, ...runs }));
    return {
      ...this.#counts,
      ...(this.#clientBug && { clientBug: this.#clientBug }),
      reasons: [...this.#reasons.values()].sort((a, b) => b.runs - a.runs),
      untested,
    };
  }

  add(scenario: RunPlan, outcome: RunVerdict): void {
    const { seed } = scenario;
    if (outcome.valid !== 'unknown') {
      for (const part of describeParts(scenario)) this.#partsWithVerdict.add(part);
      return;
    }
    for (const part of describeParts(scenario)) this.#parts.set(part, addRun(this.#parts.get(part), seed));
    const reason = outcome.unknown ?? 'no reason was given';
    if (outcome.hasClientBug === true) this.#clientBug ??= { reason, runs: 1, seeds: [seed] };
    this.#counts.runs++;
    if (outcome.thin === true) this.#counts.thin++;
    if (outcome.harnessFailed === true) this.#counts.harnessFailures++;
    const key = generalizeReason(reason);
    const earlier = this.#reasons.get(key);
    const runs = addRun(earlier, seed);
    const isLowestSeed = earlier === undefined || runs.seeds[0] === seed;
    this.#reasons.set(key, { reason: isLowestSeed ? reason : earlier.reason, ...runs });
  }
}

/** Keeps the lowest seeds and not the first, because runs end in any order, and the report must not depend on that. */
function addRun(earlier: SomeRuns | undefined, seed: string): SomeRuns {
  const seeds = [...(earlier?.seeds ?? []), seed].sort((a, b) => Number(a) - Number(b));
  return { runs: (earlier?.runs ?? 0) + 1, seeds: seeds.slice(0, SEEDS_KEPT) };
}

function describeParts({ workload, faults }: RunPlan): Set<string> {
  const faultTypes = faults.map(({ plan }) => `faults of type ${plan.family}`);
  return new Set([`the workload ${workload}`, ...faultTypes]);
}

/** Removes what differs from run to run: `n1, n3 were silent for 2.5 s` becomes `n# were silent for #`. */
function generalizeReason(reason: string): string {
  return reason.replaceAll(NUMBER_OR_DURATION, '#').replaceAll(REPEATED_WORD, '$1');
}
