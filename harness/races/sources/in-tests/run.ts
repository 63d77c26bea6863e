/**
 * One run of the user's tests. Their requests are recorded one at a time. At the end of each test, its requests are
 * raced, and the data is brought back to where the test has left it.
 */
import assert from 'node:assert/strict';
import { relative } from 'node:path';
import { oneAtATime } from '../../../base/settle.ts';
import { sleep } from '../../../base/time.ts';
import { ProcessTracer } from '../../../external/origins/tracer.ts';
import type { Foreign } from '../../../project/foreign.ts';
import type { TestName } from '../../../history/external/races.ts';
import type { StartingState } from '../../planning/starting-state.ts';
import type { SearchContext } from '../../search/context.ts';
import { type Coverage, withRedo } from '../record/coverage.ts';
import { BODY_MIB_MAX, type Exchange } from '../record/exchange.ts';
import { Recorder, type Segment } from '../record/recorder.ts';
import { isUnfinishedWrite } from '../record/requests.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { parseAllowed } from './allow.ts';
import { TestCommand, type TestProcess } from './command.ts';
import { type Sample, takeSample } from './derived/sample.ts';
import { DIRECT_CALL, DirectCalls, nameRequest } from './direct-calls.ts';
import { Pace } from './pace.ts';
import type { HarnessCalls, Head, RequestLine } from './protocol.ts';
import { TestStatements } from './statements.ts';

/** Recorded requests are slower, and in a pause a whole race takes place inside the test. */
const TIMEOUT_MS = { recorded: 30_000, paused: 2 ** 30 };
/** How long a request keeps others waiting. It may itself be waiting for another request. */
const PATIENCE_MS = 1500;
/** PostgreSQL gives other connections five seconds to leave a database that is dropped or copied. */
const IDLE_POLL_MS = 25;
const REASONS = {
  transaction: 'its writes stay in an open transaction. Let the test commit, and clean up afterwards',
  unfinished: `it streamed, kept other requests waiting, or had a body above ${BODY_MIB_MAX} MiB`,
  outsideTest: 'no test ended after it, and another run of the tests did not send it again',
};

const formatLine = ({ method, path }: RequestLine): string => `${method} ${path}`;

export interface Race {
  readonly state: Pick<StartingState, 'start'>;
  work(): Promise<void>;
}

/** A test, or the part of it before a pause. */
export interface EndedTest {
  readonly test: TestName;
  readonly segment: Segment;
  /** Its requests. Empty if no undo can reach them. */
  readonly samples: readonly Sample[];
  readonly pace: Pace;
}

/** What a run does with the requests. */
export interface Task {
  /** Default: every file. */
  readonly files?: readonly string[] | undefined;
  /** The ends of the segments that are raced at once, before their test gets the response. */
  readonly pauses?: ReadonlySet<string>;
  readonly tracesOrigins?: boolean;
  /** Rounds of races. Each round has its latest state first, and ends with the data as the test has left it. */
  readonly plan: (ended: EndedTest, session: AppSession) => Iterable<readonly Race[]>;
  /** Ends the command early. */
  readonly isDone?: () => boolean;
}

interface RunOptions extends Task {
  readonly search: SearchContext;
  /** Absent if what this run cannot race is of no interest. */
  readonly coverage: Coverage | undefined;
  readonly command: string;
  readonly outputFile: string;
  /** The titles of the tests in which segments have ended, by their `end`. All runs share them. */
  readonly titles: Map<string, string>;
  readonly onRequest: (sample: Sample) => void;
  readonly onFileWrite: HarnessCalls['noteWrite'];
}

/** What a run notes while the tests go on. */
interface Progress {
  hasEndedTest: boolean;
  hasRaced: boolean;
  hasDirectCalls: boolean;
  readonly failedTests: string[];
}

export interface RunResult extends Readonly<Progress> {
  readonly exit: number | string;
  readonly outputFile: string;
  readonly recorder: Recorder;
  readonly variables: readonly string[];
  readonly foreign: Foreign | undefined;
  readonly wasLoaded: boolean;
  /** Whether the run was ended because a copy had left a transaction open. */
  readonly hasLeaked: boolean;
  readonly loadedTasks: readonly string[];
  /** The first error of the database about a table that is missing. */
  readonly missingTable: string | undefined;
  /** Whether the tests have written outside the recorded requests. */
  readonly hasOtherWrites: boolean;
}

