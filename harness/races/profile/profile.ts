/**
 * What a search knows about the application, learned from serial runs. Each field covers one topic, and stores its
 * knowledge in `ProfileData`. The class itself learns which words of a response differ by chance, and which tables are
 * read.
 */
import { ANY } from '../../databases/footprint.ts';
import type { Reading } from '../../history/external/statement.ts';
import type { Observation } from '../observation/observation.ts';
import { type TableRef, isInserted, toTableKey } from '../observation/state.ts';
import { maskGenerated, splitWords } from '../observation/words.ts';
import { Bookkeeping } from './bookkeeping.ts';
import { ProfileData } from './data.ts';
import { IdleTraffic } from './idle-traffic.ts';
import { Ignored } from './ignored.ts';
import { Jobs } from './jobs.ts';
import { findLagMs, learnLags } from './lags.ts';
import { Noise } from './noise.ts';
import { Queues } from './queues.ts';

/** In a list of the indexes of differing words, this entry says that the number of words differs. */
const WORD_COUNT_DIFFERS = -1;
/** The actions of a statement that change no existing row. `request` is a call to a mock. */
const APPEND_ONLY_ACTIONS = ['insert', 'request', 'read'];

export class AppProfile {
  readonly data: ProfileData;
  readonly ignored: Ignored;
  readonly idle: IdleTraffic;
  readonly queues: Queues;
  readonly jobs: Jobs;
  readonly noise: Noise;
  readonly bookkeeping: Bookkeeping;

  constructor(data = new ProfileData()) {
    this.data = data;
    this.ignored = new Ignored(data);
    this.idle = new IdleTraffic(data);
    this.queues = new Queues(data);
    this.jobs = new Jobs(data, this.queues);
    this.noise = new Noise(data, this.ignored, this.queues);
    this.bookkeeping = new Bookkeeping(data, this.noise);
  }

  learnSerialRun(run: Observation): void {
    if (run.requests.length === 1) this.jobs.learn(run);
    this.#learnReadTables(run);
    this.learnQueries(run.sent.map(({ reading }) => reading));
    learnLags(run, this);
  }

  /** Learns the noise from equal runs (see `Noise.learn`), unless a request has had different outcomes in them. */
  learnEqualRuns(runs: readonly Observation[], isCacheRuledOut = false): void {
    const [first, ...repetitions] = runs;
    const joinOutcomes = ({ outcomes }: Observation): string => outcomes.map(({ type }) => type).join();
    if (repetitions.some((run) => joinOutcomes(run) !== joinOutcomes(first))) return;
    this.noise.learn(runs, isCacheRuledOut);
    if (first.requests.length === 1) this.#learnResponseNoise(first, repetitions);
  }

  /** Whether the responses in two runs of one request differ by more than noise. False if that cannot be told. */
  haveDifferentResponses(run: Observation, otherRun: Observation): boolean {
    const noisyWords = this.data.responseNoise.get(run.requests[0]);
    if (noisyWords === undefined || noisyWords.has(WORD_COUNT_DIFFERS)) return false;
    return listDifferingWords(run, otherRun).some((index) => !noisyWords.has(index));
  }

  /** Whether any request or job reads, updates or deletes rows of the table. A pure log only gets new rows. */
  isRead(table: TableRef): boolean {
    return this.data.readTables.has(toTableKey(table));
  }

  /** Like `isRead`, but also true if a function, a view, a script or a mock may read any table of that service. */
  mayBeRead(table: TableRef): boolean {
    return this.isRead(table) || this.isRead({ service: table.service, table: ANY });
  }

  learnQueries(readings: readonly Reading[]): void {
    for (const [action, table] of readings.flatMap(({ tables = [] }) => tables))
      if (action === 'read' || action === 'lock') this.data.queriedTables.add(table);
  }

  /** Whether a query names the table, or may read any table. Unlike in `isRead`, an update does not count. */
  mayBeQueried({ service, table }: TableRef): boolean {
    const nameWithoutSchema = table.slice(table.lastIndexOf('.') + 1);
    return this.data.queriedTables.has(nameWithoutSchema) || this.isRead({ service, table: ANY });
  }

  findLagMs(requests: readonly string[]): number {
    return findLagMs(requests, this.data);
  }

  #learnResponseNoise(first: Observation, repetitions: readonly Observation[]): void {
    const noisyWords = this.data.responseNoise.getOrInsertComputed(first.requests[0], () => new Set());
    for (const index of repetitions.flatMap((run) => listDifferingWords(first, run))) noisyWords.add(index);
  }

  /** An update or a delete counts as a read, because it has to find its rows. */
  #learnReadTables({ sent, changes }: Observation): void {
    const { readTables } = this.data;
    for (const change of changes) if (!isInserted(change)) readTables.add(toTableKey(change));
    for (const { service, footprint, reading } of sent) {
      const tables = [...footprint.reads];
      if (footprint.mayRead.includes(ANY)) tables.push(ANY);
      const onlyAppends = reading.tables?.every(([action]) => APPEND_ONLY_ACTIONS.includes(action)) === true;
      if (!onlyAppends) tables.push(...footprint.writes);
      for (const table of tables) readTables.add(toTableKey({ service, table }));
    }
  }
}

/** Returns the indexes of the words in which two responses of one request differ, apart from ids and times. */
function listDifferingWords(run: Observation, otherRun: Observation): number[] {
  const words = splitWords(maskGenerated(run.results[0]));
  const otherWords = splitWords(maskGenerated(otherRun.results[0]));
  if (words.length !== otherWords.length) return [WORD_COUNT_DIFFERS];
  return [...words.keys()].filter((index) => words[index] !== otherWords[index]);
}
