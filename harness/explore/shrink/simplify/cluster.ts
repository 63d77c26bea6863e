/**
 * The shrinking passes for what surrounds the operations and faults: the phases at the end of a run, the number of
 * nodes, and the settings of the simulated network and disks. A pass offers simpler versions of a failing scenario, and
 * its cursor says where it continues (pass.ts).
 *
 * The settings can hold messages back in two ways. An entry of `delays` delays one particular message on one link. A
 * rule in `late` makes messages of certain types arrive late at random.
 */
import { isJsonObject, type Json, type JsonObject } from '../../../base/json.ts';
import type { NodeId } from '../../../node/program.ts';
import { nodeNames } from '../../../run/cluster-nodes.ts';
import type { ScheduledFault } from '../../../run/faults/schedule.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import { plansRemoval, withoutRemoval } from '../../../run/phases/audit/plan.ts';
import { type Scenario, withoutAudit } from '../../../run/repro/scenario.ts';
import { parseSettings, type LateRule } from '../../../simulator/options.ts';
import { listLeaves } from '../size.ts';
import { withoutParts, type Cursor, type Pass } from './pass.ts';

/** The shares to which the delay of a single message is cut. */
const DELAY_SHARES = [0, 0.1, 0.5];
/** The shares to which the longest delay of a rule for late messages is cut. */
const LATENESS_SHARES = [0.1, 0.5];
/** A cursor with a part size of 0, from which `withoutParts` yields nothing. */
const AFTER_REMOVALS: Cursor = [0];

/**
 * Removes the two optional phases at the end of a run, together and then separately. In the progress phase, a majority
 * must serve on its own. The recovery audit repeats what worked before, and may also take a minority away.
 *
 * The workload's final operations always stay. Without them, a checker may take an unread value for a lost value, or
 * have nothing to judge once the bug is fixed. They become fewer along with the keys and clients, and ../session.ts
 * lists them for the other passes if the failing checker allows that.
 */
export const fewerPhases: Pass = function* (scenario) {
  const hasAudit = scenario.audit !== undefined;
  const withoutProgress = { ...scenario, progressLimitMs: 0 };
  if (hasAudit) yield { scenario: withoutAudit(withoutProgress) };
  yield { scenario: withoutProgress };
  if (hasAudit) yield { scenario: withoutAudit(scenario) };
  if (plansRemoval(scenario)) yield { scenario: withoutRemoval(scenario) };
};

/** Removes the spare nodes, and then offers smaller clusters of the nodes that the faults name most often. */
export const fewerNodes: Pass = function* (scenario, _startCursor, { nodesMin }) {
  const { nodes, spares, ...otherFields } = scenario;
  if (spares !== undefined) yield { scenario: { nodes, ...otherFields } };
  const parameterValues = listLeaves(scenario.faults.map(({ plan }) => plan.parameters));
  const countMentions = (node: NodeId): number => parameterValues.filter((value) => value === node).length;
  const mostMentionedFirst = nodes.toSorted((a, b) => countMentions(b) - countMentions(a));
  for (let count = Math.max(1, nodesMin); count < nodes.length; count++)
    yield { scenario: restrictToNodes(scenario, mostMentionedFirst.slice(0, count)) };
};

/** Takes the randomness out of the network and the disks: first out of all settings at once, then one by one. */
export const constantSettings: Pass = function* (scenario) {
  const changes = Object.entries<Json>(scenario.settings).map(([name, setting]) => ({
    [name]: toConstant(setting),
  }));
  const allChanges = Object.assign({}, ...changes) as JsonObject;
  for (const change of [allChanges, ...changes])
    yield { scenario: { ...scenario, settings: parseSettings({ ...scenario.settings, ...change }) } };
};

/**
 * Only the first offer of `constantSettings`. With constant times, the removal of one operation changes little else in
 * the run, so this offer is worth an early try.
 */
export const allSettingsConstant: Pass = (scenario, startCursor, rules) =>
  [...constantSettings(scenario, startCursor, rules)].slice(0, 1);

