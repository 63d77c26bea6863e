/**
 * Tracks which pairs of recorded requests have been raced, and races the pairs that are left.
 *
 * Tests send the same requests again and again, so a pair is raced once for each kind of change that it makes. A pair
 * that could not be raced stays open for a later test or a rerun. Only those still open at the end make the verdict
 * unknown.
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
  /** The progress with each pair, for each kind of change. `#findProgress` builds the keys. */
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
    const selections = this.#select(segment);
    for (const { state, pairs, singles } of selections) {
      this.#search.tally.plan(pairs, singles);
      for (const name of singles) {
        this.#plannedSingles.add(identifySingle(name, state));
        this.#lostSingles.delete(name);
      }
    }
    return selections;
  }

  /**
   * Saves time by leaving pairs open for a later run. Returns the rest of the selection, for a quick search.
   *
   * @param keepsNewPairs whether the pairs that were never raced stay in the selection. If not, no pair stays.
   */
  postpone(selection: RecordedSelection, keepsNewPairs: boolean): RecordedSelection {
    const { state, pairs, segment } = selection;
    const kept = keepsNewPairs ? pairs.filter((pair) => !this.#racedPairs.has(toRequestsKey(pair))) : [];
    for (const pair of pairs.filter((planned) => !kept.includes(planned))) {
      this.#search.tally.dropPair(pair);
      this.#findProgress(state, pair, segment).markPostponed(segment);
    }
    return { ...selection, pairs: kept, isQuick: true };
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
    for (const { invariant } of await session.enter(selection.state))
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

  /**
   * Allows each open pair one more attempt, unless one of its requests has left a transaction open or changes files.
   * Returns the segments that a rerun must race for these pairs and for the untested singles. A segment may be listed
   * several times.
   *
   * @param withPostponed whether to list the segments of pairs that were only postponed
   */
  reopen(withPostponed = true): SegmentId[] {
    const { leakingRoutes } = this.#search.findings;
    const segments: SegmentId[] = [];
    for (const progress of this.#progressByKey.values()) {
      const { pair, open } = progress;
      if (open === undefined || pair.some((name) => leakingRoutes.has(toRouteName(name)))) continue;
      if (pair.some(this.#search.fileWriters.has)) continue;
      progress.allowOneMoreAttempt();
      if (withPostponed || !open.isPostponed) segments.push(open.segment);
    }
    return [...segments, ...this.#lostSingles.values()];
  }

  /** Records a segment whose data cannot be restored, as after a change of the schema. Its pairs become open. */
  readonly addLostSegment = (lostSegment: Segment, reason: string): void => {
    for (const { state, pairs, singles, segment } of this.#select(lostSegment)) {
      const { name } = state.writer;
      const unknownReasons = [{ requests: [name], sentence: describeUnraced(name, reason) }];
      for (const pair of pairs) this.#findProgress(state, pair, segment).markLost(segment, unknownReasons);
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
    const { tally, options, fileWriters, profile } = this.#search;
    for (const { pair, open } of this.#progressByKey.values()) {
      if (open === undefined || pair.some(fileWriters.has)) continue;
      tally.plan([pair], []);
      for (const { requests, sentence } of open.unknownReasons) tally.markUnknown(requests, sentence);
    }
    const { only } = options.settings;
    for (const [name, reason] of this.#unracedReasonsByName) {
      const isSelected = only === undefined || only.flat().includes(name);
      if (!isSelected || profile.ignored.isIgnored(name)) continue;
      if (!this.#racedWriters.has(name)) tally.markUnknown([name], describeUnraced(name, reason));
    }
    // Such a route is untested even if some of its requests were raced.
    for (const [route, reason] of fileWriters.reasons) {
      const isSelected = only?.flat().some((name) => fileWriters.toRoute(name) === route) ?? true;
      if (isSelected && !profile.ignored.isIgnored(route))
        tally.markUnknown([route], describeUnraced(route, reason));
    }
  }

  /** Throws a UsageError if `--only` names a request that was never seen. */
  assertOnlyIsKnown(): void {
    assertKnownRequests(
      [...this.#knownNames, ...this.#search.fileWriters.reasons.keys()],
      this.#search.options.settings,
    );
  }

  #select({ states, isFull, file, end }: Segment): RecordedSelection[] {
    const { tally, options, fileWriters } = this.#search;
    if (isFull)
      tally.markUnknown(
        [],
        `The recording has more than ${formatCount(PAIRS_MAX)} pairs; record fewer tests`,
      );
    const segment = { file, end };
    const takenSingles = new Set(this.#plannedSingles);
    return states.flatMap((state) => {
      this.addKnownNames(Object.keys(state.requests));
      const selection = selectTrials(state, options.settings);
      const pairs = selection.pairs.filter((pair) => this.#isWorthRacing(state, pair, segment));
      const singles = selection.singles.filter(
        (name) => !takenSingles.has(identifySingle(name, state)) && !fileWriters.has(name),
      );
      for (const name of singles) takenSingles.add(identifySingle(name, state));
      return pairs.length + singles.length === 0 ? [] : { state, pairs, singles, segment };
    });
  }

  #isWorthRacing(state: RecordedState, pair: Pair, segment: SegmentId): boolean {
    const { score } = findOccurrence(state, pair);
    const isWanted = this.#findProgress(state, pair, segment).isWorthRacing(score);
    return isWanted && !pair.some((name) => this.#isIgnored(name) || this.#search.fileWriters.has(name));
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
      const progress = this.#findProgress(state, pair, segment);
      const { partner, score } = findOccurrence(state, pair);
      const result = results.find(({ requests }) => requests === pair);
      if (result === undefined) {
        // The writer's partner does not work from this state, so there was nothing to race. If it was refused in the
        // recording too, this progress belongs to this segment alone, and another attempt would end alike.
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

  /** Occurrences of a pair share their progress if the same request begins them, with the same kind of change. */
  #findProgress(state: RecordedState, pair: Pair, segment: SegmentId): PairProgress {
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
