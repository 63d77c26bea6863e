/**
 * Explains a simulated failure by experiment: shrinks it, tries it without each fault that is left, and finds the event
 * after which nearly all reruns fail. A step that the budget has no time for is left out, and nothing is guessed.
 */
import { HarnessError, ignoreErrors } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { STARTUP } from '../../history/external/startup.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Diagnosis } from '../../store/results.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { isFatal } from '../evaluate/pool.ts';
import { type Clock, readRealTime } from '../shrink/clock.ts';
import type { ShrinkOptions } from '../shrink/search.ts';
import { shrink, type Shrunk } from '../shrink/shrink.ts';
import { unscheduledOf } from '../shrink/troubles.ts';
import { findCertain } from './certainty.ts';

/** The time that shrinking leaves for the later steps: a share of the budget, but more of a short one. */
const RESERVE = { share: 0.2, leastMs: 2000, mostShare: 0.45 };
/** How long a run may go on after the budget. The runs that describe the result begin late, and are worth a wait. */
const GRACE = { share: 0.25, leastMs: 15_000 };

export interface DiagnoseOptions extends ShrinkOptions {
  /** Whether the search for the event goes on after the budget. */
  readonly isThorough?: boolean;
}

export interface Diagnosed extends Shrunk {
  readonly diagnosis?: Diagnosis;
}

/** Rejects like `shrink`. */
export async function diagnose(
  scenario: Scenario,
  failure: Failure,
  unlimited: Evaluator,
  options: DiagnoseOptions,
): Promise<Diagnosed> {
  const { budgetMs, signal, now = readRealTime } = options;
  const deadline = options.isThorough === true ? Infinity : now() + budgetMs;
  const reserveMs = Math.min(
    RESERVE.mostShare * budgetMs,
    Math.max(RESERVE.leastMs, RESERVE.share * budgetMs),
  );
  // The later steps tell little about a run with many faults, so such a run is shrunk for longer.
  const times = {
    enoughMs: budgetMs - reserveMs,
    budgetMs: budgetMs - reserveMs / 3,
    proofMs: reserveMs / 6,
  };
  // A run that kills its process has a limit of its own, which must come first.
  const isLimited = !isFatal(failure.kind) && deadline < Infinity;
  const evaluator = isLimited
    ? limitRuns(unlimited, deadline + Math.max(GRACE.leastMs, GRACE.share * budgetMs), now)
    : unlimited;
  const shrunk = await shrink(scenario, failure, evaluator, { ...options, ...times });
  if (isFatal(failure.kind) || signal?.aborted === true) return shrunk;
  const isOver = (): boolean => signal?.aborted === true || now() > deadline;
  const found = await examine(shrunk, evaluator, isOver);
  return { ...shrunk, ...(found && { diagnosis: found }) };
}

/** A run that does not end by the deadline rejects with a HarnessError, because a part of it proves nothing. */
function limitRuns(evaluator: Evaluator, deadline: number, now: Clock): Evaluator {
  return {
    width: evaluator.width,
    async evaluate(scenario, extras) {
      const realLimitMs = Math.ceil(deadline - now());
      const outcome = realLimitMs > 0 && (await evaluator.evaluate(scenario, { ...extras, realLimitMs }));
      if (outcome !== false && outcome.wasCutShort !== true) return outcome;
      throw new HarnessError(
        'a run takes longer than the budget; use "splitbrain shrink" with a larger --budget',
      );
    },
    close: () => evaluator.close(),
  };
}

async function examine(
  { scenario, outcome, isProved }: Shrunk,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Diagnosis | undefined> {
  const { witnessed, checksum } =
    (await evaluator.evaluate(scenario, { witness: true }).catch(ignoreHarnessError)) ?? {};
  // The run differs if the program is not deterministic, or if its `status()` throws or acts.
  if (witnessed === undefined || checksum !== outcome.checksum) return undefined;
  const needs = [...witnessed.faults, ...unscheduledOf(scenario).map(({ words }) => ({ words }))];
  // A failed start is told by its statements, and its futures would take too long.
  const certain =
    outcome.failure?.kind === STARTUP
      ? undefined
      : await findCertain(scenario, witnessed, evaluator, isOver).catch(ignoreHarnessError);
  return { ...witnessed.small, ...(isProved === true && { needs }), ...defined({ certain }) };
}

/** A pool that is closed at a deadline rejects with a HarnessError. The steps before keep their results then. */
const ignoreHarnessError = ignoreErrors(HarnessError);
