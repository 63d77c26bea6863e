/**
 * Keeps count of what a search for races plans and finishes, and builds the report from that. A pair that is planned
 * but never finished is reported as unknown, so a search that ends early cannot pass.
 *
 * A *pair* is two requests that are raced, and each of its *schedules* is one way to overlap them. A *single* is a
 * request that is tested alone under faults. An *unknown reason* keeps the search from passing, and a *note* only tells
 * the user about a limit. Recordings use a temporary tally for each starting state, and merge it into the main tally.
 */
import { getOrInsert, sum } from '../../base/collections.ts';
import { formatList, plural } from '../../base/words.ts';
import type { PairResult, UnknownReason, RaceFinding, RaceReport } from '../../history/external/races.ts';
import { type Pair, toRequestsKey } from '../planning/starting-state.ts';

interface PairCounts {
  readonly requests: Pair;
  /** How often the pair is to be raced. A recording may race one pair from several starting states. */
  planned: number;
  finished: number;
  /** The number of schedules that were run as planned. */
  schedules: number;
  /** The part of `schedules` from races in which a lock always kept the two requests apart. */
  queuedSchedules: number;
}

/** Whether the reason is about this pair, or about one of its requests. */
export function concernsPair({ requests }: UnknownReason, pair: Pair): boolean {
  return requests.length === 1 ? pair.includes(requests[0]) : toRequestsKey(requests) === toRequestsKey(pair);
}

export class Tally {
  /** The number of runs with each type of fault, and of races between a request and its own background jobs. */
  readonly counts = { breaks: 0, lostReplies: 0, kills: 0, jobSchedules: 0 };
  /** The requests that change data other than logs and rate limiters. A search without any has tested nothing. */
  readonly writingRequests = new Set<string>();
  /** The tables that the requests change when they do not overlap. */
  readonly changedTables = new Set<string>();
  /** The pairs, by `toRequestsKey`, for which a quick search has skipped some schedules. */
  readonly shortenedPairs = new Set<string>();
  /** Only inside the user's tests: the routes that write the same table, but were never raced with each other. */
  unpaired: RaceReport['unpaired'];
  /** The key is `toRequestsKey`. */
  readonly #pairs = new Map<string, PairCounts>();
  /** The key is the sentence. */
  readonly #unknownReasons = new Map<string, UnknownReason>();
  readonly #notes = new Set<string>();
  /** Every request that was ever planned, in a pair or as a single. */
  readonly #requests = new Set<string>();
  readonly #singles = new Set<string>();
  /** Maps the description of a fault to the requests whose jobs were not delivered again in time after that fault. */
  readonly #lateRedeliveries = new Map<string, Set<string>>();
  #unfinishedSingleCount = 0;

