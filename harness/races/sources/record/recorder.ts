/**
 * Notes where each request lies in the log of changes. Ids and tokens are valid again when the data is back there, so
 * the recorded bytes can be sent as they are. They hold credentials, so they stay in memory.
 *
 * No undo reaches back beyond a change of the schema. So a recording consists of *segments*, and each must be raced
 * before the next such change.
 */
import { formatCount, plural } from '../../../base/words.ts';
import type { ChangeLog, Position } from '../../../databases/change-log.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { Exchange } from './exchange.ts';
import { type ReaderOptions, type RecordedRequest, RequestReader } from './requests.ts';
import { type RecordedState, StatePicker } from './states.ts';

export interface Segment {
  /** The latest starting state first, because the log only leads backwards. */
  readonly states: readonly RecordedState[];
  /** Empty unless the tests tell their files. */
  readonly file: string;
  /** Names its last request, also in another run of the same tests. */
  readonly end: string;
  /** Whether it has more pairs than were kept. */
  readonly isFull: boolean;
}

interface RecorderOptions extends ReaderOptions {
  readonly log: ChangeLog;
  /** Resolves to the statements of a request, when its work has reached the services. */
  readonly settle: () => Promise<readonly Reading[]>;
  /** Gets a segment that can no longer be raced. */
  readonly onLost: (segment: Segment, reason: string) => void;
  /** Gets a request whose changes cannot be undone. */
  readonly onUnraced: (name: string, reason: string) => void;
}

export class Recorder {
  requests = 0;
  writes = 0;
  file = '';
  /** The `end` of the present segment. */
  end = '';
  /** The cookies, tokens and passwords that have passed. Reports must hide them. */
  readonly secrets = new Set<string>();
  readonly #options: RecorderOptions;
  readonly #counts = new Map<string, number>();
  readonly #reader: RequestReader;
  #picker: StatePicker;
  #start: Position | undefined;
  #unsuccessful = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#picker = new StatePicker(options.isCutByTests);
    this.#reader = new RequestReader(options, this.secrets);
  }

  get progress(): string {
    return `${plural(this.requests, 'request')}, of which ${formatCount(this.writes)} wrote`;
  }

  /** Forgets the ids of other files, so that the requests get the same names when this file runs alone. */
  enterFile(file: string): void {
    this.file = file;
    this.#counts.clear();
    this.#reader.enterFile(file);
  }

  /**
   * Call it for one request at a time.
   *
   * @param isLogged false if the log would have to wait for a lock
   */
  async record(send: () => Promise<Exchange>, isLogged = true): Promise<RecordedRequest> {
    const { log, settle, onUnraced } = this.#options;
    const start = isLogged ? await this.#mark() : [];
    const begunMs = Date.now();
    const exchange = await send();
    const readings = await settle();
    let barrier: string | undefined;
    const changes = await (isLogged ? log.read(start) : Promise.resolve([])).catch((error: unknown) => {
      barrier = log.findBarrier(start);
      if (barrier === undefined) throw error;
      return [];
    });
    const recorded = this.#reader.read(exchange, start, changes, begunMs, readings);
    this.requests++;
    if (recorded.outcome === 'refused' || recorded.outcome === 'failed') this.#unsuccessful++;
    if (barrier !== undefined) onUnraced(recorded.name, `it ${barrier}, which cannot be undone`);
    else if (isLogged && recorded.mayWrite) this.#add(recorded);
    return recorded;
  }

  /** Says why there is nothing to race, unless a request has written. */
  explainEmpty(withoutRequests: string): string[] {
    if (this.requests === 0) return [withoutRequests];
    if (this.writes > 0) return [];
    return [
      `No recorded request succeeded and changed data (${plural(this.requests, 'request')}, ` +
        `${formatCount(this.#unsuccessful)} refused or failed), so there is nothing to race. ` +
        'Record requests that write.',
    ];
  }

  /** Ends the segment, whose states can be entered now. */
  async cut(): Promise<Segment> {
    if (this.#start !== undefined) await this.#mark();
    return this.#take();
  }

  /** Ends the segment without racing it. */
  lose(reason: string): void {
    this.#options.onLost(this.#take(), reason);
  }

  #add(request: RecordedRequest): void {
    const count = (this.#counts.get(request.name) ?? 0) + 1;
    this.#counts.set(request.name, count);
    this.end = JSON.stringify([this.file, request.name, count]);
    this.#start ??= request.start;
    this.#picker.add(request);
    if (request.hasWritten) this.writes++;
  }

  async #mark(): Promise<Position> {
    const { log } = this.#options;
    const position = await log.mark();
    if (this.#start === undefined) return position;
    const barrier = log.findBarrier(this.#start);
    if (barrier !== undefined) this.lose(`the tests then ${barrier}, which cannot be undone`);
    return position;
  }

  #take(): Segment {
    const { file, end } = this;
    const segment = { states: this.#picker.finish(), isFull: this.#picker.isFull, file, end };
    this.#picker = new StatePicker(this.#options.isCutByTests);
    this.#start = undefined;
    this.end = '';
    return segment;
  }
}
