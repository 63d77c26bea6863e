/** The passes for the simulator's settings. `delays` holds back single messages, and `late` types of messages. */
import { type Json, type JsonObject, isJsonObject } from '../../../base/json.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type LateRule, parseSettings } from '../../../simulator/options.ts';
import { type Cursor, type Pass, withoutParts } from './pass.ts';

const DELAY_SHARES = [0, 0.1, 0.5];
const LATENESS_SHARES = [0.1, 0.5];
/** A cursor with a part size of 0, from which `withoutParts` yields nothing. */
const AFTER_REMOVALS: Cursor = [0];

/** Takes the randomness out of the network and the disks: first out of all settings at once, then one by one. */
export const constantSettings: Pass = function* (scenario) {
  const changes = Object.entries<Json>(scenario.settings).map(([name, setting]) => ({
    [name]: toConstant(setting),
  }));
  const allChanges = Object.assign({}, ...changes) as JsonObject;
  for (const change of [allChanges, ...changes])
    yield { scenario: { ...scenario, settings: parseSettings({ ...scenario.settings, ...change }) } };
};

/** Only the first offer of `constantSettings`. It is tried early, because it makes later removals more stable. */
export const allSettingsConstant: Pass = (scenario, startCursor, rules) =>
  [...constantSettings(scenario, startCursor, rules)].slice(0, 1);

export const fewerDelays: Pass = function* (scenario, startCursor, { partsMax }) {
  const { settings } = scenario;
  const { delays } = settings;
  for (const { kept, cursor } of withoutParts(delays, startCursor, partsMax))
    yield { scenario: { ...scenario, settings: { ...settings, delays: [...kept] } }, cursor };
  for (const [index, delay] of delays.entries()) {
    for (const share of DELAY_SHARES) {
      const shorter = delays.with(index, { ...delay, ms: Math.floor(delay.ms * share) });
      yield { scenario: { ...scenario, settings: { ...settings, delays: shorter } }, cursor: AFTER_REMOVALS };
    }
  }
};

/** Removes rules for late messages, and then makes each remaining rule apply to fewer types of messages. */
export const fewerLateMessages: Pass = function* (scenario) {
  const { late = [] } = scenario.settings;
  for (const { kept } of withoutParts(late, [], Infinity)) yield { scenario: withLateRules(scenario, kept) };
  for (const [index, rule] of late.entries())
    for (const types of listFewerTypes(rule))
      yield { scenario: withLateRules(scenario, late.with(index, { ...rule, types })) };
};

/** A rule either names its types of messages, or picks a share of all types by a seed. */
function listFewerTypes({ types }: LateRule): LateRule['types'][] {
  if (Array.isArray(types)) {
    const subsets = [...withoutParts(types, [], Infinity)].map(({ kept }) => [...kept]);
    return subsets.filter((subset) => subset.length > 0);
  }
  // Half the share, rounded down to tenths. With the same seed, a smaller share picks a subset of the same types.
  return [{ ...types, share: Math.floor((types.share / 2) * 10) / 10 }];
}

export const lessLateMessages: Pass = function* (scenario) {
  const { late = [] } = scenario.settings;
  for (const [index, rule] of late.entries()) {
    for (const share of LATENESS_SHARES) {
      const shorter = late.with(index, { ...rule, mostMs: Math.floor(rule.mostMs * share) });
      yield { scenario: withLateRules(scenario, shorter) };
    }
  }
};

/** The scenario with these rules for late messages. Without any rule, the setting is left out of the repro. */
export function withLateRules(scenario: Scenario, rules: readonly LateRule[]): Scenario {
  const { late: _late, ...settings } = scenario.settings;
  return { ...scenario, settings: rules.length === 0 ? settings : { ...settings, late: [...rules] } };
}

/** A number, such as the rate of loss, becomes 0. A distribution of times becomes its mean, rounded to one digit. */
function toConstant(setting: Json): Json {
  if (typeof setting === 'number') return 0;
  const meanMs = isJsonObject(setting) ? findMeanMs(setting) : undefined;
  return meanMs === undefined ? setting : { constant: Number(meanMs.toPrecision(1)) };
}

function findMeanMs({ constant, uniform, exponential }: JsonObject): number | undefined {
  if (typeof constant === 'number') return constant;
  if (Array.isArray(uniform)) return (Number(uniform[0]) + Number(uniform[1])) / 2;
  if (isJsonObject(exponential)) return Number(exponential['least']) + Number(exponential['mean']);
  return undefined;
}
