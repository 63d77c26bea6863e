/**
 * Searches for an order of the versions in which a view (views.ts) has no forbidden cycle. Every key orders its writers
 * as one total order of the transactions does, because otherwise the writes alone would form a cycle. The first try is
 * the order in which the writers returned. Then a search places one writer after another. Each placement costs a whole
 * check, so only small histories are decided that way.
 */
import type { Validity } from '../../../harness/history/checker.ts';
import { sequence, gather, inverse } from '../columns.ts';
import type { KnownOrder } from '../levels.ts';
import { NO_WRITER, type Versions } from '../versions/versions.ts';
import type { VersionPair } from './assumptions.ts';
import { dependencies } from './dependencies.ts';
import { Footprints } from './footprints.ts';
import { rulesOf } from './rules.ts';
import { sortNodes } from './sorting.ts';
import { cycleIn, updateView, type Dependencies, type View } from './views.ts';

/** The steps that all checks of one search may have together, and the fixed cost of a check in steps. */
const WORK_MAX = 1_000_000;
const CHECK_COST = 200;

interface AssumedDependencies extends Dependencies {
  readonly assumed: readonly VersionPair[];
}

/** The known edges must have no cycle without anti-dependencies. */
export function hasOrderWithoutCycle(view: View, history: AssumedDependencies, order: KnownOrder): Validity {
  const writers = listWriters(view, history, order);
  let workLeft = WORK_MAX;
  const check = (placed: readonly number[]): Validity => {
    const { transactions } = history;
    workLeft -= CHECK_COST + transactions.steps.key.length + history.footprints.versions.seen.length;
    const footprints = placeWriters(history, placed);
    if (footprints === undefined) return false;
    const graph = dependencies(transactions, footprints, [], false);
    const cycle = cycleIn(view, { transactions, footprints, graph }, order);
    return cycle === 'unknown' ? cycle : cycle === undefined;
  };
  const placeRemaining = (placed: readonly number[], remaining: readonly number[]): Validity => {
    let valid: Validity = false;
    for (const writer of remaining) {
      if (workLeft <= 0) return 'unknown';
      const next = [...placed, writer];
      const others = remaining.filter((other) => other !== writer);
      const soFar = check(next);
      const found = soFar === false || others.length === 0 ? soFar : placeRemaining(next, others);
      if (found === true) return true;
      if (found === 'unknown') valid = found;
    }
    return valid;
  };
  if (check(writers) === true) return true;
  // The search needs at least one check for each writer, so it starts only if the budget allows that.
  const costOfCheck = WORK_MAX - workLeft;
  return writers.length * costOfCheck > workLeft ? 'unknown' : placeRemaining([], writers);
}

/** The writers of the versions whose order is unknown, in their likely order. */
function listWriters(view: View, history: Dependencies, order: KnownOrder): number[] {
  const { transactions, footprints } = history;
  const graph = view === updateView ? updateView(history) : history.graph;
  const endOf = (node: number): number => (node < transactions.length ? transactions.returned.at(node) : 0);
  const preferred = sequence(graph.nodes).sort((a, b) => endOf(a) - endOf(b));
  const rank = inverse(sortNodes(graph, rulesOf('no-rw', order), preferred));
  const writers = footprints.versions.writer.filter(
    (writer, version) => writer !== NO_WRITER && !footprints.isOrdered(version),
  );
  return [...new Set(writers)].sort((a, b) => rank[a] - rank[b]);
}

/** Puts the versions of these writers next, in this order. Undefined if that contradicts the assumed order. */
function placeWriters(
  { transactions, footprints, assumed }: AssumedDependencies,
  placed: readonly number[],
): Footprints | undefined {
  const { versions } = footprints;
  const { keys, first, writer } = versions;
  const ranks = new Map(placed.map((transaction, rank) => [transaction, rank]));
  const rankOf = (version: number): number => ranks.get(writer[version]) ?? placed.length;
  const oldVersionAt = sequence(writer.length);
  const ordered = versions.ordered.slice();
  for (let key = 0; key < keys; key++) {
    const unordered = oldVersionAt
      .subarray(ordered[key], first[key + 1])
      .sort((a, b) => rankOf(a) - rankOf(b));
    ordered[key] += unordered.filter((version) => rankOf(version) < placed.length).length;
  }
  const newVersionOf = inverse(oldVersionAt);
  // A pair is contradicted if its later version has been placed, and before the earlier one.
  const isReversed = ([earlier, later]: VersionPair): boolean =>
    newVersionOf[later] < Math.min(newVersionOf[earlier], ordered[footprints.keyOf[later]]);
  if (assumed.some(isReversed)) return undefined;
  const sorted: Versions = {
    ...versions,
    ordered,
    writer: gather(writer, oldVersionAt),
    seen: gather(newVersionOf, versions.seen),
    valueOf: (version) => versions.valueOf(oldVersionAt[version]),
  };
  return new Footprints(sorted, transactions.length);
}
