/**
 * Tracks which pairs of recorded requests have been raced, and races the pairs that are left.
 *
 * Tests send the same requests again and again, so a pair is raced once for each kind of change that it makes. A pair
 * that could not be raced stays open, and makes the verdict unknown only if it is still open at the end.
 */
import { formatCount } from '../../../base/words.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { toRouteName } from '../../observation/observation.ts';
import { type Selection, assertKnownRequests, selectTrials } from '../../planning/selection.ts';
import { type Pair, toRequestsKey } from '../../planning/starting-state.ts';
import type { SearchContext } from '../../search/context.ts';
import { catchLeak, dropLeaking } from '../../search/leaks.ts';
import { concernsPair } from '../../search/pair-result.ts';
import { type StateTask, searchState } from '../../search/state-search.ts';
import { Tally } from '../../search/tally.ts';
import { PairProgress } from './pair-progress.ts';
import type { Segment, SegmentId } from './recorder.ts';
import { PAIRS_MAX, type RecordedState, findOccurrence, toVariantsKey } from './states.ts';

/** The pairs and singles to try from one starting state. */
export interface RecordedSelection extends Selection {
  readonly state: RecordedState;
  readonly segment: SegmentId;
  /** Whether to try only the likeliest interleavings of each pair. */
  readonly isQuick?: boolean;
}

export class PairCoverage {
  readonly #search: SearchContext;
  /** `#getOrCreateProgress` builds the keys. */
  readonly #progressByKey = new Map<string, PairProgress>();
  /** The names of all requests that were seen, for checking the names in `--only`. */
  readonly #knownNames = new Set<string>();
  /** The singles that have been planned, by `identifySingle`. One starting state is enough for each single. */
  readonly #plannedSingles = new Set<string>();
  /** The names of the requests from whose starting states some pair has been raced. */
  readonly #racedWriters = new Set<string>();
  /** The pairs, by `toRequestsKey`, that have been raced from any state, if only with their likeliest interleavings. */
  readonly #racedPairs = new Set<string>();
  readonly #unracedReasonsByName = new Map<string, string>();
  /** Maps the name of a single that is still untested to the lost segment that has it. */
  readonly #lostSingles = new Map<string, SegmentId>();

  constructor(search: SearchContext) {
    this.#search = search;
  }

  /** Returns what is left to try in the segment, and plans it in the search's tally. Pass each selection to `race`. */
  planSegment(segment: Segment): RecordedSelection[] {
    const selections = this.#selectRemaining(segment);
    for (const { state, pairs, singles } of selections) {
      this.#search.tally.plan(pairs, singles);
      for (const name of singles) {
        this.#plannedSingles.add(identifySingle(name, state));
        this.#lostSingles.delete(name);
      }
    }
    return selections;
  }

  /** Leaves all pairs open for a later run, or those that were raced before. Returns the rest, for a quick search. */
  postpone(selection: RecordedSelection, which: 'all' | 'raced before'): RecordedSelection {
    const { state, pairs, segment } = selection;
    const isPostponed = (pair: Pair): boolean => which === 'all' || this.#racedPairs.has(toRequestsKey(pair));
    for (const pair of pairs.filter(isPostponed)) {
      this.#search.tally.dropPair(pair);
      this.#getOrCreateProgress(state, pair, segment).markPostponed(segment);
    }
    return { ...selection, pairs: pairs.filter((pair) => !isPostponed(pair)), isQuick: true };
  }

