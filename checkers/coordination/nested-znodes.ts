/**
 * A model of the nodes at any depth below one parent, which is the operation's key. Unlike in the model `znodes`, a
 * refusal is a result, so a change that is refused wrongly, or for a wrong reason, has no place in any order.
 */
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { defineModel } from '../models/model.ts';
import type { ModelOperation } from '../models/operation.ts';

/** The nodes by their path below the parent, such as `a/b`. */
type Nodes = Readonly<Partial<Record<string, { readonly data: Json; readonly version: number }>>>;

type Request = { readonly name: string; readonly data?: Json; readonly version?: number | null };

function childrenOf(nodes: Nodes, name: string): string[] {
  const below = Object.keys(nodes).filter((path) => path.startsWith(`${name}/`));
  return below
    .map((path) => path.slice(name.length + 1))
    .filter((rest) => !rest.includes('/'))
    .sort();
}

/** Missing ancestors are created too, without data. */
function withNode(nodes: Nodes, name: string, data: Json): Nodes {
  const parent = name.split('/').slice(0, -1).join('/');
  const above = parent === '' || nodes[parent] !== undefined ? nodes : withNode(nodes, parent, null);
  return { ...above, [name]: { data, version: 0 } };
}

/** The correct result of an operation, and the nodes after it. */
function perform(nodes: Nodes, { f, argument }: ModelOperation): readonly [Json, Nodes] {
  const { name, data = null, version = null } = argument as Request;
  const { [name]: node, ...others } = nodes;
  if (f === 'get') return [node ?? null, nodes];
  if (f === 'children') return [childrenOf(nodes, name), nodes];
  if (f === 'try-create') return node ? ['node-exists', nodes] : ['done', withNode(nodes, name, data)];
  if (node === undefined) return ['no-node', nodes];
  if (version !== null && version !== node.version) return ['bad-version', nodes];
  if (f === 'try-set') return ['done', { ...others, [name]: { data, version: node.version + 1 } }];
  return childrenOf(nodes, name).length > 0 ? ['not-empty', nodes] : ['done', others];
}

export const nestedNodes = defineModel<Nodes>({
  name: 'nested-znodes',
  summary: 'nodes at any depth of a tree, and the reasons why changes are rejected',
  operations: {
    'try-create':
      '{ key, value: { name, data } } creates a node and its ancestors; returns done or node-exists',
    'try-set': '{ key, value: { name, data, version } } returns done, no-node or bad-version',
    'try-delete': '{ key, value: { name, version } } returns done, no-node, bad-version or not-empty',
    get: '{ key, value: { name } } returns { data, version, zxid }, null if there is no node',
    children: '{ key, value: { name } } returns the names of the nodes directly below it, sorted',
  },
  init: () => ({}),
  step(nodes, operation) {
    const [expected, after] = perform(nodes, operation);
    const { result = expected } = operation;
    // The model `znodes` checks the zxids.
    const actual = isJsonObject(result)
      ? { data: result['data'] ?? null, version: result['version'] ?? null }
      : result;
    return equal(actual, expected) ? after : undefined;
  },
  pure: ({ f, result = 'done' }) => f === 'get' || f === 'children' || result !== 'done',
});
