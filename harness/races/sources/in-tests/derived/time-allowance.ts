/**
 * Decides whether there is time to try a derived pair, of which there are far too many. The rules, in order:
 *
 * 1. No pair is tried in the last part of the budget, or while a test is overdue.
 * 2. The first few cheap attempts of each priority are exempt from rule 3, so that a small test suite has the same
 * result on every machine.
 * 3. All derived pairs together may take a multiple of the tests' own time. That multiple is the pair's priority.
 */
import type { SearchContext } from '../../../search/context.ts';
import type { EndedTest } from '../run-plan.ts';
import type { RequestMemory } from './memory.ts';
import type { DerivedPair } from './pairs.ts';

/** This last part of the budget is kept for the tests' own pairs, without which the search cannot pass. */
const RESERVED_BUDGET_SHARE = 0.5;
/** Attempts are exempt until their first requests add up to this many statements, a measure that no machine affects. */
const EXEMPT_STATEMENTS_MAX = 60;
/** A pair with a request that takes this long is never exempt. */
const SLOW_REQUEST_MS = 1000;
/** The default of `--budget`. A larger budget raises the time limit in proportion. */
const DEFAULT_BUDGET_MS = 600_000;
/** An estimate of how many requests the attempt and the race of one pair send. It predicts the pair's duration. */
const REQUESTS_PER_PAIR = 30;

export class TimeAllowance {
  readonly #search: SearchContext;
  readonly #memory: RequestMemory;
  /** For each priority: the statements of the first requests of its attempts so far. */
  readonly #statementsByPriority = new Map<number, number>();
  #spentMs = 0;

  constructor(search: SearchContext, memory: RequestMemory) {
    this.#search = search;
    this.#memory = memory;
  }

  hasTimeFor(pair: DerivedPair, { testsMs, isTestOverdue }: EndedTest['pace']): boolean {
    const { deadlineMs, options } = this.#search;
    const { budgetMs } = options.settings;
    const remainingMs = deadlineMs - performance.now();
    if (remainingMs < budgetMs * RESERVED_BUDGET_SHARE || isTestOverdue) return false;

    const requestMs = this.#estimateRequestMs(pair);
    const isExempt = this.#countStatementsWith(pair) <= EXEMPT_STATEMENTS_MAX && requestMs < SLOW_REQUEST_MS;
    if (isExempt) return true;

    const limitMs = testsMs * pair.priority * Math.max(1, budgetMs / DEFAULT_BUDGET_MS);
    return this.#spentMs + REQUESTS_PER_PAIR * requestMs < limitMs;
  }

  countAttempt(pair: DerivedPair): void {
    this.#statementsByPriority.set(pair.priority, this.#countStatementsWith(pair));
  }

  spend(durationMs: number): void {
    this.#spentMs += durationMs;
  }

  /** The statements that the pair's priority will have used after an attempt of this pair. */
  #countStatementsWith({ priority, writer }: DerivedPair): number {
    return (this.#statementsByPriority.get(priority) ?? 0) + writer.statementCount;
  }

  /** Estimates how long the slower request of the pair takes, including any work after its response. */
  #estimateRequestMs({ writer, secondRoute }: DerivedPair): number {
    const second = this.#memory.writersByRoute.get(secondRoute)?.at(0) ?? writer;
    const lagMs = this.#search.profile.findLagMs([writer.recorded.name, secondRoute]);
    return Math.max(writer.durationMs, second.durationMs) + lagMs;
  }
}
