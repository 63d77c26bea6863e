/**
 * Explains a simulated failure by experiment, in three stages:
 *
 * 1. Shrink the failing run, and prove each remaining fault necessary by a rerun without it (shrink/shrink.ts).
 * 2. Repeat the shrunk run with an observer, to describe its problem and its faults for the report.
 * 3. Find the deciding event, after which nearly all reruns fail (deciding-event.ts).
 *
 * The stages share one time budget. A stage for which no time is left is skipped, and its result is never guessed.
 * A failure that crashes or hangs its process leaves nothing to observe, and gets only stage 1. A guest hides its
 * nodes' events, and so has no stage 3.
 */
import { HarnessError, ignoreErrors } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { STARTUP } from '../../history/external/startup.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Diagnosis } from '../../store/results.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { isFatal } from '../evaluate/death.ts';
import { type Clock, readRealTime } from '../shrink/clock.ts';
import { shrink, type ShrinkOptions, type Shrunk } from '../shrink/shrink.ts';
import { listUnscheduledTroubles } from '../shrink/troubles.ts';
import { findDecidingEvent } from './deciding-event.ts';

/** The time that shrinking leaves for stages 2 and 3. For example, a budget of 30 s has a reserve of 6 s. */
const RESERVE = { share: 0.2, minMs: 2000, shareMax: 0.45 };
/** Stages 2 and 3 tell little about a run that still has many faults. They then get only a third of the reserve. */
const MANY_FAULTS_RESERVE_DIVISOR = 3;
/** If shrinking runs out of time, it may use another sixth of the reserve for the reruns without each fault. */
const PROOF_RESERVE_DIVISOR = 6;
/** How long a run may outlast the budget. The runs that describe the result begin late, and are worth a wait. */
const GRACE = { share: 0.25, minMs: 15_000 };

/** An evaluator rejects with a HarnessError when its time is up. The results of the earlier stages are kept then. */
const ignoreHarnessError = ignoreErrors(HarnessError);

export interface DiagnoseOptions extends ShrinkOptions {
  /** If true, the budget limits only the shrinking, and the later stages take as long as they need. */
  readonly isThorough?: boolean;
}

export interface Diagnosed extends Shrunk {
  /** Absent if the shrunk run could not be described, for example because it crashes its process. */
  readonly diagnosis?: Diagnosis;
}

/** Shrinks and explains the failure that this scenario shows. Rejects with the errors of `shrink`. */
export async function diagnose(
  scenario: Scenario,
  failure: Failure,
  baseEvaluator: Evaluator,
  options: DiagnoseOptions,
): Promise<Diagnosed> {
  const { budgetMs, signal, now = readRealTime, isThorough = false } = options;
  const deadlineMs = isThorough ? Infinity : now() + budgetMs;
  const graceMs = Math.max(GRACE.minMs, GRACE.share * budgetMs);
  const endsProcess = isFatal(failure.kind);
  // A hanging run shows its failure only by reaching the evaluator's own limit, so no deadline may end it earlier.
  const limitsRuns = Number.isFinite(deadlineMs) && !endsProcess;
  const evaluator = limitsRuns ? withDeadline(baseEvaluator, deadlineMs + graceMs, now) : baseEvaluator;

  const shrunk = await shrink(scenario, failure, evaluator, { ...options, ...planShrinkTimes(budgetMs) });
  const isOpaque = options.runtime?.isOpaque === true;
  // The report already describes an unchanged run, and another run of it in a guest can take a minute.
  const hasNothingToAdd = isOpaque && shrunk.unchanged === true && shrunk.isProved !== true;
  if (endsProcess || hasNothingToAdd || signal?.aborted === true) return shrunk;
  const isTimeOver = (): boolean => signal?.aborted === true || now() > deadlineMs;
  const diagnosis = await explainShrunkRun(shrunk, evaluator, isTimeOver, isOpaque);
  return { ...shrunk, ...(diagnosis && { diagnosis }) };
}

/** The limits for shrinking. It stops after `enoughMs` if few faults are left, and otherwise after `budgetMs`. */
function planShrinkTimes(totalMs: number): Pick<ShrinkOptions, 'enoughMs' | 'budgetMs' | 'proofMs'> {
  const reserveMs = Math.min(RESERVE.shareMax * totalMs, Math.max(RESERVE.minMs, RESERVE.share * totalMs));
  return {
    enoughMs: totalMs - reserveMs,
    budgetMs: totalMs - reserveMs / MANY_FAULTS_RESERVE_DIVISOR,
    proofMs: reserveMs / PROOF_RESERVE_DIVISOR,
  };
}

/** An evaluator that rejects with a HarnessError if the deadline cuts a run short, since such a run proves nothing. */
function withDeadline(evaluator: Evaluator, deadlineMs: number, now: Clock): Evaluator {
  return {
    width: evaluator.width,
    async evaluate(scenario, extras) {
      const realLimitMs = Math.ceil(deadlineMs - now());
      if (realLimitMs > 0) {
        const outcome = await evaluator.evaluate(scenario, { ...extras, realLimitMs });
        if (outcome.wasCutShort !== true) return outcome;
      }
      throw new HarnessError(
        'a run takes longer than the budget; use "splitbrain shrink" with a larger --budget',
      );
    },
    close: () => evaluator.close(),
  };
}

/** Stages 2 and 3. Undefined if the observed rerun fails to describe the same run. */
async function explainShrunkRun(
  { scenario, outcome, isProved }: Shrunk,
  evaluator: Evaluator,
  isTimeOver: () => boolean,
  isOpaque: boolean,
): Promise<Diagnosis | undefined> {
  const observed = await evaluator.evaluate(scenario, { witness: true }).catch(ignoreHarnessError);
  const description = observed?.witnessed;
  if (description === undefined) return undefined;
  // The checksums differ if the program is not deterministic, or if its `status()` throws or has side effects. An
  // outcome that was read from a stored run has no checksum.
  const hasChecksum = outcome.checksum !== '';
  if (hasChecksum && outcome.checksum !== observed?.checksum) return undefined;
  // Besides its scheduled faults, the run may need settings of the simulator, such as lost messages.
  const neededSettings = listUnscheduledTroubles(scenario).map(({ words }) => ({ words }));
  const neededFaults = [...description.faults, ...neededSettings];
  // The database statements already explain a failed start, and reruns of it would take too long.
  const decidingEvent =
    outcome.failure?.kind === STARTUP || isOpaque
      ? undefined
      : await findDecidingEvent(scenario, description, evaluator, isTimeOver).catch(ignoreHarnessError);
  // The faults are called necessary only if shrinking has had time to try the run without each of them.
  return {
    ...description.small,
    ...(isProved === true && { needs: neededFaults }),
    ...defined({ certain: decidingEvent }),
  };
}
