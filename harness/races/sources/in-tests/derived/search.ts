/**
 * Races the derived pairs of each test, after the pairs that the test has sent itself. There are far more than a
 * search has time for, so they get a share of the tests' own time, and only their likeliest schedules. They can add
 * findings, but a pair that was left out does not keep the search from passing; the report lists it.
 */
import { plural } from '../../../../base/words.ts';
import type { AppSession } from '../../../execution/app-session.ts';
import { isSelected } from '../../../planning/selection.ts';
import { namePair } from '../../../planning/starting-state.ts';
import type { SearchContext } from '../../../search/context.ts';
import { catchLeak, mayTry } from '../../../search/leaks.ts';
import { type StateTask, searchState } from '../../../search/state-search.ts';
import { Tally } from '../../../search/tally.ts';
import type { EndedTest, Race } from '../run.ts';
import { Attempt, toNames } from './attempt.ts';
import { Memory } from './memory.ts';
import { type DerivedPair, listDerivedPairs } from './pairs.ts';
import { noteUnpaired } from './unpaired.ts';

/** In how many tests a pair is tried, until its requests succeed together. */
const TRIES = 3;
/**
 * The first attempts of each promise do not depend on the clock, so that a small suite always has the same result. An
 * attempt counts with the statements of its writer, and is never free if a request is slow.
 */
const FREE = { statements: 60, requestMs: 1000 };
/** A larger budget raises the shares of the time in proportion. */
const USUAL_BUDGET_MS = 600_000;
const REQUESTS_PER_PAIR = 30;

export class DerivedSearch {
  readonly memory = new Memory();
  readonly #search: SearchContext;
  /** By `identifyPair`. A pair that has been raced has Infinity. */
  readonly #tries = new Map<string, number>();
  /** By promise. */
  readonly #statements = new Map<number, number>();
  readonly #skipped = new Set<string>();
  readonly #onPlanned: (names: readonly string[]) => void;
  #spentMs = 0;

  constructor(search: SearchContext, onPlanned: (names: readonly string[]) => void) {
    this.#search = search;
    this.#onPlanned = onPlanned;
  }

