/**
 * Counts what a search plans and finishes, and builds the report from that. A pair that is planned but never finished
 * is unknown, so a search that ends early cannot pass. Recordings use a temporary tally for each starting state.
 */
import { sum } from '../../base/collections.ts';
import { formatList, plural } from '../../base/words.ts';
import type { UnknownReason, RaceFinding, RaceReport } from '../../history/external/races.ts';
import { type Pair, toRequestsKey } from '../planning/starting-state.ts';
import { type PairCounts, isFinished, toPairResult } from './pair-result.ts';

const LATE_REMEDY = "Shorten the queue's leases and backoffs, or raise --operation-timeout.";

export class Tally {
  /** The number of runs with each type of fault, and of races between a request and its own background jobs. */
  readonly counts = { breaks: 0, lostReplies: 0, kills: 0, jobSchedules: 0 };
  /** The requests that change data other than logs and rate limiters. A search without any has tested nothing. */
  readonly writingRequests = new Set<string>();
  /** The tables that the requests change when they do not overlap. */
  readonly changedTables = new Set<string>();
  /** The requests whose job a queue has delivered again after some fault. */
  readonly redeliveredRequests = new Set<string>();
  /** The pairs, by `toRequestsKey`, for which a quick search has skipped some schedules. */
  readonly shortenedPairs = new Set<string>();
  /** Only inside the user's tests: the routes that write the same table, but were never raced with each other. */
  unpaired: RaceReport['unpaired'];
  /** The key is `toRequestsKey`. */
  readonly #pairs = new Map<string, PairCounts>();
  /** The key is the sentence, so a reason that is given twice counts once. */
  readonly #unknownReasons = new Map<string, UnknownReason>();
  readonly #notes = new Set<string>();
  /** Every request that was ever planned, in a pair or as a single. */
  readonly #requests = new Set<string>();
  readonly #plannedSingles = new Set<string>();
  /** Maps the description of a fault to the requests whose jobs were not delivered again in time after that fault. */
  readonly #lateRedeliveries = new Map<string, Set<string>>();
  #unfinishedSingleCount = 0;

  /** A line such as "3 of 10 pairs, 14 interleavings, 2 faults". */
  get progress(): string {
    const pairs = [...this.#pairs.values()];
    const finishedCount = pairs.filter(isFinished).length;
    const scheduleCount = this.counts.jobSchedules + sum(pairs.map(({ schedules }) => schedules));
    const faultCount = this.counts.breaks + this.counts.lostReplies + this.counts.kills;
    const faults = faultCount === 0 ? '' : `, ${plural(faultCount, 'fault')}`;
    return `${finishedCount} of ${plural(pairs.length, 'pair')}, ${plural(scheduleCount, 'interleaving')}${faults}`;
  }

  get hasUnknownReasons(): boolean {
    return this.#unknownReasons.size > 0;
  }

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

  hasInterleaved(request: string): boolean {
    return [...this.#pairs.values()].some(
      ({ requests, schedules }) => schedules > 0 && requests.includes(request),
    );
  }

  /** Announces work. Each pair stays unknown until a call of `finishPair` or `dropPair` for it. */
  plan(pairs: readonly Pair[], singles: readonly string[]): void {
    for (const name of [...singles, ...pairs.flat()]) this.#requests.add(name);
    for (const name of singles) this.#plannedSingles.add(name);
    this.#unfinishedSingleCount += singles.length;
    for (const requests of pairs) {
      const create = (): PairCounts => ({ requests, planned: 0, finished: 0, schedules: 0 });
      this.#pairs.getOrInsertComputed(toRequestsKey(requests), create).planned++;
    }
  }

  /** Reports that one planned race of the pair has finished. A pair that is not planned, or was dropped, is ignored. */
  finishPair(pair: Pair, scheduleCount: number): void {
    const counts = this.#pairs.get(toRequestsKey(pair));
    if (counts === undefined) return;
    counts.finished++;
    counts.schedules += scheduleCount;
  }

  /** Reports that so many of the planned singles have met all their faults. */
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
    this.counts.breaks += source.counts.breaks;
    this.counts.lostReplies += source.counts.lostReplies;
    this.counts.kills += source.counts.kills;
    this.counts.jobSchedules += source.counts.jobSchedules;
    for (const [fault, requests] of source.#lateRedeliveries)
      for (const request of requests) this.noteLateRedelivery(request, fault);
    for (const request of source.writingRequests) this.writingRequests.add(request);
    for (const request of source.redeliveredRequests) this.redeliveredRequests.add(request);
    for (const table of source.changedTables) this.changedTables.add(table);
    for (const note of source.#notes) this.addNote(note);
  }

  /**
   * Adds the pairs of another tally whose state is not unknown, and calls `mergeFacts`. Returns false, and adds
   * nothing, if there is no such pair.
   */
  mergeFinishedPairs(source: Tally): boolean {
    const finished = source.toReport().pairs.filter(({ state }) => state !== 'unknown');
    if (finished.length === 0) return false;
    for (const { requests, schedules } of finished) {
      this.plan([requests], []);
      this.finishPair(requests, schedules);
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

  /** Adds a sentence to the report that does not affect the verdict. Equal sentences appear once. */
  addNote(sentence: string): void {
    this.#notes.add(sentence);
  }

  /** Records that a queue has not delivered the request's job again in time. All such cases share one note. */
  noteLateRedelivery(request: string, faultDescription: string): void {
    this.#lateRedeliveries.getOrInsertComputed(faultDescription, () => new Set()).add(request);
  }

  /** Gives a reason for each request whose job was due again after a fault, and has never been seen to come. */
  checkRedeliveries(): void {
    for (const request of this.#listLateRequests().difference(this.redeliveredRequests))
      this.markUnknown(
        [request],
        `The job of ${request} was never delivered again after a fault, so those faults tested nothing. ${LATE_REMEDY}`,
      );
  }

  /** Returns the words that complete "The search ended with …". */
  describeUntried(): string {
    if (this.isEmpty) return 'nothing tried';
    const untried = [...this.#pairs.values()].filter((counts) => !isFinished(counts));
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
      // `doubts` and `reached` are the names of these fields in stored reports.
      doubts: distinctReasons,
      reached: [...this.changedTables].sort(),
      ...(this.unpaired && { unpaired: this.unpaired }),
      notes: [...this.#describeLateRedeliveries(), ...this.#notes],
    };
  }

  /** Leaves out the requests that are not singles, and whose pairs have all been dropped. */
  #listRequests(): string[] {
    const paired = new Set([...this.#pairs.values()].flatMap(({ requests }) => requests));
    return [...this.#requests].filter((name) => paired.has(name) || this.#plannedSingles.has(name));
  }

  #listLateRequests(): Set<string> {
    return new Set([...this.#lateRedeliveries.values()].flatMap((names) => [...names]));
  }

  /** Some queues have a lease of hours that cannot be shortened, so one late redelivery among others is only a note. */
  #describeLateRedeliveries(): string[] {
    const requests = this.#listLateRequests().intersection(this.redeliveredRequests);
    if (requests.size === 0) return [];
    return [
      `Untested: the redelivery of the jobs of ${formatList([...requests])} after ` +
        `${[...this.#lateRedeliveries.keys()].join(' or ')}, because it did not come in time. ${LATE_REMEDY}`,
    ];
  }
}
