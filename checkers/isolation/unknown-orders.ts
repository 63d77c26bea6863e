/**
 * Builds the problem for version-orders/: the transactions with their certain edges, and for each key the versions
 * whose order is unknown. For lists, these are the elements that no read showed. For registers, they are all values.
 */
import { Ints } from './columns.ts';
import type { CyclicPart } from './graph/cycles.ts';
import { isOrder, kindOf, ONWARD, SESSION, targetOf, WR, WW, WW_UNSURE } from './graph/graph.ts';
import type { KnownOrder } from './levels.ts';
import { NEVER, type Transactions } from './versions/transactions.ts';
import { ORDER, type VersionedKey, type VersionOrderProblem } from './version-orders/problem.ts';
import { NO_WRITER, type Versions } from './versions/versions.ts';

export type SearchedPattern = VersionOrderProblem['forbids'];

const NO_COMPONENT = -1;

export function hasUnknownOrder({ keys, first, ordered }: Versions): boolean {
  for (let key = 0; key < keys; key++) if (first[key + 1] - ordered[key] > 1) return true;
  return false;
}

/** Like `hasUnknownOrder`, for versions written within one component. Between components, the order does not matter. */
export function hasUnknownOrderIn(part: CyclicPart, { keys, first, ordered, writer }: Versions): boolean {
  const componentOf = new Int32Array(part.transactions).fill(NO_COMPONENT);
  for (const [node, original] of part.original.entries()) {
    if (original < part.transactions) componentOf[original] = part.component[node];
  }
  for (let key = 0; key < keys; key++) {
    const met = new Set<number>();
    for (let version = ordered[key]; version < first[key + 1]; version++) {
      const component = writer[version] === NO_WRITER ? NO_COMPONENT : componentOf[writer[version]];
      if (component === NO_COMPONENT) continue;
      if (met.has(component)) return true;
      met.add(component);
    }
  }
  return false;
}

interface ProblemSource {
  readonly transactions: Transactions;
  readonly versions: Versions;
  /** The transactions among which the order matters. */
  readonly part: CyclicPart;
  /** Whether the versions are those of lists, whose order is partly known. */
  readonly areLists: boolean;
  readonly forbids: SearchedPattern;
  readonly order: KnownOrder;
}

/** The problem, with the transactions and the keys that its numbers stand for. */
export interface PosedProblem {
  readonly problem: VersionOrderProblem;
  readonly members: Int32Array;
  readonly keys: readonly number[];
}

/** The problem has its own numbers for nodes. `members` maps its transactions back to those of the history. */
export function poseProblem(source: ProblemSource): PosedProblem {
  const { transactions, part, forbids } = source;
  /** Transactions first, then junctions, each in order of invocation. */
  const nodes = part.original.map((_, node) => node).sort((a, b) => part.original[a] - part.original[b]);
  const problemNodeOf = new Int32Array(part.nodes);
  for (const [problemNode, node] of nodes.entries()) problemNodeOf[node] = problemNode;
  const members = nodes
    .map((node) => part.original[node])
    .filter((original) => original < transactions.length);
  const edges = collectCertainEdges(source, problemNodeOf);
  const versioned = versionedKeys(source, members);
  const problem = {
    nodes: part.nodes,
    transactions: members.length,
    ...edges,
    keys: versioned.map(({ versions }) => versions),
    forbids,
    ...likelyOrder(transactions, members),
  };
  return { problem, members, keys: versioned.map(({ key }) => key) };
}

/** The edges that hold under every version order, with the nodes renumbered for the problem. */
function collectCertainEdges(
  { transactions, part, areLists, order }: ProblemSource,
  problemNodeOf: Int32Array,
): Pick<VersionOrderProblem, 'from' | 'to' | 'kind'> {
  const count = part.edges.length;
  const edges = { from: new Ints(count), to: new Ints(count), kind: new Ints(count) };
  const add = (from: number, to: number, kind: number): void => {
    edges.from.push(problemNodeOf[from]);
    edges.to.push(problemNodeOf[to]);
    edges.kind.push(kind);
  };
  const isJunction = (node: number): boolean => part.original[node] >= transactions.length;
  for (let node = 0; node < part.nodes; node++) {
    for (let at = part.starts[node]; at < part.starts[node + 1]; at++) {
      const to = targetOf(part.edges[at]);
      const kind = kindOf(part.edges[at]);
      if (isOrder(kind) || kind === ONWARD) {
        const isOrderRequired = kind === SESSION ? order !== 'none' : order === 'real-time';
        if (isOrderRequired) add(node, to, ORDER);
        continue;
      }
      // For registers, ww and rw edges are left out, because the search derives them from the order that it chooses.
      if (!areLists && kind !== WR) continue;
      if (kind === WW_UNSURE) add(node, to, WW);
      else {
        // In the problem, only real-time edges may pass through junctions.
        for (const target of isJunction(to) ? transactionsBehind(part, to, isJunction) : [to])
          add(node, target, kind);
      }
    }
  }
  return { from: edges.from.values, to: edges.to.values, kind: Uint8Array.from(edges.kind.values) };
}

