/**
 * The nodes under one parent in the tree of a coordination service (Hunt, Konar, Junqueira and Reed, "ZooKeeper:
 * Wait-free coordination for Internet-scale systems", 2010, section 2). Clients create nodes by name or with a
 * number that the parent counts, and change or delete them, optionally only if the node has a given version. The
 * parent is the operation's key, so a history is split by parent.
 *
 * Each change has a zxid, its position in the order of all changes. So changes with known results have only one
 * possible order, which makes the search short: it has to place only reads, and changes with unknown outcomes. The
 * zxid of such a change is unknown too, until a read returns it. Until then any zxid is allowed.
 *
 * A change whose condition was not met completes `fail`, and failed operations carry no information.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, type Foresight } from './model.ts';
import type { ModelOperation } from './operation.ts';

const DIGITS = 10;

interface Node {
  readonly data: Json;
  /** Number of changes to the node. */
  readonly version: number;
  /** The zxid of the change that wrote the current data. Null if no client was told it. */
  readonly zxid: number | null;
}

interface Parent {
  /** Number of numbered nodes created so far. */
  readonly numbered: number;
  /** The greatest known zxid of a change. */
  readonly last: number;
  readonly nodes: Readonly<Record<string, Node>>;
}

interface Request {
  /** Empty for `children`. */
  readonly name: string;
  readonly data: Json;
  readonly sequential: boolean;
  /** The version that the node must have. Null if any will do. */
  readonly version: number | null;
}

function requestOf({ f, argument }: ModelOperation): Request {
  if (f === 'children') return { name: '', data: null, sequential: false, version: null };
  if (isJsonObject(argument) && typeof argument['name'] === 'string') {
    const { name, data = null, sequential = false, version = null } = argument;
    const isVersion = version === null || typeof version === 'number';
    if (typeof sequential === 'boolean' && isVersion) return { name, data, sequential, version };
  }
  throw new UsageError(`${f} takes { name, … } as in "splitbrain list", not ${show(argument)}`);
}

/** The result of an operation. Undefined if it is unknown. */
function fieldsOf({ f, result }: ModelOperation): Readonly<Record<string, Json>> | undefined {
  if (result === undefined || isJsonObject(result)) return result;
  if (f === 'get' && result === null) return {};
  throw new UsageError(`${f} must return an object, not ${show(result)}`);
}

/** The zxid that the change returned, or null if its outcome is unknown. */
function zxidOf(operation: ModelOperation): number | null {
  const zxid = fieldsOf(operation)?.['zxid'];
  return typeof zxid === 'number' ? zxid : null;
}

/** A change with a known outcome must have a greater zxid than all changes before it. */
function canComeNext({ last }: Parent, operation: ModelOperation): boolean {
  if (operation.result === undefined) return true;
  const zxid = zxidOf(operation);
  return zxid !== null && zxid > last;
}

const nodeOf = ({ nodes }: Parent, name: string): Node | undefined =>
  Object.hasOwn(nodes, name) ? nodes[name] : undefined;

function create(parent: Parent, operation: ModelOperation, request: Request): Parent | undefined {
  const { data, sequential } = request;
  const number = String(parent.numbered).padStart(DIGITS, '0');
  const name = sequential ? `${request.name}${number}` : request.name;
  const zxid = zxidOf(operation);
  const returnedName = fieldsOf(operation)?.['name'] ?? name;
  if (!canComeNext(parent, operation) || returnedName !== name || nodeOf(parent, name) !== undefined)
    return undefined;
  return {
    numbered: parent.numbered + (sequential ? 1 : 0),
    last: zxid ?? parent.last,
    nodes: { ...parent.nodes, [name]: { data, version: 0, zxid } },
  };
}

function setOrDelete(parent: Parent, operation: ModelOperation, request: Request): Parent | undefined {
  const node = nodeOf(parent, request.name);
  const zxid = zxidOf(operation);
  if (!canComeNext(parent, operation) || node === undefined) return undefined;
  if (request.version !== null && request.version !== node.version) return undefined;
  const { [request.name]: _changed, ...others } = parent.nodes;
  const after = { numbered: parent.numbered, last: zxid ?? parent.last };
  if (operation.f === 'delete') return { ...after, nodes: others };
  const version = node.version + 1;
  const returnedVersion = fieldsOf(operation)?.['version'] ?? version;
  if (returnedVersion !== version) return undefined;
  return { ...after, nodes: { ...others, [request.name]: { data: request.data, version, zxid } } };
}

function mayReturn(node: Node | undefined, result: Json): boolean {
  if (node === undefined || !isJsonObject(result)) return node === undefined && result === null;
  const { data = null, version, zxid } = result;
  return equal(data, node.data) && version === node.version && (node.zxid === null || zxid === node.zxid);
}

const reads = ({ f }: ModelOperation): boolean => f === 'get' || f === 'children';

