/**
 * Everything in a scenario that a user would call a fault. Besides the schedule, a simulated network can lose, repeat
 * and hold back messages. A failure that needs one of those does not fail "without any fault".
 */
import { describeStartTrouble } from '../../history/external/startup.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { withLate } from './simplify/cluster.ts';
import { withFaults } from './simplify/faults.ts';
import { plansRemoval, withoutRemoval } from '../../run/phases/audit/plan.ts';

export interface Trouble {
  /** Completes "It needs …". */
  readonly words: string;
  readonly without: Scenario;
}

/** The troubles that leave no record of a fault. */
export function unscheduledOf(scenario: Scenario): Trouble[] {
  const { settings } = scenario;
  const { impatience, ...habits } = scenario.habits ?? { untilMs: 0 };
  const { startTrouble, ...undisturbed } = scenario;
  const { loss, duplicates, delays, late = [], splits = 0, joins = 0 } = settings;
  const calmed = (change: Partial<typeof settings>): Scenario => ({
    ...scenario,
    settings: { ...settings, ...change },
  });
  return [
    loss > 0 && { words: 'lost messages', without: calmed({ loss: 0 }) },
    duplicates > 0 && { words: 'messages that arrive twice', without: calmed({ duplicates: 0 }) },
    splits > 0 && { words: 'TCP writes that arrive in pieces', without: calmed({ splits: 0 }) },
    joins > 0 && { words: 'TCP writes that arrive together', without: calmed({ joins: 0 }) },
    delays.length > 0 && { words: 'delayed messages', without: calmed({ delays: [] }) },
    ...late.map(({ types }, place) => ({
      words: `late messages${Array.isArray(types) ? `: ${types.join(', ')}` : ' of some types'}`,
      without: withLate(scenario, late.toSpliced(place, 1)),
    })),
    impatience !== undefined && { words: 'clients that give up early', without: { ...scenario, habits } },
    startTrouble !== undefined && {
      words: describeStartTrouble(startTrouble).join(' and '),
      without: undisturbed,
    },
  ].filter((trouble) => trouble !== false);
}

/** The scenario without one trouble, for each of its troubles. The progress phase and the audit take nodes away. */
export function withoutEach(scenario: Scenario): Scenario[] {
  const { faults, progressLimitMs } = scenario;
  return [
    ...(progressLimitMs > 0 ? [{ ...scenario, progressLimitMs: 0 }] : []),
    ...(plansRemoval(scenario) ? [withoutRemoval(scenario)] : []),
    ...unscheduledOf(scenario).map(({ without }) => without),
    ...faults.map((_, place) => withFaults(scenario, faults.toSpliced(place, 1))),
  ];
}