function transactionsBehind(
  part: CyclicPart,
  junction: number,
  isJunction: (node: number) => boolean,
): readonly number[] {
  const found: number[] = [];
  const met = new Set([junction]);
  for (const node of met) {
    if (!isJunction(node)) found.push(node);
    else for (let at = part.starts[node]; at < part.starts[node + 1]; at++) met.add(targetOf(part.edges[at]));
  }
  return found;
}

const NOT_A_MEMBER = -1;
/** Shared by the versions that no transaction read. */
const NO_READERS: number[] = [];

interface NumberedKey {
  readonly key: number;
  readonly versions: VersionedKey;
}

function versionedKeys(
  { transactions, versions, areLists }: ProblemSource,
  members: Int32Array,
): readonly NumberedKey[] {
  const memberOf = new Int32Array(transactions.length).fill(NOT_A_MEMBER);
  for (const [number, member] of members.entries()) memberOf[member] = number;
  const keys: NumberedKey[] = [];
  for (let key = 0; key < versions.keys; key++) {
    const found = versionedKey(versions, key, memberOf);
    // One unread element of a list has its edges already. One write of a register still needs those of its readers.
    if (found.writers.length > (areLists ? 1 : 0)) keys.push({ key, versions: found });
  }
  return keys;
}

function versionedKey(versions: Versions, key: number, memberOf: Int32Array): VersionedKey {
  const { first, ordered, writer, firstRead, reader, seen } = versions;
  const writers: number[] = [];
  /** For each version of unknown order, the index of its writer in `writers`. */
  const places: number[] = [];
  for (let version = ordered[key]; version < first[key + 1]; version++) {
    const member = writer[version] === NO_WRITER ? NOT_A_MEMBER : memberOf[writer[version]];
    places.push(member === NOT_A_MEMBER ? NOT_A_MEMBER : writers.length);
    if (member !== NOT_A_MEMBER) writers.push(member);
  }
  const readers = writers.map(() => NO_READERS);
  const initial: number[] = [];
  for (let read = firstRead[key]; read < firstRead[key + 1]; read++) {
    const member = memberOf[reader[read]];
    if (member === NOT_A_MEMBER) continue;
    const place = seen[read] < ordered[key] ? NOT_A_MEMBER : places[seen[read] - ordered[key]];
    // A transaction may read a version several times, one after another.
    if (place !== NOT_A_MEMBER) {
      const others = readers[place];
      if (writers[place] === member || others.at(-1) === member) continue;
      if (others === NO_READERS) readers[place] = [member];
      else others.push(member);
    } else if (seen[read] === first[key] && initial.at(-1) !== member) initial.push(member);
  }
  return { writers: Int32Array.from(writers), readers, initial };
}

/**
 * Guesses the order: most transactions take effect in the order in which they return. A transaction's earliest position
 * is right after those that had returned when it was invoked.
 */
function likelyOrder(
  transactions: Transactions,
  members: Int32Array,
): Pick<VersionOrderProblem, 'likely' | 'earliest'> {
  const ends = members.map((member) => transactions.returned.at(member));
  const last = ends.reduce((latest, end) => (end === NEVER ? latest : Math.max(latest, end)), 0);
  const memberReturningAt = new Int32Array(last + 1).fill(NOT_A_MEMBER);
  for (const [number, end] of ends.entries()) if (end !== NEVER) memberReturningAt[end] = number;
  const likely = new Int32Array(members.length);
  /** How many transactions returned before each history index. */
  const returnedBefore = new Int32Array(last + 2);
  for (let index = 0; index <= last; index++) {
    const number = memberReturningAt[index];
    if (number !== NOT_A_MEMBER) likely[number] = returnedBefore[index];
    returnedBefore[index + 1] = returnedBefore[index] + (number === NOT_A_MEMBER ? 0 : 1);
  }
  // Crashed transactions come last.
  let place = returnedBefore[last + 1];
  for (const [number, end] of ends.entries()) if (end === NEVER) likely[number] = place++;
  const earliest = members.map((member, number) => {
    const began = Math.min(transactions.began(member), last);
    return Math.min(likely[number], returnedBefore[began]);
  });
  return { likely, earliest };
}
