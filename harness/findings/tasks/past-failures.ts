/** Plans how the runs of a suite get past failures: those of `knownFailures`, and with `keepGoing` all others too. */
import { attempt } from '../../base/attempt.ts';
import { UsageError, didYouMean } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { parseParam, readParam } from '../../base/loading/parameters.ts';
import { withKeepGoing, withKnownFailures } from '../search/scenarios.ts';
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

/** For `keepGoing`. Only a search may leave out faults. Other entries make the runs that their options describe. */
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
  entryIndex: number,
  knownFailures: ShardPlan['known'],
  mayBeOld: boolean,
): Planned {
  const names = knownFailures
    .filter(({ entries }) => entries.includes(entryIndex))
    .flatMap(({ failures }) => failures);
  const mayBeExcused = names.length > 0 || mayBeOld;
  return mayBeExcused && entry.about.kind !== 'caught' ? continuePast(entry, names) : entry;
}

/** Gives the entry its own `caughtBy`. A crash or an assertion must then not end a run before that failure shows. */
export function withExpectedFailure(entry: PlannedEntry, caughtBy: string | undefined): PlannedEntry {
  return caughtBy === undefined ? entry : continuePast({ ...entry, about: { ...entry.about, caughtBy } }, []);
}

/** A run with a list of known failures, even an empty one, does not stop at a failure. */
function continuePast<Planned extends PlannedEntry>(entry: Planned, known: readonly string[]): Planned {
  const { createScenario } = entry;
  const addKnown = (scenario: Scenario): Scenario =>
    entry.isTriaged === true ? withKnownFailures(scenario, known) : { ...scenario, known };
  return {
    ...entry,
    known,
    ...(createScenario && { createScenario: (seed: string) => addKnown(createScenario(seed)) }),
  };
}

/** Finds the entries of each known failure. One that matches no test is refused, because it is probably misspelt. */
export function matchKnownFailures(
  { config, home, place }: Source,
  entries: readonly PlannedEntry[],
): ShardPlan['known'] {
  const targets = config.tests.flatMap(({ target }) => target);
  return (config.knownFailures ?? []).flatMap((known, index) => {
    const { target, variant, failure, reason, expires } = known;
    const resolved = resolveTarget(home, target);
    const matching = [...entries.keys()].filter((entryIndex) => {
      const { about, testbed } = entries[entryIndex];
      const isSameProgram =
        about.variant === variant && fitsParam(known, readParam(testbed.modules.targetModule));
      return about.target === resolved && isSameProgram && about.kind !== 'caught';
    });
    // Seeds that are repeated because they have failed say nothing about how often a failure occurs.
    const maxShare = matching.some((entryIndex) => entries[entryIndex].isRepeat) ? undefined : known.maxShare;
    if (matching.length > 0)
      return { entries: matching, failures: [failure].flat(), reason, expires, ...defined({ maxShare }) };
    // It is not an error if the configuration has a matching test, which filters or profiles have left out.
    const params = config.tests
      .filter((test) => [test.target].flat().some((other) => resolveTarget(home, other) === resolved))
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
    .some((text) => [...parseParam(text)].every(([name, value]) => values?.get(name) === value));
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
