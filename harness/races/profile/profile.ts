/** Learns an application from its serial runs, and answers questions about it. data.ts has all that it knows. */
import { getOrInsert } from '../../base/collections.ts';
import { ANY } from '../../databases/footprint.ts';
import type { Observation } from '../observation/observation.ts';
import { type InTable, isInserted, nameTable } from '../observation/state.ts';
import { type ObservedStatement, isClaim } from '../observation/statement.ts';
import { maskGenerated, splitWords } from '../observation/words.ts';
import { Bookkeeping } from './bookkeeping.ts';
import { ProfileData } from './data.ts';
import { IdleTraffic } from './idle-traffic.ts';
import { Ignored } from './ignored.ts';
import { Jobs } from './jobs.ts';
import { Noise } from './noise.ts';
import { Queues } from './queues.ts';

/** Work that begins later than this after a response, or after the work before it, shows only through a poll. */
export const PATIENT_MS = 1500;
const LAG_MIN_MS = 25;
/** Stands for the number of words among the positions in a response. */
const LENGTH = -1;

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
    this.#learnReads(run);
    this.#learnLags(run);
  }

  /**
   * Takes runs of the same serial order from the same state.
   *
   * @param runs the second has got other ids than the first, and a third the same ids
   * @param isCacheRuledOut whether each run had instances that had just started
   */
  learnEqualRuns(runs: readonly Observation[], isCacheRuledOut = false): void {
    const [first, ...others] = runs;
    const listTypes = ({ outcomes }: Observation): string => outcomes.map(({ type }) => type).join();
    if (others.some((run) => listTypes(run) !== listTypes(first))) return;
    this.noise.learn(runs, isCacheRuledOut);
    if (first.requests.length > 1) return;
    const noisy = getOrInsert(this.data.responseNoise, first.requests[0], () => new Set());
    for (const position of others.flatMap((run) => listDifferingWords(first, run))) noisy.add(position);
  }

  /** Whether two runs of one request have given responses that differ by more than noise. */
  hasOtherResponse(run: Observation, other: Observation): boolean {
    const noisy = this.data.responseNoise.get(run.requests[0]);
    if (noisy?.has(LENGTH) !== false) return false;
    return listDifferingWords(run, other).some((position) => !noisy.has(position));
  }

  /** Whether any request or job does more with the table than to add rows. */
  isRead(place: InTable): boolean {
    return this.data.readTables.has(nameTable(place));
  }

  /** Also through a function, a view or a script. Whatever lies behind a mock may read its calls. */
  mayBeRead(place: InTable): boolean {
    return this.isRead(place) || this.isRead({ service: place.service, table: ANY });
  }

  findLag(requests: readonly string[]): number {
    return Math.max(...requests.map((request) => this.data.lags.get(request) ?? 0));
  }

  /** Call if work has come after its trial. */
  lengthenLags(requests: readonly string[]): void {
    for (const request of requests)
      this.data.lags.set(request, Math.min(PATIENT_MS, LAG_MIN_MS + 2 * this.findLag([request])));
  }

  #learnReads({ sent, changes }: Observation): void {
    const { readTables } = this.data;
    for (const change of changes) if (!isInserted(change)) readTables.add(nameTable(change));
    for (const { service, footprint, reading } of sent) {
      const onlyAdds =
        reading.tables?.every(([action]) => ['insert', 'request', 'read'].includes(action)) === true;
      const opaque = footprint.mayRead.filter((table) => table === ANY);
      for (const table of [...footprint.reads, ...opaque, ...(onlyAdds ? [] : footprint.writes)])
        readTables.add(nameTable({ service, table }));
    }
  }

  /** In a pair, the jobs are those of a request that is known to have some, if there is such a request. */
  #learnLags({ requests, sent }: Observation): void {
    const { lags } = this.data;
    const ofJobs = sent.filter(({ isJob }) => isJob);
    const work = ofJobs.filter((statement) => isClaim(statement) || !this.queues.owns(statement));
    if (work.length === 0) return;
    // A poll whose reply looks the same with and without a job does not show as a claim.
    const polls = work.some(isClaim) ? [] : this.idle.polls.filter(({ isBlocking }) => !isBlocking);
    const intervalMs = polls.length === 0 ? 0 : Math.min(...polls.map((poll) => poll.intervalMs));
    const known = requests.filter((request) => lags.has(request));
    for (const request of known.length > 0 ? known : requests) {
      const job = this.jobs.find(request);
      if (!job?.polls.length) lags.set(request, Math.max(toLag(work, intervalMs), this.findLag([request])));
      // The typical statements of a job include no unrelated statements, so they may also shorten the lag.
      else if (requests.length === 1) lags.set(request, toLag(job.statements, 0));
    }
  }
}

function toLag(statements: readonly ObservedStatement[], leastMs: number): number {
  const longestMs = statements.reduce((most, { pauseMs }) => Math.max(most, pauseMs), leastMs);
  return Math.min(2 * PATIENT_MS, LAG_MIN_MS + 2 * longestMs);
}

function listDifferingWords(run: Observation, other: Observation): number[] {
  const [words, otherWords] = [run, other].map(({ results }) => splitWords(maskGenerated(results[0])));
  if (words.length !== otherWords.length) return [LENGTH];
  return [...words.keys()].filter((position) => words[position] !== otherWords[position]);
}
