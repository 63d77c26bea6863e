/**
 * Decides whether a run repeats an earlier failure. Shrinking continues only from such runs, so that it does not drift
 * from one bug to another.
 *
 * A failure's `kind` is the name of the checker that failed. Its `symptoms` name each problem that the checkers found,
 * the most important first.
 */
import { ASSERTIONS } from '../../history/assertions.ts';
import { isKnownFailure } from '../../findings/finding.ts';
import { parseName } from '../../findings/key.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Failure, Outcome } from '../evaluate/evaluate.ts';

/** How a scenario failed before it was shrunk. A run that killed its process has no symptoms. */
export type OriginalFailure = Pick<Outcome, 'symptoms'> & { readonly failure: Failure };

const LINEARIZABLE = 'linearizable';
const DIVERGING_READ = 'stream-order: diverging read';

/** Whether a run has the original failure. That takes the same checker, and normally the same name of problem. */
export function failsAlike(
  { valid, failure, symptoms, isKnown }: Outcome,
  original: Pick<Outcome, 'failure' | 'symptoms'>,
): boolean {
  if (valid !== false || failure?.kind !== original.failure?.kind) return false;
  if (original.symptoms === undefined || symptoms === undefined) return true;
  const [originalName] = original.symptoms.names;
  if (symptoms.names[0] === originalName) return true;
  // The name may change in two cases, but a new failure must never turn into a failure that is listed as known.
  if (isKnown === true) return false;
  // A run stops early at reads that diverge. A smaller run may reach its final reads, and then reports the lost write
  // that caused the divergence first.
  if (originalName === DIVERGING_READ) return symptoms.names.includes(DIVERGING_READ);
  // One violation of linearizability has several descriptions. A lost write shows as an impossible read among many
  // operations, and as a stale read among few. So any kind of problem that the original run had will do.
  return failure?.kind === LINEARIZABLE && original.symptoms.kinds.includes(symptoms.kinds[0]);
}

/**
 * A looser rule for real clusters, where there is no time to find a path on which the kind of problem stays the same.
 * But another assertion, another error message or a known failure is still another bug.
 */
export function failsSameCheck(
  { failure, symptoms }: Outcome,
  original: { readonly scenario: Scenario; readonly outcome: Outcome },
): boolean {
  if (failure === undefined || failure.kind !== original.outcome.failure?.kind) return false;
  const name = symptoms?.names[0];
  if (name === undefined || name === original.outcome.symptoms?.names[0]) return true;
  const nameIdentifiesBug = failure.kind === ASSERTIONS || parseName(name).origin !== undefined;
  return !nameIdentifiesBug && !isKnownFailure(original.scenario.known ?? [], name);
}
