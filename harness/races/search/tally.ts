/** Counts what a search has tried, and makes its report. */
import { getOrInsert } from '../../base/collections.ts';
import { formatList, plural } from '../../base/words.ts';
import type { PairResult, UnknownReason, RaceFinding, RaceReport } from '../../history/external/races.ts';
import { type Pair, namePair } from '../planning/starting-state.ts';

interface Entry {
  readonly requests: Pair;
  /** A recording may have one pair in several starting states. */
  planned: number;
  finished: number;
  schedules: number;
  /** Those in which the second request has only queued behind the first. */
  queued: number;
}

export function concerns({ requests }: UnknownReason, pair: Pair): boolean {
  return requests.length === 1 ? pair.includes(requests[0]) : namePair(requests) === namePair(pair);
}

export class Tally {
  readonly counts = { breaks: 0, lostReplies: 0, kills: 0, jobSchedules: 0 };
  /** The requests that change data when they run alone. */
  readonly writers = new Set<string>();
  /** The tables that they change when they run serially. */
  readonly reached = new Set<string>();
  /** By `namePair`: the pairs of which a quick search has left out schedules. */
  readonly shortened = new Set<string>();
  unpaired: RaceReport['unpaired'];
  readonly #pairs = new Map<string, Entry>();
  readonly #unknownReasons = new Map<string, UnknownReason>();
  readonly #notes = new Set<string>();
  readonly #requests = new Set<string>();
  readonly #singles = new Set<string>();
  /** For each fault: the requests whose jobs were not delivered again in time. */
  readonly #unawaited = new Map<string, Set<string>>();
  #singlesLeft = 0;

