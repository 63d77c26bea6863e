/** The sentences that `splitbrain shrink` and `splitbrain keep` print. */
import { defined } from '../../base/json.ts';
import { formatCount, plural, printable, printableIndented } from '../../base/words.ts';
import { describeActualFaults, describeScenario } from '../../explore/describe.ts';
import type { Failure, Outcome } from '../../explore/evaluate/evaluate.ts';
import type { ShrinkProgress } from '../../explore/shrink/session.ts';
import { countPerformed } from '../../explore/shrink/performed.ts';
import { buildShrunkRepro } from '../../explore/shrink/shrunk-repro.ts';
import type { Diagnosed } from '../../explore/diagnose/diagnose.ts';
import { placeLines } from '../../history/code-place.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { type ReproDraft, formatCommand } from '../../repro/run/repro.ts';
import { type FaultCount, countShrunkFaults, describeFaultCount } from '../../store/fault-count.ts';
import type { Recipe } from '../../store/reporter.ts';
import type { Diagnosis } from '../../store/results.ts';
import { describeNeeds } from '../../../reports/cause.ts';
import {
  describeCertain,
  describeStatusChange,
  describeEvent,
  describeFutures,
} from '../../../reports/certain.ts';
import { describeFailureRate, describeRecipe, explainRecipe } from '../../../reports/recipe.ts';
import { isLarge } from '../../../reports/shrunk-run.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { SIM, isSimulator } from '../../base/simulators.ts';

const STILL_LARGE =
  'Shrinking found nothing smaller. The failure may need this much, or a run with another seed may shrink further.';
const PLANNED_TIMES =
  'These times are planned. A client waits for its previous operation, and a fault ends only after its probe.';

export function formatShrinkProgress(
  state: ShrinkProgress | undefined,
  elapsedMs: number,
  unit = 'scenario',
): string {
  const seconds = `${Math.round(elapsedMs / 1000)} s`;
  if (state === undefined) return `shrinking: ${seconds}, repeating the original run`;
  const size = formatSize(state, { injected: countPerformed(state).faults, settings: [] });
  return `shrinking: ${seconds}, ${size} left; ${formatTries(state, unit)}`;
}

export interface ShrinkDetails {
  readonly failure: Failure;
  readonly file: string;
  readonly tookMs: number;
  /** Absent: the simulator. */
  readonly runtime?: string | undefined;
  readonly unchanged?: true;
  readonly recipe?: Recipe;
}

export function formatShrunk(shrunk: Diagnosed, details: ShrinkDetails): string {
  const { failure, file, tookMs, unchanged, recipe, runtime = SIM } = details;
  const isSimulated = isSimulator(runtime);
  const faults = countFaultsLeft(shrunk, failure);
  const size =
    recipe === undefined ? formatSize(shrunk, faults) : `a recipe: ${printable(describeRecipe(recipe))}`;
  const subject = unchanged ? 'The run' : 'The shrunk run';
  const seconds = (tookMs / 1000).toFixed(1);
  const path = fromHere(file);
  const tries = formatTries(shrunk, isSimulated ? 'scenario' : 'run');
  const command = (name: 'replay' | 'shrink'): string =>
    printable(formatCommand(name, file, { scenario: shrunk.scenario, runtime }));
  const lines = [
    unchanged
      ? `Not shrunk: no smaller run failed in ${seconds} s. The repro has ${size}; ${tries}.`
      : `Shrunk in ${seconds} s to ${size}; ${tries}.`,
  ];
  if (recipe !== undefined) lines.push(explainRecipe(recipe));
  if (!isSimulated) lines.push(`${subject} ${describeFailureRate(shrunk.fails)}.`);
  if (!shrunk.finished)
    lines.push(
      `Shrinking stopped early, so a smaller failing run may exist. To continue: ${command('shrink')}`,
    );
  else if (isLarge(countPerformed(shrunk)) && !unchanged && recipe === undefined) lines.push(STILL_LARGE);
  lines.push('', printableIndented(`${failure.kind}: ${failure.summary}`), '');
  lines.push(printableIndented(describeScenario(shrunk.scenario)), PLANNED_TIMES);
  lines.push(...describeActualFaults(shrunk.diagnosis?.faults ?? []).map(printable), '');
  if (shrunk.diagnosis !== undefined && isSimulated)
    lines.push(...formatDiagnosis(shrunk.diagnosis, runtime));
  if (runtime === SIM)
    lines.push(
      `Written to ${path}. The mocha test next to it fails until the bug is fixed.`,
      `To see more: ${command('replay')} --trace`,
      `To debug it: ${command('replay')} --debug`,
    );
  else
    lines.push(
      `Written to ${path}. "splitbrain keep" adds it to your suite.`,
      `To see more: ${command('replay')}`,
    );
  return lines.join('\n');
}

