/**
 * Notes where each request lies in the log of changes. Ids and tokens are valid again when the data is back there, so
 * the recorded bytes can be sent as they are. They hold credentials, so they stay in memory.
 *
 * No undo reaches back beyond a change of the schema. So a recording consists of *segments*, and each must be raced
 * before the next such change.
 */
import { formatCount, plural } from '../../../base/words.ts';
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import type { ChangeLog, Position } from '../../../external/databases/change-log.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { Noise } from '../../profile/noise.ts';
import type { Exchange } from './proxy.ts';
import { type RecordedState, StatePicker } from './states.ts';
import { type Step, StepReader } from './steps.ts';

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

export interface RecorderOptions {
  readonly log: ChangeLog;
  /** Knows the tables that change by themselves. */
  readonly noise: Noise;
  readonly isCutByTests?: boolean;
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
  unsuccessful = 0;
  file = '';
  /** The `end` of the present segment. */
  end = '';
  /** The cookies, tokens and passwords that have passed. Reports must hide them. */
  readonly secrets = new Set<string>();
  readonly #options: RecorderOptions;
  readonly #counts = new Map<string, number>();
  #reader: StepReader;
  #picker: StatePicker;
  #start: Position | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#picker = new StatePicker(options.isCutByTests);
    this.#reader = new StepReader(options.noise, this.secrets, options.isCutByTests);
  }

  get progress(): string {
    return `${plural(this.requests, 'request')}, of which ${formatCount(this.writes)} wrote`;
  }

  /** Forgets the ids of other files, so that the requests get the same names when this one runs alone. */
  enterFile(file: string): void {
    this.file = file;
    this.#counts.clear();
    this.#reader = new StepReader(this.#options.noise, this.secrets, this.#options.isCutByTests);
  }

  /**
   * Call it for one request at a time.
   *
   * @param isLogged false if the log would have to wait for a lock
   */
  async record(send: () => Promise<Exchange>, isLogged = true): Promise<Step> {
    const { log, settle, onUnraced } = this.#options;
    const start = isLogged ? await this.#mark() : [];
    const begunMs = Date.now();
    const exchange = await send();
    const readings = await settle();
    let barrier: string | undefined;
    const changes = !isLogged
      ? []
      : await log.read(start).catch((error: unknown) => {
          barrier = log.findBarrier(start);
          if (barrier === undefined) throw error;
          return [];
        });
    const step = this.#reader.read(exchange, start, changes, begunMs, readings);
    this.requests++;
    if (step.outcome === 'refused' || step.outcome === 'failed') this.unsuccessful++;
    if (barrier !== undefined) onUnraced(step.name, `it ${barrier}, which cannot be undone`);
    else if (isLogged && step.mayWrite) this.#add(step);
    return step;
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

  #add(step: Step): void {
    const count = (this.#counts.get(step.name) ?? 0) + 1;
    this.#counts.set(step.name, count);
    this.end = JSON.stringify([this.file, step.name, count]);
    this.#start ??= step.start;
    this.#picker.add(step);
    if (step.outcome === 'ok' && step.tables.length > 0) this.writes++;
  }

  async #mark(): Promise<Position> {
    const { log } = this.#options;
    const position = await log.mark();
    const barrier = this.#start && log.findBarrier(this.#start);
    if (barrier !== undefined) this.lose(`the tests then ${barrier}, which cannot be undone`);
    return position;
  }

  #take(): Segment {
    const { file, end } = this;
    const segment = { states: this.#picker.finish(INSTANCE_PORT), isFull: this.#picker.isFull, file, end };
    this.#picker = new StatePicker(this.#options.isCutByTests);
    this.#start = undefined;
    this.end = '';
    return segment;
  }
}

export function explainNoWrites({ requests, unsuccessful }: Recorder): string {
  return (
    `No recorded request succeeded and changed data (${plural(requests, 'request')}, ` +
    `${formatCount(unsuccessful)} refused or failed), so there is nothing to race. Record requests that write.`
  );
}
