/**
 * The search of `splitbrain races -- npm test`, for tests that run the application inside their own process. After each
 * test, the search races *pairs* of the test's requests, by sending *copies* of them in several interleavings.
 * docs/reference/races-in-tests.md has the rules for users.
 *
 * splitbrain can undo writes to the databases, but it can neither restore the memory of the tests' process nor restart
 * that process. So whatever one run of the tests (run.ts) leaves open is settled by another run, on fresh databases:
 *
 * - A copy may use up a rate limit, or add a call to a spy, and so fail a later test. No pair is raced twice, so the
 *   next run gets further.
 * - A test may close its application, restore a mock or drop a table before it ends. The next run *pauses* that test at
 *   its last request, and races the pairs there.
 * - If races are slow, a pair gets only its likeliest interleavings, so that all tests are reached. The next run tries
 *   the other interleavings.
 * - A copy that leaves a transaction open takes a connection from the pool for good. The next run skips that route.
 * - A wrong result becomes a finding only if it occurs again in a new run of its test file.
 */
import { join, resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { fromHere } from '../../../base/shell.ts';
import { formatList, listFew } from '../../../base/words.ts';
import { isShortBlockingCommand } from '../../execution/idle-watch.ts';
import { LATE_WORK_WAIT_MS } from '../../profile/profile.ts';
import { noteLimits } from '../../search/limits.ts';
import type { SearchContext } from '../../search/context.ts';
import type { Tally } from '../../search/tally.ts';
import { PairCoverage, type RecordedSelection } from '../record/coverage.ts';
import { couldNotRun } from '../record/senders.ts';
import { type RecordedState, nameAnother } from '../record/states.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { Sample } from './derived/sample.ts';
import { DerivedSearch } from './derived/search.ts';
import { sendFirstCopies } from './first-copies.ts';
import { listRunNotes, listUnknownReasons } from './messages.ts';
import type { EndedTest, Race, RunPlan } from './run-plan.ts';
import { type RunResult, TestRun } from './run.ts';
import { explainServerFailure } from './server-failures.ts';
import { UnendedTransactionSearch } from './unended-transactions.ts';
import { WrittenFiles } from './written-files.ts';

/** A command that keeps failing after copies were sent runs this often in all. Each run costs the tests' full time. */
const FAILING_RUNS_MAX = 4;
/** Added to the delay of a request's timer, which fires a little late, and whose statement takes a moment to arrive. */
const TIMER_MARGIN_MS = 25;
/** Before the first race, this is long enough to notice a worker that polls so often that it would disturb any race. */
const FIRST_IDLE_WATCH_MS = 250;

export function searchInTests(search: SearchContext, command: string): Promise<void> {
  const testsSearch = new TestsSearch(search, command);
  return search.withSession(search.options.cluster, (session) => testsSearch.run(session));
}

class TestsSearch {
  readonly #search: SearchContext;
  readonly #command: string;
  /** Knows which of the pairs that the tests send have been raced, across all runs. */
  readonly #coverage: PairCoverage;
  readonly #derivedSearch: DerivedSearch;
  readonly #unendedSearch: UnendedTransactionSearch;
  readonly #titlesBySegmentEnd = new Map<string, string>();
  /** For each route that looks as if it writes: whether any of its requests has succeeded and changed data. */
  readonly #hasRouteWritten = new Map<string, boolean>();
  /** See `RunPlan.pauses`. Empty until the run for the open pairs begins. */
  readonly #pauses = new Set<string>();
  readonly #writtenFiles = new WrittenFiles();
  /** How splitbrain's database servers differ from those that the project declares, which may be why tests fail. */
  readonly #serverNotes: readonly string[];
  #runCount = 0;
  /** The longest time for which `#checkForWorkers` has watched the idle application. */
  #longestIdleWatchMs = 0;

  constructor(search: SearchContext, command: string) {
    this.#search = search;
    this.#command = command;
    this.#coverage = new PairCoverage(search);
    this.#unendedSearch = new UnendedTransactionSearch(search);
    this.#derivedSearch = new DerivedSearch(search, this.#coverage.noteKnownNames);
    this.#serverNotes = search.options.cluster.notes ?? [];
  }

  async run(session: AppSession): Promise<void> {
    const search = this.#search;
    const { tally } = search;
    for (const note of this.#serverNotes) search.options.say(note);
    const racing = this.#raceTests(session).finally(() => this.#coverage.reportOpenPairs());
    try {
      await search.confirmAfter(racing, () => this.#confirmFindings());
    } finally {
      for (const note of this.#writtenFiles.listNotes()) tally.note(note);
    }
    // If nothing could be raced, the reason for that is all that the user needs.
    if (tally.isEmpty && tally.hasUnknownReasons) return;
    this.#derivedSearch.reportUntriedPairs();
    noteCopiesQueuedOnLocks(tally);
    await noteLimits(search, session);
    this.#noteRoutesWithoutWrites();
  }

  async #raceTests(session: AppSession): Promise<void> {
    const { tally, options } = this.#search;
    const firstPlan: RunPlan = { planRounds: (ended, runSession) => this.#planAllRounds(ended, runSession) };
    let result = await this.#runTests('running the tests', firstPlan, session);
    if (couldNotRun(result.exit, result.recorder.requestCount)) {
      // If the missing program is Docker, this throws a more helpful error.
      explainServerFailure(result, options.settings, this.#serverNotes);
      throw new UsageError(
        `the shell cannot find or run the tests' command; its message is in ${result.outputFile}`,
      );
    }
    while (mayHaveFailedByCopies(result) && this.#runCount < FAILING_RUNS_MAX)
      result = await this.#runTests('running the tests again, because copies may have made them fail', {
        planRounds: (ended, runSession) => [this.#planRecordedPairs(ended, runSession)],
      });
    const unknownReasons = [
      ...listUnknownReasons(result, options.settings, { hasPairs: !tally.isEmpty }),
      ...explainServerFailure(result, options.settings, this.#serverNotes),
    ];
    for (const reason of unknownReasons) tally.markUnknown([], reason);
    if (result.foreign !== undefined) return;
    if (unknownReasons.length === 0) this.#coverage.assertOnlyIsKnown();
    for (const note of listRunNotes(result)) tally.note(note);
    await this.#raceOpenPairs();
  }

  /** Runs the test files again that have pairs which were postponed, or could not be raced at the end of their test. */
  async #raceOpenPairs(): Promise<void> {
    const { findings } = this.#search;
    const includesPostponed = this.#continuesAfterFailure || findings.listUnconfirmed('failure').length === 0;
    const segments = this.#coverage.reopen(includesPostponed);
    if (segments.length === 0) return;
    for (const { end } of segments) this.#pauses.add(end);
    await this.#runTests('running some tests again, for the pairs that are still open', {
      planRounds: (ended, session) =>
        this.#pauses.has(ended.segment.end) ? this.#planAllRounds(ended, session) : [],
      files: pickFiles(segments),
      pauses: this.#pauses,
    });
  }

  /**
   * One failure usually settles the verdict. But a suite (which sets `part`) may list that failure as known, and a
   * replay (which sets `only`) may be looking for a different failure.
   */
  get #continuesAfterFailure(): boolean {
    const { part, only } = this.#search.options.settings;
    return part !== undefined || only !== undefined;
  }

  *#planAllRounds(ended: EndedTest, session: AppSession): Generator<Race[]> {
    yield* this.#unendedSearch.planRounds(ended, session);
    yield this.#planRecordedPairs(ended, session);
    yield* this.#derivedSearch.planRounds(ended, session);
  }

  /** Plans one round with the pairs of requests that the test has sent itself. */
  #planRecordedPairs({ segment, pace }: EndedTest, session: AppSession): Race[] {
    const mayPostpone = this.#pauses.size === 0 && this.#search.options.settings.only === undefined;
    const race = async (selection: RecordedSelection): Promise<void> => {
      if (!mayPostpone || !pace.areRacesSlow) return this.#racePairs(session, selection);
      const keepsNewPairs = !pace.isTestOverdue;
      const remaining = this.#coverage.postpone(selection, keepsNewPairs);
      if (remaining.pairs.length > 0) await this.#racePairs(session, remaining);
    };
    return this.#coverage
      .planSegment(segment)
      .map((selection) => ({ state: selection.state, run: () => race(selection) }));
  }

  /** Races the selected pairs of one starting state, which is the data just before one of the test's requests. */
  async #racePairs(session: AppSession, selection: RecordedSelection): Promise<void> {
    const search = this.#search;
    // `lags` has an entry for each request that is known to go on working after its response.
    const { lagsMs } = search.profile.data;
    await this.#checkForWorkers(session, FIRST_IDLE_WATCH_MS);
    const lagCountBefore = lagsMs.size;
    await this.#coverage.race(session, selection, (tally, pairs) => sendFirstCopies(pairs, session, tally));
    // Statements that have looked like the late work of a request may really come from a worker that polls.
    if (lagsMs.size > lagCountBefore) await this.#checkForWorkers(session, LATE_WORK_WAIT_MS);
    search.findings.freezePending();
    search.announceFirstFailure();
  }

  /** Watches the idle application briefly. Only if it shows signs of a worker does the slow study of polls follow. */
  async #checkForWorkers(session: AppSession, watchMs: number): Promise<void> {
    if (watchMs <= this.#longestIdleWatchMs) return;
    this.#longestIdleWatchMs = watchMs;
    const isSilent = await session.background.staysSilent(watchMs);
    const hasUnwatchedWorker =
      !session.profile.data.hasBackground && session.traffic.allStatements.some(isShortBlockingCommand);
    if (!isSilent || hasUnwatchedWorker) await session.background.watchIdle();
  }

  /**
   * Runs the tests again to reproduce the wrong results that were found. The first run has only the files in which they
   * occurred. A file may need data that other files leave, so a second run with every file may follow.
   */
  async #confirmFindings(): Promise<void> {
    const { findings } = this.#search;
    const isDone = (): boolean => findings.listUnconfirmed().length === 0;
    findings.freezePending();
    const suspectFiles = pickFiles(findings.listPendingSources().map(([firstSource]) => firstSource.test));
    const fileLists = suspectFiles === undefined ? [undefined] : [suspectFiles, undefined];
    for (const files of fileLists) {
      if (isDone()) return;
      const hasFailure = findings.confirmed.some(({ severity }) => severity === 'failure');
      if (hasFailure && !this.#continuesAfterFailure) break;
      const tests = files ? formatList(files.map(fromHere)) : 'the tests';
      await this.#runTests(`running ${tests} again, to repeat a finding`, {
        files,
        pauses: this.#pauses,
        tracesOrigins: true,
        planRounds: (ended, session) => this.#planConfirmation(ended, session),
        isDone,
      });
    }
    findings.giveUpPending();
  }

  /** Plans the rounds that return to the test's starting states in which an unconfirmed wrong result has occurred. */
  *#planConfirmation(ended: EndedTest, session: AppSession): Generator<Race[]> {
    const { findings, profile } = this.#search;
    const isPending = (sourceId: string | undefined): boolean =>
      findings.listPendingSources().some((sources) => sources.some(({ id }) => id === sourceId));
    const confirm = async (state: RecordedState): Promise<void> => {
      profile.noise.forgetConstantWords();
      await session.enter(state);
      await findings.confirm(session, state);
    };
    const states = ended.segment.states.filter(({ source }) => isPending(source?.id));
    yield states.map((state) => ({ state, run: () => confirm(state) }));
    yield* this.#derivedSearch.planConfirmation(ended, session, isPending);
    yield* this.#unendedSearch.planConfirmation(ended, session, isPending);
  }

  /**
   * Runs the tests, and runs them again whenever a leaked transaction has cut the run short.
   *
   * @param announcement the line that tells the user why the tests run
   * @param session the databases for the first run. Without a session, the tests get fresh databases.
   */
  async #runTests(announcement: string, plan: RunPlan, session?: AppSession): Promise<RunResult> {
    const { findings } = this.#search;
    // A new leak adds a leaking route, or a finding if this run confirms it. Requiring that keeps the reruns finite.
    const countDiscoveries = (): number => findings.leakingRoutes.size + findings.confirmed.length;
    const discoveriesBefore = countDiscoveries();
    const result = await this.#runTestsOnce(announcement, plan, session);
    const hasNewLeak = result.hasLeaked && countDiscoveries() > discoveriesBefore;
    if (!hasNewLeak || plan.isDone?.() === true) return result;
    return this.#runTests('running the tests again, because a request has left a transaction open', plan);
  }

  #runTestsOnce(announcement: string, plan: RunPlan, session?: AppSession): Promise<RunResult> {
    const search = this.#search;
    const { directory, withFreshCluster, say } = search.options;
    this.#runCount++;
    const logName = this.#runCount === 1 ? 'tests.log' : `tests-${this.#runCount}.log`;
    const outputFile = fromHere(join(directory, logName));
    search.firstTestRun ??= { requests: 0, outputFile };
    say(session === undefined ? announcement : `${announcement}; their output goes to ${outputFile}`);
    const options = {
      ...plan,
      search,
      command: this.#command,
      titlesBySegmentEnd: this.#titlesBySegmentEnd,
      onRequest: (sample: Sample) => this.#learnFromRequest(sample),
      onFileWrite: (route: string, file: string) => this.#writtenFiles.add(route, file),
      // A run with pauses only returns to known requests, so it does not report again what cannot be raced.
      coverage: plan.pauses === undefined ? this.#coverage : undefined,
      outputFile,
    };
    this.#derivedSearch.memory.forgetFile();
    const run = (runSession: AppSession): Promise<RunResult> => new TestRun(runSession, options).run();
    if (session !== undefined) return run(session);
    return withFreshCluster((cluster) => search.withSession(cluster, run));
  }

  #learnFromRequest(sample: Sample): void {
    const { name, lateMs = 0, mayWrite, hasWritten } = sample.recorded;
    this.#derivedSearch.memory.add(sample);
    if (this.#runCount === 1 && this.#search.firstTestRun) this.#search.firstTestRun.requests++;
    // The request's timers tell how long it works after its response, so no race has to wait and see.
    if (lateMs > 0) {
      const { lagsMs } = this.#search.profile.data;
      for (const request of [name, nameAnother(name)])
        lagsMs.set(request, Math.max(lateMs + TIMER_MARGIN_MS, lagsMs.get(request) ?? 0));
    }
    if (mayWrite && this.#hasRouteWritten.get(name) !== true) this.#hasRouteWritten.set(name, hasWritten);
  }

  #noteRoutesWithoutWrites(): void {
    const { tally } = this.#search;
    const racedRoutes = new Set(tally.plannedRequests.flat());
    const routes = [...this.#hasRouteWritten]
      .filter(([name, hasWritten]) => !hasWritten && !racedRoutes.has(name))
      .map(([name]) => name);
    if (routes.length > 0)
      tally.note(`Not raced, because no test made them succeed and change data: ${routes.join(', ')}.`);
  }
}

/** Notes the routes whose two copies never overlapped, because a lock always made one copy wait for the other. */
function noteCopiesQueuedOnLocks(tally: Tally): void {
  const queuedPairs = tally
    .toReport()
    .pairs.filter(({ isQueued, requests: [first, second] }) => isQueued === true && first === second);
  if (queuedPairs.length === 0) return;
  const names = listFew(queuedPairs.map(({ requests }) => requests[0]));
  tally.note(`Equal copies only queued on a lock, so a race would need different requests: ${names}.`);
}

function mayHaveFailedByCopies({ exit, hasRaced, foreign }: RunResult): boolean {
  const wasStoppedByHarness = foreign !== undefined;
  return exit !== 0 && hasRaced && !wasStoppedByHarness;
}

/** Returns the absolute paths of the tests' files. Undefined means all files, because some test's file is unknown. */
function pickFiles(tests: readonly { readonly file: string }[]): string[] | undefined {
  if (tests.some(({ file }) => file === '')) return undefined;
  return [...new Set(tests.map(({ file }) => resolve(file)))];
}
