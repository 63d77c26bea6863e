/**
 * Runs everything that belongs to one *starting state*: the data from which each run of requests begins, and to which
 * it is reset afterwards. A target's `requests` give one such state, and a recording gives many (sources/).
 *
 * The steps are: each request alone (survey.ts), each request against its own background jobs (single.ts), each pair
 * (pair.ts), and each request under faults (single.ts). Along the way, this file checks that the search tests anything
 * at all. A request that never succeeds cannot race, so it makes the verdict unknown.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { otherPosition } from '../judge/evidence.ts';
import { ALONE, hasSucceeded, isOk, listStatements } from '../observation/observation.ts';
import { hasWritten, matchStatements } from '../observation/statement.ts';
import { HoldPlanner } from '../planning/holds.ts';
import type { Selection } from '../planning/selection.ts';
import type { Pair, StartingState } from '../planning/starting-state.ts';
import type { SearchContext } from './context.ts';
import { type SelectionContext, catchLeak, dropLeaking, mayTry } from './leaks.ts';
import { tryPair } from './pair.ts';
import { SingleSearch } from './single.ts';
import { type Survey, surveyRequests } from './survey.ts';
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
  /** The requests that have succeeded alone, or before or after another request. */
  readonly #succeededRequests = new Set<string>();

  constructor(search: SearchContext, context: SelectionContext, task: StateTask, survey: Survey) {
    this.#search = search;
    this.#task = task;
    this.#state = task.state;
    this.#context = context;
    this.#survey = survey;
    this.#planner = new HoldPlanner(search.profile, [...survey.alone.values()]);
    this.#isShard = search.options.settings.part !== undefined;
  }

  async run(): Promise<void> {
    const { alone, obstacles } = this.#survey;
    for (const [name, obstacle] of obstacles)
      if (this.#mustSucceed(name)) this.#context.tally.markUnknown([name], obstacle);
    for (const run of alone.values()) this.#recordAloneRun(run);
    const requiredNames = [...alone.keys()].filter((name) => this.#mustSucceed(name));
    for (const single of this.#createSingleSearches(requiredNames))
      await this.#runStep([single.name], () => single.raceOwnJobs());

    const pairs = this.#sortLikeliestFirst(this.#task.pairs);
    for (const pair of pairs) await this.#runStep(pair, () => this.#racePair(pair));

    const fixedByRestart: string[] = [];
    for (const name of requiredNames)
      if (await this.#guardAgainstLeaks([name], () => this.#retryIfNeverSucceeded(name)))
        fixedByRestart.push(name);
    await this.#lookForWriterInOtherShards();
    for (const pair of pairs.filter((names) => names.some((name) => fixedByRestart.includes(name))))
      await this.#guardAgainstLeaks(pair, () => this.#racePair(pair));

    await this.#injectFaults();
  }

  /** Returns undefined if one of the requests has left a transaction open, earlier or during the work. */
  async #guardAgainstLeaks<T>(requests: readonly string[], work: () => Promise<T>): Promise<T | undefined> {
    return mayTry(requests, this.#context) ? await catchLeak(work(), this.#context) : undefined;
  }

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

  /** Nearly all races begin with a read of what the other request writes, and most are of a request with itself. */
  #sortLikeliestFirst(pairs: readonly Pair[]): Pair[] {
    const sharing = pairs.filter((pair) => {
      const aloneRuns = this.#listAloneRuns(pair);
      return aloneRuns.length === pair.length && this.#planner.sharesData(aloneRuns);
    });
    return [
      ...sharing.filter(([first, second]) => first === second),
      ...sharing.filter(([first, second]) => first !== second),
      ...pairs.filter((pair) => !sharing.includes(pair)),
    ];
  }

  /** Leaves out the requests that the survey has found untestable. */
  #listAloneRuns(names: readonly string[]): Trial[] {
    return names.flatMap((name) => this.#survey.alone.get(name) ?? []);
  }

  #succeedsAlone(name: string): boolean {
    return this.#survey.alone.get(name)?.outcomes[0].type === 'ok';
  }

  #recordAloneRun(run: Trial): void {
    const { findings, tally } = this.#context;
    const { bookkeeping } = this.#search.profile;
    bookkeeping.learnRefusal(run);
    if (bookkeeping.hasEffect(run)) tally.writingRequests.add(run.requests[0]);
    // Even a request alone can violate an invariant, or crash its instance.
    findings.add({ schedule: ALONE, precautions: {}, trial: run, orders: [], alone: [] });
    this.#recordSerialRun(run);
  }

  /** Records which tables a run without overlap has changed, and which of its requests have succeeded. */
  #recordSerialRun(run: Trial): void {
    const { tally } = this.#context;
    const changedRows = this.#search.profile.noise.findState(run);
    for (const { table } of changedRows) tally.changedTables.add(table);
    const isPairWithChanges = run.requests.length > 1 && changedRows.length > 0;
    for (const [position, name] of run.requests.entries()) {
      const { type } = run.outcomes[position];
      // The recorded request did write from this state. If it writes nothing here, a cache has probably answered it.
      const hasStoppedWriting = name === this.#state.recorded && changedRows.length === 0;
      const isRealSuccess = type === 'ok' && !hasStoppedWriting;
      if (isRealSuccess && !this.#hasOnlyRedirected(run, position)) this.#succeededRequests.add(name);
      // If the other request gets this request refused, its write matters, even if it only looks like a rate limiter's.
      const isRefusedByPartner = type === 'refused' && this.#succeedsAlone(name);
      if (isPairWithChanges && isRefusedByPartner)
        tally.writingRequests.add(run.requests[otherPosition(position)]);
    }
  }

  /**
   * Whether a form was answered with a redirect, as to a login page, without doing its work. The request may still have
   * written *bookkeeping*, such as an access log, which it writes whatever its outcome is.
   */
  #hasOnlyRedirected(run: Trial, position: number): boolean {
    const alone = this.#survey.alone.get(run.requests[position]);
    if (run.redirects[position]?.isAfterWrite !== true || alone === undefined) return false;
    const { bookkeeping } = this.#search.profile;
    if (run.requests.length === 1) return !bookkeeping.hasEffect(run);
    // The data of a pair mixes both requests. So check that the request does nothing alone, and writes no more here.
    if (bookkeeping.hasEffect(alone)) return false;
    const writes = listStatements(run, position).filter(hasWritten);
    return !matchStatements(writes, alone.sent.filter(hasWritten)).includes(undefined);
  }

  async #racePair(pair: Pair): Promise<void> {
    const alone = this.#listAloneRuns(pair);
    const optionalPositions = [0, 1].filter((position) => !this.#mustSucceed(pair[position]));
    if (alone.length < pair.length) {
      // An untestable request that must succeed leaves the pair unknown. Any other such request removes the pair.
      if (optionalPositions.some((position) => !this.#survey.alone.has(pair[position])))
        this.#context.tally.dropPair(pair);
      return;
    }
    const serialRuns = await tryPair({
      ...this.#context,
      planner: this.#planner,
      isQuick: this.#task.isQuick === true,
      pair,
      alone,
      optionalPositions,
    });
    for (const run of serialRuns) this.#recordSerialRun(run);
  }

  /** Leaves out the requests that do not succeed alone. */
  #createSingleSearches(names: readonly string[]): SingleSearch[] {
    const successfulRuns = this.#listAloneRuns(names).filter(hasSucceeded);
    return successfulRuns.map((alone) => new SingleSearch(alone, this.#context));
  }

  /** Kills come last, because a restart is slow, and ends the login sessions that an instance keeps in memory. */
  async #injectFaults(): Promise<void> {
    const { session, tally } = this.#context;
    // A fault may crash the application, and inside the user's tests that would end the tests too.
    const singles = session.isInTests ? [] : this.#createSingleSearches(this.#task.singles);
    for (const single of singles) {
      await this.#guardAgainstLeaks([single.name], () => single.breakConnections());
      await this.#runStep([single.name], () => single.loseReplies());
    }
    // The other starting states of a recording still need its login sessions.
    const mayKill = this.#state.recorded === undefined || session.system.entries.length > 1;
    for (const single of singles)
      for (const breakpoint of single.listKills()) {
        if (mayKill) await this.#runStep([single.name], () => single.kill(breakpoint));
        else
          tally.note(
            'Untested: kills, because they could end the sessions of a recording. Use two instances.',
          );
      }
    tally.finishSingles(this.#task.singles.length);
  }

  /**
   * If the request has never succeeded, a cache may be refusing it, so this tries it again after a restart. Returns
   * true only if the restart has helped. The request's pairs must then be raced again.
   */
  async #retryIfNeverSucceeded(name: string): Promise<boolean> {
    const { session, tally } = this.#context;
    if (this.#succeededRequests.has(name) || (await this.#succeedsInOtherShard(name))) {
      this.#noteWeakSuccess(name);
      return false;
    }
    const afterRestart = await session.run([name], ALONE, { restarts: true });
    this.#recordAloneRun(afterRestart);
    if (this.#succeededRequests.has(name)) {
      session.profile.data.needsRestart.add(name);
      this.#survey.alone.set(name, afterRestart);
      return true;
    }
    const route = afterRestart.redirects[0]?.route;
    const emptySuccess =
      route === undefined ? 'it no longer writes' : `it redirected to ${route}, and changed no data`;
    const reason = afterRestart.outcomes[0].message ?? emptySuccess;
    tally.markUnknown(
      [name],
      `${name} never succeeded (${reason}). Give it a starting state in which it can`,
    );
    return false;
  }

  /** Tells the user about a request that has succeeded, but may not test what the user intended. */
  #noteWeakSuccess(name: string): void {
    const { tally } = this.#context;
    if (!this.#succeedsAlone(name))
      tally.note(`${name} succeeds only after another request, so its races with the rest were not tested.`);
    else if (!tally.writingRequests.has(name))
      tally.note(`${name} succeeded without changing any data. If it should write, look at its response.`);
  }

  /** A search passes only if some request writes. A shard whose own requests only read looks at the other requests. */
  async #lookForWriterInOtherShards(): Promise<void> {
    if (!this.#isShard) return;
    const { session, tally } = this.#context;
    for (const name of Object.keys(this.#state.requests)) {
      if (tally.writingRequests.size > 0) return;
      await this.#guardAgainstLeaks([name], async () =>
        this.#recordAloneRun(await session.run([name], ALONE)),
      );
    }
  }

  /** Whether the request succeeds after any other request. The pair that shows this may belong to another shard. */
  async #succeedsInOtherShard(name: string): Promise<boolean> {
    if (!this.#isShard || this.#state.recorded !== undefined) return false;
    for (const predecessor of Object.keys(this.#state.requests)) {
      const { outcomes } = await this.#context.session.run([predecessor, name], { order: [0, 1] });
      if (isOk(outcomes[1])) return true;
    }
    return false;
  }
}
