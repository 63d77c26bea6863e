/**
 * Decides for each level whether the history satisfies it.
 *
 * One search for strongly connected components comes first. If nothing lies on a cycle, every level holds. Otherwise
 * the other searches are confined to these components, which are small in most histories. Only registers whose versions
 * have no known order need the whole graph, because such an order can create further cycles.
 *
 * The strongest level goes first, because each verdict settles other levels too. Slow levels take turns, because a
 * stronger level leaves fewer orders to try, and may be far quicker.
 */
import type { Validity } from '../../harness/history/checker.ts';
import { firstSliceMs, Turns, type Method } from '../common/turns.ts';
import { concludeFromCausalPast } from './visibility/causal-past.ts';
import { gather, Ints, inverse, release } from './columns.ts';
import { sortNodes } from './graph/sorting.ts';
import type { VersionPair } from './graph/assumptions.ts';
import { hasOrderWithoutCycle } from './graph/view-orders.ts';
import { cycleIn, unfoldedView, updateView, type View } from './graph/views.ts';
import { cyclicComponents } from './graph/components.ts';
import { cyclicPart, wholePart, type Cycle, type CyclicPart } from './graph/cycles.ts';
import { CyclicParts, SearchedPart } from './graph/cyclic-parts.ts';
import type { Footprints } from './graph/footprints.ts';
import { CONCLUDED, edgeOf, RW, withEdges, type Graph } from './graph/graph.ts';
import { levels, strongerThan, weakerThan, type KnownOrder, type Level, type Scale } from './levels.ts';
import { rulesOf, type PathPattern } from './graph/rules.ts';
import { allowsNoSingleMiss } from './version-orders/single-misses.ts';
import type { Transactions } from './versions/transactions.ts';
import {
  hasUnknownOrder,
  hasUnknownOrderIn,
  poseProblem,
  type PosedProblem,
  type SearchedPattern,
} from './unknown-orders.ts';
import { SIZE_MAX, startOrderSearch } from './version-orders/index.ts';
import type { Refutation } from './version-orders/problem.ts';
import {
  concludeFromReads,
  concludeFromSessions,
  Conclusions,
  type Conclusion,
} from './visibility/conclusions.ts';

/** Why a level does not hold. */
export type Evidence =
  | { readonly cycle: Cycle }
  /** A cycle with edges that were inferred from what transactions saw (visibility/). */
  | { readonly cycle: Cycle; readonly conclusions: readonly Conclusion[] }
  /** `members` and `keys` map the refutation's numbers back to transactions and keys. */
  | { readonly refutation: Refutation; readonly members: Int32Array; readonly keys: readonly number[] };

export interface JudgedHistory {
  readonly transactions: Transactions;
  readonly footprints: Footprints;
  readonly graph: Graph;
  readonly assumed: readonly VersionPair[];
  /** Whether the graph has no anti-dependencies, so that it serves only the weak levels. */
  readonly lacksAntiDependencies: boolean;
  readonly areLists: boolean;
  readonly scale: Scale;
}

/** Work on a level that may take long. Returns `unknown` when its slice has run out, and can then be called again. */
type ResumableCheck = (sliceMs: () => number) => Validity;

/** A paused search may hold a gigabyte. So only this many levels keep their work between turns; others start again. */
const PAUSED_MAX = 2;
const RELATED_SLICE_GROWTH = 2;

export class Judge {
  /** A level that is unknown has no entry. */
  readonly verdicts = new Map<Level, boolean>();
  /** The evidence against each level that was checked itself. A level that fails because a weaker one does has none. */
  readonly evidence = new Map<Level, Evidence>();
  /** The transactions on known cycles. `#parts` also has those whose cycles may be hidden. */
  readonly known: CyclicParts;
  readonly #parts: CyclicParts;
  readonly #history: JudgedHistory;
  /** Whether the order of some versions has to be searched for. */
  readonly #hasUnknownOrder: boolean;
  /** The time limit of the current call of `decide`. */
  #remainingMs = (): number => 0;

