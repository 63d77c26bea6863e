/**
 * Limits the real time of each simulated run of a search that has a time budget (explore.ts). A run gets the smaller of
 * two limits: a share of the budget, so that a stuck run leaves time for other runs, and the rest of the budget with a
 * few seconds of grace. strategies/real-budget.ts does the same job for runs on real clusters.
 */

/** A run may take this share of the budget, but at least `minMs`. */
const SHARE_OF_RUN = { ofBudget: 1 / 3, minMs: 30_000 };
/** How long a run may outlast the budget. */
const GRACE_MS = 5000;
/** The first runs get at least this long, however small the budget is, because they also load the target. */
const FIRST_RUN_MS_MIN = 15_000;

export interface RunLimit {
  /** The real time after which the run is cut short. */
  readonly limitMs: number;
  /** Whether the end of the budget has set the limit, and not the run's share of the budget. */
  readonly isEndOfBudget: boolean;
}

interface SearchProgress {
  readonly budgetMs: number;
  readonly remainingMs: number;
  /** False as long as no run of the search has ended. */
  readonly hasEndedRun: boolean;
}

/** The limit for a run that begins now. */
export function findRunLimit({ budgetMs, remainingMs, hasEndedRun }: SearchProgress): RunLimit {
  const shareMs = Math.max(SHARE_OF_RUN.ofBudget * budgetMs, SHARE_OF_RUN.minMs);
  const guaranteedMs = hasEndedRun ? 0 : FIRST_RUN_MS_MIN;
  const untilEndMs = Math.max(remainingMs + GRACE_MS, guaranteedMs);
  return { limitMs: Math.ceil(Math.min(shareMs, untilEndMs)), isEndOfBudget: untilEndMs < shareMs };
}
