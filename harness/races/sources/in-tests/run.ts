/**
 * One run of the user's test command, as search.ts starts it. The application runs inside the tests' own processes,
 * where a preloaded script holds back each HTTP request and calls the harness (protocol.ts).
 *
 * This class handles those calls one at a time. It lets the application serve a request, and records what the request
 * has changed in the databases. When a test ends, its requests form a *segment*. The run races them as its plan says
 * (run-plan.ts), by undoing their writes and sending *copies* of them. It then restores the data as the test has left
 * it, and lets the next test begin.
 */
import assert from 'node:assert/strict';
import { relative } from 'node:path';
import { oneAtATime } from '../../../base/settle.ts';
import { sleep } from '../../../base/time.ts';
import { ProcessTracer } from '../../../external/origins/tracer.ts';
import type { Foreign } from '../../../project/foreign.ts';
import type { TestName } from '../../../history/external/races.ts';
import type { SearchContext } from '../../search/context.ts';
import { type PairCoverage, withRedo } from '../record/coverage.ts';
import { BODY_MIB_MAX, type Exchange } from '../record/exchange.ts';
import { Recorder, type Segment } from '../record/recorder.ts';
import { isUnfinishedWrite } from '../record/requests.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { parseAllowed } from './allow.ts';
import { TestCommand, type TestProcess } from './command.ts';
import { type Sample, takeSample } from './derived/sample.ts';
import { DIRECT_CALL_REASON, DirectCalls, formatRoute } from './direct-calls.ts';
import { Pace } from './pace.ts';
import type { HarnessCalls, RequestHead, RequestLine } from './protocol.ts';
import type { RunPlan } from './run-plan.ts';
import { TestStatements } from './statements.ts';

/**
 * The tests' timeouts are raised to these values. Recording makes each request slower. During a pause, whole races take
 * place inside a test, so that timeout is practically infinite (12 days), but still fits into Node's timers.
 */
const TEST_TIMEOUT_MS = { recorded: 30_000, paused: 2 ** 30 };
/** How long a request may keep other calls waiting. A limit is needed, because it may be waiting for one of them. */
const REQUEST_TURN_MS = 1500;
/**
 * How often the tests' own statements are read. If a test drops or copies a database, PostgreSQL gives other
 * connections five seconds to leave it, and the harness must notice that in time.
 */
const STATEMENT_POLL_MS = 25;
/** Each reason continues the sentence "POST /orders was not raced: …". */
const UNRACED_REASONS = {
  transaction: 'its writes stay in an open transaction. Let the test commit, and clean up afterwards',
  unfinished: `it streamed, kept other requests waiting, or had a body above ${BODY_MIB_MAX} MiB`,
  outsideTest: 'no test ended after it, and another run of the tests did not send it again',
};

const formatRequestLine = ({ method, path }: RequestLine): string => `${method} ${path}`;

interface RunOptions extends RunPlan {
  readonly search: SearchContext;
  /** Is told which requests could not be raced, and why. Undefined if the search does not want that from this run. */
  readonly coverage: PairCoverage | undefined;
  readonly command: string;
  readonly outputFile: string;
  /**
   * The title of the test to which each segment belongs, by `Segment.end`. All runs share this map, because a paused
   * test has not reported its title yet.
   */
  readonly titlesBySegmentEnd: Map<string, string>;
  readonly onRequest: (sample: Sample) => void;
  readonly onFileWrite: HarnessCalls['noteFileWrite'];
}

/** What a run notes while the tests go on. */
interface Progress {
  /** Whether a test runner has reported the end of any test. */
  hasEndedTest: boolean;
  hasRaced: boolean;
  /** Whether a test has called a handler as a function (direct-calls.ts). */
  hasDirectCalls: boolean;
  /** The titles of the tests that have failed. */
  readonly failedTests: string[];
}

