/**
 * Runs everything that belongs to one starting state. After a leak, the search goes on without that request.
 *
 * 1. The survey runs each request alone, and leaves out those that cannot be tested (survey.ts).
 * 2. Each request races with its own jobs (single.ts).
 * 3. Each pair races (pair.ts).
 * 4. Each request must have succeeded by now, or the verdict is unknown (success-check.ts).
 * 5. Each single meets faults (single.ts).
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { ALONE, hasSucceeded } from '../observation/observation.ts';
import { HoldPlanner } from '../planning/holds.ts';
import type { Selection } from '../planning/selection.ts';
import type { Pair, StartingState } from '../planning/starting-state.ts';
import type { SearchContext } from './context.ts';
import { type SelectionContext, catchLeak, dropLeaking, mayTry } from './leaks.ts';
import { tryPair } from './pair.ts';
import { SingleSearch } from './single.ts';
import { SuccessCheck } from './success-check.ts';
import { type Survey, surveyRequests } from './survey.ts';
import type { Suspicion } from './suspicions.ts';
import type { Tally } from './tally.ts';

export interface StateTask extends Selection {
  /** Gets the counts and notes. The default is the tally of the whole search. */
  readonly tally?: Tally;
  /** One run of each request alone, if the caller has already made these runs. */
  readonly firstRuns?: readonly Trial[];
  /** Whether to try only the likeliest interleavings. `Tally.shortenedPairs` then gets the pairs that have more. */
  readonly isQuick?: boolean;
  /** Called after each pair and each test of a single request, when no request is running. */
  readonly afterStep?: () => Promise<void>;
}

/** The session must have entered the task's starting state. */
export async function searchState(
  search: SearchContext,
  session: AppSession,
  task: StateTask,
): Promise<void> {
  // An id that was newly generated in the previous starting state can belong to an existing row in this state.
  search.profile.noise.forgetConstantWords();
  const context = { session, findings: search.findings, tally: task.tally ?? search.tally, selection: task };
  const remainingTask = dropLeaking(task, context);
  const names = [...new Set([...remainingTask.pairs.flat(), ...remainingTask.singles])];
  if (names.length === 0) return;
  const surveying = surveyRequests(names, session, search.showProgress, task.firstRuns);
  const survey = await catchLeak(surveying, context);
  // If a request has left a transaction open, begin again. `dropLeaking` then leaves out that request's route.
  if (survey === undefined) await searchState(search, session, task);
  else await new StateSearch(search, context, remainingTask, survey).run();
}

class StateSearch {
  readonly #search: SearchContext;
  readonly #task: StateTask;
  readonly #state: StartingState;
  readonly #context: SelectionContext;
  readonly #survey: Survey;
  readonly #planner: HoldPlanner;
  /** Whether this search is one of several shards, each of which gets a part of the pairs. */
  readonly #isShard: boolean;
  readonly #successCheck: SuccessCheck;

