/**
 * Counts and names the faults of a run, for all reports. A fault is what the nemesis has injected, and has a record. A
 * *fault setting*, such as late messages, lasts for the whole run and has no record. It is never added to the number of
 * faults, but always named beside it, so that no report says "0 faults" of a failure that needs such a setting.
 */
import { type Json, type JsonObject, isJsonObject } from '../base/json.ts';
import { formatList, plural } from '../base/words.ts';
import { describeStartTrouble } from '../history/external/startup.ts';
import type { FaultRecord, RunFields } from './results.ts';

export interface FaultCount {
  /** Includes the nodes that the progress check and the audit take away. */
  readonly injected: number;
  /** The names of the fault settings: `late messages: vote`. */
  readonly settings: readonly string[];
}

export interface FaultTally {
  readonly injected: number;
  readonly confirmed: number;
  /** No probe could see the effect, because other faults had stopped every node that could show it. */
  readonly masked: number;
}

const NETWORK_SETTINGS = {
  loss: 'lost messages',
  duplicates: 'messages that arrive twice',
  splits: 'TCP writes that arrive in pieces',
  joins: 'TCP writes that arrive together',
  delays: 'delayed messages',
} as const;

export type FaultSetting = { readonly words: string } & (
  | { readonly field: keyof typeof NETWORK_SETTINGS | 'impatience' | 'startTrouble' }
  | { readonly field: 'late'; readonly index: number }
);

/** The fields that plans and scenarios share. `settings` is plain JSON, because a stored plan's is not validated. */
type Settings = Pick<RunFields, 'habits' | 'startTrouble'> & { readonly settings?: JsonObject };

export function listFaultSettings({ settings = {}, habits, startTrouble }: Settings): FaultSetting[] {
  const isOn = (value: Json | undefined): boolean =>
    (Array.isArray(value) ? value.length : Number(value)) > 0;
  const found: FaultSetting[] = (Object.keys(NETWORK_SETTINGS) as (keyof typeof NETWORK_SETTINGS)[])
    .filter((field) => isOn(settings[field]))
    .map((field) => ({ field, words: NETWORK_SETTINGS[field] }));
  const rules = Array.isArray(settings['late']) ? (settings['late'] as Json[]) : [];
  for (const [index, rule] of rules.entries()) {
    const types = isJsonObject(rule) ? rule['types'] : undefined;
    const words = Array.isArray(types) ? `late messages: ${types.join(', ')}` : 'late messages of some types';
    found.push({ field: 'late', index, words });
  }
  if (habits?.impatience !== undefined)
    found.push({ field: 'impatience', words: 'clients that give up early' });
  if (startTrouble !== undefined)
    found.push({ field: 'startTrouble', words: describeStartTrouble(startTrouble).join(' and ') });
  return found;
}

/**
 * The faults of a shrunk repro.
 *
 * @param labels its `shrunk.faults`, which lists faults and fault settings alike
 * @param records the fault records of the shrunk run, if known. They are more exact: one label covers all removals.
 */
export function countShrunkFaults(
  labels: readonly string[],
  scenario: Settings,
  records?: readonly FaultRecord[],
): FaultCount {
  const names = new Set(listFaultSettings(scenario).map(({ words }) => words));
  const settings = labels.filter((label) => names.has(label));
  return { injected: records?.length ?? labels.length - settings.length, settings: [...new Set(settings)] };
}

export function tallyFaults(faults: readonly FaultRecord[]): FaultTally {
  const confirmed = faults.filter((fault) => fault.confirmed).length;
  const masked = faults.filter((fault) => !fault.confirmed && fault.masked === true).length;
  return { injected: faults.length, confirmed, masked };
}

/** `2 faults`, or `0 faults plus late messages: vote`. */
export function describeFaultCount({ injected, settings }: FaultCount): string {
  return plural(injected, 'fault') + describeFaultSettings(settings);
}

export function describeFaultSettings(settings: readonly string[]): string {
  return settings.length === 0 ? '' : ` plus ${formatList(settings)}`;
}
