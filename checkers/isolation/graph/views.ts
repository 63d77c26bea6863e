/**
 * Graphs for Adya's monotonic view and update serializability ("Weak Consistency", 1999). Each of these levels forbids
 * the cycles with at most one anti-dependency, in a graph of its own.
 *
 * A cycle of known edges refutes a level. Where the order of some versions is unknown, one order without a cycle proves
 * it, and view-orders.ts searches for one.
 */
import { sequence, gather } from '../columns.ts';
import { WRITE, type Transactions } from '../versions/transactions.ts';
import { NO_WRITER, type Versions } from '../versions/versions.ts';
import { cyclicComponents } from './components.ts';
import { cyclicPart, type Cycle } from './cycles.ts';
import { SearchedPart } from './cyclic-parts.ts';
import type { Footprints } from './footprints.ts';
import {
  CONCLUDED,
  edgeOf,
  GraphBuilder,
  kindOf,
  ONWARD,
  RW,
  SESSION,
  targetOf,
  WR,
  WW,
  type Graph,
} from './graph.ts';
import { rulesOf } from './rules.ts';
import type { KnownOrder } from '../levels.ts';

export interface Dependencies {
  readonly transactions: Transactions;
  readonly footprints: Footprints;
  readonly graph: Graph;
}

/** A graph, and the transaction or junction that each of its nodes belongs to. */
export type View = (given: Dependencies) => Graph & { readonly owner: Int32Array };

/**
 * For update serializability: only the anti-dependencies of transactions that write nothing count as such. The others
 * are relabelled CONCLUDED, which the rules treat like ww.
 */
export const updateView: View = ({ transactions, footprints, graph }) => {
  const edges = graph.edges.slice();
  for (let node = 0; node < transactions.length; node++) {
    if (footprints.writesOf(node).length === 0) continue;
    for (let at = graph.starts[node]; at < graph.starts[node + 1]; at++) {
      if (kindOf(edges[at]) === RW) edges[at] = edgeOf(targetOf(edges[at]), CONCLUDED);
    }
  }
  return { ...graph, edges, owner: sequence(graph.nodes) };
};

/**
 * For monotonic view: each step has a node, which leads to the next step and at last to its transaction. A dependency
 * ends at the step that causes it. So a read may miss only what no earlier step depends on.
 */
export const unfoldedView: View = ({ transactions, footprints, graph }) => {
  const { length, steps, firstStep, endStep } = transactions;
  // Transactions keep their numbers, and step s is the node `length + s`.
  const builder = new GraphBuilder(length + steps.key.length);
  /** For each version, the node of its writer's first write to that key. */
  const writeNodeOf = footprints.versions.writer.slice();
  for (let node = 0; node < length; node++) {
    for (let step = endStep.at(node) - 1; step >= firstStep.at(node); step--) {
      builder.add(length + step, step + 1 < endStep.at(node) ? length + step + 1 : node, ONWARD);
      const version = steps.f.at(step) === WRITE ? footprints.writeOf(node, steps.key.at(step)) : undefined;
      if (version !== undefined) writeNodeOf[version] = length + step;
    }
    // A list has two versions by one writer if reads show only the first of its elements.
    for (const version of footprints.writesOf(node)) {
      writeNodeOf[version] = writeNodeOf[footprints.writeOf(node, footprints.keyOf[version]) as number];
    }
    for (const edge of graph.edges.subarray(graph.starts[node], graph.starts[node + 1])) {
      const to = targetOf(edge);
      if (kindOf(edge) !== SESSION) continue;
      builder.add(node, firstStep.at(to) < endStep.at(to) ? length + firstStep.at(to) : to, SESSION);
    }
  }
  for (let key = 0; key < footprints.versions.keys; key++)
    addKey(builder, footprints.versions, key, writeNodeOf, length);
  const unfolded = builder.end();
  const owner = sequence(unfolded.nodes);
  owner.set(steps.transaction.values, length);
  return { ...unfolded, owner };
};

/** Every version but the first has a writer here, because a read of any other version rules out the level. */
function addKey(
  builder: GraphBuilder,
  versions: Versions,
  key: number,
  writeNodeOf: Int32Array,
  firstStepNode: number,
): void {
  const { first, ordered, writer, firstRead, seen, readStep } = versions;
  /** Leads to the writers of all versions whose order is unknown. */
  const unorderedJunction = builder.addJunction();
  for (let version = first[key] + 1; version < first[key + 1]; version++) {
    const before = writer[Math.min(version, ordered[key]) - 1];
    if (writer[version] === NO_WRITER) continue;
    if (before !== NO_WRITER && before !== writer[version]) builder.add(before, writeNodeOf[version], WW);
    if (version >= ordered[key]) builder.add(unorderedJunction, writer[version], ONWARD);
  }
  for (let read = firstRead[key]; read < firstRead[key + 1]; read++) {
    const version = seen[read];
    const node = firstStepNode + readStep[read];
    const isForeign = writer[version] !== NO_WRITER && writer[version] !== versions.reader[read];
    if (isForeign) builder.add(writer[version], node, WR);
    const next = version + 1 < ordered[key] ? writer[version + 1] : unorderedJunction;
    if (version < ordered[key] && next !== NO_WRITER) builder.add(node, next, RW);
  }
}

/** A cycle of transactions that the view forbids. `unknown` if the search reached its limit. */
export function cycleIn(view: View, history: Dependencies, order: KnownOrder): Cycle | 'unknown' | undefined {
  const graph = view(history);
  const part = cyclicPart(graph, cyclicComponents(graph, rulesOf('all', order)), history.transactions.length);
  const searched = new SearchedPart({ ...part, original: gather(graph.owner, part.original) });
  const component = searched.componentsOf('no-rw', order).at(0);
  const cycle =
    component === undefined
      ? searched.findSingleAntiDependencyCycle(order)
      : (searched.anyCycleIn(component, rulesOf('no-rw', order)) ?? 'unknown');
  if (typeof cycle !== 'object') return cycle;
  // Edges between the steps of one transaction are left out, and relabelled edges get their kind back.
  return cycle
    .filter(({ from, to }) => from !== to)
    .map((edge) => (edge.kind === CONCLUDED ? { ...edge, kind: RW } : edge));
}
