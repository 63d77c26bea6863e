/**
 * Which pairs of a recording have been raced. Tests send the same requests again and again, so a pair is raced once for
 * each kind of change that it makes, and again only where more suggests a race. A pair that could not be raced in one
 * test gets another chance in the next test. So the reasons wait here, and only those that are left reach the report.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { formatCount } from '../../../base/words.ts';
import type { UnknownReason } from '../../../history/external/races.ts';
import type { SearchContext } from '../../search/context.ts';
import { type Selection, assertKnown, selectTrials } from '../../planning/selection.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { nameRoute } from '../../observation/observation.ts';
import { type Pair, type StartingState, namePair } from '../../planning/starting-state.ts';
import { catchLeak, dropLeaking } from '../../search/leaks.ts';
import { type StateTask, searchState } from '../../search/state-search.ts';
import { Tally, concerns } from '../../search/tally.ts';
import type { Segment } from './recorder.ts';
import { PAIRS_MAX, type RecordedState, findOccurrence, nameVariants } from './states.ts';

const TRIES = 3;
const POSTPONED = [
  {
    requests: [],
    sentence: 'Some slow pairs were postponed, and a failure or the end of the search came before them',
  },
];

type SegmentName = Pick<Segment, 'file' | 'end'>;

export interface RecordedSelection extends Selection {
  readonly state: RecordedState;
  readonly segment: SegmentName;
  readonly isQuick?: boolean;
}

interface Entry {
  readonly pair: Pair;
  /** The highest score with which it has been raced. */
  score: number;
  /** The attempts that did not race it. */
  misses: number;
  /** Present while it is still to be raced: why, and where it was tried. */
  open?: { readonly unknownReasons: readonly UnknownReason[]; readonly segment: SegmentName } | undefined;
}

export class Coverage {
  readonly #search: SearchContext;
  readonly #entries = new Map<string, Entry>();
  readonly #known = new Set<string>();
  readonly #faulted = new Set<string>();
  readonly #raced = new Set<string>();
  /** By `namePair`: the pairs that have had schedules in any state. */
  readonly #begun = new Set<string>();
  /** The requests that have no state, with the reasons. */
  readonly #unraced = new Map<string, string>();
  /** By the name of a request whose faults are left to try: the lost segment that has it. */
  readonly #unfaulted = new Map<string, SegmentName>();

  constructor(search: SearchContext) {
    this.#search = search;
  }