  /**
   * Takes the data back to the selection's starting state, and races the selection from there.
   *
   * @param precheck tries the requests first, and returns the part of the selection that can be raced. It must record
   *   the reasons for the other part in the tally that it gets.
   */
  async race(
    session: AppSession,
    selection: RecordedSelection,
    precheck?: (tally: Tally, selection: RecordedSelection) => Promise<StateTask>,
  ): Promise<void> {
    const { tally, findings } = this.#search;
    const violations = await session.enter(selection.state);
    for (const { invariant } of violations)
      tally.markUnknown(
        [],
        `The invariant "${invariant}" is violated by the recording itself, before any race`,
      );
    // A separate tally keeps unknown verdicts out of the report while the pairs may still get another chance.
    const stateTally = new Tally();
    stateTally.plan(selection.pairs, selection.singles);
    const context = { session, findings, tally: stateTally, selection };
    // A request that has leaked a transaction would block later requests, so it is not sent again.
    const remaining = dropLeaking(selection, context);
    const task =
      precheck === undefined ? remaining : await catchLeak(precheck(stateTally, remaining), context);
    if (task !== undefined) await searchState(this.#search, session, { ...task, tally: stateTally });
    this.#recordResults(selection, stateTally);
  }

  /** Allows the open pairs one more attempt. Returns the segments with those pairs or untested singles, for a rerun. */
  prepareRerun({ includesPostponed }: { includesPostponed: boolean }): SegmentId[] {
    const { findings, fileWriters } = this.#search;
    const mustNotBeSent = (name: string): boolean =>
      findings.leakingRoutes.has(toRouteName(name)) || fileWriters.isExcluded(name);
    const segments: SegmentId[] = [];
    for (const progress of this.#progressByKey.values()) {
      const { pair, open } = progress;
      if (open === undefined || pair.some(mustNotBeSent)) continue;
      progress.allowOneMoreAttempt();
      if (includesPostponed || !open.isPostponed) segments.push(open.segment);
    }
    return [...segments, ...this.#lostSingles.values()];
  }

  /** Records a segment whose data cannot be restored, as after a change of the schema. Its pairs become open. */
  readonly addLostSegment = (lostSegment: Segment, reason: string): void => {
    for (const { state, pairs, singles, segment } of this.#selectRemaining(lostSegment)) {
      const { name } = state.writer;
      const unknownReasons = [{ requests: [name], sentence: describeUnraced(name, reason) }];
      for (const pair of pairs)
        this.#getOrCreateProgress(state, pair, segment).markLost(segment, unknownReasons);
      for (const single of singles) this.#lostSingles.set(single, segment);
    }
  };

  /** Lets `--only` use these names, although they belong to no recorded starting state. */
  readonly addKnownNames = (names: readonly string[]): void => {
    for (const name of names) this.#knownNames.add(name);
  };

  /** Records a request that cannot be raced. The verdict is unknown, unless another request of that name is raced. */
  readonly addUnraced = (name: string, reason: string): void => {
    this.#knownNames.add(name);
    this.#unracedReasonsByName.set(name, reason);
  };

  /** Marks everything that is still open as unknown in the search's tally. Call this once, at the end. */
  reportOpenPairs(): void {
    const { tally, fileWriters } = this.#search;
    for (const { pair, open } of this.#progressByKey.values()) {
      if (open === undefined || pair.some(fileWriters.isExcluded)) continue;
      // A pair that is planned and never finished appears as unknown in the report.
      tally.plan([pair], []);
      for (const { requests, sentence } of open.unknownReasons) tally.markUnknown(requests, sentence);
    }
    this.#reportUnracedRequests();
  }

  #reportUnracedRequests(): void {
    const { tally, options, fileWriters, profile } = this.#search;
    const selectedNames = options.settings.only?.flat();
    const report = (name: string, reason: string, selected: readonly string[] | undefined): void => {
      const isSelected = selected === undefined || selected.includes(name);
      if (isSelected && !profile.ignored.isIgnored(name))
        tally.markUnknown([name], describeUnraced(name, reason));
    };
    for (const [name, reason] of this.#unracedReasonsByName)
      if (!this.#racedWriters.has(name)) report(name, reason, selectedNames);
    // A route that changes files is untested even if some of its requests were raced.
    const selectedRoutes = selectedNames?.map((name) => fileWriters.toRoute(name));
    for (const [route, reason] of fileWriters.exclusionReasons) report(route, reason, selectedRoutes);
  }

  /** Throws a UsageError if `--only` names a request that was never seen. */
  assertOnlyIsKnown(): void {
    assertKnownRequests(
      [...this.#knownNames, ...this.#search.fileWriters.exclusionReasons.keys()],
      this.#search.options.settings,
    );
  }

  /** Returns the segment's pairs and singles that still need a race. It also learns the names of the requests. */
  #selectRemaining({ states, isFull, file, end }: Segment): RecordedSelection[] {
    const { tally, options, fileWriters } = this.#search;
    if (isFull)
      tally.markUnknown(
        [],
        `The recording has more than ${formatCount(PAIRS_MAX)} pairs; record fewer tests`,
      );
    const segment = { file, end };
    // A lost segment is selected but never planned, so `#plannedSingles` itself must not change here.
    const takenSingles = new Set(this.#plannedSingles);
    const selections: RecordedSelection[] = [];
    for (const state of states) {
      this.addKnownNames(Object.keys(state.requests));
      const selection = selectTrials(state, options.settings);
      const pairs = selection.pairs.filter((pair) => this.#isWorthRacing(state, pair, segment));
      const singles = selection.singles.filter(
        (name) => !takenSingles.has(identifySingle(name, state)) && !fileWriters.isExcluded(name),
      );
      for (const name of singles) takenSingles.add(identifySingle(name, state));
      if (pairs.length > 0 || singles.length > 0) selections.push({ state, pairs, singles, segment });
    }
    return selections;
  }

  #isWorthRacing(state: RecordedState, pair: Pair, segment: SegmentId): boolean {
    const { score } = findOccurrence(state, pair);
    const isExcluded = (name: string): boolean =>
      this.#isIgnored(name) || this.#search.fileWriters.isExcluded(name);
    return this.#getOrCreateProgress(state, pair, segment).isWorthRacing(score) && !pair.some(isExcluded);
  }

  /** Moves the verdicts of one starting state into the search's tally, and leaves the pairs without a verdict open. */
  #recordResults({ state, pairs, singles, segment }: RecordedSelection, stateTally: Tally): void {
    const { tally } = this.#search;
    const { pairs: results, doubts: unknownReasons } = stateTally.toReport();
    tally.mergeFacts(stateTally);
    // A recorded state has at most one single: the request that was sent from that state.
    if (singles.length > 0) tally.finishSingles();
    // Without a pair that could stay open, there is no later chance, so the reasons are reported at once.
    if (pairs.length === 0)
      for (const { requests, sentence } of unknownReasons) tally.markUnknown(requests, sentence);
    for (const pair of pairs) {
      const progress = this.#getOrCreateProgress(state, pair, segment);
      const { partner, score } = findOccurrence(state, pair);
      const result = results.find(({ requests }) => requests === pair);
      if (result === undefined) {
        // The search has dropped the pair, because the writer's partner never succeeds from this state. If the partner
        // was refused in the recording too, another attempt would end alike.
        tally.dropPair(pair);
        progress.markUnworkable(segment, { isFinal: partner.outcome === 'refused' });
      } else if (result.state === 'unknown') {
        tally.dropPair(pair);
        const pairReasons = unknownReasons.filter((reason) => concernsPair(reason, pair));
        progress.markUnknown(segment, pairReasons);
      } else {
        tally.finishPair(pair, result.schedules);
        this.#racedWriters.add(state.writer.name);
        this.#racedPairs.add(toRequestsKey(pair));
        if (stateTally.shortenedPairs.has(toRequestsKey(pair))) progress.markPartlyRaced(segment);
        else progress.markRaced(score);
      }
    }
  }

  /**
   * Whether the target's `ignore` excludes this route from races. That works only inside the user's tests. With
   * `--record`, an entry such as `POST /charges` may mean the calls to a mock that has the same route.
   */
  #isIgnored(name: string): boolean {
    const { options, profile } = this.#search;
    return options.settings.tests !== undefined && profile.ignored.isIgnored(name);
  }

  /** Occurrences of a pair share their progress if their writers have the same name and the same effect. */
  #getOrCreateProgress(state: RecordedState, pair: Pair, segment: SegmentId): PairProgress {
    const occurrence = findOccurrence(state, pair);
    const { writer } = occurrence;
    // Each test of a refusal may exercise another check, such as a unique address or a unique phone number. So a pair
    // with a refused request is raced in every segment.
    const refusalSegment = occurrence.partner.outcome === 'refused' ? segment.end : null;
    const key = JSON.stringify([pair, toVariantsKey(occurrence), writer.name, writer.effect, refusalSegment]);
    return this.#progressByKey.getOrInsertComputed(key, () => new PairProgress(pair));
  }
}

/** Requests with the same name may be different routes after all, so each variant has its own key. */
function identifySingle(name: string, { writer }: RecordedState): string {
  return `${name}\n${writer.variant}`;
}

export function describeUnraced(name: string, reason: string): string {
  return `${name} was not raced: ${reason}`;
}
