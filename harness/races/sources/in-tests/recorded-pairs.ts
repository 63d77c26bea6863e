/**
 * Races the pairs of requests that a test has sent itself. ../record/coverage.ts picks and races them. This file adds
 * what a search with its own instances learns beforehand: the lags of requests, and whether there are workers.
 */
import type { AppSession } from '../../execution/app-session.ts';
import { isShortBlockingCommand } from '../../execution/idle-watch.ts';
import { LATE_WORK_WAIT_MS } from '../../profile/lags.ts';
import type { SearchContext } from '../../search/context.ts';
import type { PairCoverage, RecordedSelection } from '../record/coverage.ts';
import type { RecordedRequest } from '../record/requests.ts';
import { type RecordedState, nameAnother } from '../record/states.ts';
import { sendFirstCopies } from './first-copies.ts';
import type { Pace } from './pace.ts';
import type { EndedTest, Race } from './run-plan.ts';

/** Added to the delay of a request's timer, which fires a little late, and whose statement takes a moment to arrive. */
const TIMER_MARGIN_MS = 25;
/** Before the first race, this is long enough to notice a worker that polls so often that it would disturb any race. */
const FIRST_IDLE_WATCH_MS = 250;

export class RecordedPairSearch {
  readonly #search: SearchContext;
  readonly #coverage: PairCoverage;
  /** The longest time for which `#checkForWorkers` has watched the idle application. */
  #longestIdleWatchMs = 0;

  constructor(search: SearchContext, coverage: PairCoverage) {
    this.#search = search;
    this.#coverage = coverage;
  }

  /** The request's timers tell its lag, so no race has to find it out. */
  learnLag({ name, lateMs = 0 }: RecordedRequest): void {
    if (lateMs <= 0) return;
    const { lagsMs } = this.#search.profile.data;
    // `nameAnother` gives the name of a different request to the same route, which has the same timers.
    for (const request of [name, nameAnother(name)])
      lagsMs.set(request, Math.max(lateMs + TIMER_MARGIN_MS, lagsMs.get(request) ?? 0));
  }

  /** Plans the round for one test. With `mayPostpone`, slow races leave a part of their work to a later run. */
  planRound(
    { segment, pace }: EndedTest,
    session: AppSession,
    { mayPostpone }: { readonly mayPostpone: boolean },
  ): Race[] {
    const race = (selection: RecordedSelection): Promise<void> =>
      mayPostpone && pace.areRacesSlow
        ? this.#raceQuickly(selection, session, pace)
        : this.#race(selection, session);
    return this.#coverage
      .planSegment(segment)
      .map((selection) => ({ state: selection.state, run: () => race(selection) }));
  }

  /**
   * Plans the round that reproduces, in a new run of the test, the wrong results of earlier races.
   *
   * @param isPending whether the starting state with this id has a result that still needs to be reproduced
   */
  planConfirmation(
    { segment }: EndedTest,
    session: AppSession,
    isPending: (sourceId?: string) => boolean,
  ): Race[] {
    const { findings, profile } = this.#search;
    const confirm = async (state: RecordedState): Promise<void> => {
      profile.noise.forgetConstantWords();
      await session.enter(state);
      await findings.confirm(session, state);
    };
    return segment.states
      .filter(({ source }) => isPending(source?.id))
      .map((state) => ({ state, run: () => confirm(state) }));
  }

  /** Tries only the likeliest interleavings of the pairs that were never raced, or none if the test is overdue. */
  async #raceQuickly(selection: RecordedSelection, session: AppSession, pace: Pace): Promise<void> {
    const remaining = this.#coverage.postpone(selection, pace.isTestOverdue ? 'all' : 'raced before');
    if (remaining.pairs.length > 0) await this.#race(remaining, session);
  }

  async #race(selection: RecordedSelection, session: AppSession): Promise<void> {
    const search = this.#search;
    const { lagsMs } = search.profile.data;
    await this.#checkForWorkers(session, FIRST_IDLE_WATCH_MS);
    const lagCountBefore = lagsMs.size;
    await this.#coverage.race(session, selection, (tally, pairs) => sendFirstCopies(pairs, session, tally));
    // Statements that came after a response may really be those of a worker that polls too rarely for the first watch.
    const hasFoundNewLag = lagsMs.size > lagCountBefore;
    if (hasFoundNewLag) await this.#checkForWorkers(session, LATE_WORK_WAIT_MS);
    search.findings.freezePending();
    search.announceFirstFailure();
  }

  /**
   * Watches the idle application for `watchMs`, unless an earlier watch was as long. Only if that shows signs of a
   * worker does `watchIdle` follow, which is slow, and learns to tell the worker's statements from those of requests.
   */
  async #checkForWorkers(session: AppSession, watchMs: number): Promise<void> {
    if (watchMs <= this.#longestIdleWatchMs) return;
    this.#longestIdleWatchMs = watchMs;
    const isSilent = await session.background.staysSilent(watchMs);
    // A worker that waits in a command such as `BRPOP jobs 5` is silent until that command times out.
    const hasUnknownWaitingWorker =
      !session.profile.data.hasBackground && session.traffic.allStatements.some(isShortBlockingCommand);
    if (!isSilent || hasUnknownWaitingWorker) await session.background.watchIdle();
  }
}
