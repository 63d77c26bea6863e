/**
 * Tracks which pairs of recorded requests have been raced, and races the pairs that are left. Both `--record` and races
 * inside the user's tests use it. A recording comes in *segments* (recorder.ts). Each segment has *starting states*:
 * the data just before a request that has written, with the pairs to race from that data (states.ts).
 *
 * Tests send the same requests again and again. So a pair is raced once for each kind of change that it makes, and
 * again only where its *score*, the estimated chance of a race, is higher. A pair that could not be raced stays *open*,
 * and gets another chance in a later test or in a rerun. Only the pairs that are open at the end make the verdict
 * unknown.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { formatCount } from '../../../base/words.ts';
import type { UnknownReason } from '../../../history/external/races.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { toRouteName } from '../../observation/observation.ts';
import { type Selection, assertKnownRequests, selectTrials } from '../../planning/selection.ts';
import { type Pair, type StartingState, toRequestsKey } from '../../planning/starting-state.ts';
import type { SearchContext } from '../../search/context.ts';
import { catchLeak, dropLeaking } from '../../search/leaks.ts';
import { concernsPair } from '../../search/pair-result.ts';
import { type StateTask, searchState } from '../../search/state-search.ts';
import { Tally } from '../../search/tally.ts';
import type { Segment, SegmentId } from './recorder.ts';
import { PAIRS_MAX, type RecordedState, findOccurrence, nameVariants } from './states.ts';

/** After so many failed attempts, a pair is given up. Otherwise it would cost time in every test that sends it. */
const FAILED_ATTEMPTS_MAX = 3;
/** The reasons of a pair that is open only because there was no time for it. Compared by identity. */
const POSTPONED: readonly UnknownReason[] = [
  {
    requests: [],
    sentence: 'Some slow pairs were postponed, and a failure or the end of the search came before them',
  },
];

/** The pairs, and the *singles* (requests to test under faults), that are to be tried from one starting state. */
export interface RecordedSelection extends Selection {
  readonly state: RecordedState;
  readonly segment: SegmentId;
  /** Whether to try only the likeliest interleavings of each pair. */
  readonly isQuick?: boolean;
}

/** The progress with one pair, for one kind of change. */
interface PairProgress {
  readonly pair: Pair;
  /** The highest score with which the pair has been raced completely, or -Infinity if it has not been. */
  racedScore: number;
  failedAttempts: number;
  /** Present while the pair is open: why it was not raced, and the segment in which a rerun can find it. */
  open?: { readonly unknownReasons: readonly UnknownReason[]; readonly segment: SegmentId } | undefined;
}

export class PairCoverage {
  readonly #search: SearchContext;
  /** `#findProgress` builds the keys. */
  readonly #progressByKey = new Map<string, PairProgress>();
  /** The names of all requests that were seen, for checking the names in `--only`. */
  readonly #knownNames = new Set<string>();
  /** The singles that have been planned, by `identifySingle`. One starting state is enough for each single. */
  readonly #plannedSingles = new Set<string>();
  /** The names of the requests from whose starting states some pair has been raced. */
  readonly #racedWriters = new Set<string>();
  /** The pairs, by `toRequestsKey`, that have been raced from any state, if only with their likeliest interleavings. */
  readonly #racedPairs = new Set<string>();
  /** Maps the name of a request that has yielded no starting state to the reason for that. */
  readonly #unracedReasons = new Map<string, string>();
  /** Maps the name of a single that is still untested to the lost segment that has it. */
  readonly #lostSingles = new Map<string, SegmentId>();

  constructor(search: SearchContext) {
    this.#search = search;
  }

