/**
 * A *trouble* is anything in a scenario that a user would call a fault. Besides the faults in the schedule, a simulated
 * network can lose, repeat and delay messages, clients can give up early, and the phases at the end of a run can take
 * nodes away. A report must not say that a failure occurs "without any fault" if it needs one of these. So shrinking
 * tries the scenario without each trouble, and reports name the troubles that remain.
 */
import { plansRemoval, withoutRemoval } from '../../run/drive/closing/plan.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { type FaultSetting, listFaultSettings } from '../../store/fault-count.ts';
import { withFaults } from './simplify/faults.ts';
import { withLateRules } from './simplify/settings.ts';

export interface Trouble {
  /** A description for the report, which completes the sentence "It needs …". */
  readonly words: string;
  readonly without: Scenario;
}

/** The troubles that are not in the schedule, and that therefore leave no record of a fault in the run. */
export function listUnscheduledTroubles(scenario: Scenario): Trouble[] {
  return listFaultSettings(scenario).map((setting) => ({
    words: setting.words,
    without: withoutSetting(scenario, setting),
  }));
}

function withoutSetting(scenario: Scenario, setting: FaultSetting): Scenario {
  const { settings, habits } = scenario;
  switch (setting.field) {
    case 'late':
      return withLateRules(scenario, settings.late?.toSpliced(setting.index, 1) ?? []);
    case 'delays':
      return { ...scenario, settings: { ...settings, delays: [] } };
    case 'startTrouble': {
      const { startTrouble: _startTrouble, ...withUndisturbedStart } = scenario;
      return withUndisturbedStart;
    }
    case 'impatience': {
      if (habits === undefined) return scenario;
      const { impatience: _impatience, ...patientHabits } = habits;
      return { ...scenario, habits: patientHabits };
    }
    default:
      return { ...scenario, settings: { ...settings, [setting.field]: 0 } };
  }
}

export function listWithoutEachTrouble(scenario: Scenario): Scenario[] {
  return [
    // The progress phase and the recovery audit each take a minority of the nodes away.
    ...(scenario.progressLimitMs > 0 ? [{ ...scenario, progressLimitMs: 0 }] : []),
    ...(plansRemoval(scenario) ? [withoutRemoval(scenario)] : []),
    ...listUnscheduledTroubles(scenario).map(({ without }) => without),
    ...listWithoutEachFault(scenario),
  ];
}

export function listWithoutEachFault(scenario: Scenario): Scenario[] {
  return scenario.faults.map((_, index) => withFaults(scenario, scenario.faults.toSpliced(index, 1)));
}