  /** A line such as "3 of 10 pairs, 14 interleavings, 2 faults". */
  get progress(): string {
    const pairs = [...this.#pairs.values()];
    const finishedCount = pairs.filter(({ finished, planned }) => finished >= planned).length;
    const scheduleCount = this.counts.jobSchedules + sum(pairs.map(({ schedules }) => schedules));
    const faultCount = this.counts.breaks + this.counts.lostReplies + this.counts.kills;
    const faults = faultCount === 0 ? '' : `, ${plural(faultCount, 'fault')}`;
    return `${finishedCount} of ${plural(pairs.length, 'pair')}, ${plural(scheduleCount, 'interleaving')}${faults}`;
  }

  get hasUnknownReasons(): boolean {
    return this.#unknownReasons.size > 0;
  }

  /** Whether no request was ever planned. */
  get isEmpty(): boolean {
    return this.#requests.size === 0;
  }

  /** Each planned request as a list of one name, followed by each planned pair. */
  get plannedRequests(): (readonly string[])[] {
    return [
      ...this.#listRequests().map((name) => [name]),
      ...[...this.#pairs.values()].map(({ requests }) => requests),
    ];
  }

  /** Announces work. Each pair stays unknown until a call of `finishPair` or `dropPair` for it. */
  plan(pairs: readonly Pair[], singles: readonly string[]): void {
    for (const name of [...singles, ...pairs.flat()]) this.#requests.add(name);
    for (const name of singles) this.#singles.add(name);
    this.#unfinishedSingleCount += singles.length;
    for (const requests of pairs) {
      const create = (): PairCounts => ({
        requests,
        planned: 0,
        finished: 0,
        schedules: 0,
        queuedSchedules: 0,
      });
      getOrInsert(this.#pairs, toRequestsKey(requests), create).planned++;
    }
  }

  /** @param isQueued whether a lock has kept the two requests apart in each of these schedules */
  finishPair(pair: Pair, scheduleCount: number, isQueued = false): void {
    const counts = this.#pairs.get(toRequestsKey(pair));
    if (counts === undefined) return;
    counts.finished++;
    counts.schedules += scheduleCount;
    if (isQueued) counts.queuedSchedules += scheduleCount;
  }

  finishSingles(count = 1): void {
    this.#unfinishedSingleCount -= count;
  }

  /** Takes back one `plan` of the pair, as when two recorded requests do not both work on the same data. */
  dropPair(pair: Pair): void {
    const counts = this.#pairs.get(toRequestsKey(pair));
    if (counts === undefined) return;
    counts.planned--;
    if (counts.planned === 0) this.#pairs.delete(toRequestsKey(pair));
  }

  /** Adds the fault counts, writing requests, changed tables and notes of another tally, but not its verdicts. */
  mergeFacts(source: Tally): void {
    for (const counter of Object.keys(this.counts) as (keyof Tally['counts'])[])
      this.counts[counter] += source.counts[counter];
    for (const [fault, requests] of source.#lateRedeliveries)
      for (const request of requests) this.noteLateRedelivery(request, fault);
    for (const request of source.writingRequests) this.writingRequests.add(request);
    for (const table of source.changedTables) this.changedTables.add(table);
    for (const note of source.#notes) this.note(note);
  }

  /**
   * Adds the pairs of another tally that have a verdict, and its facts. Returns false, and adds nothing, if none has.
   */
  mergeFinishedPairs(source: Tally): boolean {
    const finished = source.toReport().pairs.filter(({ state }) => state !== 'unknown');
    if (finished.length === 0) return false;
    for (const { requests, schedules, isQueued } of finished) {
      this.plan([requests], []);
      this.finishPair(requests, schedules, isQueued);
    }
    this.mergeFacts(source);
    return true;
  }

  /**
   * Keeps the search from passing.
   *
   * @param requests the pair or the request that the reason is about. Empty if it is about the whole search.
   * @param sentence the reason for the user. A full stop is added if it has none.
   */
  markUnknown(requests: readonly string[], sentence: string): void {
    this.#unknownReasons.set(sentence, { requests, sentence: `${sentence.replace(/\.$/, '')}.` });
  }

  note(sentence: string): void {
    this.#notes.add(sentence);
  }

  /** Records that a queue has not delivered the request's job again in time. All such cases share one note. */
  noteLateRedelivery(request: string, faultDescription: string): void {
    getOrInsert(this.#lateRedeliveries, faultDescription, () => new Set()).add(request);
  }

  /** Returns the words that complete "The search ended with …". */
  describeUntried(): string {
    if (this.isEmpty) return 'nothing tried';
    const untried = [...this.#pairs.values()].filter(({ planned, finished }) => finished < planned);
    // Inside the user's tests, pairs are planned test by test. So a search can end early with all its plans finished.
    if (untried.length + this.#unfinishedSingleCount === 0) return 'the requests of later tests untried';
    if (untried.length === 0) return `faults untried, after ${this.progress}`;
    return `${plural(untried.length, 'pair')} untried, such as ${untried[0].requests.join(' and ')}`;
  }

  /** @param unconfirmed the reasons that come from failures that did not occur a second time */
  toReport(
    findings: readonly RaceFinding[] = [],
    unconfirmed: readonly UnknownReason[] = [],
  ): Omit<RaceReport, 'noise'> {
    const reasons = [...this.#unknownReasons.values(), ...unconfirmed];
    // An unconfirmed failure gives the same sentence for each of its pairs, and the report needs that sentence once.
    const distinctReasons = [...Map.groupBy(reasons, ({ sentence }) => sentence).values()].map(
      ([first]) => first,
    );
    return {
      requests: this.#listRequests(),
      pairs: [...this.#pairs.values()].map((counts) => toPairResult(counts, findings, reasons)),
      ...this.counts,
      findings,
      doubts: distinctReasons,
      reached: [...this.changedTables].sort(),
      ...(this.unpaired && { unpaired: this.unpaired }),
      notes: [...this.#describeLateRedeliveries(), ...this.#notes],
    };
  }

  /** Leaves out the requests that are not singles, and whose pairs have all been dropped. */
  #listRequests(): string[] {
    const paired = new Set([...this.#pairs.values()].flatMap(({ requests }) => requests));
    return [...this.#requests].filter((name) => paired.has(name) || this.#singles.has(name));
  }

  #describeLateRedeliveries(): string[] {
    if (this.#lateRedeliveries.size === 0) return [];
    const requests = new Set([...this.#lateRedeliveries.values()].flatMap((names) => [...names]));
    return [
      `Untested: the redelivery of the jobs of ${formatList([...requests])} after ` +
        `${[...this.#lateRedeliveries.keys()].join(' or ')}, because it did not come in time. ` +
        "Shorten the queue's leases and backoffs, or raise --operation-timeout.",
    ];
  }
}

function toPairResult(
  counts: PairCounts,
  findings: readonly RaceFinding[],
  reasons: readonly UnknownReason[],
): PairResult {
  const { requests, schedules, queuedSchedules } = counts;
  const isQueued = schedules > 0 && queuedSchedules === schedules;
  return {
    requests,
    state: findPairState(counts, findings, reasons),
    schedules,
    ...(isQueued && { isQueued }),
  };
}

function findPairState(
  { requests, planned, finished, schedules }: PairCounts,
  findings: readonly RaceFinding[],
  reasons: readonly UnknownReason[],
): PairResult['state'] {
  const pairName = toRequestsKey(requests);
  const pairFindings = findings.filter(({ pairs }) => pairs.some((pair) => toRequestsKey(pair) === pairName));
  if (pairFindings.some(({ severity }) => severity === 'failure')) return 'failed';
  if (finished < planned || reasons.some((reason) => concernsPair(reason, requests))) return 'unknown';
  if (pairFindings.length > 0) return 'warned';
  return schedules === 0 ? 'independent' : 'passed';
}
