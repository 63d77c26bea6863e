/**
 * Records the requests of one run of the user's tests. ../record/recorder.ts does the recording itself. This file adds
 * what is special about tests: they come in files, and may keep a transaction open around their requests, whose writes
 * then never reach the change log.
 */
import type { AppSession } from '../../execution/app-session.ts';
import type { SearchContext } from '../../search/context.ts';
import type { PairCoverage } from '../record/coverage.ts';
import type { Exchange } from '../record/exchange.ts';
import { Recorder, type Segment } from '../record/recorder.ts';
import type { RecordedRequest } from '../record/requests.ts';
import { type Sample, takeSample } from './derived/sample.ts';
import type { TestStatements } from './statements.ts';

/** Each reason continues the sentence "POST /orders was not raced: …". */
const UNRACED_REASONS = {
  transaction: 'its writes stay in an open transaction. Let the test commit, and clean up afterwards',
  outsideTest: 'no test ended after it, and another run of the tests did not send it again',
};

export interface RecordingOptions {
  readonly search: SearchContext;
  /** Whether an earlier run has sent the same requests, whose names they must keep. */
  readonly isRevisit: boolean;
  /** Is told which requests could not be raced, and why. Undefined if an earlier run has told it already. */
  readonly coverage: PairCoverage | undefined;
  /** Gets each recorded request, together with what its statements show about it. */
  readonly onRequest: (sample: Sample) => void;
}

export interface FinishedSegment {
  readonly segment: Segment;
  /** The segment's requests. Empty if the segment is lost. */
  readonly samples: readonly Sample[];
}

/** Calls must not overlap. */
export class TestRecording {
  readonly recorder: Recorder;
  readonly #session: AppSession;
  readonly #statements: TestStatements;
  readonly #options: RecordingOptions;
  readonly #samples: Sample[] = [];
  /** The `Segment.end` of each segment, finished or lost, that `takeSegmentEnds` has not returned yet. */
  readonly #segmentEnds: string[] = [];
  /** The number of requests that had been recorded at the last call of `finishSegment`. */
  #finishedRequestCount = 0;

  constructor(session: AppSession, statements: TestStatements, options: RecordingOptions) {
    const { search, isRevisit, coverage } = options;
    this.#session = session;
    this.#statements = statements;
    this.#options = options;
    this.recorder = new Recorder({
      log: session.log,
      noise: search.profile.noise,
      routes: search.routes,
      isRerun: isRevisit,
      isCutByTests: true,
      settle: () => statements.finishRequest(),
      onLost: (segment, reason) => {
        this.#samples.length = 0;
        this.#segmentEnds.push(segment.end);
        coverage?.addLostSegment(segment, reason);
      },
      onUnraced: (name, reason) => coverage?.addUnraced(name, reason),
    });
  }

  /** Whether a request has been recorded since the last call of `finishSegment`. */
  get hasNewRequests(): boolean {
    return this.recorder.requestCount > this.#finishedRequestCount;
  }

  /** Does nothing if the file is the current file already. */
  enterFile(file: string): void {
    const { recorder } = this;
    if (file === recorder.file) return;
    // Requests before the first file come from a global hook. They are kept, and raced with the first test.
    const isFirstFile = recorder.file === '';
    if (!isFirstFile) this.discardRequestsOutsideTests();
    this.#segmentEnds.length = 0;
    recorder.enterFile(file);
  }

  async record(serve: () => Promise<Exchange>): Promise<RecordedRequest> {
    const { coverage, onRequest } = this.#options;
    // While a transaction is open, reading the change log would wait for a lock.
    const canReadLog = await this.#statements.waitForCommits();
    const request = await this.recorder.record(serve, { canReadLog });
    if (request.outcome === 'ok' && this.#writesInOpenTransaction(request, canReadLog))
      coverage?.addUnraced(request.name, UNRACED_REASONS.transaction);
    const sample = takeSample(request, this.recorder.file, this.#statements.lastRequestStatements);
    this.#samples.push(sample);
    onRequest(sample);
    return request;
  }

  async finishSegment(): Promise<FinishedSegment> {
    const { recorder } = this;
    this.#finishedRequestCount = recorder.requestCount;
    const isCommitted = await this.#statements.waitForCommits();
    if (!isCommitted) recorder.discardSegment(UNRACED_REASONS.transaction);
    else if (this.#samples.some(({ hasUnendedBegin }) => hasUnendedBegin)) {
      // unended-transactions.ts will ask the log whether the schema has changed since that request. The log checks the
      // schema only in `mark`, which the recorder does not call for a segment whose requests only read.
      await this.#session.log.mark();
    }
    const segment = await recorder.finishSegment();
    this.#segmentEnds.push(segment.end);
    return { segment, samples: this.#samples.splice(0) };
  }

  /** Gives up the requests after the end of the last test, such as those of an `after` hook. */
  discardRequestsOutsideTests(): void {
    this.recorder.discardSegment(UNRACED_REASONS.outsideTest);
  }

  /**
   * Call it at the end of a test. Returns the `Segment.end` of each of the test's segments. A test has several if it
   * changes the schema, or if some of its requests are raced before it ends.
   */
  takeSegmentEnds(): string[] {
    return this.#segmentEnds.splice(0);
  }

  #writesInOpenTransaction({ mayWrite, tables }: RecordedRequest, wasLogRead: boolean): boolean {
    // A transaction was open before the request, so its changes are unknown. Any write is taken to be inside it.
    if (!wasLogRead) return mayWrite;
    const hasCommittedChanges = tables.length > 0;
    return this.#statements.hasUncommittedWrites && !hasCommittedChanges;
  }
}
