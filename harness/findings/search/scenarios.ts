/**
 * Removes faults from scenarios, for a search that goes on after its first failure (triage.ts). Such a search repeats a
 * failing run with fewer faults to learn which faults the failure needs. It then avoids those faults in most new runs,
 * so that one frequent bug does not hide the others. Faults are only ever removed, and never planned anew, so the rest
 * of a scenario stays what its seed has picked.
 *
 * A fault is named `family:kind`, such as `statements:reply`. The name of a family alone, such as `kill`, matches all
 * of its kinds. *Mild* faults only slow an instance down. They widen races, but never count as the cause of a failure.
 */
import { createRandom } from '../../base/random.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { MILD_FAULTS } from '../../history/external/background.ts';
import { type Triggers, hasFaults, parseName } from '../key.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { withFaults } from '../../explore/shrink/simplify/faults.ts';
import { listUnscheduledTroubles } from '../../explore/shrink/troubles.ts';

/** The share of the runs that avoid a set of faults. The other runs keep the set, since another bug may need it too. */
const AVOIDED_SHARE = 2 / 3;

export function listPlannedKinds({ faults }: Scenario): string[] {
  return faults.map(({ plan }) => `${plan.family}:${plan.kind}`);
}

/**
 * The possible causes among the faults of a run, sorted and without duplicates or mild faults.
 *
 * A family that can be *aimed* takes its nodes separately, as in `loss@leader`, so its kinds are different effects, and
 * are kept. In other families, kinds such as `kill:one` and `kill:leader` only choose the nodes, so both become `kill`.
 */
export function listSuspectedFaults(
  faultNames: readonly string[],
  families: readonly FaultFamily[],
): string[] {
  const meaningfulKinds = new Set(
    families
      .filter(({ aimed }) => aimed !== undefined)
      .flatMap(({ name, kinds }) => Object.keys(kinds).map((kind) => `${name}:${kind}`)),
  );
  const suspects = faultNames
    .filter((name) => !MILD_FAULTS.includes(name))
    .map((name) => (meaningfulKinds.has(name) ? name : name.split(':', 1)[0]));
  return [...new Set(suspects)].sort();
}

/** Keeps only the named faults and the mild faults. Returns the same object if that removes nothing. */
export function keepFaults(scenario: Scenario, keptNames: readonly string[]): Scenario {
  return filterFaults(scenario, (name) => MILD_FAULTS.includes(name) || matchesAny(name, keptNames));
}

/**
 * Removes everything that a user would call a fault: the scheduled faults except for mild faults, settings of the
 * simulator such as lost messages, and the progress check, which takes nodes away. Returns the same object if the
 * scenario has none of these.
 */
export function withoutAnyFault(scenario: Scenario): Scenario {
  const faultySetting = listUnscheduledTroubles(scenario).at(0);
  if (faultySetting !== undefined) return withoutAnyFault(faultySetting.without);
  const withoutProgressCheck = scenario.progressLimitMs > 0 ? { ...scenario, progressLimitMs: 0 } : scenario;
  return keepFaults(withoutProgressCheck, []);
}

export function hasNoFaultAtAll(scenario: Scenario): boolean {
  return withoutAnyFault(scenario) === scenario;
}

export function hasScheduledFaults(scenario: Scenario): boolean {
  return listPlannedKinds(scenario).some((name) => !MILD_FAULTS.includes(name));
}

/**
 * Usually keeps the scenario from triggering failures that are already known. Each entry of `triggers` is a set of
 * faults that together cause a failure. Removing a random half of the set prevents that failure, and still tests the
 * other half. Chance decides for each set separately. Returns the same object if nothing is removed.
 */
export function avoidFaults(scenario: Scenario, triggers: Triggers): Scenario {
  const plannedNames = listPlannedKinds(scenario);
  const avoidedNames = triggers
    .filter((trigger) => hasFaults(plannedNames, trigger))
    .flatMap((trigger) => {
      const random = createRandom(scenario.seed).fork(`avoid ${trigger.join()}`);
      if (!random.chance(AVOIDED_SHARE)) return [];
      return random.shuffle(trigger).slice(0, Math.ceil(trigger.length / 2));
    });
  return filterFaults(scenario, (name) => !matchesAny(name, avoidedNames));
}

/** Makes the run go on past these failures. If a name ends in faults, those faults are usually avoided. */
export function withKnownFailures(scenario: Scenario, known: readonly string[]): Scenario {
  const triggers = known.flatMap((name) => parseName(name, 'user').triggers ?? []);
  return avoidFaults({ ...scenario, known }, triggers);
}

/** Makes the run go on after a violation, and restart any instance of an application that has crashed. */
export function withKeepGoing({ failFast: _failFast, ...scenario }: Scenario): Scenario {
  return { ...scenario, keepsGoing: true };
}

/** Returns the same object if all faults are kept. Callers rely on that to tell whether anything was removed. */
function filterFaults(scenario: Scenario, shouldKeep: (faultName: string) => boolean): Scenario {
  const names = listPlannedKinds(scenario);
  const kept = scenario.faults.filter((_, index) => shouldKeep(names[index]));
  return kept.length === names.length ? scenario : withFaults(scenario, kept);
}

function matchesAny(faultName: string, names: readonly string[]): boolean {
  return names.some((name) => hasFaults([faultName], [name]));
}