export class TestRun {
  readonly #session: AppSession;
  readonly #options: RunOptions;
  readonly #command = new TestCommand();
  readonly #recorder: Recorder;
  readonly #enqueue = oneAtATime();
  readonly #ended = new AbortController();
  /** The ends of the segments of the present test. */
  readonly #ends: string[] = [];
  readonly #progress: Progress = {
    hasEndedTest: false,
    hasRaced: false,
    hasDirectCalls: false,
    failedTests: [],
  };
  readonly #statements: TestStatements;
  /** The requests since the last race. */
  readonly #samples: Sample[] = [];
  readonly #pace: Pace;
  readonly #directCalls = new DirectCalls();
  /** The names of the recorded requests, by `formatLine`. */
  readonly #names = new Map<string, string>();
  #error: Error | undefined;
  #waiting = 0;
  #serving: TestProcess | undefined;
  #requestsBefore = 0;
  #secretsTold = 0;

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
      settle: () => this.#statements.settle(),
      onLost: (segment, reason) => {
        this.#samples.length = 0;
        this.#ends.push(segment.end);
        coverage?.noteLost(segment, reason);
      },
      onUnraced: (name, reason) => coverage?.noteUnraced(name, reason),
    });
  }

  async run(): Promise<RunResult> {
    const { search, command, outputFile, files, pauses, tracesOrigins } = this.#options;
    const { system } = this.#session;
    const instance = system.describeInstance?.();
    assert(instance !== undefined, 'the cluster describes the instance that the tests replace');
    assert(system.tracer instanceof ProcessTracer, 'the tests run as processes');
    const limit = search.limitTime();
    const watching = this.#watch();
    try {
      const exit = await this.#command.run({
        ...instance,
        command,
        outputFile,
        files,
        allowed: (search.options.settings.allow ?? []).map(parseAllowed),
        timeoutMsMin: pauses?.size ? TIMEOUT_MS.paused : TIMEOUT_MS.recorded,
        tracer: tracesOrigins ? system.tracer.settings : undefined,
        signal: AbortSignal.any([limit, this.#ended.signal]),
        createCalls: (from) => this.#createCalls(from),
      });
      await this.#inTurn(() => this.#noteDirectCalls());
      if (this.#error !== undefined) throw this.#error;
      limit.throwIfAborted();
      this.#recorder.lose(REASONS.outsideTest);
      return {
        exit,
        outputFile,
        recorder: this.#recorder,
        variables: Object.keys(instance.env),
        foreign: await this.#command.findForeign(),
        wasLoaded: this.#command.wasLoaded,
        hasLeaked: this.#session.isSpoilt,
        loadedTasks: this.#command.loadedTasks,
        ...this.#progress,
        missingTable: this.#statements.missingTable,
        hasOtherWrites: this.#statements.wroteMs > 0,
      };
    } finally {
      this.#ended.abort();
      await watching;
      this.#tellSecrets();
      this.#command.close();
      // The next run may need the same port.
      const { application } = this.#session;
      for (const database of application.databases) await application.setReachable(database, false);
    }
  }

  #createCalls(from: TestProcess): Omit<HarnessCalls, 'greet'> {
    return {
      // While one process serves a request, a request to another process is a call of a stub.
      request: async (id, head, file) => {
        this.#directCalls.noteSent(head);
        if ((this.#serving ?? from) !== from) return;
        if (file) void this.#inTurn(() => this.#enterFile(file));
        await this.#inTurn(() => this.#record(from, id, head));
      },
      enterFile: (file) => this.#inTurn(() => this.#enterFile(file)),
      endTest: (...args) => this.#inTurn(() => this.#endTest(...args)),
      buildRequest: (...args) => this.#directCalls.noteBuilt(...args),
      sendRequest: (request) => this.#directCalls.noteSent(request),
      noteWrite: this.#options.onFileWrite,
    };
  }

  /** An error ends the run. Work that `isAwaited` makes a slow request lose its turn. */
  #inTurn(work: () => unknown, isAwaited = true): Promise<void> {
    this.#waiting += Number(isAwaited);
    return this.#enqueue(async () => {
      this.#waiting -= Number(isAwaited);
      try {
        if (!this.#ended.signal.aborted) await work();
      } catch (error) {
        this.#error = error as Error;
        this.#ended.abort();
      }
    });
  }

  async #watch(): Promise<void> {
    const { signal } = this.#ended;
    while (!signal.aborted) {
      await this.#inTurn(() => this.#statements.take(), false);
      await sleep(IDLE_POLL_MS, signal);
    }
  }

  async #record(from: TestProcess, id: number, head: Head): Promise<void> {
    const { search, coverage, pauses, titles, onRequest } = this.#options;
    const recorder = this.#recorder;
    const isLogged = await this.#statements.isCommitted();
    const request = await recorder.record(() => this.#serve(from, id, head), isLogged);
    const { name, outcome, mayWrite, tables } = request;
    this.#names.set(formatLine(head), name);
    const isUncommitted = isLogged ? this.#statements.hasOpenWrites && tables.length === 0 : mayWrite;
    if (outcome === 'ok' && isUncommitted) coverage?.noteUnraced(name, REASONS.transaction);
    if (isUnfinishedWrite(request)) coverage?.noteUnraced(name, REASONS.unfinished);
    const sample = takeSample(request, recorder.file, this.#statements.ofRequest);
    this.#samples.push(sample);
    onRequest(sample);
    search.options.say(`running the tests: ${recorder.progress}; ${search.tally.progress}`, 'routine');
    if (pauses?.has(recorder.end) === true) await this.#race(titles.get(recorder.end) ?? '');
  }

  async #serve(from: TestProcess, id: number, head: Head): Promise<Exchange> {
    const over = new AbortController();
    const losePatience = async (): Promise<undefined> => {
      do await sleep(PATIENCE_MS, over.signal);
      while (this.#waiting === 0 && !over.signal.aborted);
    };
    this.#serving = from;
    const served = await Promise.race([from('serve', id).catch(() => undefined), losePatience()]);
    this.#serving = undefined;
    over.abort();
    let obstacle: string | undefined;
    return {
      request: { ...head, body: Buffer.from(served?.body ?? '', 'base64') },
      response: served?.response,
      lateMs: await this.#statements.awaitTimers(head, served?.lateMs ?? 0),
      findObstacle: () => obstacle,
      resend: async (other) => {
        const route = this.#names.get(formatLine(other ?? head)) ?? nameRequest(other ?? head);
        const encoded = other && { ...other, body: other.body.toString('base64') };
        const copy = await from('copy', id, route, encoded);
        obstacle = copy.obstacle;
        if (obstacle !== undefined) throw new Error(obstacle);
        return copy.response;
      },
    };
  }

  #enterFile(file: string): void {
    const recorder = this.#recorder;
    if (file === recorder.file) return;
    // The requests of a global hook are raced with the first test.
    if (recorder.file !== '') recorder.lose(REASONS.outsideTest);
    this.#ends.length = 0;
    recorder.enterFile(file);
  }

  async #endTest(title: string, hasFailed: boolean): Promise<void> {
    if (hasFailed) this.#progress.failedTests.push(title);
    this.#progress.hasEndedTest = true;
    await this.#noteDirectCalls();
    if (this.#recorder.requests > this.#requestsBefore) await this.#race(title);
    for (const end of this.#ends.splice(0)) this.#options.titles.set(end, title);
  }

  async #noteDirectCalls(): Promise<void> {
    await this.#statements.take();
    for (const route of this.#directCalls.takeRoutes(this.#statements.wroteMs)) {
      this.#progress.hasDirectCalls = true;
      this.#options.coverage?.noteUnraced(route, DIRECT_CALL);
    }
  }

  async #race(title: string): Promise<void> {
    const { plan, isDone } = this.#options;
    const recorder = this.#recorder;
    this.#requestsBefore = recorder.requests;
    if (!(await this.#statements.isCommitted())) recorder.lose(REASONS.transaction);
    // Without a write, the recorder would not tell the log of a change of the schema since such a request.
    else if (this.#samples.some(({ hasUnendedBegin }) => hasUnendedBegin)) await this.#session.log.mark();
    const segment = await recorder.cut();
    this.#ends.push(segment.end);
    const { file } = segment;
    const test = { file: file && relative('', file), title };
    const states = segment.states.map((state) => {
      const id = JSON.stringify([file, title, state.writer.name, state.pairs]);
      return { ...state, source: { id, test } };
    });
    const isSafe = (await this.#command.findForeign()) === undefined;
    const ended = {
      test,
      segment: { ...segment, states },
      samples: this.#samples.splice(0),
      pace: this.#pace,
    };
    await this.#pace.measure(async () => {
      for (const races of isSafe ? plan(ended, this.#session) : []) {
        if (races.length === 0) continue;
        this.#progress.hasRaced = true;
        this.#tellSecrets();
        await this.#command.whileRacing(() => withRedo(this.#session, races, (race) => race.work()));
      }
    });
    await this.#command.tellAll('endSegment');
    if (this.#session.isSpoilt || isDone?.() === true) this.#ended.abort();
  }

  #tellSecrets(): void {
    const fresh = [...this.#recorder.secrets].slice(this.#secretsTold);
    this.#secretsTold += fresh.length;
    if (fresh.length > 0) this.#options.search.options.onCredentials(fresh);
  }
}
