/** Plans how the runs of a suite get past failures: those of `knownFailures`, and with `keepGoing` all others too. */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { withKeepGoing, withKnownFailures as avoidKnown } from '../../explore/findings/scenarios.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Place } from '../../suite/config-shape.ts';
import type { SuiteConfig } from '../../suite/config.ts';
import { findFaultTypo } from '../../suite/fault-typos.ts';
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
  const { about, createScenario } = entry;
  const known = all.filter(({ entries }) => entries.includes(place)).flatMap(({ failures }) => failures);
  if (about.kind === 'caught' || (known.length === 0 && !mayBeOld)) return entry;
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
      const { about } = entries[at];
      return about.target === here && about.variant === variant && about.kind !== 'caught';
    });
    // Seeds that are repeated because they have failed say nothing about how often a failure occurs.
    const maxShare = own.some((at) => entries[at].isRepeat) ? undefined : known.maxShare;
    if (own.length > 0)
      return { entries: own, failures: [failure].flat(), reason, expires, ...defined({ maxShare }) };
    if (targets.some((other) => resolveTarget(home, other) === here)) return [];
    throw new UsageError(
      `${place(['knownFailures', index, 'target'])}: no test has the target "${target}"` +
        `${didYouMean(target, targets)}; write it as in the tests, or remove the known failure`,
    );
  });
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