/** What `keep` says of a regression that is large, or that may become smaller. `path` names its run. */
export function formatKeptSize({ scenario, shrunk, runtime }: ReproDraft, path: string): string[] {
  if (!findRunTraits(scenario).hasClients) return [];
  const operations = shrunk?.operations ?? scenario.operations?.length;
  const faults = shrunk
    ? countShrunkFaults(shrunk.faults, scenario)
    : { injected: scenario.faults.length, settings: [] };
  // A scenario without a list of operations generates them, and always counts as large.
  const isSmall = operations !== undefined && !isLarge({ operations, faults: faults.injected });
  if (isSmall && shrunk?.stoppedEarly !== true) return [];
  const load = operations === undefined ? 'generated operations' : plural(operations, 'operation');
  const size = `${isSmall ? 'Note' : 'Warning'}: the regression has ${load} and ${describeFaultCount(faults)}.`;
  if (shrunk?.finished === true) return [`${size} ${STILL_LARGE}`];
  let why = 'A smaller failing run may exist.';
  if (shrunk === undefined) why = 'It was not shrunk.';
  else if (shrunk.stoppedEarly) why = 'Shrinking stopped early.';
  return [
    `${size} ${why} To replace it with a smaller one, run these commands and delete it:`,
    `  ${formatCommand('shrink', path, { scenario, runtime })} --budget 10m`,
    `  npx splitbrain keep ${quoted(fromHere(path))}`,
  ];
}

function formatDiagnosis(diagnosis: Diagnosis, runtime: string): string[] {
  const { certain, problem } = diagnosis;
  const decidingLines = certain && [
    describeCertain(certain),
    describeFutures(certain),
    describeStatusChange(certain),
    certain.earlier.length === 0 ? '' : `Before that, ${certain.earlier.map(describeEvent).join('; ')}.`,
  ];
  const lines = [
    ...(describeNeeds(diagnosis) ?? []),
    ...(decidingLines ?? (runtime === SIM ? ['No single event was found that triggers the failure.'] : [])),
    ...placeLines(problem.place ?? certain?.event.code.at(0)),
  ];
  return [...lines.filter((line) => line !== '').map(printable), ''];
}

export function formatNotRepeated(outcomes: readonly Outcome[], { kind }: Failure, runtime: string): string {
  const runs = plural(outcomes.length, 'run');
  const other = outcomes.find(({ valid }) => valid === false)?.failure;
  const unknown = outcomes.find(({ valid }) => valid === 'unknown')?.unknown;
  return [
    `The violation (${kind}) showed in 0 of ${runs} on ${runtime}, so there is nothing to shrink.`,
    ...(other === undefined ? [] : [`A different violation occurred: ${other.kind}: ${other.summary}`]),
    ...(unknown === undefined ? [] : [unknown]),
  ].join('\n');
}

export function shrunkJson(
  shrunk: Diagnosed,
  { failure, file, tookMs, recipe, unchanged }: ShrinkDetails,
): object {
  const { scenario, outcome, tried, accepted, finished, fails } = shrunk;
  return {
    file,
    failure,
    operations: outcome.operations,
    faults: countFaultsLeft(shrunk, failure).injected,
    broken: outcome.faults,
    tried,
    accepted,
    finished,
    ...defined({ fails, recipe, unchanged }),
    tookMs: Math.round(tookMs),
    scenario,
    ...(shrunk.diagnosis && { diagnosis: shrunk.diagnosis }),
  };
}

export function formatNothingToShrink({ valid, unknown }: Outcome, seed: string, path: string): string {
  if (valid === true) return 'The run does not fail in the simulator, so there is nothing to shrink.';
  return [
    `The run with seed ${seed} has the verdict unknown, so there is nothing to shrink: ${unknown ?? 'no reason given'}`,
    `To see more: npx splitbrain replay ${quoted(fromHere(path))}`,
  ].join('\n');
}

export function formatInterrupted(path: string): string {
  return `Interrupted before anything was shrunk. To begin again: npx splitbrain shrink ${quoted(fromHere(path))}`;
}

export function countFaultsLeft(shrunk: Diagnosed, failure: Failure): FaultCount {
  const labels = buildShrunkRepro(shrunk, failure).shrunk?.faults ?? [];
  return countShrunkFaults(labels, shrunk.scenario, shrunk.diagnosis?.faults);
}

function formatSize({ outcome, scenario }: ShrinkProgress, faults: FaultCount): string {
  const operations = plural(outcome.operations, 'client operation');
  return `${operations}, ${describeFaultCount(faults)} and ${plural(scenario.nodes.length, 'node')}`;
}

function formatTries({ tried, accepted }: ShrinkProgress, unit: string): string {
  return `${plural(tried, unit)} tried, ${formatCount(accepted)} taken`;
}
