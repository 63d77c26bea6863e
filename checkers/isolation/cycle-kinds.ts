/**
 * Looks for each kind of cycle in each component, the worst kind first. Once a component is known to have one kind, it
 * is not searched for the kinds that this one implies. Within a kind, cycles without phantoms (phantoms.ts) come first,
 * because they rule out more levels.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import {
  cycleName,
  FORBIDDEN_BY,
  impliedBy,
  classifyCycle,
  type CycleKind,
  type CycleName,
} from './anomalies.ts';
import { nodeOf, type Rules } from './graph/components.ts';
import type { CyclicParts } from './graph/cyclic-parts.ts';
import type { Cycle, CyclicPart } from './graph/cycles.ts';
import { RW, WR, WW } from './graph/graph.ts';
import { strongerThan, type KnownOrder, type Level } from './levels.ts';
import { LOST_UPDATE, pairOf } from './lost-updates.ts';
import { rulesOf, type PathPattern } from './graph/rules.ts';

interface KindSearch {
  readonly kind: CycleKind;
  /** The search looks in the components that have a cycle of this pattern. */
  readonly pattern: PathPattern;
  /** The kind of the cycle's first edge. `rest` is the pattern of the other edges. */
  readonly first: number;
  readonly rest: PathPattern;
}

const SEARCHES: readonly KindSearch[] = [
  { kind: 'G0', pattern: 'writes', first: WW, rest: 'writes' },
  { kind: 'G1c', pattern: 'no-rw', first: WR, rest: 'no-rw' },
  { kind: 'G-single', pattern: 'separate-rw', first: RW, rest: 'no-rw' },
  { kind: 'G-nonadjacent', pattern: 'separate-rw', first: RW, rest: 'separate-rw' },
  { kind: 'G2', pattern: 'all', first: RW, rest: 'all' },
];

export interface FoundCycle extends CycleName {
  readonly cycle: Cycle;
}

/** What is known before the search for cycles begins. */
export interface CycleSearchContext {
  /** The strongest order of transactions that the user asked about. */
  readonly asked: KnownOrder;
  /** Whether to look for the cycles that a level forbids. There are none if it holds. */
  readonly isWanted: (level: Level) => boolean;
  /** Pairs of transactions that lost an update (lost-updates.ts). Such a pair is a cycle too, and is left out here. */
  readonly lost: ReadonlySet<string>;
  /** The parts of the graph that still have cycles once phantom edges are removed (phantoms.ts). */
  readonly withoutPhantoms: CyclicParts;
}

/**
 * Finds cycles. A cycle that needs session order or real time counts only if it rules out more levels than the cycles
 * that need neither.
 */
export function* findCycles(parts: CyclicParts, context: CycleSearchContext): Generator<FoundCycle, void> {
  const { asked, isWanted, lost, withoutPhantoms } = context;
  /** Each cycle found so far, with all kinds that it implies. */
  const foundSoFar: { readonly cycle: Cycle; readonly names: ReadonlySet<string> }[] = [];
  const excluded = new Set(lost.size > 0 ? LOST_UPDATE.flatMap(strongerThan) : []);
  const orders: KnownOrder[] = asked === 'none' ? ['none'] : ['none', asked];
  for (const order of orders) {
    const known = new KnownKinds(parts.of(order).part);
    for (const { cycle, names } of foundSoFar) known.add(cycle, names);
    for (const { kind, pattern, first, rest } of SEARCHES) {
      const level = FORBIDDEN_BY[kind][order];
      if (!isWanted(level) || (order !== 'none' && excluded.has(level))) continue;
      // Without predicate reads, both graphs are the same object, and are searched once.
      for (const graph of new Set([withoutPhantoms, parts])) {
        const searched = graph.of(order);
        const hasPredicate = graph !== withoutPhantoms;
        for (const component of searched.componentsOf(pattern, order)) {
          const rules = rulesOf(pattern, order);
          const transaction = findTransactionIn(component, searched.part, rules);
          if (known.has(transaction, cycleName(kind, order, hasPredicate))) continue;
          const cycle = searched.search.findIn(component, rules, first, rulesOf(rest, order));
          if (cycle === undefined) continue;
          const isLostUpdate = cycle.length === 2 && lost.has(pairOf(cycle[0].from, cycle[0].to));
          if (isLostUpdate) continue;
          const found = classifyCycle(cycle, asked, hasPredicate);
          if (known.has(transaction, found.name)) continue;
          const names = impliedBy(found.name);
          known.add(cycle, names);
          foundSoFar.push({ cycle, names });
          for (const stronger of found.excludes.flatMap(strongerThan)) excluded.add(stronger);
          yield { ...found, cycle };
        }
      }
    }
  }
}

/** A transaction of the component, which identifies it in both graphs. The numbers of junctions differ between them. */
function findTransactionIn(
  component: Int32Array,
  { original, transactions }: CyclicPart,
  rules: Rules,
): number {
  const place = component.find((candidate) => original[nodeOf(candidate, rules)] < transactions);
  return original[nodeOf(place ?? component[0], rules)];
}

/** For each component, the kinds of cycles that it is known to have. */
class KnownKinds {
  /** The component's number plus 1, by transaction or junction. 0 for a node that is on no cycle. */
  readonly #componentOf: Int32Array;
  readonly #names = new Map<number, Set<string>>();

  constructor({ original, component }: CyclicPart) {
    const last = original.reduce((largest, node) => Math.max(largest, node), 0);
    this.#componentOf = new Int32Array(last + 1);
    for (const [node, originalNode] of original.entries())
      this.#componentOf[originalNode] = component[node] + 1;
  }

  has(transaction: number, name: string): boolean {
    return this.#names.get(this.#componentOf[transaction])?.has(name) === true;
  }

  add([{ from }]: Cycle, names: ReadonlySet<string>): void {
    const component = this.#componentOf[from];
    const known = getOrInsert(this.#names, component, () => new Set<string>());
    for (const name of names) known.add(name);
  }
}
