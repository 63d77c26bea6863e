/**
 * Puts the verdict of a run into one or two sentences, which are the first line of every report. For example: "raft
 * satisfied its claims (linearizable) under 7 confirmed faults."
 */
import { explainOtherEnvironment } from './unknown-reasons.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import { plural } from '../../base/words.ts';
import { tallyFaults } from '../../store/fault-count.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import {
  type RunResults,
  type TestPlan,
  claimedProperties,
  describeViolations,
  findDecidingCheck,
  formatProblem,
} from '../../store/results.ts';

type Results = Omit<RunResults, 'summary'>;

/** @param unknownReasons why the run cannot pass although no check has failed, as clauses */
export function summarize(plan: TestPlan, results: Results, unknownReasons: readonly string[] = []): string {
  const name = nameTarget(plan);
  if (results.valid === 'unknown')
    return `The verdict is unknown for ${name}: ${explainUnknown(plan, results, unknownReasons)}`;
  // A run that is a search for races has no claims, and brings its own wording.
  const searchWords = findRunTraits(plan).search?.words;
  if (searchWords !== undefined)
    return `${results.valid ? searchWords.passed : searchWords.failed} in ${name}. ${results.checks[0].summary}`;
  if (!results.valid) return summarizeFailure(name, results);
  const pass = summarizePass(name, results);
  if (!isBrokenVariant(plan)) return pass;
  return `This run did not trigger the bug; different seeds may (--runs 10 --fail-fast). ${pass}`;
}

/** A broken variant is a version of the target with a deliberate bug, which `mistake` describes. */
function isBrokenVariant({ mistake }: TestPlan): boolean {
  return mistake !== undefined;
}

function nameTarget(plan: TestPlan): string {
  if (plan.variant === undefined) return plan.targetName;
  const label = isBrokenVariant(plan) ? 'broken variant' : 'variant';
  return `${plan.targetName} (${label} ${plan.variant})`;
}

function summarizePass(name: string, results: Results): string {
  const satisfied = claimedProperties(results, true);
  const properties = satisfied.length === 0 ? '' : ` (${satisfied.join(', ')})`;
  return `${name} satisfied its claims${properties} ${describeFaultCount(results)}.`;
}

/** Names the first violation, quotes its checker's summary, and then names any further violations. */
function summarizeFailure(name: string, results: Results): string {
  const [firstViolation, ...furtherViolations] = describeViolations(results);
  const sentences = [
    `${name} ${firstViolation} ${describeFaultCount(results)}${describeEarlyStop(results)}.`,
    findDecidingCheck(results, false)?.summary,
    ...furtherViolations.map((violation) => `It also ${violation}.`),
  ];
  return sentences.filter(Boolean).join(' ');
}

function describeFaultCount({ faults }: Results): string {
  const { injected, confirmed } = tallyFaults(faults);
  return injected === 0 ? 'with no faults injected' : `under ${plural(confirmed, 'confirmed fault')}`;
}

function describeEarlyStop({ stopped }: Results): string {
  return stopped === undefined ? '' : ` and was stopped after ${formatDuration(stopped.time / NANOS_PER_MS)}`;
}

/** Gives one reason: a failure of the harness, or else a check without a verdict, or else the first other reason. */
function explainUnknown(plan: TestPlan, results: Results, unknownReasons: readonly string[]): string {
  // Whatever else went wrong may follow from that.
  if (plan.originalEnvironment !== undefined) return `${explainOtherEnvironment(plan.originalEnvironment)}.`;
  const harnessProblem = results.harnessProblems.at(0);
  if (harnessProblem !== undefined) return formatProblem(harnessProblem);
  const unknownCheck = findDecidingCheck(results, 'unknown');
  if (unknownCheck !== undefined) return unknownCheck.summary;
  const more = unknownReasons.length > 1 ? ` (and ${unknownReasons.length - 1} more)` : '';
  return `${unknownReasons.at(0) ?? 'the checks do not say why'}${more}.`;
}