  get progress(): string {
    const entries = [...this.#pairs.values()];
    const finished = entries.filter((entry) => entry.finished >= entry.planned).length;
    const schedules = entries.reduce((sum, entry) => sum + entry.schedules, this.counts.jobSchedules);
    const faults = this.counts.breaks + this.counts.lostReplies + this.counts.kills;
    const breaks = faults === 0 ? '' : `, ${plural(faults, 'fault')}`;
    return `${finished} of ${plural(entries.length, 'pair')}, ${plural(schedules, 'interleaving')}${breaks}`;
  }

  get isUnknown(): boolean {
    return this.#unknownReasons.size > 0;
  }

  get isEmpty(): boolean {
    return this.#requests.size === 0;
  }

  plan(pairs: readonly Pair[], singles: readonly string[]): void {
    for (const name of [...singles, ...pairs.flat()]) this.#requests.add(name);
    for (const name of singles) this.#singles.add(name);
    this.#singlesLeft += singles.length;
    for (const requests of pairs) {
      const create = (): Entry => ({ requests, planned: 0, finished: 0, schedules: 0, queued: 0 });
      getOrInsert(this.#pairs, namePair(requests), create).planned++;
    }
  }

  /** @param isQueued see `PairResult.isQueued` */
  finish(pair: Pair, schedules: number, isQueued = false): void {
    const entry = this.#pairs.get(namePair(pair));
    if (entry === undefined) return;
    entry.finished++;
    entry.schedules += schedules;
    if (isQueued) entry.queued += schedules;
  }

  finishSingles(requests = 1): void {
    this.#singlesLeft -= requests;
  }

  /** For a recorded pair whose requests do not work from one state. */
  drop(pair: Pair): void {
    const entry = this.#pairs.get(namePair(pair));
    if (entry !== undefined && --entry.planned === 0) this.#pairs.delete(namePair(pair));
  }

  /** The pairs, and each request by itself. */
  get planned(): (readonly string[])[] {
    return [
      ...this.#listRequests().map((name) => [name]),
      ...[...this.#pairs.values()].map(({ requests }) => requests),
    ];
  }

  /** Takes over all but the pairs and the unknown reasons of another tally. */
  addFacts(other: Tally): void {
    for (const name of Object.keys(this.counts) as (keyof Tally['counts'])[])
      this.counts[name] += other.counts[name];
    for (const [fault, names] of other.#unawaited) for (const name of names) this.noteUnawaited(name, fault);
    for (const name of other.writers) this.writers.add(name);
    for (const table of other.reached) this.reached.add(table);
    for (const note of other.#notes) this.note(note);
  }

  /** Takes over the pairs of another tally that have a verdict, with its facts. Returns whether there are any. */
  addFinished(other: Tally): boolean {
    const finished = other.toReport().pairs.filter(({ state }) => state !== 'unknown');
    for (const { requests, schedules, isQueued } of finished) {
      this.plan([requests], []);
      this.finish(requests, schedules, isQueued);
    }
    if (finished.length > 0) this.addFacts(other);
    return finished.length > 0;
  }

  /** @param sentence without its full stop */
  markUnknown(requests: readonly string[], sentence: string): void {
    this.#unknownReasons.set(sentence, { requests, sentence: `${sentence.replace(/\.$/, '')}.` });
  }

  note(sentence: string): void {
    this.#notes.add(sentence);
  }

  noteUnawaited(request: string, fault: string): void {
    getOrInsert(this.#unawaited, fault, () => new Set()).add(request);
  }

  #describeUnawaited(): string[] {
    if (this.#unawaited.size === 0) return [];
    const requests = new Set([...this.#unawaited.values()].flatMap((names) => [...names]));
    return [
      `Untested: the redelivery of the jobs of ${formatList([...requests])} after ` +
        `${[...this.#unawaited.keys()].join(' or ')}, because it did not come in time. ` +
        "Shorten the queue's leases and backoffs, or raise --operation-timeout.",
    ];
  }

  /** What is left to try, in words. */
  describeRest(): string {
    const left = [...this.#pairs.values()].filter(({ planned, finished }) => finished < planned);
    if (this.isEmpty) return 'nothing tried';
    if (left.length + this.#singlesLeft === 0) return 'the requests of later tests untried';
    if (left.length === 0) return `faults untried, after ${this.progress}`;
    return `${plural(left.length, 'pair')} untried, such as ${left[0].requests.join(' and ')}`;
  }

  /** Without those whose pairs have all been dropped. */
  #listRequests(): string[] {
    const paired = new Set([...this.#pairs.values()].flatMap(({ requests }) => requests));
    return [...this.#requests].filter((name) => paired.has(name) || this.#singles.has(name));
  }

  toReport(
    findings: readonly RaceFinding[] = [],
    unconfirmed: readonly UnknownReason[] = [],
  ): Omit<RaceReport, 'noise'> {
    const reasons = [...this.#unknownReasons.values(), ...unconfirmed];
    const findState = ({ requests, planned, finished, schedules }: Entry): PairResult['state'] => {
      const isThis = (other: readonly string[]): boolean => namePair(other) === namePair(requests);
      const ofPair = findings.filter(({ pairs }) => pairs.some(isThis));
      if (ofPair.some(({ severity }) => severity === 'failure')) return 'failed';
      if (finished < planned || reasons.some((reason) => concerns(reason, requests))) return 'unknown';
      if (ofPair.length > 0) return 'warned';
      return schedules === 0 ? 'independent' : 'passed';
    };
    const pairs = [...this.#pairs.values()].map((entry) => ({
      requests: entry.requests,
      state: findState(entry),
      schedules: entry.schedules,
      ...(entry.queued === Math.max(1, entry.schedules) ? { isQueued: true } : {}),
    }));
    return {
      requests: this.#listRequests(),
      pairs,
      ...this.counts,
      findings,
      // All pairs that have shown an unconfirmed failure have its sentence.
      doubts: [...Map.groupBy(reasons, ({ sentence }) => sentence).values()].map(([first]) => first),
      reached: [...this.reached].sort(),
      ...(this.unpaired && { unpaired: this.unpaired }),
      notes: [...this.#describeUnawaited(), ...this.#notes],
    };
  }
}
