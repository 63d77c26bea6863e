/** Shrinking passes for phases, nodes, network and disks: everything but operations and faults. */
import { parseSettings, type LateRule } from '../../../simulator/options.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../base/json.ts';
import type { NodeId } from '../../../node/program.ts';
import type { ScheduledFault } from '../../../run/faults/schedule.ts';
import { nodeNames } from '../../../run/cluster-nodes.ts';
import { type Scenario, withoutAudit } from '../../../run/repro/scenario.ts';
import { leavesOf } from '../size.ts';
import { withoutParts, type Cursor, type Pass } from './pass.ts';
import { plansRemoval, withoutRemoval } from '../../../run/phases/audit/plan.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';

/** Factors by which a delay is shortened. */
const SHORTER = [0, 0.1, 0.5];
/** A cursor past the end of `withoutParts`, so that a resumed pass skips the removals. */
const PARTS_DONE: Cursor = [0];

/**
 * Removes the progress phase and the audit. No pass removes the final operations: without them a checker may take an
 * unread value for a lost one, or have nothing to judge once the bug is fixed. They become few as keys and clients do,
 * and shrink.ts lists them for the passes if the failing checker has `needsNoFinal`.
 */
export const fewerPhases: Pass = function* (scenario) {
  if (scenario.audit !== undefined) yield { scenario: withoutAudit({ ...scenario, progressLimitMs: 0 }) };
  yield { scenario: { ...scenario, progressLimitMs: 0 } };
  if (scenario.audit === undefined) return;
  yield { scenario: withoutAudit(scenario) };
  if (plansRemoval(scenario)) yield { scenario: withoutRemoval(scenario) };
};

/** Removes nodes and spares, keeping the nodes that the faults name most often. */
export const fewerNodes: Pass = function* (scenario, _from, { nodesMin }) {
  const { nodes, spares, ...others } = scenario;
  if (spares !== undefined) yield { scenario: { nodes, ...others } };
  const spokenOf = leavesOf(scenario.faults.map(({ plan }) => plan.parameters));
  const times = (node: NodeId): number => spokenOf.filter((leaf) => leaf === node).length;
  const ranked = [...nodes].sort((a, b) => times(b) - times(a));
  for (let count = Math.max(1, nodesMin); count < nodes.length; count++)
    yield { scenario: onNodes(scenario, ranked.slice(0, count)) };
};

/** Constant times, no loss and no duplicates: all settings at once, then one by one. */
export const calmSettings: Pass = function* (scenario) {
  const calm = Object.entries<Json>(scenario.settings).map(([name, setting]) => ({
    [name]: calmed(setting),
  }));
  for (const change of [Object.assign({}, ...calm) as JsonObject, ...calm]) {
    const settings = parseSettings({ ...scenario.settings, ...change });
    yield { scenario: { ...scenario, settings } };
  }
};

/**
 * Only the first step of `calmSettings`. With constant times, the removal of one operation changes little else in the
 * run, so this step is worth an early try.
 */
export const calmAtOnce: Pass = (scenario, from, rules) =>
  [...calmSettings(scenario, from, rules)].slice(0, 1);

/** Removes delays of single messages, and shortens the others. */
export const fewerDelays: Pass = function* (scenario, from, { partsMax }) {
  const { settings } = scenario;
  const { delays } = settings;
  for (const { kept, cursor } of withoutParts(delays, from, partsMax))
    yield { scenario: { ...scenario, settings: { ...settings, delays: [...kept] } }, cursor };
  for (const [index, delay] of delays.entries()) {
    for (const part of SHORTER) {
      const shorter = delays.with(index, { ...delay, ms: Math.floor(delay.ms * part) });
      yield { scenario: { ...scenario, settings: { ...settings, delays: shorter } }, cursor: PARTS_DONE };
    }
  }
};

