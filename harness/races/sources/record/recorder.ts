/**
 * Records requests together with their positions in the change log. After an undo to such a position, the request's ids
 * and tokens are valid again, so its bytes can be sent unchanged. Those bytes hold credentials, so they are kept only
 * in memory. The log cannot undo a change of the schema, which therefore loses the current segment.
 */
import { formatCount, plural } from '../../../base/words.ts';
import { LIMITS } from '../../../base/limits.ts';
import type { ChangeLog, Position } from '../../../external/change-log.ts';
import type { Change } from '../../../databases/change.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { Exchange } from './exchange.ts';
import { type ReaderOptions, type RecordedRequest, RequestReader } from './requests.ts';
import { type RecordedState, StatePicker } from './states.ts';

/** Identifies a segment, also in another run of the same tests. */
export interface SegmentId {
  /** The test file that has sent the requests. Empty if that is not known, as with `--record`. */
  readonly file: string;
  /** An opaque key for the segment's last request that may write, such as "the third `POST /orders` of this file". */
  readonly end: string;
}

export interface Segment extends SegmentId {
  /** The points from which pairs are to be raced. The latest comes first, because an undo only leads backwards. */
  readonly states: readonly RecordedState[];
  /** Whether pairs were left out, because the segment has more than `PAIRS_MAX`. */
  readonly isFull: boolean;
}

interface RecorderOptions extends ReaderOptions {
  readonly log: ChangeLog;
  /** Whether the recording runs inside the user's tests, and is raced after each test. */
  readonly isCutByTests?: boolean;
  /** Waits until the work of the last request has reached the databases, and returns its parsed statements. */
  readonly settle: () => Promise<readonly Reading[]>;
  readonly onLost: (segment: Segment, reason: string) => void;
  /** Called with the name of each request that may write, but cannot be sent again or undone. */
  readonly onUnraced: (name: string, reason: string) => void;
}

/** One request's changes according to the log, or an action that cannot be undone, as in "ran DROP TABLE guest". */
type LogResult =
  | { readonly kind: 'read'; readonly changes: Change[] }
  | { readonly kind: 'irreversible'; readonly action: string }
  | { readonly kind: 'unread' };

/** The start of a request that was recorded without the log. No undo can reach it. */
const NO_POSITION: Position = [];

const UNFINISHED_REASON =
  `it streamed, kept other requests waiting, or had a body above ${LIMITS.recordedBody.words}. ` +
  "To accept that, add the route to the target's ignore";

export class Recorder {
  /** The number of requests in all segments. */
  requestCount = 0;
  /** The number of those requests that have succeeded and changed data. */
  writeCount = 0;
  /** The `SegmentId.file` of the current segment. */
  file = '';
  /** The `SegmentId.end` of the current segment so far. Empty while that segment has no request. */
  end = '';
  /** The cookies, tokens and passwords that the recorder has seen. The names of routes leave them out. */
  readonly secrets = new Set<string>();
  readonly #options: RecorderOptions;
  /** How many requests of each name the segments of the current test file have. */
  readonly #countsByName = new Map<string, number>();
  readonly #reader: RequestReader;
  #picker: StatePicker;
  /** The position of the log before the current segment. Undefined while that segment has no request. */
  #segmentStart: Position | undefined;
  #refusedOrFailedCount = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#picker = this.#createPicker();
    this.#reader = new RequestReader(options, this.secrets);
  }

  get progress(): string {
    return `${plural(this.requestCount, 'request')}, of which ${formatCount(this.writeCount)} wrote`;
  }

  /** Forgets the ids from other test files, so that the requests get the same names when this file runs alone. */
  enterFile(file: string): void {
    this.file = file;
    this.#countsByName.clear();
    this.#reader.enterFile(file);
  }

  /**
   * Sends one request and records it. Calls must not overlap. Pass `canReadLog: false` if the log would have to wait
   * for the lock of an open transaction. The request is then named, but it is not raced.
   */
  async record(send: () => Promise<Exchange>, { canReadLog = true } = {}): Promise<RecordedRequest> {
    const { settle, onUnraced } = this.#options;
    const start = canReadLog ? await this.#markLogAndCheckSchema() : NO_POSITION;
    const begunMs = Date.now();
    const exchange = await send();
    const readings = await settle();
    const logResult: LogResult = canReadLog ? await this.#readLog(start) : { kind: 'unread' };
    const changes = logResult.kind === 'read' ? logResult.changes : [];
    const request = this.#reader.read(exchange, start, changes, begunMs, readings);
    this.requestCount++;
    if (request.outcome === 'refused' || request.outcome === 'failed') this.#refusedOrFailedCount++;
    if (request.outcome === 'unfinished' && request.mayWrite) onUnraced(request.name, UNFINISHED_REASON);
    if (logResult.kind === 'irreversible')
      onUnraced(request.name, `it ${logResult.action}, which cannot be undone`);
    if (logResult.kind === 'read' && request.mayWrite) this.#addToSegment(request);
    return request;
  }

  /** Returns a sentence that says why there is nothing to race, or no sentence if some request has written. */
  explainEmpty(noRequestMessage: string): string[] {
    if (this.requestCount === 0) return [noRequestMessage];
    if (this.writeCount > 0) return [];
    return [
      `No recorded request succeeded and changed data (${plural(this.requestCount, 'request')}, ` +
        `${formatCount(this.#refusedOrFailedCount)} refused or failed), so there is nothing to race. ` +
        'Record requests that write.',
    ];
  }

  /** Ends the current segment, and returns it for racing. If it turns out to be lost, the result has no states. */
  async finishSegment(): Promise<Segment> {
    if (this.#segmentStart !== undefined) await this.#markLogAndCheckSchema();
    return this.#takeSegment();
  }

  discardSegment(reason: string): void {
    this.#options.onLost(this.#takeSegment(), reason);
  }

  #addToSegment(request: RecordedRequest): void {
    const count = (this.#countsByName.get(request.name) ?? 0) + 1;
    this.#countsByName.set(request.name, count);
    this.end = JSON.stringify([this.file, request.name, count]);
    this.#segmentStart ??= request.start;
    this.#picker.add(request);
    if (request.hasWritten) this.writeCount++;
  }

  /** Returns the log's present position. If the schema has changed since the segment began, the segment is lost. */
  async #markLogAndCheckSchema(): Promise<Position> {
    const { log } = this.#options;
    const position = await log.mark();
    if (this.#segmentStart === undefined) return position;
    const irreversibleAction = log.findBarrier(this.#segmentStart);
    if (irreversibleAction !== undefined)
      this.discardSegment(`the tests then ${irreversibleAction}, which cannot be undone`);
    return position;
  }

  async #readLog(start: Position): Promise<LogResult> {
    const { log } = this.#options;
    try {
      return { kind: 'read', changes: await log.read(start) };
    } catch (error) {
      const action = log.findBarrier(start);
      if (action === undefined) throw error;
      return { kind: 'irreversible', action };
    }
  }

  #takeSegment(): Segment {
    const states = this.#picker.finish();
    const segment = { states, isFull: this.#picker.isFull, file: this.file, end: this.end };
    this.#picker = this.#createPicker();
    this.#segmentStart = undefined;
    this.end = '';
    return segment;
  }

  #createPicker(): StatePicker {
    return new StatePicker({ isSingleTest: this.#options.isCutByTests === true });
  }
}
