/**
 * The search of `splitbrain races -- npm test`, for tests that run the application inside their own process. The
 * memory of that process cannot be restored, so whatever one run of the tests leaves undone needs another run:
 *
 * 1. A copy may use up a rate limit, or add a call to a spy, and so fail a later test. The tests then run again. No
 *    pair is raced twice, so that run gets further.
 * 2. One more run pauses the tests that have open pairs at their last request, and races those pairs there.
 * 3. An anomaly becomes a finding only if it occurs again in a new run of its test.
 */
import { resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { fromHere } from '../../../base/shell.ts';
import { formatList } from '../../../base/words.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { SearchContext } from '../../search/context.ts';
import { reportLimits } from '../../search/limits.ts';
import { PairCoverage } from '../record/coverage.ts';
import { couldNotRun } from '../record/senders.ts';
import { DerivedSearch } from './derived/search.ts';
import { listRunNotes, listUnknownReasons } from './messages.ts';
import { RecordedPairSearch } from './recorded-pairs.ts';
import { RoutesWithoutWrites } from './route-notes.ts';
import type { EndedTest, Race, RunPlan } from './run-plan.ts';
import type { RunResult } from './run.ts';
import { explainServerFailure } from './server-failures.ts';
import { TestRuns } from './test-runs.ts';
import { UnendedTransactionSearch } from './unended-transactions.ts';

/** A command that keeps failing after copies were sent runs this often in all. Each run costs the tests' full time. */
const FAILING_RUNS_MAX = 4;
/** The value of `RunPlan.files` that runs every test file. */
const ALL_FILES = undefined;

export function searchInTests(search: SearchContext, command: string): Promise<void> {
  const testsSearch = new TestsSearch(search, command);
  return search.withSession(search.options.cluster, (session) => testsSearch.run(session));
}

class TestsSearch {
  readonly #search: SearchContext;
  readonly #coverage: PairCoverage;
  readonly #recordedSearch: RecordedPairSearch;
  readonly #derivedSearch: DerivedSearch;
  readonly #unendedSearch: UnendedTransactionSearch;
  readonly #runs: TestRuns;
  readonly #routesWithoutWrites = new RoutesWithoutWrites();
  /** How splitbrain's database servers differ from those that the project declares, which may be why tests fail. */
  readonly #serverNotes: readonly string[];

  constructor(search: SearchContext, command: string) {
    this.#search = search;
    this.#coverage = new PairCoverage(search);
    this.#recordedSearch = new RecordedPairSearch(search, this.#coverage);
    this.#unendedSearch = new UnendedTransactionSearch(search);
    this.#derivedSearch = new DerivedSearch(search, this.#coverage.addKnownNames);
    this.#serverNotes = search.options.cluster.notes ?? [];
    this.#runs = new TestRuns(search, {
      command,
      coverage: this.#coverage,
      onStart: () => this.#derivedSearch.memory.forgetFile(),
      onRequest: (sample) => {
        this.#derivedSearch.memory.add(sample);
        this.#recordedSearch.learnLag(sample.recorded);
        this.#routesWithoutWrites.add(sample.recorded);
      },
    });
  }

  async run(session: AppSession): Promise<void> {
    const search = this.#search;
    const { tally } = search;
    for (const note of this.#serverNotes) search.options.say(note);
    try {
      await search.confirmAfter(this.#raceAllPairs(session), () => this.#confirmPendingResults());
    } finally {
      this.#coverage.reportOpenPairs();
    }
    // If nothing could be raced, the reason for that is all that the user needs.
    if (tally.isEmpty && tally.hasUnknownReasons) return;
    this.#derivedSearch.reportUntriedPairs();
    await reportLimits(search, session);
    this.#routesWithoutWrites.addNoteTo(tally);
  }

  async #raceAllPairs(firstSession: AppSession): Promise<void> {
    const { tally, options } = this.#search;
    const result = await this.#runUntilTestsPass(firstSession);
    const unknownReasons = [
      ...listUnknownReasons(result, options.settings, { hasPairs: !tally.isEmpty }),
      ...explainServerFailure(result, options.settings, this.#serverNotes),
    ];
    for (const reason of unknownReasons) tally.markUnknown([], reason);
    // The tests connect to a database that cannot be redirected, so another run would be stopped too.
    if (result.foreign !== undefined) return;
    if (unknownReasons.length === 0) this.#coverage.assertOnlyIsKnown();
    for (const note of listRunNotes(result)) tally.addNote(note);
    await this.#raceOpenPairs();
  }

  /** Step 1. Returns the result of the last run, which may have failed too. */
  async #runUntilTestsPass(firstSession: AppSession): Promise<RunResult> {
    const { settings } = this.#search.options;
    // Postponing serves to reach all pairs early. A search with `--only` has just the pairs that it names.
    const mayPostpone = settings.only === undefined;
    const firstPlan: RunPlan = {
      isRevisit: false,
      planRounds: (ended, session) => this.#planAllRounds(ended, session, { mayPostpone }),
    };
    let result = await this.#runs.run('running the tests', firstPlan, firstSession);
    if (couldNotRun(result.exit, result.recorder.requestCount)) {
      // If the missing program is Docker, this throws a more helpful error.
      explainServerFailure(result, settings, this.#serverNotes);
      throw new UsageError(
        `the shell cannot find or run the tests' command; its message is in ${result.outputFile}`,
      );
    }
    // These runs race only the recorded pairs that are left.
    while (mayHaveFailedByCopies(result) && this.#runs.count < FAILING_RUNS_MAX)
      result = await this.#runs.run('running the tests again, because copies may have made them fail', {
        isRevisit: false,
        planRounds: (ended, session) => [this.#recordedSearch.planRound(ended, session, { mayPostpone })],
      });
    return result;
  }

  /** Step 2. Pairs that were only postponed are skipped if a pending failure is likely to settle the verdict. */
  async #raceOpenPairs(): Promise<void> {
    const { findings } = this.#search;
    const includesPostponed = this.#continuesAfterFailure || findings.listUnconfirmed('failure').length === 0;
    const segments = this.#coverage.prepareRerun({ includesPostponed });
    if (segments.length === 0) return;
    const openEnds = new Set(segments.map(({ end }) => end));
    this.#runs.addPauses(openEnds);
    await this.#runs.run('running some tests again, for the pairs that are still open', {
      isRevisit: true,
      files: pickFiles(segments),
      planRounds: (ended, session) =>
        openEnds.has(ended.segment.end) ? this.#planAllRounds(ended, session, { mayPostpone: false }) : [],
    });
  }

  /**
   * Step 3. The first attempt runs only the files in which the pending results occurred. A file may need data that
   * other files leave, so a second attempt runs every file.
   */
  async #confirmPendingResults(): Promise<void> {
    const { findings } = this.#search;
    const isDone = (): boolean => findings.listUnconfirmed().length === 0;
    findings.freezePending();
    const suspectFiles = pickFiles(findings.listPendingSources().map(([firstSource]) => firstSource.test));
    const attempts = suspectFiles === ALL_FILES ? [ALL_FILES] : [suspectFiles, ALL_FILES];
    for (const files of attempts) {
      if (isDone()) return;
      const hasFailure = findings.confirmed.some(({ severity }) => severity === 'failure');
      if (hasFailure && !this.#continuesAfterFailure) break;
      const tests = files === ALL_FILES ? 'the tests' : formatList(files.map(fromHere));
      await this.#runs.run(`running ${tests} again, to repeat a finding`, {
        isRevisit: true,
        files,
        tracesOrigins: true,
        planRounds: (ended, session) => this.#planConfirmation(ended, session),
        isDone,
      });
    }
    findings.giveUpPending();
  }

  /**
   * One failure usually settles the verdict. But a suite (which sets `part`) may list that failure as known, and a
   * replay (which sets `only`) may be looking for a different failure.
   */
  get #continuesAfterFailure(): boolean {
    const { part, only } = this.#search.options.settings;
    return part !== undefined || only !== undefined;
  }

  *#planAllRounds(
    ended: EndedTest,
    session: AppSession,
    options: { readonly mayPostpone: boolean },
  ): Generator<Race[]> {
    yield* this.#unendedSearch.planRounds(ended, session);
    yield this.#recordedSearch.planRound(ended, session, options);
    yield* this.#derivedSearch.planRounds(ended, session);
  }

  /** Plans the rounds that return to the test's starting states in which a pending result has occurred. */
  *#planConfirmation(ended: EndedTest, session: AppSession): Generator<Race[]> {
    const { findings } = this.#search;
    const isPending = (sourceId: string | undefined): boolean =>
      findings.listPendingSources().some((sources) => sources.some(({ id }) => id === sourceId));
    yield this.#recordedSearch.planConfirmation(ended, session, isPending);
    yield* this.#derivedSearch.planConfirmation(ended, session, isPending);
    yield* this.#unendedSearch.planConfirmation(ended, session, isPending);
  }
}

function mayHaveFailedByCopies({ exit, failedTests, hasRaced, foreign }: RunResult): boolean {
  const hasFailed = exit !== 0 || failedTests.length > 0;
  const wasStoppedByHarness = foreign !== undefined;
  return hasFailed && hasRaced && !wasStoppedByHarness;
}

/** Returns the files of these tests, or every file if the runner has not named some test's file. */
function pickFiles(tests: readonly { readonly file: string }[]): RunPlan['files'] {
  const hasUnknownFile = tests.some(({ file }) => file === '');
  return hasUnknownFile ? ALL_FILES : [...new Set(tests.map(({ file }) => resolve(file)))];
}
