/** The pass for the number of nodes. Names have no gaps, so removing a node renames others in the whole scenario. */
import { type Json, type JsonObject, isJsonObject } from '../../../base/json.ts';
import type { NodeId } from '../../../node/program.ts';
import { nodeNames } from '../../../run/cluster-nodes.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { listLeaves } from '../size.ts';
import type { Pass } from './pass.ts';

export const fewerNodes: Pass = function* (scenario, _startCursor, { nodesMin }) {
  const { nodes, spares, ...otherFields } = scenario;
  if (spares !== undefined) yield { scenario: { nodes, ...otherFields } };
  const parameterValues = listLeaves(scenario.faults.map(({ plan }) => plan.parameters));
  const countMentions = (node: NodeId): number => parameterValues.filter((value) => value === node).length;
  const mostMentionedFirst = nodes.toSorted((a, b) => countMentions(b) - countMentions(a));
  for (let count = Math.max(1, nodesMin); count < nodes.length; count++)
    yield { scenario: restrictToNodes(scenario, mostMentionedFirst.slice(0, count)) };
};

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

function renameInFault(fault: ScheduledFault, rename: RenameNode): ScheduledFault | undefined {
  const { family, kind, parameters: oldParameters } = fault.plan;
  const parameters = renameInJson(oldParameters, rename) ?? null;
  const hasLostAllValues = listLeaves(parameters).length === 0 && listLeaves(oldParameters).length > 0;
  if (hasLostAllValues) return undefined;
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
