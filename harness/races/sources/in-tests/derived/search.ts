/**
 * Races the derived pairs of each test, after the pairs that the test did send.
 *
 * Time is short (time-allowance.ts), so a race tries only the likeliest interleavings, and a pair that was left out
 * does not keep the search from passing. Pairs that `--only` or a replay selects are raced in full, in every test.
 */
import { plural } from '../../../../base/words.ts';
import type { AppSession } from '../../../execution/app-session.ts';
import { isSelected } from '../../../planning/selection.ts';
import { toRequestsKey } from '../../../planning/starting-state.ts';
import type { SearchContext } from '../../../search/context.ts';
import { catchLeak, mayTry } from '../../../search/leaks.ts';
import { type StateTask, searchState } from '../../../search/state-search.ts';
import { Tally } from '../../../search/tally.ts';
import type { EndedTest, Race } from '../run-plan.ts';
import { PairAttempt } from './attempt.ts';
import { RequestMemory } from './memory.ts';
import { type DerivedPair, listDerivedPairs, toRequestNames } from './pairs.ts';
import { TimeAllowance } from './time-allowance.ts';
import { reportUnpairedRoutes } from './unpaired.ts';

/** A pair that does not work with one test's data may work with the next test's. It gets this many attempts. */
const ATTEMPTS_MAX = 3;

interface AttemptResult {
  /** The race to run. Undefined if the pair does not work with this test's data. */
  readonly task: StateTask | undefined;
  readonly hasAppResponded: boolean;
}

export class DerivedSearch {
  readonly memory = new RequestMemory();
  readonly #search: SearchContext;
  readonly #allowance: TimeAllowance;
  // These three use `toPairKey` for their keys.
  readonly #attemptCounts = new Map<string, number>();
  readonly #racedPairs = new Set<string>();
  readonly #pairsSkippedForTime = new Set<string>();
  readonly #onPairListed: (requestNames: readonly string[]) => void;

  /** @param onPairListed gets the names of each pair's requests, so that `--only` accepts those names */
  constructor(search: SearchContext, onPairListed: (requestNames: readonly string[]) => void) {
    this.#search = search;
    this.#allowance = new TimeAllowance(search, this.memory);
    this.#onPairListed = onPairListed;
  }