export interface RunResult extends Readonly<Progress> {
  /** The command's exit code, or the name of the signal that has ended it. */
  readonly exit: number | string;
  readonly outputFile: string;
  readonly recorder: Recorder;
  /** The names of the environment variables in which splitbrain has told the tests about its servers. */
  readonly variables: readonly string[];
  /** A connection to a database that could not be redirected to splitbrain's server. It stops the run. */
  readonly foreign: Foreign | undefined;
  /** Whether any process has loaded the preload script. */
  readonly wasLoaded: boolean;
  /** Whether the run was stopped because a copy had left a transaction open. */
  readonly hasLeaked: boolean;
  /** The tasks of Turborepo or Nx in which a process has loaded the preload script. */
  readonly loadedTasks: readonly string[];
  /** The database's first error message about a table that does not exist. */
  readonly missingTable: string | undefined;
  /** Whether the tests have written to a database outside the recorded requests. */
  readonly hasOtherWrites: boolean;
}

export class TestRun {
  readonly #session: AppSession;
  readonly #options: RunOptions;
  readonly #command = new TestCommand();
  readonly #recorder: Recorder;
  readonly #queue = oneAtATime();
  /** Aborting it stops the command, and skips all work that is still queued. */
  readonly #stop = new AbortController();
  /** The `Segment.end` of each segment of the current test. A pause or a change of the schema splits a test. */
  readonly #segmentEnds: string[] = [];
  readonly #progress: Progress = {
    hasEndedTest: false,
    hasRaced: false,
    hasDirectCalls: false,
    failedTests: [],
  };
  readonly #statements: TestStatements;
  /** The requests of the current segment. */
  readonly #samples: Sample[] = [];
  readonly #pace: Pace;
  readonly #directCalls = new DirectCalls();
  /** The name that the recorder has given to each request, such as `POST /orders/:id`, by `formatRequestLine`. */
  readonly #requestNames = new Map<string, string>();
  /** What queued work has thrown. `run` throws it again. */
  #error: Error | undefined;
  /** How many calls wait in the queue, without the background polls. */
  #waitingCalls = 0;
  /** The process whose application is serving a test's request at this moment. */
  #servingProcess: TestProcess | undefined;
  #requestsAtLastRace = 0;
  /** How many of the recorder's secrets `#reportSecrets` has passed on. */
  #reportedSecrets = 0;

  constructor(session: AppSession, options: RunOptions) {
    const { search, coverage } = options;
    this.#session = session;
    this.#statements = new TestStatements(session);
    this.#options = options;
    this.#pace = new Pace(search.options.settings.budgetMs);
    this.#recorder = new Recorder({
      log: session.log,
      noise: search.profile.noise,
      routes: search.routes,
      isRerun: options.pauses !== undefined,
      isCutByTests: true,
      settle: () => this.#statements.finishRequest(),
      onLost: (segment, reason) => {
        this.#samples.length = 0;
        this.#segmentEnds.push(segment.end);
        coverage?.noteLostSegment(segment, reason);
      },
      onUnraced: (name, reason) => coverage?.noteUnraced(name, reason),
    });
  }

  /** Call it once. It rejects if the search is interrupted, or runs out of time. */
  async run(): Promise<RunResult> {
    const { search, command, outputFile, files, pauses, tracesOrigins } = this.#options;
    const { system } = this.#session;
    const instance = system.describeInstance?.();
    assert(instance !== undefined, 'the cluster describes the instance that the tests replace');
    assert(system.tracer instanceof ProcessTracer, 'the tests run as processes');
    const timeLimit = search.createTimeLimit();
    const polling = this.#pollStatements();
    try {
      const exit = await this.#command.run({
        ...instance,
        command,
        outputFile,
        files,
        allowed: (search.options.settings.allow ?? []).map(parseAllowed),
        timeoutMsMin: pauses?.size ? TEST_TIMEOUT_MS.paused : TEST_TIMEOUT_MS.recorded,
        tracer: tracesOrigins ? system.tracer.settings : undefined,
        signal: AbortSignal.any([timeLimit, this.#stop.signal]),
        createCalls: (testProcess) => this.#createCalls(testProcess),
      });
      await this.#enqueue(() => this.#noteDirectCalls());
      if (this.#error !== undefined) throw this.#error;
      timeLimit.throwIfAborted();
      this.#recorder.discardSegment(UNRACED_REASONS.outsideTest);
      return {
        exit,
        outputFile,
        recorder: this.#recorder,
        variables: Object.keys(instance.env),
        foreign: await this.#command.findForeignConnection(),
        wasLoaded: this.#command.wasLoaded,
        hasLeaked: this.#session.hasLeakedInTests,
        loadedTasks: this.#command.loadedTasks,
        ...this.#progress,
        missingTable: this.#statements.missingTable,
        hasOtherWrites: this.#statements.lastTestWriteAtMs > 0,
      };
    } finally {
      this.#stop.abort();
      await polling;
      this.#reportSecrets();
      this.#command.close();
      // Closes the proxies in front of the databases, because the next run may need the same port.
      const { application } = this.#session;
      for (const database of application.databases) await application.setReachable(database, false);
    }
  }

  #createCalls(testProcess: TestProcess): Omit<HarnessCalls, 'greet'> {
    return {
      announceRequest: async (id, head, file) => {
        this.#directCalls.noteSent(head);
        // A request that reaches another process in the middle of a test's request is the application's call of a stub.
        const isCallOfStub = this.#servingProcess !== undefined && this.#servingProcess !== testProcess;
        if (isCallOfStub) return;
        if (file) void this.#enqueue(() => this.#enterFile(file));
        await this.#enqueue(() => this.#recordRequest(testProcess, id, head));
      },
      enterFile: (file) => this.#enqueue(() => this.#enterFile(file)),
      endTest: (title, hasFailed) => this.#enqueue(() => this.#endTest(title, hasFailed)),
      noteBuiltRequest: (request, atMs) => this.#directCalls.noteBuilt(request, atMs),
      noteFetch: (request) => this.#directCalls.noteSent(request),
      noteFileWrite: this.#options.onFileWrite,
    };
  }

  /**
   * Does the work after all work that was queued earlier. If the work throws, the run is stopped. Waiting work makes a
   * slow request lose its turn (see `#serveRequest`), unless it is background work.
   */
  #enqueue(work: () => unknown, { isBackground = false } = {}): Promise<void> {
    if (!isBackground) this.#waitingCalls++;
    return this.#queue(async () => {
      if (!isBackground) this.#waitingCalls--;
      try {
        if (!this.#stop.signal.aborted) await work();
      } catch (error) {
        this.#error = error as Error;
        this.#stop.abort();
      }
    });
  }

  async #pollStatements(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      await this.#enqueue(() => this.#statements.drain(), { isBackground: true });
      await sleep(STATEMENT_POLL_MS, signal);
    }
  }

  async #recordRequest(testProcess: TestProcess, id: number, head: RequestHead): Promise<void> {
    const { search, coverage, pauses, titlesBySegmentEnd, onRequest } = this.#options;
    const recorder = this.#recorder;
    // While a transaction is open, reading the log of changes would wait for a lock.
    const canReadLog = await this.#statements.waitForCommits();
    const request = await recorder.record(() => this.#serveRequest(testProcess, id, head), canReadLog);
    const { name, outcome, mayWrite, tables } = request;
    this.#requestNames.set(formatRequestLine(head), name);
    const hasCommittedNothing = this.#statements.hasUncommittedWrites && tables.length === 0;
    const isUncommitted = canReadLog ? hasCommittedNothing : mayWrite;
    if (outcome === 'ok' && isUncommitted) coverage?.noteUnraced(name, UNRACED_REASONS.transaction);
    if (isUnfinishedWrite(request)) coverage?.noteUnraced(name, UNRACED_REASONS.unfinished);
    const sample = takeSample(request, recorder.file, this.#statements.lastRequestStatements);
    this.#samples.push(sample);
    onRequest(sample);
    search.options.say(`running the tests: ${recorder.progress}; ${search.tally.progress}`, 'routine');
    const mustPause = pauses?.has(recorder.end) === true;
    if (mustPause) await this.#raceSegment(titlesBySegmentEnd.get(recorder.end) ?? '');
  }

  /** Lets the application serve a held request. The result has no response if the request loses its turn first. */
  async #serveRequest(testProcess: TestProcess, id: number, head: RequestHead): Promise<Exchange> {
    const finished = new AbortController();
    const waitUntilTurnIsLost = async (): Promise<undefined> => {
      do await sleep(REQUEST_TURN_MS, finished.signal);
      while (this.#waitingCalls === 0 && !finished.signal.aborted);
    };
    this.#servingProcess = testProcess;
    const serving = testProcess('serve', id).catch(() => undefined);
    const served = await Promise.race([serving, waitUntilTurnIsLost()]);
    this.#servingProcess = undefined;
    finished.abort();
    let lastObstacle: string | undefined;
    return {
      request: { ...head, body: Buffer.from(served?.body ?? '', 'base64') },
      response: served?.response,
      lateMs: await this.#statements.waitForTimers(head, served?.lateMs ?? 0),
      findObstacle: () => lastObstacle,
      resend: async (replacement) => {
        const line = replacement ?? head;
        const route = this.#requestNames.get(formatRequestLine(line)) ?? formatRoute(line);
        const encoded = replacement && { ...replacement, body: replacement.body.toString('base64') };
        const copy = await testProcess('sendCopy', id, route, encoded);
        lastObstacle = copy.obstacle;
        if (lastObstacle !== undefined) throw new Error(lastObstacle);
        return copy.response;
      },
    };
  }

  #enterFile(file: string): void {
    const recorder = this.#recorder;
    if (file === recorder.file) return;
    // Requests before the first file come from a global hook. They are kept, and raced with the first test.
    const isFirstFile = recorder.file === '';
    if (!isFirstFile) recorder.discardSegment(UNRACED_REASONS.outsideTest);
    this.#segmentEnds.length = 0;
    recorder.enterFile(file);
  }

  async #endTest(title: string, hasFailed: boolean): Promise<void> {
    if (hasFailed) this.#progress.failedTests.push(title);
    this.#progress.hasEndedTest = true;
    await this.#noteDirectCalls();
    if (this.#recorder.requestCount > this.#requestsAtLastRace) await this.#raceSegment(title);
    for (const end of this.#segmentEnds.splice(0)) this.#options.titlesBySegmentEnd.set(end, title);
  }

  async #noteDirectCalls(): Promise<void> {
    await this.#statements.drain();
    for (const route of this.#directCalls.takeRoutes(this.#statements.lastTestWriteAtMs)) {
      this.#progress.hasDirectCalls = true;
      this.#options.coverage?.noteUnraced(route, DIRECT_CALL_REASON);
    }
  }

  /** Ends the current segment, and runs the races that the plan has for it. */
  async #raceSegment(title: string): Promise<void> {
    const { planRounds, isDone } = this.#options;
    const segment = await this.#cutSegment();
    const test: TestName = { file: segment.file && relative('', segment.file), title };
    // The id is the same in every run of the test, so a later run can return to the state of a finding.
    const states = segment.states.map((state) => {
      const id = JSON.stringify([segment.file, title, state.writer.name, state.pairs]);
      return { ...state, source: { id, test } };
    });
    // Over a connection that was not redirected, a copy could reach the user's own database.
    const maySendCopies = (await this.#command.findForeignConnection()) === undefined;
    const samples = this.#samples.splice(0);
    const ended = { test, segment: { ...segment, states }, samples, pace: this.#pace };
    await this.#pace.measure(async () => {
      if (!maySendCopies) return;
      for (const round of planRounds(ended, this.#session)) {
        if (round.length === 0) continue;
        this.#progress.hasRaced = true;
        this.#reportSecrets();
        await this.#command.whileRacing(() => withRedo(this.#session, round, (race) => race.run()));
      }
    });
    await this.#command.broadcast('endSegment');
    if (this.#session.hasLeakedInTests || isDone?.() === true) this.#stop.abort();
  }

  async #cutSegment(): Promise<Segment> {
    const recorder = this.#recorder;
    this.#requestsAtLastRace = recorder.requestCount;
    const isCommitted = await this.#statements.waitForCommits();
    if (!isCommitted) recorder.discardSegment(UNRACED_REASONS.transaction);
    else if (this.#samples.some(({ hasUnendedBegin }) => hasUnendedBegin)) {
      // unended-transactions.ts asks the log whether the schema has changed since such a request. The log finds that
      // out at a mark, and the recorder makes no mark for a segment whose requests only read.
      await this.#session.log.mark();
    }
    const segment = await recorder.finishSegment();
    this.#segmentEnds.push(segment.end);
    return segment;
  }

  /** Passes on the credentials that were recorded since the last call, so that the reports hide them. */
  #reportSecrets(): void {
    const newSecrets = [...this.#recorder.secrets].slice(this.#reportedSecrets);
    this.#reportedSecrets += newSecrets.length;
    if (newSecrets.length > 0) this.#options.search.options.onCredentials(newSecrets);
  }
}