/** Removes the delays of single messages, and then shortens the delays that remain. */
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

/** Shortens the longest delay of each rule for late messages. */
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

/**
 * A number, such as the rate of loss, becomes 0. A distribution of times becomes its mean, rounded to one digit. This
 * goes by the shape of the value, so that a new setting needs no code here.
 */
function toConstant(setting: Json): Json {
  if (typeof setting === 'number') return 0;
  const meanMs = isJsonObject(setting) ? findMeanMs(setting) : undefined;
  return meanMs === undefined ? setting : { constant: Number(meanMs.toPrecision(1)) };
}

/** Undefined if the object is not a distribution. */
function findMeanMs({ constant, uniform, exponential }: JsonObject): number | undefined {
  if (typeof constant === 'number') return constant;
  if (Array.isArray(uniform)) return (Number(uniform[0]) + Number(uniform[1])) / 2;
  if (isJsonObject(exponential)) return Number(exponential['least']) + Number(exponential['mean']);
  return undefined;
}

/** Returns the new name of a node, or undefined if the node was removed. Returns any other text unchanged. */
type RenameNode = (text: string) => string | undefined;

/** The scenario on these nodes only. They keep their order and are renamed, so that n2 and n5 become n1 and n2. */
function restrictToNodes(scenario: Scenario, keptNodes: readonly NodeId[]): Scenario {
  const { nodes, settings, operations } = scenario;
  const oldNames = nodes.filter((node) => keptNodes.includes(node));
  const newNames = nodeNames(oldNames.length);
  const newNameByOldName = new Map(oldNames.map((name, index) => [name, newNames[index]]));
  const rename: RenameNode = (text) => (nodes.includes(text) ? newNameByOldName.get(text) : text);
  const delays = settings.delays.flatMap((delay) => {
    const from = rename(delay.from);
    const to = rename(delay.to);
    return from === undefined || to === undefined ? [] : [{ ...delay, from, to }];
  });
  // An operation whose node was removed goes to the first node.
  const redirect = (operation: ScheduledOperation): ScheduledOperation =>
    operation.node === undefined ? operation : { ...operation, node: rename(operation.node) ?? newNames[0] };
  return {
    ...scenario,
    nodes: newNames,
    settings: { ...settings, delays },
    faults: scenario.faults.flatMap((fault) => renameInFault(fault, rename) ?? []),
    ...(operations && { operations: operations.map(redirect) }),
  };
}

/** Undefined if the fault affected only nodes that were removed. */
function renameInFault(fault: ScheduledFault, rename: RenameNode): ScheduledFault | undefined {
  const { family, kind, parameters: oldParameters } = fault.plan;
  const parameters = renameInJson(oldParameters, rename) ?? null;
  if (listLeaves(parameters).length === 0 && listLeaves(oldParameters).length > 0) return undefined;
  return { ...fault, plan: { family, kind: renameInKind(kind, rename), parameters } };
}

/** A kind can name groups of nodes, as the partition `n1-n2/n3-n4-n5` does. Other kinds stay as they are. */
function renameInKind(kind: string, rename: RenameNode): string {
  const groups = kind.split('/').map((group) => group.split('-').flatMap((name) => rename(name) ?? []));
  return groups
    .map((names) => names.join('-'))
    .filter((group) => group !== '')
    .join('/');
}

/** An array drops its removed nodes. A string or an object that names a removed node becomes undefined. */
function renameInJson(value: Json, rename: RenameNode): Json | undefined {
  if (typeof value === 'string') return rename(value);
  if (Array.isArray(value)) return value.flatMap((item) => renameInJson(item as Json, rename) ?? []);
  if (!isJsonObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, renameInJson(field, rename)] as const);
  const namesRemovedNode = fields.some(([, field]) => field === undefined);
  return namesRemovedNode ? undefined : (Object.fromEntries(fields) as JsonObject);
}
