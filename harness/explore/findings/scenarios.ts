/**
 * The changes that a search for many findings makes to its scenarios. Faults are only ever left out, never planned
 * anew, so the rest of a run stays what its seed has picked.
 */
import { createRandom } from '../../base/random.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { MILD_FAULTS } from '../../history/external/background.ts';
import { type Triggers, hasFaults, parseName } from '../../history/findings/key.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { withFaults } from '../shrink/simplify/faults.ts';
import { unscheduledOf } from '../shrink/troubles.ts';

/** The share of runs that avoid a set of faults. The others keep it, because another bug may need it too. */
const AVOIDED_SHARE = 2 / 3;

export function listPlannedKinds({ faults }: Scenario): string[] {
  return faults.map(({ plan }) => `${plan.family}:${plan.kind}`);
}

/**
 * What a failure may need of these kinds. Mild delays only widen races, so they are left out. The kinds of a family
 * that cannot be aimed, such as `kill:one` and `kill:leader`, only choose its nodes, so the family stands for them.
 */
export function listSuspects(kinds: readonly string[], families: readonly FaultFamily[]): string[] {
  const suspects = kinds
    .filter((kind) => !MILD_FAULTS.includes(kind))
    .map((kind) => {
      const [family] = kind.split(':', 1);
      const isListed = families.some(
        ({ name, aimed, kinds: own }) =>
          name === family && aimed !== undefined && Object.hasOwn(own, kind.slice(name.length + 1)),
      );
      return isListed ? kind : family;
    });
  return [...new Set(suspects)].sort();
}

function filterFaults(scenario: Scenario, keeps: (kind: string) => boolean): Scenario {
  const kinds = listPlannedKinds(scenario);
  const kept = scenario.faults.filter((_, at) => keeps(kinds[at]));
  return kept.length === kinds.length ? scenario : withFaults(scenario, kept);
}

const isAmong = (kind: string, needs: readonly string[]): boolean =>
  needs.some((need) => hasFaults([kind], [need]));

/** The scenario with only these faults, and its mild ones. */
export function keepFaults(scenario: Scenario, needs: readonly string[]): Scenario {
  return filterFaults(scenario, (kind) => MILD_FAULTS.includes(kind) || isAmong(kind, needs));
}

/** The scenario without anything that a user would call a fault. The same object if it has nothing of that sort. */
export function calmDown(scenario: Scenario): Scenario {
  const trouble = unscheduledOf(scenario).at(0);
  if (trouble !== undefined) return calmDown(trouble.without);
  return keepFaults(scenario.progressLimitMs > 0 ? { ...scenario, progressLimitMs: 0 } : scenario, []);
}

/**
 * Mostly leaves out half of each set of faults, which keeps its failure away and spares the other half. Each set is
 * decided by itself, so that some runs have one and not the others. The same object if nothing is left out.
 */
export function avoidFaults(scenario: Scenario, triggers: Triggers): Scenario {
  const planned = listPlannedKinds(scenario);
  const avoided = triggers
    .filter((needs) => hasFaults(planned, needs))
    .flatMap((needs) => {
      const random = createRandom(scenario.seed).fork(`avoid ${needs.join()}`);
      return random.chance(AVOIDED_SHARE) ? random.shuffle(needs).slice(0, Math.ceil(needs.length / 2)) : [];
    });
  return filterFaults(scenario, (kind) => !isAmong(kind, avoided));
}

/** The scenario that goes past these known failures, and mostly avoids the faults in their names. */
export function withKnown(scenario: Scenario, known: readonly string[]): Scenario {
  const triggers = known.flatMap((name) => parseName(name, 'user').triggers ?? []);
  return avoidFaults({ ...scenario, known }, triggers);
}

/** The run of an application that stops at no violation, and restarts an instance that has crashed. */
export function keepGoing({ failFast: _failFast, ...scenario }: Scenario): Scenario {
  return { ...scenario, keepsGoing: true };
}
