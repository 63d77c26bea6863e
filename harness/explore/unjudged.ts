/**
 * The runs of a search that have no verdict: how many, why, and whether they hide something. A workload or a family of
 * faults that they have in common may never have been tested.
 */
import { tellsOfNoMemory } from '../base/threads/memory.ts';
import type { Outcome } from './evaluate/evaluate.ts';
import type { Scenario } from '../run/repro/scenario.ts';

/** Runs without a verdict for the same reason. */
export interface UnjudgedReason {
  /** The reason of the run with the lowest seed. */
  readonly reason: string;
  readonly runs: number;
  /** The lowest few seeds. */
  readonly seeds: readonly string[];
}

/** A workload or a family of faults that took part in many runs, none of which has a verdict. */
export interface UntestedPart {
  /** `the workload kv`, `faults of the family kill`. */
  readonly part: string;
  readonly runs: number;
  /** The lowest few seeds. */
  readonly seeds: readonly string[];
}

export interface Unjudged {
  readonly runs: number;
  /** Runs in which too little happened, or in which a fault was not confirmed. */
  readonly thin: number;
  /** Runs that the harness could not perform, or not as planned. */
  readonly harnessFailures: number;
  /** Why the first run with a bug in the client has no verdict. Such a run ends the search. */
  readonly clientBug?: UnjudgedReason | undefined;
  /** Most common reason first. */
  readonly reasons: readonly UnjudgedReason[];
  readonly untested: readonly UntestedPart[];
}

type Attempt = Pick<Scenario, 'seed' | 'workload'> & {
  readonly faults: readonly { readonly plan: { readonly family: string } }[];
};
type Result = Pick<Outcome, 'valid' | 'unknown' | 'thin' | 'harnessFailed' | 'hasClientBug'>;

/** False if more than half of the runs lack a verdict, or all runs of one workload or fault family do. */
export function areEnoughJudged(runs: number, unjudged: Unjudged): boolean {
  // The history that exhausts a checker's memory is often the one with the violation.
  if (unjudged.reasons.some(({ reason }) => tellsOfNoMemory(reason))) return false;
  return (
    unjudged.clientBug === undefined &&
    runs > 0 &&
    2 * unjudged.runs <= runs &&
    unjudged.untested.length === 0
  );
}

const SEEDS_KEPT = 5;
/** Fewer runs than this may all lack a verdict by chance. */
const MANY = 10;

/** Sees every run of a search, and keeps those without a verdict. */
export class UnjudgedRuns {
  readonly #reasons = new Map<string, UnjudgedReason>();
  /** For each workload and family: its runs, and seeds of those without a verdict. */
  readonly #parts = new Map<string, { runs: number; judged: number; seeds: readonly string[] }>();
  #runs = 0;
  #thin = 0;
  #harnessFailures = 0;
  #clientBug: UnjudgedReason | undefined;

  get state(): Unjudged {
    return {
      runs: this.#runs,
      thin: this.#thin,
      harnessFailures: this.#harnessFailures,
      ...(this.#clientBug && { clientBug: this.#clientBug }),
      reasons: [...this.#reasons.values()].sort((a, b) => b.runs - a.runs),
      untested: [...this.#parts].flatMap(([part, { runs, judged, seeds }]) =>
        runs >= MANY && judged === 0 ? [{ part, runs, seeds }] : [],
      ),
    };
  }

  see(scenario: Attempt, outcome: Result): void {
    const isJudged = outcome.valid !== 'unknown';
    for (const part of partsOf(scenario)) {
      const { runs, judged, seeds } = this.#parts.get(part) ?? { runs: 0, judged: 0, seeds: [] };
      this.#parts.set(part, {
        runs: runs + 1,
        judged: judged + (isJudged ? 1 : 0),
        seeds: isJudged ? seeds : lowestOf([...seeds, scenario.seed]),
      });
    }
    if (!isJudged) this.#add(scenario.seed, outcome);
  }

  #add(seed: string, { unknown = 'no reason was given', thin, harnessFailed, hasClientBug }: Result): void {
    if (hasClientBug === true) this.#clientBug ??= { reason: unknown, runs: 1, seeds: [seed] };
    this.#runs++;
    if (thin === true) this.#thin++;
    if (harnessFailed === true) this.#harnessFailures++;
    const kind = kindOf(unknown);
    const { reason, runs, seeds } = this.#reasons.get(kind) ?? { reason: unknown, runs: 0, seeds: [] };
    const lowest = lowestOf([...seeds, seed]);
    const isFirst = lowest[0] === seed;
    this.#reasons.set(kind, { reason: isFirst ? unknown : reason, runs: runs + 1, seeds: lowest });
  }
}

/** Runs end in any order, but the report must be the same each time. */
function lowestOf(seeds: readonly string[]): string[] {
  return seeds.toSorted((a, b) => Number(a) - Number(b)).slice(0, SEEDS_KEPT);
}

function partsOf({ workload, faults }: Attempt): Set<string> {
  const families = faults.map(({ plan }) => `faults of type ${plan.family}`);
  return new Set([`the workload ${workload}`, ...families]);
}

/** The reason without numbers, durations and list lengths, which differ from run to run. */
function kindOf(reason: string): string {
  const plain = reason.replaceAll(/\d[\d.]*( (ms|s|m|h)\b)?/g, '#');
  return plain.replaceAll(/(\S+)(, \1)+/g, '$1');
}