/** Removes rules for late messages, and types from the rules that name them. */
export const fewerLate: Pass = function* (scenario) {
  const { late = [] } = scenario.settings;
  for (const { kept } of withoutParts(late, [], Infinity)) yield { scenario: withLate(scenario, kept) };
  for (const [index, rule] of late.entries()) {
    const { types } = rule;
    // With the same seed, a smaller share chooses some of the same types.
    const fewer = Array.isArray(types)
      ? [...withoutParts(types, [], Infinity)].flatMap(({ kept }) => (kept.length > 0 ? [[...kept]] : []))
      : [{ ...types, share: Math.floor(types.share * 5) / 10 }];
    for (const left of fewer)
      yield { scenario: withLate(scenario, late.with(index, { ...rule, types: left })) };
  }
};

/** Makes late messages less late. */
export const shorterLate: Pass = function* (scenario) {
  const { late = [] } = scenario.settings;
  for (const [index, rule] of late.entries()) {
    for (const part of [0.1, 0.5]) {
      const shorter = late.with(index, { ...rule, mostMs: Math.floor(rule.mostMs * part) });
      yield { scenario: withLate(scenario, shorter) };
    }
  }
};

export function withLate(scenario: Scenario, late: readonly LateRule[]): Scenario {
  const { late: _late, ...settings } = scenario.settings;
  return { ...scenario, settings: late.length === 0 ? settings : { ...settings, late: [...late] } };
}

/** Simplifies a setting by the shape of its value, so that new settings need no code here. */
function calmed(setting: Json): Json {
  if (typeof setting === 'number') return 0;
  if (!isJsonObject(setting)) return setting;
  const { constant, uniform, exponential } = setting;
  if (typeof constant === 'number') return { constant: rounded(constant) };
  if (Array.isArray(uniform)) return { constant: rounded((Number(uniform[0]) + Number(uniform[1])) / 2) };
  if (isJsonObject(exponential))
    return { constant: rounded(Number(exponential['least']) + Number(exponential['mean'])) };
  return setting;
}

function rounded(ms: number): number {
  return Number(ms.toPrecision(1));
}

/** The same scenario on these nodes only, in their old order and with new names. */
function onNodes(scenario: Scenario, kept: readonly NodeId[]): Scenario {
  const { nodes, settings, operations } = scenario;
  const left = nodes.filter((node) => kept.includes(node));
  const names = nodeNames(left.length);
  const rename: Rename = (node) => (nodes.includes(node) ? names[left.indexOf(node)] : node);
  const delays = settings.delays.flatMap((delay) => {
    const [from, to] = [rename(delay.from), rename(delay.to)];
    return from === undefined || to === undefined ? [] : [{ ...delay, from, to }];
  });
  const moveOperation = (operation: ScheduledOperation): ScheduledOperation =>
    operation.node === undefined ? operation : { ...operation, node: rename(operation.node) ?? names[0] };
  return {
    ...scenario,
    nodes: names,
    settings: { ...settings, delays },
    faults: scenario.faults.flatMap((fault) => faultOn(fault, rename)),
    ...(operations && { operations: operations.map(moveOperation) }),
  };
}

/** The new name of a node, or undefined when it is gone. Other texts stay as they are. */
type Rename = (text: string) => string | undefined;

/** The fault without the removed nodes. Empty if it affected only those nodes. */
function faultOn(fault: ScheduledFault, rename: Rename): ScheduledFault[] {
  const { kind, parameters, family } = fault.plan;
  const left = renamed(parameters, rename) ?? null;
  if (leavesOf(left).length === 0 && leavesOf(parameters).length > 0) return [];
  // An explicit kind, as `n1-n2/n3-n4-n5`, names nodes as well.
  const groups = kind.split('/').map((group) =>
    group
      .split('-')
      .flatMap((name) => rename(name) ?? [])
      .join('-'),
  );
  const told = groups.filter((group) => group !== '').join('/');
  return [{ ...fault, plan: { family, kind: told, parameters: left } }];
}

/** The value with new names. List elements that name a node that is gone are left out. */
function renamed(value: Json, rename: Rename): Json | undefined {
  if (typeof value === 'string') return rename(value);
  if (Array.isArray(value)) return value.flatMap((item) => renamed(item as Json, rename) ?? []);
  if (!isJsonObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, renamed(field, rename)] as const);
  return fields.some(([, field]) => field === undefined)
    ? undefined
    : (Object.fromEntries(fields) as JsonObject);
}