function mayShareNode(a: Request, b: Request): boolean {
  if (a.sequential && b.sequential) return true;
  if (a.sequential) return b.name.startsWith(a.name);
  if (b.sequential) return a.name.startsWith(b.name);
  return a.name === b.name;
}

function commutes(a: ModelOperation, b: ModelOperation): boolean {
  if (reads(a) && reads(b)) return true;
  // Only `set` commutes with `children`, because it changes data and not names.
  if (a.f === 'children') return b.f === 'set';
  if (b.f === 'children') return a.f === 'set';
  // If both zxids are known, so is the order of the two changes.
  const ordered = !reads(a) && !reads(b) && a.result !== undefined && b.result !== undefined;
  return !ordered && !mayShareNode(requestOf(a), requestOf(b));
}

/** Returns a function from a zxid to the smallest node number that a later `create` is known to have received. */
function indexNodeNumbers(operations: readonly ModelOperation[]): (last: number) => number {
  const known = operations
    .filter((operation) => operation.f === 'create' && requestOf(operation).sequential)
    .flatMap((operation) => {
      const { name, zxid } = fieldsOf(operation) ?? {};
      const number = typeof name === 'string' ? Number(name.slice(-DIGITS)) : NaN;
      return typeof zxid === 'number' && number >= 0 ? [{ zxid, number }] : [];
    })
    .sort((a, b) => a.zxid - b.zxid);
  /** For each position in `known`, the least number from there on. */
  const leastFrom = [...known.map(({ number }) => number), Infinity];
  for (let at = known.length - 1; at >= 0; at--) leastFrom[at] = Math.min(leastFrom[at], leastFrom[at + 1]);
  return (last) => leastFrom[known.findLastIndex(({ zxid }) => zxid <= last) + 1];
}

/**
 * Rules out a state whose counter has passed the number that a later `create` receives. Treats all data that no read
 * returns as equal.
 */
function foresee(operations: readonly ModelOperation[]): Foresight<Parent> {
  const dataRead = new Set(
    operations.flatMap((operation) => {
      const data = operation.f === 'get' ? fieldsOf(operation)?.['data'] : undefined;
      return data === undefined ? [] : [canonical(data)];
    }),
  );
  // All data that no read returns is replaced by one placeholder, which must differ from all data that was read.
  let neverRead = '?';
  while (dataRead.has(canonical(neverRead))) neverRead += '?';
  const leastNumberAfter = indexNodeNumbers(operations);
  return {
    admits: ({ numbered, last }) => numbered <= leastNumberAfter(last),
    standIn(parent) {
      const isUnread = ({ data }: Node): boolean => data !== neverRead && !dataRead.has(canonical(data));
      const unread = Object.entries(parent.nodes).filter(([, node]) => isUnread(node));
      if (unread.length === 0) return parent;
      const alike = unread.map(([name, node]) => [name, { ...node, data: neverRead, zxid: null }] as const);
      return { ...parent, nodes: { ...parent.nodes, ...Object.fromEntries(alike) } };
    },
  };
}

/** The model of the nodes under one parent. It starts without nodes. */
export const znodes = defineModel<Parent>({
  name: 'znodes',
  summary: 'nodes under a parent of a tree: create, set, get, delete, children',
  operations: {
    create:
      'takes { name, data, sequential }, returns { name, zxid }: the name that was given, with a number if sequential',
    set: 'takes { name, data, version }, returns { version, zxid }',
    get: 'takes { name }, returns { data, version, zxid } or nil',
    delete: 'takes { name, version }, returns { zxid }',
    children: 'returns the names, sorted',
  },
  init(value = null) {
    if (value === null) return { numbered: 0, last: 0, nodes: {} };
    throw new UsageError(`the initial value of znodes must be nil (no nodes), not ${show(value)}`);
  },
  step(parent, operation) {
    const { f, result } = operation;
    const request = requestOf(operation);
    if (f === 'create') return create(parent, operation, request);
    if (!reads(operation)) return setOrDelete(parent, operation, request);
    if (result === undefined) return parent;
    const allowed =
      f === 'get'
        ? mayReturn(nodeOf(parent, request.name), result)
        : equal(Object.keys(parent.nodes).sort(), result);
    return allowed ? parent : undefined;
  },
  pure: reads,
  commutes,
  foresee,
  describe(operation) {
    const { f, result } = operation;
    const { name, sequential, version, data } = requestOf(operation);
    const what = f === 'create' || f === 'set' ? ` = ${show(data)}` : '';
    const condition = version === null ? '' : ` if version ${version}`;
    const asked = `${f}${name === '' ? '' : ` ${name}${sequential ? '#' : ''}`}${what}${condition}`;
    return `${asked} → ${show(result)}`;
  },
  describeState({ numbered, nodes }) {
    const named = Object.entries(nodes).map(
      ([name, { data, version, zxid }]) =>
        `${name} = ${show(data)} (version ${version}, zxid ${zxid ?? '?'})`,
    );
    return `${named.length === 0 ? 'no nodes' : named.join(', ')}; ${numbered} were numbered`;
  },
});