  constructor(search: SearchContext, context: SelectionContext, task: StateTask, survey: Survey) {
    this.#search = search;
    this.#task = task;
    this.#state = task.state;
    this.#context = context;
    this.#survey = survey;
    this.#planner = new HoldPlanner(search.profile, [...survey.alone.values()]);
    this.#isShard = search.options.settings.part !== undefined;
    this.#successCheck = new SuccessCheck({
      ...context,
      state: task.state,
      survey,
      hasAllPairs: task.pairs.length === task.state.pairs.length,
      isShard: this.#isShard,
    });
  }

  async run(): Promise<void> {
    this.#recordSurvey();
    const requiredNames = [...this.#survey.alone.keys()].filter((name) => this.#mustSucceed(name));
    for (const single of this.#createSingleSearches(requiredNames))
      await this.#runStep([single.name], () => single.raceOwnJobs());

    const pairs = this.#sortLikeliestFirst(this.#task.pairs);
    for (const pair of pairs) await this.#runStep(pair, () => this.#racePair(pair));

    const fixedByRestart = await this.#checkSuccesses(requiredNames);
    await this.#lookForWriterInOtherShards();
    const pairsToRepeat = pairs.filter((pair) => pair.some((name) => fixedByRestart.includes(name)));
    for (const pair of pairsToRepeat) await this.#guardAgainstLeaks(pair, () => this.#racePair(pair));

    // A fault may crash the application, and inside the user's tests that would end the tests too.
    if (!this.#context.session.isInTests) await this.#injectFaults();
    this.#context.tally.finishSingles(this.#task.singles.length);
  }

  #recordSurvey(): void {
    for (const [name, obstacle] of this.#survey.obstacles)
      if (this.#mustSucceed(name)) this.#context.tally.markUnknown([name], obstacle);
    for (const run of this.#survey.alone.values()) this.#successCheck.recordAloneRun(run);
  }

  /** Nearly all races begin with a read of what the other request writes, and most are of a request with itself. */
  #sortLikeliestFirst(pairs: readonly Pair[]): Pair[] {
    const sharingData = pairs.filter((pair) => {
      const aloneRuns = this.#listAloneRuns(pair);
      return aloneRuns.length === pair.length && this.#planner.sharesData(aloneRuns);
    });
    return [
      ...sharingData.filter(([first, second]) => first === second),
      ...sharingData.filter(([first, second]) => first !== second),
      ...pairs.filter((pair) => !sharingData.includes(pair)),
    ];
  }

  async #racePair(pair: Pair): Promise<void> {
    const isUntestable = (name: string): boolean => !this.#survey.alone.has(name);
    if (pair.some(isUntestable)) {
      // A pair that is neither dropped nor finished stays unknown, which is right if the request must succeed.
      const hasUntestablePartner = pair.some((name) => isUntestable(name) && !this.#mustSucceed(name));
      if (hasUntestablePartner) this.#context.tally.dropPair(pair);
      return;
    }
    const serialRuns = await tryPair({
      ...this.#context,
      planner: this.#planner,
      isQuick: this.#task.isQuick === true,
      pair,
      alone: this.#listAloneRuns(pair),
      optionalPositions: [0, 1].filter((position) => !this.#mustSucceed(pair[position])),
    });
    for (const run of serialRuns ?? []) this.#successCheck.recordSerialRun(run);
  }

  /** Checks that each request has succeeded at least once. Returns the requests that succeed only after a restart. */
  async #checkSuccesses(names: readonly string[]): Promise<string[]> {
    const fixedByRestart: string[] = [];
    for (const name of names) {
      const result = await this.#guardAgainstLeaks([name], () => this.#successCheck.checkRequest(name));
      if (result === 'fixed by restart') fixedByRestart.push(name);
    }
    return fixedByRestart;
  }

  /** A search passes only if some request writes. A shard whose own requests only read looks at the other requests. */
  async #lookForWriterInOtherShards(): Promise<void> {
    if (!this.#isShard) return;
    const { session, tally } = this.#context;
    for (const name of Object.keys(this.#state.requests)) {
      if (tally.writingRequests.size > 0) return;
      await this.#guardAgainstLeaks([name], async () =>
        this.#successCheck.recordAloneRun(await session.run([name], ALONE)),
      );
    }
  }

  async #injectFaults(): Promise<void> {
    const singles = this.#createSingleSearches(this.#task.singles);
    // Nothing is confirmed before all connections were broken, because one request may explain the data of another.
    for (const single of singles) {
      await this.#guardAgainstLeaks([single.name], () => single.breakConnections());
      this.#search.showTally();
    }
    await this.#learnReadsOfOtherRequests();
    for (const single of singles) await this.#runStep([single.name], () => single.loseReplies());
    // Kills come last, because a restart is slow, and ends the login sessions that an instance keeps in memory.
    for (const single of singles) await this.#injectKills(single);
  }

  /**
   * A lost row may be only a warning because nothing reads it. A shard or a replay must come to the same verdict as
   * the whole search, so before it settles for a warning, it runs the requests that it has left out.
   */
  async #learnReadsOfOtherRequests(): Promise<void> {
    const { session, findings } = this.#context;
    const isFaultWarning = ({ isFromFault, anomaly }: Suspicion): boolean =>
      isFromFault === true && anomaly.severity === 'warning';
    const isRecording = this.#state.recorded !== undefined;
    if (isRecording || !findings.suspicions.refreshPending().some(isFaultWarning)) return;
    for (const name of Object.keys(this.#state.requests))
      if (!session.profile.data.watchedRequests.has(name))
        await this.#guardAgainstLeaks([name], () => session.run([name], ALONE));
  }

  async #injectKills(single: SingleSearch): Promise<void> {
    const { session, tally } = this.#context;
    // The other starting states of a recording still need its login sessions. An application with several instances
    // cannot keep those in the memory of one instance.
    const mayKill = this.#state.recorded === undefined || session.system.entries.length > 1;
    const kills = single.listKills();
    if (mayKill) {
      for (const breakpoint of kills) await this.#runStep([single.name], () => single.kill(breakpoint));
    } else if (kills.length > 0) {
      tally.addNote(
        'Untested: kills, because they could end the sessions of a recording. Use two instances.',
      );
    }
  }

  /** Returns undefined if one of the requests has left a transaction open, earlier or during the work. */
  async #guardAgainstLeaks<T>(requests: readonly string[], work: () => Promise<T>): Promise<T | undefined> {
    return mayTry(requests, this.#context) ? await catchLeak(work(), this.#context) : undefined;
  }

  /** Like `#guardAgainstLeaks`, but afterwards also shows the progress and calls the task's `afterStep`. */
  async #runStep(requests: readonly string[], work: () => Promise<void>): Promise<void> {
    await this.#guardAgainstLeaks(requests, work);
    this.#search.showTally();
    await this.#task.afterStep?.();
  }

  /** In a recording, only one request was sent from this state. Its partners come from other states, and may fail. */
  #mustSucceed(name: string): boolean {
    const { recorded } = this.#state;
    return recorded === undefined || recorded === name;
  }

  /** Leaves out the requests that the survey has found untestable. */
  #listAloneRuns(names: readonly string[]): Trial[] {
    return names.flatMap((name) => this.#survey.alone.get(name) ?? []);
  }

  /** Leaves out the requests that do not succeed alone. */
  #createSingleSearches(names: readonly string[]): SingleSearch[] {
    const successfulRuns = this.#listAloneRuns(names).filter(hasSucceeded);
    return successfulRuns.map((alone) => new SingleSearch(alone, this.#context));
  }
}
