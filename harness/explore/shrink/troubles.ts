/**
 * A *trouble* is anything in a scenario (the description of a run) that a user would call a fault. Besides the faults
 * in the schedule, a simulated network can lose, repeat and delay messages, clients can give up early, and the phases
 * at the end of a run can take nodes away. A report must not say that a failure occurs "without any fault" if it needs
 * one of these. So shrinking tries the scenario without each trouble, and reports name the troubles that remain.
 */
import { describeStartTrouble } from '../../history/external/startup.ts';
import { plansRemoval, withoutRemoval } from '../../run/drive/closing/plan.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { LateRule, SimSettings } from '../../simulator/options.ts';
import { withFaults } from './simplify/faults.ts';
import { withLateRules } from './simplify/settings.ts';

export interface Trouble {
  /** A description for the report, which completes the sentence "It needs …". */
  readonly words: string;
  /** The scenario without this one trouble. */
  readonly without: Scenario;
}

/** The troubles that are not in the schedule, and that therefore leave no record of a fault in the run. */
export function listUnscheduledTroubles(scenario: Scenario): Trouble[] {
  const { settings, habits } = scenario;
  const { loss, duplicates, delays, late = [], splits = 0, joins = 0 } = settings;
  const troubles: Trouble[] = [];
  const addSetting = (words: string, off: Partial<SimSettings>): void => {
    troubles.push({ words, without: { ...scenario, settings: { ...settings, ...off } } });
  };
  if (loss > 0) addSetting('lost messages', { loss: 0 });
  if (duplicates > 0) addSetting('messages that arrive twice', { duplicates: 0 });
  if (splits > 0) addSetting('TCP writes that arrive in pieces', { splits: 0 });
  if (joins > 0) addSetting('TCP writes that arrive together', { joins: 0 });
  if (delays.length > 0) addSetting('delayed messages', { delays: [] });
  for (const [index, rule] of late.entries())
    troubles.push({
      words: describeLateRule(rule),
      without: withLateRules(scenario, late.toSpliced(index, 1)),
    });

  if (habits?.impatience !== undefined) {
    const { impatience: _impatience, ...patientHabits } = habits;
    troubles.push({ words: 'clients that give up early', without: { ...scenario, habits: patientHabits } });
  }
  const { startTrouble, ...withUndisturbedStart } = scenario;
  if (startTrouble !== undefined)
    troubles.push({ words: describeStartTrouble(startTrouble).join(' and '), without: withUndisturbedStart });
  return troubles;
}

function describeLateRule({ types }: LateRule): string {
  return Array.isArray(types) ? `late messages: ${types.join(', ')}` : 'late messages of some types';
}

/** One scenario for each trouble, scheduled or not, that lacks just that trouble. */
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
