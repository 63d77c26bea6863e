/**
 * Adds up which requirements a series of runs has met. A command passes only if nothing is missing from its checklist.
 * A test puts one run on its checklist. A search, a suite entry and a regression put all of their runs on one, so that
 * different runs can meet different requirements. A run *counts* only if it meets the checklist's preconditions, which
 * by default means that it was checked completely.
 */
import type { Shown } from '../../store/results.ts';
import {
  type Requirement,
  ANY_FAULT,
  COMPLETE_RUN,
  READ_BACK,
  isNamedFault,
  parseClaimRequirement,
} from './requirements.ts';

const MET_ONLY_IN_UNCOUNTED_RUNS = 'except in runs that tested too little';

export interface MissingRequirement {
  readonly requirement: Requirement;
  readonly obstacle?: string | undefined;
  readonly seed?: string | undefined;
}

export class Checklist {
  readonly #unmet: Map<Requirement, MissingRequirement>;
  readonly #preconditions: readonly Requirement[];
  /** The requirements that were met by runs which lack a precondition. They only improve the explanation. */
  readonly #metInUncountedRuns = new Set<Requirement>();

  constructor(requirements: readonly Requirement[], preconditions: readonly Requirement[] = [COMPLETE_RUN]) {
    this.#unmet = new Map(
      [...requirements, ...preconditions].map((requirement) => [requirement, { requirement }]),
    );
    this.#preconditions = preconditions;
  }

  /** Adds what one run has shown. Of several obstacles to a requirement, the first is kept. */
  add(evidence: Shown | undefined, seed?: string): this {
    const { met = [], obstacles = {} } = evidence ?? {};
    const doesRunCount = this.#preconditions.every((precondition) => met.includes(precondition));
    for (const requirement of met) {
      if (doesRunCount) this.#unmet.delete(requirement);
      else this.#metInUncountedRuns.add(requirement);
    }
    for (const [requirement, obstacle] of Object.entries(obstacles)) {
      const unmet = this.#unmet.get(requirement);
      const isUnexplained = unmet !== undefined && unmet.obstacle === undefined;
      // `READ_BACK` is on no list at first. The first run that misses it puts it there, and no later run meets it.
      const isFirstMissedReadBack = unmet === undefined && requirement === READ_BACK;
      if (isUnexplained || isFirstMissedReadBack)
        this.#unmet.set(requirement, { requirement, obstacle, seed });
    }
    return this;
  }

  /**
   * Empty if the runs have met all requirements. Otherwise it has only the first of these groups that is not empty: a
   * missed `READ_BACK`, the requirements that no run has met, and those that only uncounted runs have met.
   */
  get missing(): MissingRequirement[] {
    const missedReadBack = this.#unmet.get(READ_BACK);
    if (missedReadBack !== undefined) return [missedReadBack];
    // "The fault kill never occurred" says more than "no fault was injected".
    const lacksNamedFault = [...this.#unmet.keys()].some(
      (requirement) => isNamedFault(requirement) || parseClaimRequirement(requirement)?.family !== undefined,
    );
    const unmet = [...this.#unmet.values()].filter(
      ({ requirement }) => requirement !== ANY_FAULT || !lacksNamedFault,
    );
    const neverMet = unmet.filter(({ requirement }) => !this.#metInUncountedRuns.has(requirement));
    if (neverMet.length > 0) return neverMet;
    return unmet.map(({ requirement }) => ({ requirement, obstacle: MET_ONLY_IN_UNCOUNTED_RUNS }));
  }
}

/** Returns only the part of a run's evidence that a checklist with these requirements reads, for a suite's journal. */
export function keepRelevantEvidence(
  { met, obstacles = {} }: Shown,
  requirements: readonly Requirement[],
): Shown {
  const relevant = [COMPLETE_RUN, ANY_FAULT, READ_BACK, ...requirements];
  const relevantObstacles = Object.entries(obstacles).filter(([requirement]) =>
    relevant.includes(requirement),
  );
  return {
    met: met.filter((requirement) => relevant.includes(requirement)),
    obstacles: relevantObstacles.length === 0 ? undefined : Object.fromEntries(relevantObstacles),
  };
}
