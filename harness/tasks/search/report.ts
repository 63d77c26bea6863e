/** Turns the result of a search into the data that reports show. */
import type { Exploration } from '../../explore/exploration.ts';
import type { Validity } from '../../history/checker.ts';
import { defined } from '../../base/json.ts';
import type { ExplorationReport, ExplorationState } from '../../../reports/index.ts';
import { DEFAULT_BUDGET, type PreparedExploration } from './plan.ts';

/** Commands for the next step, if there is one: repeat a run without a verdict, or continue the search. */
function suggestCommands(
  { runs, next, interrupted, unjudged, found }: Exploration,
  { command, flags, firstSeed, runs: planned }: PreparedExploration,
): Pick<ExplorationReport, 'repeat' | 'goOn' | 'keepGoing'> {
  const { keepGoing } = flags;
  // Prefer a seed of a workload or fault family that was never tested. Otherwise take the most frequent reason.
  const seed = (unjudged.clientBug ?? unjudged.untested.at(0) ?? unjudged.reasons.at(0))?.seeds.at(0);
  // After a finding, `--keep-going` removes faults from later runs, so a seed alone no longer repeats such a run.
  const isRepeatable = seed !== undefined && (keepGoing !== true || found.length === 0);
  const hasStopped = keepGoing !== true && found.length > 0;
  const commands = {
    ...(isRepeatable && { repeat: command({ seeds: `${seed}..${seed}`, keepGoing }) }),
    ...(hasStopped && { keepGoing: command({ seeds: flags.seeds, budget: flags.budget, keepGoing: true }) }),
  };
  if (!interrupted && runs > 0) return commands;
  const seeds = planned === undefined ? undefined : `${next}..${firstSeed + planned - 1}`;
  const budget = interrupted ? flags.budget : DEFAULT_BUDGET;
  return { ...commands, goOn: command({ seeds, budget, keepGoing }) };
}

export function summarizeProgress(exploration: Exploration): ExplorationState {
  const { runs, simulatedMs, elapsedMs, behaviours, found, unjudged } = exploration;
  return {
    runs,
    simulatedMs,
    elapsedMs,
    behaviours,
    failures: Object.fromEntries(found.map(({ failure, count }) => [failure.kind, count])),
    unknown: unjudged.runs - unjudged.thin,
  };
}

export function buildReport(
  exploration: Exploration,
  valid: Validity,
  prepared: PreparedExploration,
): Omit<ExplorationReport, 'found'> {
  const { testbed, values, jobs, firstSeed, runs: planned } = prepared;
  const { runs, operations, leaderChanges, interrupted, known, tested } = exploration;
  const { thin, harnessFailures, reasons, untested, clientBug } = exploration.unjudged;
  const mistake = testbed.target.variants?.[values.variant ?? '']?.mistake;
  return {
    valid,
    targetName: testbed.target.name,
    ...defined({
      variant: values.variant,
      mistake,
      param: values.param,
      planned,
      leaderChanges,
      clientBug: clientBug?.reason,
    }),
    jobs,
    seeds: { first: firstSeed, last: firstSeed + Math.max(0, runs - 1) },
    ...summarizeProgress(exploration),
    operations,
    claims: testbed.target.claims.map(({ property }) => ({
      property,
      runs: tested.get(property)?.runs ?? 0,
      under: [...(tested.get(property)?.under ?? [])].sort(),
    })),
    ...(known.size > 0 && { known: Object.fromEntries(known) }),
    thin,
    harnessFailures,
    interrupted,
    unknownReasons: reasons.map(({ reason }) => reason),
    notJudged: reasons,
    untested: untested.map(({ part }) => part),
    neverJudged: untested,
    ...suggestCommands(exploration, prepared),
  };
}
