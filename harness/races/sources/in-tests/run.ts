/**
 * One run of the user's test command. It handles the calls of the preload script one at a time: it records each
 * request, and at the end of a test, it races the test's segment as the plan says and restores the data.
 *
 * The end of a test is too late if the test closes its application or drops a table. So a later run can pause that
 * test: it races the segment right after its last request, while the test still waits for the response.
 */
import assert from 'node:assert/strict';
import { relative } from 'node:path';
import { sleep } from '../../../base/time.ts';
import { ProcessTracer } from '../../../external/origins/tracer.ts';
import type { TestName } from '../../../history/external/races.ts';
import { FileWatch } from '../../../project/files/watch.ts';
import type { Foreign } from '../../../project/foreign.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { withRedo } from '../record/redo.ts';
import type { Recorder, Segment } from '../record/recorder.ts';
import { parseAllowed } from './allow.ts';
import { CallQueue } from './call-queue.ts';
import type { OfferedCalls, TestProcess } from './process-channels.ts';
import { type CommandOptions, TestCommand } from './command.ts';
import { DIRECT_CALL_REASON, DirectCalls } from './direct-calls.ts';
import { Pace } from './pace.ts';
import { type RecordingOptions, TestRecording } from './recording.ts';
import type { EndedTest, RunPlan } from './run-plan.ts';
import { type AnnouncedRequest, RequestServing } from './serving.ts';
import { TestStatements } from './statements.ts';

/**
 * The tests' timeouts are raised to these values. Recording makes each request slower. During a pause, whole races take
 * place inside a test, so that timeout is practically infinite (12 days), but still fits into Node's timers.
 */
const TEST_TIMEOUT_MS = { recorded: 30_000, paused: 2 ** 30 };
/**
 * How often the tests' own statements are read. If a test drops or copies a database, PostgreSQL gives other
 * connections five seconds to leave it, and the harness must notice that in time.
 */
const STATEMENT_POLL_MS = 25;

export interface RunOptions extends RunPlan, RecordingOptions {
  readonly command: string;
  readonly outputFile: string;
  /** The requests at which to pause, each named by the `Segment.end` of the segment that it ended in an earlier run. */
  readonly pauses: ReadonlySet<string>;
  /**
   * The title of the test to which each segment belongs, by `Segment.end`. A runner reports a title only when the test
   * ends, so all runs share this map, and a pause looks up what an earlier run has added.
   */
  readonly titlesBySegmentEnd: Map<string, string>;
}

