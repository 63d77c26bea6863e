/** Turns the result of a search into the data that reports show. */
import type { Exploration } from '../../explore/explore.ts';
import type { Validity } from '../../history/checker.ts';
import { targetInCommand } from '../../run/checkout.ts';
import { quoted } from '../../base/shell.ts';
import type { ExplorationReport, ExplorationState } from '../../../reports/index.ts';
import { BUDGET, type ExploreOptions, type PreparedExploration } from './plan.ts';

/** The command for a search with the same scenarios: all options that scenarios depend on, and then `rest`. */
export function commandOf(
  target: string,
  options: ExploreOptions,
  rest: { readonly seeds?: string | undefined; readonly budget?: string | undefined },
): string {
  const { variant, workload, nemesis, claims, nodes, concurrency, rate, timeLimit, operationTimeout, sim } =
    options;
  const given = Object.entries({
    runtime: options.runtime,
    variant,
    workload,
    nemesis,
    claims,
    nodes,
    concurrency,
    rate,
    'time-limit': timeLimit,
    'operation-timeout': operationTimeout,
    sim,
    ...rest,
  }).flatMap(([name, value]) => (value === undefined ? [] : [`--${name} ${quoted(value)}`]));
  return ['npx splitbrain explore', quoted(targetInCommand(target)), ...given].join(' ');
}

/** Commands for the next step, if there is one: repeat a run without a verdict, or continue the search. */
function commandsAfter(
  { runs, next, interrupted, unjudged }: Exploration,
  { space, firstSeed, runs: planned }: PreparedExploration,
  options: ExploreOptions,
): Pick<ExplorationReport, 'repeat' | 'goOn'> {
  // Prefer a seed of a workload or fault family that was never tested. Otherwise take the most frequent reason.
  const seed = (unjudged.untested.at(0) ?? unjudged.reasons.at(0))?.seeds.at(0);
  const repeat =
    seed === undefined ? {} : { repeat: commandOf(space.target, options, { seeds: `${seed}..${seed}` }) };
  if (!interrupted && runs > 0) return repeat;
  const seeds = planned === undefined ? undefined : `${next}..${firstSeed + planned - 1}`;
  const budget = interrupted ? options.budget : BUDGET;
  const flags = options.keepGoing === true ? ' --keep-going' : '';
  return { ...repeat, goOn: `${commandOf(space.target, options, { seeds, budget })}${flags}` };
}

export function stateOf(exploration: Exploration): ExplorationState {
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

export function reportOf(
  exploration: Exploration,
  valid: Validity,
  prepared: PreparedExploration,
  options: ExploreOptions,
): Omit<ExplorationReport, 'found'> {
  const { testbed, space, jobs, firstSeed, runs: planned } = prepared;
  const { runs, operations, interrupted } = exploration;
  const { thin, harnessFailures, reasons, untested } = exploration.unjudged;
  return {
    valid,
    targetName: testbed.target.name,
    ...(space.variant === undefined ? {} : { variant: space.variant }),
    jobs,
    seeds: { first: firstSeed, last: firstSeed + Math.max(0, runs - 1) },
    ...(planned === undefined ? {} : { planned }),
    ...stateOf(exploration),
    operations,
    claims: testbed.target.claims.map(({ property }) => ({
      property,
      runs: exploration.tested?.get(property) ?? 0,
    })),
    thin,
    harnessFailures,
    interrupted,
    unknownReasons: reasons.map(({ reason }) => reason),
    notJudged: reasons,
    untested: untested.map(({ part }) => part),
    neverJudged: untested,
    ...commandsAfter(exploration, prepared, options),
  };
}