  /** Gives the open pairs one more try, and returns the segments that have them. */
  reopen(withPostponed = true): SegmentName[] {
    const { leakingRoutes } = this.#search.findings;
    const entries = [...this.#entries.values()].filter(
      ({ pair }) => !pair.some((name) => leakingRoutes.has(nameRoute(name))),
    );
    for (const entry of entries) if (entry.open !== undefined) entry.misses = TRIES - 1;
    const wanted = entries.filter(({ open }) => withPostponed || open?.unknownReasons !== POSTPONED);
    return [...wanted.flatMap(({ open }) => open?.segment ?? []), ...this.#unfaulted.values()];
  }

  /** What is left to try in the segment. Pass each selection to `race`. */
  plan(segment: Segment): RecordedSelection[] {
    const selections = this.#select(segment, this.#faulted);
    for (const { pairs, singles } of selections) {
      this.#search.tally.plan(pairs, singles);
      for (const name of singles) this.#unfaulted.delete(name);
    }
    return selections;
  }

  /**
   * Leaves a part of the selection open for a later run, and returns the rest.
   *
   * @param keepsFresh whether the pairs that were never raced stay, with their likeliest schedules
   */
  postpone(selection: RecordedSelection, keepsFresh: boolean): RecordedSelection {
    const { state, pairs, segment } = selection;
    const kept = keepsFresh ? pairs.filter((pair) => !this.#begun.has(namePair(pair))) : [];
    for (const pair of pairs.filter((planned) => !kept.includes(planned))) {
      this.#search.tally.drop(pair);
      this.#findEntry(state, pair, segment.end).open ??= { unknownReasons: POSTPONED, segment };
    }
    return { ...selection, pairs: kept, isQuick: true };
  }

  readonly noteLost = (lost: Segment, reason: string): void => {
    for (const { state, pairs, singles, segment } of this.#select(lost, new Set(this.#faulted))) {
      const { name } = state.writer;
      const unknownReasons = [{ requests: [name], sentence: describeUnraced(name, reason) }];
      for (const pair of pairs)
        this.#findEntry(state, pair, segment.end).open ??= { unknownReasons, segment };
      for (const single of singles) this.#unfaulted.set(single, segment);
    }
  };

  /** For names that no recorded request has. */
  readonly noteKnown = (names: readonly string[]): void => {
    for (const name of names) this.#known.add(name);
  };

  readonly noteUnraced = (name: string, reason: string): void => {
    this.#known.add(name);
    this.#unraced.set(name, reason);
  };

  /** @param narrow tries the state first, and returns what can be raced. The tally gets the rest. */
  async race(
    session: AppSession,
    selection: RecordedSelection,
    narrow?: (tally: Tally, rest: RecordedSelection) => Promise<StateTask>,
  ): Promise<void> {
    const { state } = selection;
    const { tally } = this.#search;
    for (const { invariant } of await session.enter(state))
      tally.markUnknown(
        [],
        `The invariant "${invariant}" is violated by the recording itself, before any race`,
      );
    const stateTally = new Tally();
    stateTally.plan(selection.pairs, selection.singles);
    const context = { session, findings: this.#search.findings, tally: stateTally, selection };
    const rest = dropLeaking(selection, context);
    const task = narrow === undefined ? rest : await catchLeak(narrow(stateTally, rest), context);
    if (task !== undefined) await searchState(this.#search, session, { ...task, tally: stateTally });
    this.#conclude(selection, stateTally);
  }

  /** Moves what is still open into the tally. */
  report(): void {
    const { tally, options } = this.#search;
    for (const { pair, open } of this.#entries.values()) {
      if (open === undefined) continue;
      tally.plan([pair], []);
      for (const { requests, sentence } of open.unknownReasons) tally.markUnknown(requests, sentence);
    }
    for (const [name, reason] of this.#unraced) {
      const isWanted = options.settings.only?.flat().includes(name) !== false && !this.#isIgnored(name);
      if (isWanted && !this.#raced.has(name)) tally.markUnknown([name], describeUnraced(name, reason));
    }
  }

  assertOnlyIsKnown(): void {
    assertKnown([...this.#known], this.#search.options.settings);
  }

  #select({ states, isFull, file, end }: Segment, faulted: Set<string>): RecordedSelection[] {
    const { tally, options } = this.#search;
    const limit = formatCount(PAIRS_MAX);
    if (isFull) tally.markUnknown([], `The recording has more than ${limit} pairs; record fewer tests`);
    return states.flatMap((state) => {
      for (const name of Object.keys(state.requests)) this.#known.add(name);
      const selection = selectTrials(state, options.settings);
      const pairs = selection.pairs.filter((pair) => {
        const { score, misses } = this.#findEntry(state, pair, end);
        if (misses >= TRIES || pair.some((name) => this.#isIgnored(name))) return false;
        return findOccurrence(state, pair).score > score;
      });
      const { variant } = state.writer;
      const singles = selection.singles.filter((name) => !faulted.has(`${name}\n${variant}`));
      for (const name of singles) faulted.add(`${name}\n${variant}`);
      return pairs.length + singles.length === 0 ? [] : { state, pairs, singles, segment: { file, end } };
    });
  }

  #conclude({ state, pairs, singles, segment }: RecordedSelection, stateTally: Tally): void {
    const { tally } = this.#search;
    const { pairs: results, doubts: unknownReasons } = stateTally.toReport();
    tally.addFacts(stateTally);
    if (singles.length > 0) tally.finishSingles();
    if (pairs.length === 0)
      for (const { requests, sentence } of unknownReasons) tally.markUnknown(requests, sentence);
    for (const pair of pairs) {
      const entry = this.#findEntry(state, pair, segment.end);
      const { other, score } = findOccurrence(state, pair);
      const result = results.find(({ requests }) => requests === pair);
      if (result === undefined) {
        // The neighbour does not work from this state, so there was nothing to race.
        tally.drop(pair);
        entry.misses += other.outcome === 'refused' ? TRIES : 1;
        if (entry.open?.segment.end === segment.end) entry.open = undefined;
      } else if (result.state === 'unknown') {
        tally.drop(pair);
        entry.misses++;
        entry.open = { unknownReasons: unknownReasons.filter((reason) => concerns(reason, pair)), segment };
      } else {
        tally.finish(pair, result.schedules, result.isQueued);
        this.#raced.add(state.writer.name);
        this.#begun.add(namePair(pair));
        if (stateTally.shortened.has(namePair(pair))) entry.open = { unknownReasons: POSTPONED, segment };
        else Object.assign(entry, { score, open: undefined });
      }
    }
  }

  /** Only inside tests. A target for `--record` may mean the call of a mock that has the same route. */
  #isIgnored(name: string): boolean {
    const { options, profile } = this.#search;
    return options.settings.tests !== undefined && profile.ignored.hasTable(name);
  }

  #findEntry(state: RecordedState, pair: Pair, end: string): Entry {
    const occurrence = findOccurrence(state, pair);
    const { writer, other } = occurrence;
    // Each test of a refusal may show another check, such as that of the address and that of the phone.
    const key = JSON.stringify([
      pair,
      nameVariants(occurrence),
      writer.name,
      writer.effect,
      other.outcome === 'refused' && end,
    ]);
    return getOrInsert(this.#entries, key, (): Entry => ({ pair, score: -1, misses: 0 }));
  }
}

export const describeUnraced = (name: string, reason: string): string => `${name} was not raced: ${reason}`;

/** Does the work for each state, and then brings the data back to where the tests have left it. */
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
