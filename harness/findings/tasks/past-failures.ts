/** Plans how the runs of a suite get past failures: those of `knownFailures`, and with `keepGoing` all others too. */
import { attempt } from '../../base/attempt.ts';
import { UsageError, didYouMean } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { parseParam, readParam } from '../../base/loading/parameters.ts';
import { withKeepGoing, withKnownFailures as avoidKnown } from '../search/scenarios.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Place } from '../../suite/config-shape.ts';
import type { KnownFailure, SuiteConfig } from '../../suite/config.ts';
import { findFaultTypo } from '../gate/fault-typos.ts';
import type { ShardPlan } from '../../suite/journal.ts';
import { type PlannedEntry, resolveTarget } from '../../suite/plan-entry.ts';

interface Source {
  readonly config: SuiteConfig;
  readonly home: string;
  readonly place: Place;
}

/** Only a search may leave out faults. Other entries make the runs that their options describe. */
export function goPastFailures(entry: PlannedEntry): PlannedEntry {
  const { about, isSearched, createScenario, survives = false } = entry;
  if (about.kind !== 'test') return entry;
  if (isSearched !== true || createScenario === undefined) return { ...entry, failFast: false };
  return {
    ...entry,
    failFast: false,
    isTriaged: true,
    createScenario: survives ? (seed) => withKeepGoing(createScenario(seed)) : createScenario,
  };
}

/** Lets the entry's runs go on past a failure that the gate may excuse, so that the other checks see a whole run. */
export function withKnown<Planned extends PlannedEntry>(
  entry: Planned,
  place: number,
  all: ShardPlan['known'],
  mayBeOld: boolean,
): Planned {
  const { about } = entry;
  const known = all.filter(({ entries }) => entries.includes(place)).flatMap(({ failures }) => failures);
  return about.kind === 'caught' || (known.length === 0 && !mayBeOld) ? entry : continuePast(entry, known);
}

/** Gives the entry its own `caughtBy`. A crash or an assertion must then not end a run before that failure shows. */
export function withExpectedFailure(entry: PlannedEntry, caughtBy: string | undefined): PlannedEntry {
  return caughtBy === undefined ? entry : continuePast({ ...entry, about: { ...entry.about, caughtBy } }, []);
}

/** A run with a list of known failures, even an empty one, does not stop at a failure. */
function continuePast<Planned extends PlannedEntry>(entry: Planned, known: readonly string[]): Planned {
  const { createScenario } = entry;
  const addKnown = (scenario: Scenario): Scenario =>
    entry.isTriaged === true ? avoidKnown(scenario, known) : { ...scenario, known };
  return {
    ...entry,
    known,
    ...(createScenario && { createScenario: (seed: string) => addKnown(createScenario(seed)) }),
  };
}

/** Refuses a known failure that matches no test: it is a typing mistake that would later turn the gate red. */
export function matchKnownFailures(
  { config, home, place }: Source,
  entries: readonly PlannedEntry[],
): ShardPlan['known'] {
  const targets = config.tests.flatMap(({ target }) => target);
  return (config.knownFailures ?? []).flatMap((known, index) => {
    const { target, variant, failure, reason, expires } = known;
    const here = resolveTarget(home, target);
    const own = [...entries.keys()].filter((at) => {
      const { about, testbed } = entries[at];
      const isSameProgram =
        about.variant === variant && fitsParam(known, readParam(testbed.modules.targetModule));
      return about.target === here && isSameProgram && about.kind !== 'caught';
    });
    // Seeds that are repeated because they have failed say nothing about how often a failure occurs.
    const maxShare = own.some((at) => entries[at].isRepeat) ? undefined : known.maxShare;
    if (own.length > 0)
      return { entries: own, failures: [failure].flat(), reason, expires, ...defined({ maxShare }) };
    // Filters and profiles may have left out the entries that it is for.
    const params = config.tests
      .filter((test) => [test.target].flat().some((other) => resolveTarget(home, other) === here))
      .flatMap((test) => [test.param].flat());
    if (params.some((param) => fitsParam(known, param))) return [];
    if (params.length > 0)
      throw new UsageError(
        `${place(['knownFailures', index, 'param'])}: no test of "${target}" sets ${String(known.param)}; ` +
          'write it as in the tests, or remove the known failure',
      );
    throw new UsageError(
      `${place(['knownFailures', index, 'target'])}: no test has the target "${target}"` +
        `${didYouMean(target, targets)}; write it as in the tests, or remove the known failure`,
    );
  });
}

/** Whether an entry's `param` has the values that the known failure names. It may set other parameters too. */
function fitsParam({ param: wanted }: KnownFailure, param: string | undefined): boolean {
  const values = attempt(() => parseParam(param));
  return [wanted]
    .flat()
    .some((one) => [...parseParam(one)].every(([name, value]) => values?.get(name) === value));
}

/** Throws a UsageError for a misspelt fault in `knownFailures`. Returns warnings about those that may be misspelt. */
export function checkKnownFaults({ config, place }: Source, { testbed }: PlannedEntry): string[] {
  return (config.knownFailures ?? []).flatMap(({ failure }, index) =>
    [failure].flat().flatMap((name) => {
      const typo = findFaultTypo(name, testbed.families);
      if (typo === undefined) return [];
      const message = `${place(['knownFailures', index, 'failure'])}: ${typo.message}`;
      if (typo.isCertain) throw new UsageError(message);
      return `${message}.`;
    }),
  );
}