  /** Returns what is left to try in the segment, and plans it in the search's tally. Pass each selection to `race`. */
  planSegment(segment: Segment): RecordedSelection[] {
    const selections = this.#select(segment, this.#plannedSingles);
    for (const { pairs, singles } of selections) {
      this.#search.tally.plan(pairs, singles);
      for (const name of singles) this.#lostSingles.delete(name);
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
      this.#findProgress(state, pair, segment).open ??= { unknownReasons: POSTPONED, segment };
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
    const remaining = dropLeaking(selection, context);
    const task =
      precheck === undefined ? remaining : await catchLeak(precheck(stateTally, remaining), context);
    if (task !== undefined) await searchState(this.#search, session, { ...task, tally: stateTally });
    this.#recordResults(selection, stateTally);
  }

  /**
   * Allows each open pair one more attempt, unless one of its requests has left a transaction open. Returns the
   * segments that a rerun must race for these pairs and for the untested singles. A segment may be listed several
   * times.
   *
   * @param withPostponed whether to list the segments of pairs that were only postponed
   */
  reopen(withPostponed = true): SegmentId[] {
    const { leakingRoutes } = this.#search.findings;
    const segments: SegmentId[] = [];
    for (const progress of this.#progressByKey.values()) {
      const { pair, open } = progress;
      if (open === undefined || pair.some((name) => leakingRoutes.has(toRouteName(name)))) continue;
      progress.failedAttempts = FAILED_ATTEMPTS_MAX - 1;
      if (withPostponed || open.unknownReasons !== POSTPONED) segments.push(open.segment);
    }
    return [...segments, ...this.#lostSingles.values()];
  }

  /**
   * Records a *lost* segment, whose data cannot be restored, as after a change of the schema. Its pairs become open.
   */
  readonly noteLostSegment = (lostSegment: Segment, reason: string): void => {
    // The copy keeps these singles available for a later segment.
    const selections = this.#select(lostSegment, new Set(this.#plannedSingles));
    for (const { state, pairs, singles, segment } of selections) {
      const { name } = state.writer;
      const unknownReasons = [{ requests: [name], sentence: describeUnraced(name, reason) }];
      for (const pair of pairs) this.#findProgress(state, pair, segment).open ??= { unknownReasons, segment };
      for (const single of singles) this.#lostSingles.set(single, segment);
    }
  };

  /** Lets `--only` use these names, although they belong to no recorded starting state. */
  readonly noteKnownNames = (names: readonly string[]): void => {
    for (const name of names) this.#knownNames.add(name);
  };

  /** Records a request that cannot be raced. The verdict is unknown, unless another request of that name is raced. */
  readonly noteUnraced = (name: string, reason: string): void => {
    this.#knownNames.add(name);
    this.#unracedReasons.set(name, reason);
  };

  /** Marks everything that is still open as unknown in the search's tally. Call this once, at the end. */
  reportOpenPairs(): void {
    const { tally, options } = this.#search;
    for (const { pair, open } of this.#progressByKey.values()) {
      if (open === undefined) continue;
      tally.plan([pair], []);
      for (const { requests, sentence } of open.unknownReasons) tally.markUnknown(requests, sentence);
    }
    const { only } = options.settings;
    for (const [name, reason] of this.#unracedReasons) {
      const isSelected = only === undefined || only.flat().includes(name);
      if (!isSelected || this.#isIgnored(name)) continue;
      if (!this.#racedWriters.has(name)) tally.markUnknown([name], describeUnraced(name, reason));
    }
  }

  /** Throws a UsageError if `--only` names a request that was never seen. */
  assertOnlyIsKnown(): void {
    assertKnownRequests([...this.#knownNames], this.#search.options.settings);
  }

  /** @param plannedSingles the singles to leave out. The selected singles are added to this set. */
  #select({ states, isFull, file, end }: Segment, plannedSingles: Set<string>): RecordedSelection[] {
    const { tally, options } = this.#search;
    if (isFull)
      tally.markUnknown(
        [],
        `The recording has more than ${formatCount(PAIRS_MAX)} pairs; record fewer tests`,
      );
    const segment = { file, end };
    return states.flatMap((state) => {
      this.noteKnownNames(Object.keys(state.requests));
      const selection = selectTrials(state, options.settings);
      const pairs = selection.pairs.filter((pair) => this.#isWorthRacing(state, pair, segment));
      const singles = selection.singles.filter((name) => !plannedSingles.has(identifySingle(name, state)));
      for (const name of singles) plannedSingles.add(identifySingle(name, state));
      return pairs.length + singles.length === 0 ? [] : { state, pairs, singles, segment };
    });
  }

  #isWorthRacing(state: RecordedState, pair: Pair, segment: SegmentId): boolean {
    const { racedScore, failedAttempts } = this.#findProgress(state, pair, segment);
    if (failedAttempts >= FAILED_ATTEMPTS_MAX || pair.some((name) => this.#isIgnored(name))) return false;
    return findOccurrence(state, pair).score > racedScore;
  }

  /** Moves the verdicts of one starting state into the search's tally, and leaves the pairs without a verdict open. */
  #recordResults({ state, pairs, singles, segment }: RecordedSelection, stateTally: Tally): void {
    const { tally } = this.#search;
    const { pairs: results, doubts: unknownReasons } = stateTally.toReport();
    tally.mergeFacts(stateTally);
    // A recorded state has at most one single: the request that was sent from that state.
    if (singles.length > 0) tally.finishSingles();
    if (pairs.length === 0)
      for (const { requests, sentence } of unknownReasons) tally.markUnknown(requests, sentence);
    for (const pair of pairs) {
      const progress = this.#findProgress(state, pair, segment);
      const occurrence = findOccurrence(state, pair);
      const result = results.find(({ requests }) => requests === pair);
      if (result === undefined) {
        // The partner does not work from this state, so there was nothing to race. If it was refused in the recording
        // too, the progress belongs to this segment alone, and another attempt would end alike.
        tally.dropPair(pair);
        progress.failedAttempts += occurrence.partner.outcome === 'refused' ? FAILED_ATTEMPTS_MAX : 1;
        if (progress.open?.segment.end === segment.end) progress.open = undefined;
      } else if (result.state === 'unknown') {
        tally.dropPair(pair);
        progress.failedAttempts++;
        progress.open = {
          unknownReasons: unknownReasons.filter((reason) => concernsPair(reason, pair)),
          segment,
        };
      } else {
        tally.finishPair(pair, result.schedules, result.isQueued);
        this.#racedWriters.add(state.writer.name);
        this.#racedPairs.add(toRequestsKey(pair));
        const isComplete = !stateTally.shortenedPairs.has(toRequestsKey(pair));
        if (isComplete) progress.racedScore = occurrence.score;
        progress.open = isComplete ? undefined : { unknownReasons: POSTPONED, segment };
      }
    }
  }

  /**
   * Whether the target's `ignore` excludes this route from races. That works only inside the user's tests. With
   * `--record`, an entry such as `POST /charges` may mean the calls to a mock that has the same route.
   */
  #isIgnored(name: string): boolean {
    const { options, profile } = this.#search;
    return options.settings.tests !== undefined && profile.ignored.hasTable(name);
  }

  /**
   * Occurrences of a pair share their progress if the same request begins them, and has made the same kind of change.
   */
  #findProgress(state: RecordedState, pair: Pair, segment: SegmentId): PairProgress {
    const occurrence = findOccurrence(state, pair);
    const { writer } = occurrence;
    // Each test of a refusal may exercise another check, such as a unique address or a unique phone number. So a pair
    // with a refused request is raced in every segment.
    const refusalSegment = occurrence.partner.outcome === 'refused' ? segment.end : null;
    const key = JSON.stringify([pair, nameVariants(occurrence), writer.name, writer.effect, refusalSegment]);
    const create = (): PairProgress => ({ pair, racedScore: -Infinity, failedAttempts: 0 });
    return getOrInsert(this.#progressByKey, key, create);
  }
}

/**
 * Requests with the same name may be different routes after all, so each variant of a name (namer.ts) has its own key.
 */
function identifySingle(name: string, { writer }: RecordedState): string {
  return `${name}\n${writer.variant}`;
}

export function describeUnraced(name: string, reason: string): string {
  return `${name} was not raced: ${reason}`;
}

/**
 * Does work that takes the data back to earlier starting states, and then restores the present data, so that the user's
 * tests can go on.
 *
 * @param latestFirst the items in the order of their states, from the latest to the earliest, as undos reach them
 */
export async function withRedo<Item extends { readonly state: Pick<StartingState, 'start'> }>(
  { log }: AppSession,
  latestFirst: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const earliest = latestFirst.at(-1);
  if (earliest === undefined) return;
  const redo = await log.prepareRedo(earliest.state.start);
  for (const item of latestFirst) await work(item);
  await redo();
}