  /** `excluded` has the levels that are already ruled out by wrong reads. */
  constructor(history: JudgedHistory, excluded: readonly Level[]) {
    const { graph, transactions } = history;
    const part = cyclicPart(graph, cyclicComponents(graph, rulesOf('all', 'real-time')), transactions.length);
    for (const level of excluded.flatMap(strongerThan)) this.verdicts.set(level, false);
    this.#history = history;
    this.known = new CyclicParts(part);
    const { versions } = history.footprints;
    // The versions of registers may contradict each other without any known cycle.
    const needsWholeGraph = history.lacksAntiDependencies || (!history.areLists && hasUnknownOrder(versions));
    this.#parts = needsWholeGraph ? new CyclicParts(wholePart(graph, transactions.length), true) : this.known;
    this.#hasUnknownOrder = needsWholeGraph || (history.areLists && hasUnknownOrderIn(part, versions));
  }

  /**
   * Works until the `wanted` levels have a verdict, and returns whether they do. The levels in `related` take turns
   * with them, because a verdict on a stronger or weaker level may settle a wanted one.
   */
  decide(wanted: readonly Level[], remainingMs: () => number, related: readonly Level[] = []): boolean {
    this.#remainingMs = remainingMs;
    const isUndecided = (level: Level): boolean => !this.verdicts.has(level);
    const sliceMs = firstSliceMs(this.#history.transactions.steps.key.length);
    const strongestFirst = levels.toReversed().filter(isUndecided);
    const turns = new Turns();
    const paused = new Map<Level, ResumableCheck>();
    const wantedLevels = strongestFirst.filter((level) => wanted.includes(level));
    const relatedLevels = strongestFirst.filter(
      (level) => related.includes(level) && !wanted.includes(level),
    );
    for (const level of wantedLevels) turns.add(sliceMs, this.#createTurn(level, paused));
    // The slices of related levels grow more slowly, so that a long search for a wanted level gets most of the time.
    for (const level of relatedLevels)
      turns.add(sliceMs, this.#createTurn(level, paused), RELATED_SLICE_GROWTH);
    turns.run(remainingMs, () => !wanted.some(isUndecided));
    return !wanted.some(isUndecided);
  }

  /** One turn of work on a level. It returns true if the level needs no further turn. */
  #createTurn(level: Level, paused: Map<Level, ResumableCheck>): Method {
    return (sliceMs) => {
      const pausedCheck = paused.get(level);
      paused.delete(level);
      if (this.verdicts.has(level)) return true;
      const check = pausedCheck ?? this.#checkLevel(level);
      const isResumable = typeof check === 'function';
      const valid = isResumable ? check(sliceMs) : check;
      if (valid === 'unknown') {
        // A check that says `unknown` with time left has given up for good.
        const isInterrupted = isResumable && sliceMs() <= 0;
        if (!isInterrupted) return true;
        if (paused.size < PAUSED_MAX) paused.set(level, check);
        return false;
      }
      this.#recordVerdict(level, valid);
      return true;
    };
  }

  /** Records the verdict, and those that follow from it. A level that wrong reads have ruled out stays false. */
  #recordVerdict(level: Level, valid: boolean): void {
    for (const settled of valid ? weakerThan(level) : strongerThan(level))
      if (this.verdicts.get(settled) !== false) this.verdicts.set(settled, valid);
  }

  /**
   * The verdict if it is quick to find, and otherwise the work that finds it. The check follows the definition of
   * `definedAs`, and stores its evidence under `level`.
   */
  #checkLevel(level: Level, definedAs = level): Validity | ResumableCheck {
    const { forbids, order } = this.#history.scale.definitionOf(definedAs);
    if (this.#parts.of(order).part.nodes === 0) return true;
    switch (forbids) {
      case 'writes':
      case 'no-rw':
        return this.#hasNoCycle(level, forbids, order);
      case 'prefix':
      case 'separate-rw':
      case 'all':
        if (!this.#hasNoCycle(level, forbids, order)) return false;
        // If the known edges have no cycle, the list elements that no read showed can always be ordered without one.
        if (!this.#hasUnknownOrder || (this.#history.areLists && forbids === 'all')) return true;
        return this.#searchVersionOrders(level, forbids, order);
      case 'one-rw':
        return this.#hasNoSingleAntiDependency(level, order);
      case 'one-later-rw':
        return (
          this.#missesNoSeenWrite(level, 'seen-then-missed', order) &&
          this.#viewHasNoCycle(level, unfoldedView, order)
        );
      case 'one-reader':
        return this.#hasNoCycle(level, 'no-rw', order) && this.#viewHasNoCycle(level, updateView, order);
      // Lost updates were found earlier (lost-updates.ts), and exclude these levels.
      case 'lost-update':
        return this.#checkLevel(level, 'read-committed');
      case 'partly-seen-or-lost-update':
        return this.#missesNoSeenWrite(level, 'partly-seen', order);
      case 'seen-then-missed':
      case 'partly-seen':
        return this.#missesNoSeenWrite(level, forbids, order);
      case 'causal':
        return this.#hasNoCycle(level, 'no-rw', order) && this.#missesNoCausalWrite(level, order);
    }
  }

  /** Whether the known dependencies close no cycle of this form. */
  #hasNoCycle(level: Level, pattern: PathPattern, order: KnownOrder): boolean {
    const searched = this.known.of(order);
    const component = searched.componentsOf(pattern, order).at(0);
    if (component === undefined) return true;
    const cycle = searched.anyCycleIn(component, rulesOf(pattern, order));
    if (cycle !== undefined) this.evidence.set(level, { cycle });
    return false;
  }

  /** Whether the versions of unknown order can be ordered so that no forbidden cycle arises. */
  #searchVersionOrders(level: Level, forbids: SearchedPattern, order: KnownOrder): Validity | ResumableCheck {
    if (this.#isTooLarge(order)) return 'unknown';
    const { problem, members, keys } = this.#poseProblem(forbids, order);
    const search = startOrderSearch(problem, this.#remainingMs);
    return (sliceMs) => {
      const found = search(sliceMs);
      if (found.valid === false) this.evidence.set(level, { refutation: found.refutation, members, keys });
      return found.valid;
    };
  }

  /** Posing a problem that the search would refuse takes gigabytes. */
  #isTooLarge(order: KnownOrder): boolean {
    const { areLists, footprints } = this.#history;
    const { writer, reader } = footprints.versions;
    return this.#parts.of(order).part.nodes + (areLists ? 0 : writer.length + reader.length) > SIZE_MAX;
  }

  #poseProblem(forbids: SearchedPattern, order: KnownOrder): PosedProblem {
    const { transactions, areLists, footprints } = this.#history;
    const { versions } = footprints;
    const { part } = this.#parts.of(order);
    return poseProblem({ transactions, versions, part, areLists, forbids, order });
  }

  /** Whether no cycle has exactly one anti-dependency. */
  #hasNoSingleAntiDependency(level: Level, order: KnownOrder): Validity | ResumableCheck {
    if (!this.#hasNoCycle(level, 'no-rw', order)) return false;
    const known = this.#recordCycle(level, this.known.of(order).findSingleAntiDependencyCycle(order));
    if (known !== true || !this.#hasUnknownOrder) return known;
    if (this.#isTooLarge(order)) return 'unknown';
    const { problem } = this.#poseProblem('all', order);
    return (sliceMs) => allowsNoSingleMiss(problem, sliceMs);
  }

  /** Whether the view has no forbidden cycle in some order of the versions. */
  #viewHasNoCycle(level: Level, view: View, order: KnownOrder): Validity {
    const known = this.#recordCycle(level, cycleIn(view, this.#history, order));
    if (known !== true || !this.#hasUnknownOrder) return known;
    return hasOrderWithoutCycle(view, this.#history, order);
  }

  /** Turns the result of a cycle search into a verdict. */
  #recordCycle(level: Level, cycle: Cycle | 'unknown' | undefined): Validity {
    if (cycle === undefined) return true;
    if (cycle === 'unknown') return 'unknown';
    this.evidence.set(level, { cycle });
    return false;
  }

  /** Whether each transaction reads the writes of all transactions that it sees, or later writes. */
  #missesNoSeenWrite(level: Level, pattern: 'seen-then-missed' | 'partly-seen', order: KnownOrder): boolean {
    if (!this.#hasNoCycle(level, 'no-rw', order)) return false;
    const { transactions, footprints } = this.#history;
    const { part } = this.#parts.of(order);
    const conclusions = new Conclusions(footprints);
    const members = effectiveTransactions(part, transactions);
    concludeFromReads(conclusions, members, pattern);
    if (pattern === 'partly-seen' && order === 'session')
      concludeFromSessions(conclusions, transactions, members);
    return this.#checkConclusions(level, conclusions, order);
  }

  /** Like `#missesNoSeenWrite`, for all that a transaction sees through others. */
  #missesNoCausalWrite(level: Level, order: KnownOrder): Validity | ResumableCheck {
    const conclusions = new Conclusions(this.#history.footprints);
    const { part } = this.#parts.of(order);
    const conclude = concludeFromCausalPast(conclusions, part, order, this.#remainingMs);
    if (conclude === undefined) return 'unknown';
    return (sliceMs) => (conclude(sliceMs) ? this.#checkConclusions(level, conclusions, order) : 'unknown');
  }

  #checkConclusions(level: Level, conclusions: Conclusions, order: KnownOrder): boolean {
    const { missed } = conclusions;
    if (missed !== undefined) {
      this.#recordMissedWrite(level, missed, order);
      return false;
    }
    return conclusions.read.length === 0 || this.#conclusionsAreAcyclic(level, conclusions, order);
  }

  /** Records that the reader missed a version written by a transaction that it saw. */
  #recordMissedWrite(level: Level, { reader, earlier }: Conclusion, order: KnownOrder): void {
    const { part, search } = this.#parts.of(order);
    const { original } = part;
    const edge = edgeOf(original.indexOf(earlier), RW);
    const cycle = search.through(original.indexOf(reader), edge, rulesOf('visibility', order));
    if (cycle !== undefined) this.evidence.set(level, { cycle });
  }

  /** Whether the conclusions contradict neither each other nor the dependencies. */
  #conclusionsAreAcyclic(level: Level, conclusions: Conclusions, order: KnownOrder): boolean {
    const whole = this.#parts.of(order).part;
    const rules = rulesOf('no-rw', order);
    const earlier = conclusions.earlier.values;
    const later = gather(conclusions.footprints.reads.source, conclusions.read.values);
    // Only registers yield conclusions, and for them the part is the whole graph. If all conclusions lead forward in
    // one topological order, there is no cycle, and no new graph is needed.
    const rank = inverse(sortNodes(whole, rules));
    if (earlier.every((transaction, at) => rank[transaction] < rank[later[at]])) return true;
    release(rank);
    const graph = withEdges(whole, earlier, later, CONCLUDED);
    const cyclic = cyclicComponents(graph, rules);
    if (cyclic.length === 0) return true;
    const part = cyclicPart(graph, cyclic.slice(0, 1), whole.transactions);
    const component = part.original.map((_, node) => node);
    const cycle = new SearchedPart(part).search.findIn(component, rules, CONCLUDED);
    if (cycle !== undefined) this.evidence.set(level, { cycle, conclusions: conclusions.findFor(cycle) });
    return false;
  }
}

/** The transactions of the part that took effect, in ascending order. */
function effectiveTransactions({ original }: CyclicPart, transactions: Transactions): Int32Array {
  const members = new Ints(original.length);
  original.forEach((node) => {
    if (node < transactions.length && transactions.tookEffect(node)) members.push(node);
  });
  return members.values.sort();
}
