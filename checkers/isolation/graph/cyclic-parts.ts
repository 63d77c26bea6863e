/**
 * The subgraphs that are searched for cycles, one for each known order. Without real time, fewer transactions lie on
 * cycles, so each part is cut out of the next larger one. Components are cached once they are found.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import { cyclicComponents, type Rules } from './components.ts';
import { CycleSearch, cyclicPart, type Cycle, type CyclicPart } from './cycles.ts';
import { CONCLUDED, RW, WR, WW, WW_UNSURE } from './graph.ts';
import type { KnownOrder } from '../levels.ts';
import { rulesOf, type PathPattern } from './rules.ts';

/** The most edges that all searches in one part may follow together. */
const WORK_MAX = 1e8;

export class SearchedPart {
  readonly part: CyclicPart;
  readonly #found = new Map<string, readonly Int32Array[]>();
  #search: CycleSearch | undefined;

  constructor(part: CyclicPart) {
    this.part = part;
  }

  get search(): CycleSearch {
    return (this.#search ??= new CycleSearch(this.part, WORK_MAX));
  }

  /** The components that contain a cycle of this form. */
  componentsOf(pattern: PathPattern, order: KnownOrder): readonly Int32Array[] {
    const name = `${pattern} ${order}`;
    return getOrInsert(this.#found, name, () => cyclicComponents(this.part, rulesOf(pattern, order)));
  }

  /** A cycle of the component. Undefined if the search reached its limit. */
  anyCycleIn(component: Int32Array, rules: Rules): Cycle | undefined {
    for (const first of [CONCLUDED, RW, WR, WW, WW_UNSURE]) {
      const cycle = this.search.findIn(component, rules, first);
      if (cycle !== undefined) return cycle;
    }
    return undefined;
  }

  /** A cycle with exactly one anti-dependency. `unknown` if the search reached its limit. */
  findSingleAntiDependencyCycle(order: KnownOrder): Cycle | 'unknown' | undefined {
    for (const component of this.componentsOf('separate-rw', order)) {
      const cycle = this.search.findIn(component, rulesOf('separate-rw', order), RW, rulesOf('no-rw', order));
      if (cycle !== undefined) return cycle;
    }
    return this.search.isExhausted ? 'unknown' : undefined;
  }
}

const LARGER: Readonly<Record<KnownOrder, KnownOrder | undefined>> = {
  none: 'session',
  session: 'real-time',
  'real-time': undefined,
};

export class CyclicParts {
  readonly #parts = new Map<KnownOrder, SearchedPart>();
  /** Whether a cycle may be hidden outside the components that are known. */
  readonly #isWhole: boolean;

  /** `part` has all transactions on cycles, or all transactions if `isWhole`. */
  constructor(part: CyclicPart, isWhole = false) {
    this.#parts.set('real-time', new SearchedPart(part));
    this.#isWhole = isWhole;
  }

  of(order: KnownOrder): SearchedPart {
    return getOrInsert(this.#parts, order, () => {
      const larger = this.of(LARGER[order] ?? 'real-time');
      return this.#isWhole ? larger : narrowed(larger, order);
    });
  }
}

function narrowed(larger: SearchedPart, order: KnownOrder): SearchedPart {
  const { original, transactions } = larger.part;
  const inner = cyclicPart(larger.part, larger.componentsOf('all', order), transactions);
  return new SearchedPart({ ...inner, original: inner.original.map((node) => original[node]) });
}