interface Progress {
  hasEndedTest: boolean;
  hasRaced: boolean;
  /** Whether a test has called a handler as a function (direct-calls.ts). */
  hasDirectCalls: boolean;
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
  /** Stopping the queue also stops the command. */
  readonly #queue = new CallQueue();
  readonly #statements: TestStatements;
  readonly #serving: RequestServing;
  readonly #recording: TestRecording;
  readonly #directCalls = new DirectCalls();
  readonly #pace: Pace;
  readonly #fileWatch: FileWatch;
  readonly #progress: Progress = {
    hasEndedTest: false,
    hasRaced: false,
    hasDirectCalls: false,
    failedTests: [],
  };

  constructor(session: AppSession, options: RunOptions) {
    this.#session = session;
    this.#options = options;
    this.#statements = new TestStatements(session);
    this.#serving = new RequestServing(this.#queue, this.#statements, session.fileWriters);
    this.#fileWatch = new FileWatch(options.search.fileRules, this.#command.processes);
    this.#pace = new Pace(options.search.options.settings.budgetMs);
    this.#recording = new TestRecording(session, this.#statements, options);
  }

  /** Call it once. It rejects if the search is interrupted, or runs out of time. */
  async run(): Promise<RunResult> {
    const timeLimit = this.#options.search.createTimeLimit();
    const polling = this.#pollStatements();
    this.#session.fileWriters.setWatch(this.#fileWatch);
    try {
      const commandOptions = this.#buildCommandOptions(timeLimit);
      const exit = await this.#command.run(commandOptions);
      await this.#queue.addCall(() => this.#reportDirectCalls());
      this.#queue.throwIfFailed();
      timeLimit.throwIfAborted();
      this.#recording.discardRequestsOutsideTests();
      return {
        exit,
        outputFile: commandOptions.outputFile,
        recorder: this.#recording.recorder,
        variables: Object.keys(commandOptions.env),
        foreign: await this.#command.findForeignConnection(),
        wasLoaded: this.#command.wasLoaded,
        hasLeaked: this.#session.hasLeakedInTests,
        loadedTasks: this.#command.loadedTasks,
        ...this.#progress,
        missingTable: this.#statements.missingTable,
        hasOtherWrites: this.#statements.lastTestWriteAtMs !== undefined,
      };
    } finally {
      this.#queue.stop();
      await polling;
      this.#session.fileWriters.setWatch(undefined);
      this.#command.close();
      // Closes the proxies in front of the databases, because the next run may need the same port.
      const { application } = this.#session;
      for (const database of application.databases) await application.setReachable(database, false);
    }
  }

  #buildCommandOptions(timeLimit: AbortSignal): CommandOptions {
    const { search, command, outputFile, files, pauses, tracesOrigins } = this.#options;
    const { system } = this.#session;
    const instance = system.describeInstance?.();
    assert(instance !== undefined, 'the cluster describes the instance that the tests replace');
    assert(system.tracer instanceof ProcessTracer, 'the tests run as processes');
    return {
      ...instance,
      command,
      outputFile,
      files,
      allowed: (search.options.settings.allow ?? []).map(parseAllowed),
      fileRules: this.#fileWatch.rules,
      timeoutMsMin: pauses.size > 0 ? TEST_TIMEOUT_MS.paused : TEST_TIMEOUT_MS.recorded,
      tracer: tracesOrigins ? system.tracer.settings : undefined,
      signal: AbortSignal.any([timeLimit, this.#queue.stopSignal]),
      createCalls: (testProcess) => this.#createCalls(testProcess),
    };
  }

  #createCalls(testProcess: TestProcess): OfferedCalls {
    const queue = this.#queue;
    const enterFile = (file: string): Promise<void> => queue.addCall(() => this.#recording.enterFile(file));
    return {
      announceRequest: async (id, head, file) => {
        this.#directCalls.noteSent(head);
        // Such a request comes from the application, which calls a stub in this process. It passes unrecorded.
        if (this.#serving.isAnotherProcessServing(testProcess)) return;
        // Not awaited, so that no other call can get into the queue between the file and its request.
        if (file) void enterFile(file);
        await queue.addCall(() => this.#handleRequest({ testProcess, id, head }));
      },
      enterFile,
      endTest: (title, hasFailed) => queue.addCall(() => this.#handleEndOfTest(title, hasFailed)),
      noteBuiltRequest: (request, atMs) => this.#directCalls.noteBuilt(request, atMs),
      noteFetch: (request) => this.#directCalls.noteSent(request),
    };
  }

  async #pollStatements(): Promise<void> {
    const { stopSignal } = this.#queue;
    while (!stopSignal.aborted) {
      await this.#queue.addPoll(() => this.#statements.drain());
      await sleep(STATEMENT_POLL_MS, stopSignal);
    }
  }

  async #handleRequest(request: AnnouncedRequest): Promise<void> {
    const { search, pauses, titlesBySegmentEnd } = this.#options;
    const { recorder } = this.#recording;
    await this.#session.fileWriters.whileRecording(() =>
      this.#recording.record(() => this.#serving.serve(request)),
    );
    search.options.say(`running the tests: ${recorder.progress}; ${search.tally.progress}`, 'routine');
    if (!pauses.has(recorder.end)) return;
    // An unknown test runner reports no titles.
    const title = titlesBySegmentEnd.get(recorder.end) ?? '';
    await this.#raceSegment(title);
  }

  async #handleEndOfTest(title: string, hasFailed: boolean): Promise<void> {
    const { failedTests } = this.#progress;
    // A runner may try a failed test again, and only the last try counts.
    if (failedTests.includes(title)) failedTests.splice(failedTests.indexOf(title), 1);
    if (hasFailed) failedTests.push(title);
    this.#progress.hasEndedTest = true;
    await this.#reportDirectCalls();
    if (this.#recording.hasNewRequests) await this.#raceSegment(title);
    for (const end of this.#recording.takeSegmentEnds()) this.#options.titlesBySegmentEnd.set(end, title);
  }

  async #reportDirectCalls(): Promise<void> {
    await this.#statements.drain();
    for (const route of this.#directCalls.takeRoutes(this.#statements.lastTestWriteAtMs)) {
      this.#progress.hasDirectCalls = true;
      this.#options.coverage?.addUnraced(route, DIRECT_CALL_REASON);
    }
  }

  async #raceSegment(title: string): Promise<void> {
    const { segment, samples } = await this.#recording.finishSegment();
    const isFileKnown = segment.file !== '';
    const test: TestName = { file: isFileKnown ? relative('', segment.file) : '', title };
    const ended = { test, segment: addSources(segment, test), samples, pace: this.#pace };
    // Over a connection that was not redirected, a copy could reach the user's own database.
    const maySendCopies = (await this.#command.findForeignConnection()) === undefined;
    if (maySendCopies) await this.#pace.measure(() => this.#runRounds(ended));
    await this.#command.endSegment();
    if (this.#session.hasLeakedInTests || this.#options.isDone?.() === true) this.#queue.stop();
  }

  async #runRounds(ended: EndedTest): Promise<void> {
    for (const round of this.#options.planRounds(ended, this.#session)) {
      if (round.length === 0) continue;
      this.#progress.hasRaced = true;
      const runRaces = (): Promise<void> => withRedo(this.#session, round, (race) => race.run());
      await this.#command.whileRacing(() => this.#session.fileWriters.whileSendingCopies(runRaces));
    }
  }
}

/**
 * Labels each starting state of the segment with its test, and with an id that is the same in every run of that test.
 * A later run can thus return to the state in which a finding has occurred.
 */
function addSources(segment: Segment, test: TestName): Segment {
  const states = segment.states.map((state) => {
    const id = JSON.stringify([segment.file, test.title, state.writer.name, state.pairs]);
    return { ...state, source: { id, test } };
  });
  return { ...segment, states };
}
