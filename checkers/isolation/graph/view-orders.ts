/**
 * Searches for an order of the versions in which a view (views.ts) has no forbidden cycle. Every key orders its writers
 * as one total order does, or the writes alone would form a cycle. The first try is the order in which the writers
 * returned, as far as the known edges allow it. Then a search places one writer after another. Each placement costs a
 * whole check, so only small histories are decided that way.
 */
import type { Validity } from '../../../harness/history/checker.ts';
import { counting, gather, inverse } from '../columns.ts';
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

interface Ordered extends Dependencies {
  readonly assumed: readonly VersionPair[];
}

/** The known edges must have no cycle without anti-dependencies. */
export function hasOrderWithoutCycle(view: View, given: Ordered, order: KnownOrder): Validity {
  const writers = listWriters(view, given, order);
  let work = WORK_MAX;
  const check = (placed: readonly number[]): Validity => {
    const { transactions } = given;
    work -= CHECK_COST + transactions.steps.key.length + given.footprints.versions.seen.length;
    const footprints = placeWriters(given, placed);
    if (footprints === undefined) return false;
    const graph = dependencies(transactions, footprints, [], false);
    const cycle = cycleIn(view, { transactions, footprints, graph }, order);
    return cycle === 'unknown' ? cycle : cycle === undefined;
  };
  const complete = (placed: readonly number[], left: readonly number[]): Validity => {
    let valid: Validity = false;
    for (const writer of left) {
      if (work <= 0) return 'unknown';
      const next = [...placed, writer];
      const others = left.filter((other) => other !== writer);
      const soFar = check(next);
      const found = soFar === false || others.length === 0 ? soFar : complete(next, others);
      if (found === true) return true;
      if (found === 'unknown') valid = found;
    }
    return valid;
  };
  if (check(writers) === true) return true;
  return writers.length * (WORK_MAX - work) > work ? 'unknown' : complete([], writers);
}

/** The writers of the versions whose order is unknown, in their likely order. */
function listWriters(view: View, given: Dependencies, order: KnownOrder): number[] {
  const { transactions, footprints } = given;
  const graph = view === updateView ? updateView(given) : given.graph;
  const endOf = (node: number): number => (node < transactions.length ? transactions.returned.at(node) : 0);
  const preferred = counting(graph.nodes).sort((one, other) => endOf(one) - endOf(other));
  const rank = inverse(sortNodes(graph, rulesOf('no-rw', order), preferred));
  const writers = footprints.versions.writer.filter(
    (writer, version) => writer !== NO_WRITER && !footprints.isOrdered(version),
  );
  return [...new Set(writers)].sort((one, other) => rank[one] - rank[other]);
}

/** Puts the versions of these writers next, in this order. Undefined if that contradicts the assumed order. */
function placeWriters(
  { transactions, footprints, assumed }: Ordered,
  placed: readonly number[],
): Footprints | undefined {
  const { versions } = footprints;
  const { keys, first, writer } = versions;
  const ranks = new Map(placed.map((transaction, rank) => [transaction, rank]));
  const rankOf = (version: number): number => ranks.get(writer[version]) ?? placed.length;
  const old = counting(writer.length);
  const ordered = versions.ordered.slice();
  for (let key = 0; key < keys; key++) {
    const open = old.subarray(ordered[key], first[key + 1]).sort((one, other) => rankOf(one) - rankOf(other));
    ordered[key] += open.filter((version) => rankOf(version) < placed.length).length;
  }
  const renamed = inverse(old);
  const isReversed = ([earlier, later]: VersionPair): boolean =>
    renamed[later] < Math.min(renamed[earlier], ordered[footprints.keyOf[later]]);
  if (assumed.some(isReversed)) return undefined;
  const sorted: Versions = {
    ...versions,
    ordered,
    writer: gather(writer, old),
    seen: gather(renamed, versions.seen),
    valueOf: (version) => versions.valueOf(old[version]),
  };
  return new Footprints(sorted, transactions.length);
}