  /** Take the next race only when the race before it is done. */
  *plan(ended: EndedTest, session: AppSession): Generator<Race[]> {
    const { tally, options } = this.#search;
    const planned = new Set(tally.planned.map(namePair));
    for (const pair of this.#list(ended, session)) {
      const key = identifyPair(pair);
      // The tests' own requests of one route may differ in nothing that matters.
      const isRaced = pair.name === pair.model && planned.has(namePair(toNames(pair)));
      const isOpen = !isRaced && (this.#tries.get(key) ?? 0) < TRIES;
      // A replay does not know in which test its pair has failed, so it tries each test.
      if (options.settings.only !== undefined || (isOpen && this.#hasTime(pair, ended)))
        yield [{ state: pair.writer.recorded, work: () => this.#race(pair, ended, session) }];
      else if (isOpen) this.#skipped.add(key);
    }
  }

  /** The same for a fresh run, which repeats what the first run has found. */
  *planConfirmation(
    ended: EndedTest,
    session: AppSession,
    isPending: (id: string) => boolean,
  ): Generator<Race[]> {
    const confirm = async (pair: DerivedPair): Promise<void> => {
      if (session.isSpoilt) return;
      const { findings } = this.#search;
      const attempt = await findings.confirmDuring(session, () => this.#attempt(pair, ended, session));
      if (attempt?.task !== undefined) await findings.confirm(session, attempt.task.state);
    };
    for (const pair of this.#list(ended, session))
      if (isPending(identifySource(pair, ended)))
        yield [{ state: pair.writer.recorded, work: () => confirm(pair) }];
  }

  /** Says how far the search has got. */
  report(): void {
    const { tally, options } = this.#search;
    if (options.settings.only !== undefined) return;
    noteUnpaired(this.memory, this.#search);
    const left = [...this.#skipped].filter((key) => !this.#tries.has(key)).length;
    if (left > 0)
      tally.note(
        `To save time, ${plural(left, 'derived pair')} got no try. A larger --budget gives them more time.`,
      );
  }

  #list({ samples }: EndedTest, session: AppSession): DerivedPair[] {
    const { options, profile } = this.#search;
    return listDerivedPairs(samples, this.memory, session.log).filter((pair) => {
      this.#onPlanned(toNames(pair));
      const isIgnored = [pair.writer.recorded.name, pair.model].some((name) =>
        profile.ignored.hasTable(name),
      );
      return !isIgnored && isSelected(toNames(pair), options.settings);
    });
  }

  #hasTime({ promise, writer, model }: DerivedPair, { pace }: EndedTest): boolean {
    const { deadlineMs, options, profile } = this.#search;
    const { budgetMs } = options.settings;
    // The second half of the budget belongs to the pairs without which the search cannot pass.
    if (deadlineMs - performance.now() < budgetMs / 2 || pace.isTestOverdue) return false;
    const second = this.memory.routes.get(model)?.at(0) ?? writer;
    const requestMs = Math.max(writer.tookMs, second.tookMs) + profile.findLag([writer.recorded.name, model]);
    const isFree = (this.#statements.get(promise) ?? 0) + writer.size <= FREE.statements;
    if (isFree && requestMs < FREE.requestMs) return true;
    const costMs = REQUESTS_PER_PAIR * requestMs;
    return this.#spentMs + costMs < pace.testsMs * promise * Math.max(1, budgetMs / USUAL_BUDGET_MS);
  }

  async #attempt(
    pair: DerivedPair,
    ended: EndedTest,
    session: AppSession,
  ): Promise<{ task: StateTask | undefined; hasBegun: boolean }> {
    const { profile, options } = this.#search;
    const { lags } = profile.data;
    const lagMs = lags.get(pair.model);
    if (lagMs !== undefined) lags.set(pair.name, lagMs);
    profile.noise.forgetWords();
    const source = { id: identifySource(pair, ended), test: ended.test };
    const attempt = new Attempt(pair, source, session, this.memory);
    const task = await attempt.run(options.settings.only !== undefined);
    return { task, hasBegun: attempt.hasBegun };
  }

  async #race(pair: DerivedPair, ended: EndedTest, session: AppSession): Promise<void> {
    const search = this.#search;
    const key = identifyPair(pair);
    const begunMs = performance.now();
    const selection = { state: { recorded: pair.writer.recorded.name }, pairs: [toNames(pair)], singles: [] };
    const context = { session, findings: search.findings, tally: new Tally(), selection };
    if (!mayTry(toNames(pair), context)) return;
    const { task, hasBegun = false } = (await catchLeak(this.#attempt(pair, ended, session), context)) ?? {};
    if (hasBegun) {
      const cost = pair.toLimit === 'repeat' ? TRIES : 1;
      this.#tries.set(key, (this.#tries.get(key) ?? 0) + cost);
      this.#statements.set(pair.promise, (this.#statements.get(pair.promise) ?? 0) + pair.writer.size);
    }
    if (task !== undefined) {
      const tally = new Tally();
      tally.plan(task.pairs, []);
      await searchState(search, session, {
        ...task,
        tally,
        isQuick: search.options.settings.only === undefined,
      });
      if (search.tally.addFinished(tally)) this.#tries.set(key, Infinity);
      search.findings.postpone();
      search.announce();
    }
    this.#spentMs += performance.now() - begunMs;
  }
}

const identifyPair = (pair: DerivedPair): string => JSON.stringify([toNames(pair), pair.kind]);

/** The same in each run of the test's file. */
function identifySource(pair: DerivedPair, { test, samples }: EndedTest): string {
  const { writer, host } = pair;
  const isEarlier = writer.recorded !== host.recorded;
  return JSON.stringify([test, samples.indexOf(host), toNames(pair), pair.toLimit, isEarlier]);
}
