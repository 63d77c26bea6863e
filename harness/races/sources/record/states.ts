/**
 * Picks which requests of a recording are raced: each writer with itself, and with the neighbours that have the best
 * scores. Only the recent requests and the best occurrences of each pair are kept, so a long recording needs little
 * memory.
 */
import type { RaceRequest } from '../../../external/app/requests.ts';
import { type Pair, type StartingState, toRequestsKey } from '../../planning/starting-state.ts';
import { toRaceRequest } from './copies.ts';
import type { RecordedRequest } from './requests.ts';
import { NeighbourScorer, WEAK_SCORE_MAX, scoreWithItself } from './scores.ts';
import { LIMITS } from '../../../base/limits.ts';

/** The number of neighbours on each side. It is generous, because the requests of parallel tests are mixed. */
const NEIGHBOUR_DISTANCE_MAX = 12;
/** The window holds one request with its neighbours on both sides. */
const WINDOW_LENGTH = 2 * NEIGHBOUR_DISTANCE_MAX + 1;

// Higher limits would find more races, and would make each search slower. A neighbour is strong if its score is above
// `WEAK_SCORE_MAX`.
const STRONG_NEIGHBOURS_MAX = 3;
const WEAK_NEIGHBOURS_MAX = 1;
const OCCURRENCES_PER_PAIR_MAX = 2;
/** The number of different pairs in one picker. */
export const PAIRS_MAX = LIMITS.pairs.most;

/** A place in the recording at which a pair can be raced. Tests may send the same pair in many places. */
interface Occurrence {
  /** The race begins from the data just before this request. */
  readonly writer: RecordedRequest;
  /** The neighbour, or the writer again if it is raced with itself. */
  readonly partner: RecordedRequest;
  readonly score: number;
}

export interface RecordedState extends StartingState {
  readonly writer: RecordedRequest;
  /** The occurrence of each of `pairs`, at the same index. */
  readonly occurrences: readonly Occurrence[];
}

/** @param pair an element of the state's `pairs`. An equal copy is not found. */
export function findOccurrence({ pairs, occurrences }: RecordedState, pair: Pair): Occurrence {
  return occurrences[pairs.indexOf(pair)];
}

/** Returns a key that separates pairs whose requests have the same names, but may be different routes (namer.ts). */
export function toVariantsKey(occurrence: Occurrence): string {
  return toRequestsKey([occurrence.writer.variant, occurrence.partner.variant]);
}

/** Returns the name for a neighbour that has the same name as the writer, such as `another POST /bookings`. */
export const nameAnother = (name: string): string => `another ${name}`;

export class StatePicker {
  /** Whether a pair was left out because there were more than `PAIRS_MAX`. */
  isFull = false;
  /** The latest requests, in their order. */
  readonly #window: RecordedRequest[] = [];
  /** The best occurrences of each pair, with the highest score first. `identifyPair` builds the keys. */
  readonly #occurrencesByPair = new Map<string, Occurrence[]>();
  readonly #scorer: NeighbourScorer;

  constructor({ isSingleTest = false } = {}) {
    this.#scorer = new NeighbourScorer({ isSingleTest });
  }

  /** Takes the requests that may write, in their order. Requests that have failed or are unfinished are ignored. */
  add(request: RecordedRequest): void {
    if (request.outcome !== 'ok' && request.outcome !== 'refused') return;
    this.#scorer.add(request);
    this.#window.push(request);
    if (this.#window.length > WINDOW_LENGTH) this.#window.shift();
    // The new request is the last neighbour of the request at this index, whose pairs can now be picked.
    const completedIndex = this.#window.length - 1 - NEIGHBOUR_DISTANCE_MAX;
    if (completedIndex >= 0) this.#pickPairs(completedIndex);
  }

  /** Returns the starting states, with the latest state first. Call this once, after the last request. */
  finish(): RecordedState[] {
    const firstUnpairedIndex = Math.max(0, this.#window.length - NEIGHBOUR_DISTANCE_MAX);
    for (let index = firstUnpairedIndex; index < this.#window.length; index++) this.#pickPairs(index);
    const byWriter = Map.groupBy([...this.#occurrencesByPair.values()].flat(), ({ writer }) => writer);
    const states = [...byWriter].map(([writer, occurrences]) => toState(writer, occurrences));
    return states.sort((a, b) => b.writer.index - a.writer.index);
  }

  #pickPairs(windowIndex: number): void {
    const writer = this.#window[windowIndex];
    if (!writer.hasWritten) return;
    this.#keep({
      writer,
      partner: writer,
      score: scoreWithItself(writer, this.#window.slice(windowIndex + 1)),
    });

    const candidates = this.#window
      .map((neighbour, index): Occurrence & { distance: number } => ({
        writer,
        partner: neighbour,
        score: this.#scorer.score(writer, neighbour, this.#window),
        distance: Math.abs(index - windowIndex),
      }))
      .filter(({ score, distance }) => score > 0 && distance <= NEIGHBOUR_DISTANCE_MAX)
      .sort((a, b) => b.score - a.score || a.distance - b.distance);
    const bestOfEachName = keepFirstOfEachKey(candidates, (candidate) => candidate.partner.name);
    const strong = bestOfEachName
      .filter(({ score }) => score > WEAK_SCORE_MAX)
      .slice(0, STRONG_NEIGHBOURS_MAX);
    const weak = bestOfEachName.filter(({ score }) => score <= WEAK_SCORE_MAX).slice(0, WEAK_NEIGHBOURS_MAX);
    for (const occurrence of [...strong, ...weak]) this.#keep(occurrence);
  }

  /**
   * Keeps the occurrence if it is among the best of its pair. A second occurrence is kept only if its writer has made
   * another kind of change. After a tie, the earlier occurrence stays, so that many pairs share few states.
   */
  #keep(occurrence: Occurrence): void {
    const key = identifyPair(occurrence);
    const kept = this.#occurrencesByPair.get(key) ?? [];
    if (kept.length === 0 && this.#occurrencesByPair.size === PAIRS_MAX) {
      this.isFull = true;
      return;
    }
    const ranked = [...kept, occurrence].sort((a, b) => b.score - a.score);
    const distinct = keepFirstOfEachKey(ranked, ({ writer }) => `${writer.name} ${writer.effect}`);
    this.#occurrencesByPair.set(key, distinct.slice(0, OCCURRENCES_PER_PAIR_MAX));
  }
}

function keepFirstOfEachKey<T>(items: readonly T[], toKey: (item: T) => string): T[] {
  return [...Map.groupBy(items, toKey).values()].map(([first]) => first);
}

/** Returns the request's name in the writer's state, where different requests need different names. */
function nameInState(writer: RecordedRequest, request: RecordedRequest): string {
  return request !== writer && request.name === writer.name ? nameAnother(request.name) : request.name;
}

/** The names are sorted, so the pair is the same whichever of its requests is the writer. */
function toPair({ writer, partner }: Occurrence): Pair {
  return [writer.name, nameInState(writer, partner)].sort() as [string, string];
}

function identifyPair(occurrence: Occurrence): string {
  return toRequestsKey(toPair(occurrence)) + toVariantsKey(occurrence);
}

function toState(writer: RecordedRequest, occurrences: readonly Occurrence[]): RecordedState {
  const requests: Record<string, RaceRequest> = {};
  for (const request of [writer, ...occurrences.map((occurrence) => occurrence.partner)])
    requests[nameInState(writer, request)] = toRaceRequest(request);
  const pairs = occurrences.map(toPair);
  return { start: writer.start, recorded: writer.name, requests, pairs, writer, occurrences };
}
