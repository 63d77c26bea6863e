/** An evaluator that simulates and checks scenarios in this thread, one at a time, and in memory. */
import { defined } from '../../base/json.ts';
import { abortAfter } from '../../run/drive/cut.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { type Testbed, findSimRuntime } from '../../run/testbed.ts';
import { TypesSent } from '../../simulator/late.ts';
import type { CheckResult } from '../../store/results.ts';
import { Behaviours } from './behaviours.ts';
import { requireDeterminism } from './determinism.ts';
import { findDiagnostics } from './diagnostics.ts';
import { findEarliestCut } from './earliest-cut.ts';
import {
  type EvaluateOptions,
  type Evaluator,
  type Evidence,
  type Outcome,
  CHECKER_LIMIT_MS,
} from './evaluate.ts';
import { toOutcome } from './outcome.ts';
import { type SimulateOptions, type SimulatedRun, judge, simulate } from './simulate.ts';
import { listChanges, InexactReplay } from '../../repro/run/exactness.ts';

/** A checker gets this long even if `realLimitMs` is used up, so that a run that was cut short can still fail. */
const CHECKER_LIMIT_MIN_MS = 2000;

/** @param onChecking is called between a run and its checks */
export function createLocalEvaluator(
  testbed: Testbed,
  onChecking?: () => void,
  onStart?: SimulateOptions['onStart'],
): Evaluator {
  async function evaluate(scenario: Scenario, options: EvaluateOptions = {}): Promise<Outcome> {
    const { realLimitMs, witness, checkMs = CHECKER_LIMIT_MS } = options;
    if (options.verifyDeterminism === true) await requireDeterminism(scenario, testbed, undefined, onStart);
    if (witness !== undefined)
      return runAndDescribe(scenario, testbed, witness, { onStart, timeUp: abortAfter(realLimitMs) });

    const deadlineMs = performance.now() + (realLimitMs ?? Infinity);
    const timeUp = abortAfter(realLimitMs);
    const future = options.future && findDiagnostics(testbed).createFuture(options.future, scenario);
    const behaviours = options.features === true ? new Behaviours() : undefined;
    const typesSent = options.messageTypes === true ? new TypesSent() : undefined;
    const run = await simulate(scenario, testbed, {
      observer: behaviours ?? typesSent,
      future,
      onStart,
      timeUp,
      endMs: options.mayEndEarly === true ? deadlineMs : undefined,
    });

    onChecking?.();
    const remainingMs = Math.max(CHECKER_LIMIT_MIN_MS, deadlineMs - performance.now());
    const judgement = await judge(run, testbed, Math.min(checkMs, remainingMs));
    const outcome = toOutcome(run, judgement, options, behaviours?.listFeatures(run));
    if (outcome.valid === true && options.mustFail?.seed === scenario.seed) {
      // A replay may pass if the setup of its runtime has changed. With the same setup, it is not repeatable.
      const runtime = await findSimRuntime(testbed, scenario.variant);
      const setupChanges = await listChanges(options.mustFail.setup, runtime);
      if (setupChanges?.length === 0) throw new InexactReplay('it has passed');
    }
    const checksRanOutOfTime = outcome.valid === 'unknown' && performance.now() >= deadlineMs;

    // If the run has ended early, the caller needs a scenario that also ends early without a limit on real time.
    const failedBeforeCut = outcome.wasCutShort === true && outcome.valid === false;
    const tookFewerSteps = run.scenario.steps?.stepsMax !== scenario.steps?.stepsMax;
    let cut: Scenario | undefined;
    if (failedBeforeCut) cut = await findEarliestCut(run, judgement, testbed);
    else if (tookFewerSteps) cut = run.scenario;

    const failedCheck = judgement.checks.find(({ checker }) => checker === outcome.failure?.kind);
    const wantsEvidence = failedCheck !== undefined && failedCheck.checker === options.evidence;
    const evidence = wantsEvidence ? await collectEvidence(run, failedCheck, testbed) : undefined;
    return {
      ...outcome,
      ...(checksRanOutOfTime && { wasCutShort: true }),
      ...defined({ cut, messageTypes: typesSent && [...typesSent.types], evidence }),
    };
  }
  return { width: 1, evaluate, close: () => Promise.resolve() };
}

async function collectEvidence(
  { scenario, history, startedMs, stopped }: SimulatedRun,
  { checker, problems }: CheckResult,
  testbed: Testbed,
): Promise<Evidence> {
  const { name } = findKind(testbed.target, await findSimRuntime(testbed, scenario.variant));
  return { history, startedMs, stopped, checker, problems, kind: name };
}

async function runAndDescribe(
  scenario: Scenario,
  testbed: Testbed,
  witness: NonNullable<EvaluateOptions['witness']>,
  options: SimulateOptions,
): Promise<Outcome> {
  // Only a failure needs these modules, so a search does not load them.
  const { witnessRun } = await import('./witness.ts');
  const { witnessEvent } = await import('./witness-event.ts');
  const isWholeRun = witness === true;
  const log = findDiagnostics(testbed).createLog({ readsStacks: !isWholeRun });
  const run = await simulate(scenario, testbed, { ...options, observer: log, journal: log });
  const judgement = await judge(run, testbed, CHECKER_LIMIT_MS);
  const outcome = toOutcome(run, judgement, {});
  return isWholeRun
    ? { ...outcome, witnessed: await witnessRun(run, judgement, log, testbed) }
    : { ...outcome, sighting: await witnessEvent(run, witness, log, testbed, options.onStart) };
}
