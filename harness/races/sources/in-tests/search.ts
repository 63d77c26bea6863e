/**
 * `races -- npm test`: races the requests of tests that run the application inside their own process. Its memory cannot
 * be taken back, and its process cannot be restarted. So whatever a run leaves open is settled by another run of the
 * tests (run.ts), on fresh databases:
 *
 * - A copy may use up a rate limit, or add a call to a spy, and so fail a later test. No pair is raced twice, so the
 *   next run comes further.
 * - A test may close its application, restore a mock or drop a table before it ends. The next run pauses before that.
 * - If races are slow, each pair first gets its likeliest schedules, so that all tests are reached. The rest follows.
 * - A copy that leaves a transaction open takes a connection from the pool for good. The next run leaves its route out.
 * - An anomaly must occur again when its test file runs anew.
 */
import { join, resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { fromHere } from '../../../base/shell.ts';
import { formatList, listFew } from '../../../base/words.ts';
import { wakesSoon } from '../../execution/idle-watch.ts';
import { PATIENT_MS } from '../../profile/profile.ts';
import { noteLimits } from '../../search/limits.ts';
import type { SearchContext } from '../../search/context.ts';
import type { Tally } from '../../search/tally.ts';
import { Coverage, type RecordedSelection } from '../record/coverage.ts';
import { couldNotRun } from '../record/senders.ts';
import { type RecordedState, nameAnother } from '../record/states.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { Sample } from './derived/sample.ts';
import { DerivedSearch } from './derived/search.ts';
import { sendFirstCopies } from './first-copies.ts';
import { explainRun, listNotes } from './messages.ts';
import { type EndedTest, type Race, type RunResult, type Task, TestRun } from './run.ts';
import { UnendedSearch } from './unended.ts';
import { explainServers } from './server-failures.ts';
import { WrittenFiles } from './written-files.ts';

/** Of the whole command, while it fails after copies were sent. */
const RUNS_MAX = 4;
/** A timer runs a little late, and its statement takes a moment to arrive. */
const LAG_MS = 25;
/** Enough to see a worker that polls so often that it would disturb every trial. */
const FIRST_WATCH_MS = 250;

export function searchInTests(search: SearchContext, command: string): Promise<void> {
  const tests = new TestsSearch(search, command);
  return search.withSession(search.options.cluster, (session) => tests.run(session));
}

class TestsSearch {
  readonly #search: SearchContext;
  readonly #command: string;
  readonly #coverage: Coverage;
  readonly #derived: DerivedSearch;
  readonly #unended: UnendedSearch;
  readonly #titles = new Map<string, string>();
  /** For each request that looks as if it writes: whether it has. */
  readonly #hasWritten = new Map<string, boolean>();
  readonly #pauses = new Set<string>();
  readonly #files = new WrittenFiles();
  /** How the servers differ from the project's own, which may be why tests fail. */
  readonly #serverNotes: readonly string[];
  #runs = 0;
  #watchedMs = 0;

  constructor(search: SearchContext, command: string) {
    this.#search = search;
    this.#command = command;
    this.#coverage = new Coverage(search);
    this.#unended = new UnendedSearch(search);
    this.#derived = new DerivedSearch(search, this.#coverage.noteKnown);
    this.#serverNotes = search.options.cluster.notes ?? [];
  }

  async run(session: AppSession): Promise<void> {
    const search = this.#search;
    const { tally } = search;
    for (const note of this.#serverNotes) search.options.say(note);
    const racing = this.#raceTests(session).finally(() => this.#coverage.report());
    try {
      await search.confirmAfter(racing, () => this.#confirm());
    } finally {
      for (const note of this.#files.listNotes()) tally.note(note);
    }
    if (tally.isEmpty && tally.isUnknown) return;
    this.#derived.report();
    noteQueued(tally);
    await noteLimits(search, session);
    const raced = new Set(tally.planned.flat());
    const unwritten = [...this.#hasWritten].flatMap(([name, hasWritten]) => (hasWritten ? [] : name));
    const idle = unwritten.filter((name) => !raced.has(name));
    if (idle.length > 0)
      tally.note(`Not raced, because no test made them succeed and change data: ${idle.join(', ')}.`);
  }

  async #raceTests(session: AppSession): Promise<void> {
    const { tally, findings, options } = this.#search;
    const task: Task = { plan: (...args) => this.#plan(...args) };
    let result = await this.#runTests('running the tests', task, session);
    const explain = (): string[] => explainServers(result, options.settings, this.#serverNotes);
    if (couldNotRun(result.exit, result.recorder.requests)) {
      // The missing program may be Docker.
      explain();
      throw new UsageError(
        `the shell cannot find or run the tests' command; its message is in ${result.outputFile}`,
      );
    }
    while (mayHaveFailedByCopies(result) && this.#runs < RUNS_MAX)
      result = await this.#runTests('running the tests again, because copies may have made them fail', {
        plan: (...args) => [this.#planSent(...args)],
      });
    const unknownReasons = [...explainRun(result, options.settings, !tally.isEmpty), ...explain()];
    for (const reason of unknownReasons) tally.markUnknown([], reason);
    if (result.foreign !== undefined) return;
    if (unknownReasons.length === 0) this.#coverage.assertOnlyIsKnown();
    for (const note of listNotes(result)) tally.note(note);
    const segments = this.#coverage.reopen(
      this.#isThorough || findings.listUnconfirmed('failure').length === 0,
    );
    if (segments.length === 0) return;
    for (const { end } of segments) this.#pauses.add(end);
    await this.#runTests('running some tests again, for the pairs that are still open', {
      plan: (ended, running) => (this.#pauses.has(ended.segment.end) ? this.#plan(ended, running) : []),
      files: pickFiles(segments),
      pauses: this.#pauses,
    });
  }

  /** Whether to go on after a failure. A suite may excuse that failure, and a replay may look for another failure. */
  get #isThorough(): boolean {
    const { part, only } = this.#search.options.settings;
    return (part ?? only) !== undefined;
  }

  *#plan(ended: EndedTest, session: AppSession): Generator<Race[]> {
    yield* this.#unended.plan(ended, session);
    yield this.#planSent(ended, session);
    yield* this.#derived.plan(ended, session);
  }

  /** The pairs of requests that the test has sent itself. */
  #planSent({ segment, pace }: EndedTest, session: AppSession): Race[] {
    const mayPostpone = this.#pauses.size === 0 && this.#search.options.settings.only === undefined;
    const race = async (selection: RecordedSelection): Promise<void> => {
      if (!mayPostpone || !pace.isSlow) return this.#race(session, selection);
      const rest = this.#coverage.postpone(selection, !pace.isTestOverdue);
      if (rest.pairs.length > 0) await this.#race(session, rest);
    };
    return this.#coverage
      .plan(segment)
      .map((selection) => ({ state: selection.state, work: () => race(selection) }));
  }

  /** A file may need the data that other files leave, so the second run has every file. */
  async #confirm(): Promise<void> {
    const { findings, profile } = this.#search;
    const derived = this.#derived;
    const unended = this.#unended;
    const isPending = (sourceId: string | undefined): boolean =>
      findings.listSources().some((sources) => sources.some(({ id }) => id === sourceId));
    const repeat = async (session: AppSession, state: RecordedState): Promise<void> => {
      profile.noise.forgetWords();
      await session.enter(state);
      await findings.confirm(session, state);
    };
    const isDone = (): boolean => findings.listUnconfirmed().length === 0;
    findings.postpone();
    for (const files of new Set([pickFiles(findings.listSources().map(([{ test }]) => test)), undefined])) {
      if (isDone()) return;
      if (!this.#isThorough && findings.confirmed.some(({ severity }) => severity === 'failure')) break;
      const tests = files ? formatList(files.map(fromHere)) : 'the tests';
      await this.#runTests(`running ${tests} again, to repeat a finding`, {
        files,
        pauses: this.#pauses,
        tracesOrigins: true,
        *plan(ended, session) {
          const states = ended.segment.states.filter(({ source }) => isPending(source?.id));
          yield states.map((state) => ({ state, work: () => repeat(session, state) }));
          yield* derived.planConfirmation(ended, session, isPending);
          yield* unended.planConfirmation(ended, session, isPending);
        },
        isDone,
      });
    }
    findings.giveUp();
  }

  /** Without a session, the tests get fresh databases. */
  async #runTests(line: string, task: Task, session?: AppSession): Promise<RunResult> {
    const { findings } = this.#search;
    const countLeaks = (): number => findings.leakingRoutes.size + findings.confirmed.length;
    const leaksBefore = countLeaks();
    const result = await this.#runOnce(line, task, session);
    // Each further run needs a new leak, so the runs come to an end.
    const isCutShort = result.hasLeaked && countLeaks() > leaksBefore;
    if (!isCutShort || task.isDone?.() === true) return result;
    return this.#runTests('running the tests again, because a request has left a transaction open', task);
  }

  #runOnce(line: string, task: Task, session?: AppSession): Promise<RunResult> {
    const search = this.#search;
    const { directory, withFreshCluster, say } = search.options;
    const logName = ++this.#runs === 1 ? 'tests.log' : `tests-${this.#runs}.log`;
    const outputFile = fromHere(join(directory, logName));
    search.tests ??= { requests: 0, outputFile };
    say(session === undefined ? line : `${line}; their output goes to ${outputFile}`);
    const coverage = task.pauses === undefined ? this.#coverage : undefined;
    const shared = {
      search,
      command: this.#command,
      titles: this.#titles,
      onRequest: this.#learn.bind(this),
      onFileWrite: this.#files.add.bind(this.#files),
    };
    const options = { ...task, ...shared, coverage, outputFile };
    this.#derived.memory.forgetFile();
    const run = (running: AppSession): Promise<RunResult> => new TestRun(running, options).run();
    if (session !== undefined) return run(session);
    return withFreshCluster((cluster) => search.withSession(cluster, run));
  }

  /** A request's timers tell whether it works after its response, so the survey need not wait and see. */
  #learn(sample: Sample): void {
    const { name, lateMs = 0, mayWrite, hasWritten } = sample.recorded;
    this.#derived.memory.add(sample);
    if (this.#runs === 1 && this.#search.tests) this.#search.tests.requests++;
    const { lags } = this.#search.profile.data;
    for (const request of [name, nameAnother(name)])
      if (lateMs > 0) lags.set(request, Math.max(lateMs + LAG_MS, lags.get(request) ?? 0));
    if (mayWrite && this.#hasWritten.get(name) !== true) this.#hasWritten.set(name, hasWritten);
  }

  async #watchIdle(session: AppSession, ms: number): Promise<void> {
    if (ms <= this.#watchedMs) return;
    this.#watchedMs = ms;
    const isSilent = await session.background.staysSilent(ms);
    const hasUnwatchedWorker =
      !session.profile.data.hasBackground && session.traffic.withIdle.some(wakesSoon);
    if (!isSilent || hasUnwatchedWorker) await session.background.watchIdle();
  }

  async #race(session: AppSession, selection: RecordedSelection): Promise<void> {
    const search = this.#search;
    const { lags } = search.profile.data;
    await this.#watchIdle(session, FIRST_WATCH_MS);
    const lagsBefore = lags.size;
    await this.#coverage.race(session, selection, (tally, rest) => sendFirstCopies(rest, session, tally));
    // What looks like late work may be a worker that polls.
    if (lags.size > lagsBefore) await this.#watchIdle(session, PATIENT_MS);
    search.findings.postpone();
    search.announce();
  }
}

function noteQueued(tally: Tally): void {
  const queued = tally
    .toReport()
    .pairs.filter(({ isQueued, requests: [a, b] }) => isQueued === true && a === b);
  if (queued.length === 0) return;
  const names = listFew(queued.map(({ requests }) => requests[0]));
  tally.note(`Equal copies only queued on a lock, so a race would need different requests: ${names}.`);
}

function mayHaveFailedByCopies({ exit, hasRaced, foreign }: RunResult): boolean {
  return exit !== 0 && hasRaced && foreign === undefined;
}

/** Undefined if all files are needed. */
function pickFiles(tests: readonly { readonly file: string }[]): string[] | undefined {
  if (tests.some(({ file }) => file === '')) return undefined;
  return [...new Set(tests.map(({ file }) => resolve(file)))];
}