  /** Yields one round for each pair. Run each round before taking the next, because the time it takes counts. */
  *planRounds(ended: EndedTest, session: AppSession): Generator<Race[]> {
    const plannedPairs = new Set(this.#search.tally.plannedRequests.map(toRequestsKey));
    for (const pair of this.#registerPairs(ended, session)) {
      // A replay does not know in which test its pair has failed, so it tries the pair in every test.
      const mustTry = this.#hasSelectedPairs;
      if (!mustTry && (this.#isDone(pair) || isCoveredBy(plannedPairs, pair))) continue;
      if (mustTry || this.#allowance.hasTimeFor(pair, ended.pace))
        yield [{ state: pair.writer.recorded, run: () => this.#tryPair(pair, ended, session) }];
      else this.#pairsSkippedForTime.add(toPairKey(pair));
    }
  }

  /**
   * Yields the rounds that reproduce, in a new run of the tests, the wrong results that `planRounds` has found.
   *
   * @param isPending whether the starting state with this id has a result that still needs to be reproduced
   */
  *planConfirmation(
    ended: EndedTest,
    session: AppSession,
    isPending: (sourceId: string) => boolean,
  ): Generator<Race[]> {
    const confirm = async (pair: DerivedPair): Promise<void> => {
      // After a leaked transaction, this run of the tests can send no more requests.
      if (session.hasLeakedInTests) return;
      const { findings } = this.#search;
      const result = await findings.confirmLeakDuring(session, () => this.#attempt(pair, ended, session));
      if (result?.task !== undefined) await findings.confirm(session, result.task.state);
    };
    for (const pair of this.#registerPairs(ended, session))
      if (isPending(toSourceId(pair, ended)))
        yield [{ state: pair.writer.recorded, run: () => confirm(pair) }];
  }

  reportUntriedPairs(): void {
    if (this.#hasSelectedPairs) return;
    reportUnpairedRoutes(this.memory, this.#search);
    const wasTried = (key: string): boolean => this.#attemptCounts.has(key) || this.#racedPairs.has(key);
    const untriedCount = [...this.#pairsSkippedForTime].filter((key) => !wasTried(key)).length;
    if (untriedCount > 0)
      this.#search.tally.addNote(
        `To save time, ${plural(untriedCount, 'derived pair')} got no try. A larger --budget gives them more time.`,
      );
  }

  get #hasSelectedPairs(): boolean {
    return this.#search.options.settings.only !== undefined;
  }

  /** Makes the names of the test's derived pairs known to the search, and returns the pairs that may be raced. */
  #registerPairs({ samples }: EndedTest, session: AppSession): DerivedPair[] {
    const { options, profile, fileWriters } = this.#search;
    const pairs = listDerivedPairs(samples, this.memory, session.log);
    for (const pair of pairs) {
      this.#onPairListed(toRequestNames(pair));
      fileWriters.addVariant(pair.secondName, pair.secondRoute);
    }
    return pairs.filter((pair) => {
      // The target's `ignore` list holds routes as well as tables.
      const routes = [pair.writer.recorded.name, pair.secondRoute];
      const isLeftOut = routes.some(
        (route) => profile.ignored.isIgnored(route) || fileWriters.isExcluded(route),
      );
      return !isLeftOut && isSelected(toRequestNames(pair), options.settings);
    });
  }

  #isDone(pair: DerivedPair): boolean {
    const key = toPairKey(pair);
    return this.#racedPairs.has(key) || (this.#attemptCounts.get(key) ?? 0) >= ATTEMPTS_MAX;
  }

  async #tryPair(pair: DerivedPair, ended: EndedTest, session: AppSession): Promise<void> {
    const begunAtMs = performance.now();
    const names = toRequestNames(pair);
    const selection = { state: { recorded: pair.writer.recorded.name }, pairs: [names], singles: [] };
    // The tally is discarded, so a derived pair that cannot be tried does not make the verdict unknown.
    const context = { session, findings: this.#search.findings, tally: new Tally(), selection };
    // A request that has leaked a transaction would block later requests, so it is not sent again.
    if (!mayTry(names, context)) return;
    const result = await catchLeak(this.#attempt(pair, ended, session), context);
    // If the test has closed its application, the pair has not had a real chance.
    if (result?.hasAppResponded === true) this.#countAttempt(pair);
    if (result?.task !== undefined) await this.#race(pair, result.task, session);
    this.#allowance.spend(performance.now() - begunAtMs);
  }

  async #attempt(pair: DerivedPair, ended: EndedTest, session: AppSession): Promise<AttemptResult> {
    const { profile } = this.#search;
    // The second request is made from a recorded route, and inherits that route's lag.
    const { lagsMs } = profile.data;
    const lagMs = lagsMs.get(pair.secondRoute);
    if (lagMs !== undefined) lagsMs.set(pair.secondName, lagMs);
    // The attempt has a new starting state, so what was learned about the previous state's ids does not apply.
    profile.noise.forgetConstantWords();
    const source = { id: toSourceId(pair, ended), test: ended.test };
    const attempt = new PairAttempt(pair, source, session, this.memory);
    const task = await attempt.run({ acceptsIndependent: this.#hasSelectedPairs });
    return { task, hasAppResponded: attempt.hasAppResponded };
  }

  #countAttempt(pair: DerivedPair): void {
    const key = toPairKey(pair);
    // Repeating a request up to its limit takes many requests, so it uses up all of the pair's attempts.
    const usedAttempts = pair.wayToLimit === 'repeat' ? ATTEMPTS_MAX : 1;
    this.#attemptCounts.set(key, (this.#attemptCounts.get(key) ?? 0) + usedAttempts);
    this.#allowance.countAttempt(pair);
  }

  async #race(pair: DerivedPair, task: StateTask, session: AppSession): Promise<void> {
    const search = this.#search;
    // The race has its own tally, so that a derived pair without a verdict does not keep the search from passing.
    const tally = new Tally();
    tally.plan(task.pairs, []);
    await searchState(search, session, { ...task, tally, isQuick: !this.#hasSelectedPairs });
    const hasVerdict = search.tally.mergeFinishedPairs(tally);
    if (hasVerdict) this.#racedPairs.add(toPairKey(pair));
    search.findings.freezePending();
    search.announceFirstFailure();
  }
}

/**
 * Whether the search has planned a race of the same two routes anyway. A planned race with "another POST /x" does not
 * count, because the test's two requests to that route may have differed in nothing that matters.
 *
 * @param plannedPairs the results of `toRequestsKey`
 */
function isCoveredBy(plannedPairs: ReadonlySet<string>, pair: DerivedPair): boolean {
  const isPlainRoute = pair.secondName === pair.secondRoute;
  return isPlainRoute && plannedPairs.has(toRequestsKey(toRequestNames(pair)));
}

/** Returns a key that is equal for the same pair in different tests. */
const toPairKey = (pair: DerivedPair): string => JSON.stringify([toRequestNames(pair), pair.variation]);

/** Returns an id for the pair's starting state in this test. It is the same in every run of the test's file. */
function toSourceId(pair: DerivedPair, { test, samples }: EndedTest): string {
  const { writer, host, wayToLimit } = pair;
  const isWriterFromEarlierTest = writer.recorded !== host.recorded;
  return JSON.stringify([
    test,
    samples.indexOf(host),
    toRequestNames(pair),
    wayToLimit,
    isWriterFromEarlierTest,
  ]);
}
