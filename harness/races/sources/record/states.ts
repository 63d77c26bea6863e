/**
 * Picks which requests of a recording are raced with each other, for recorder.ts. A *writer* is a request that has
 * succeeded and changed data. The data just before a writer is a *starting state*. From that state, the writer is raced
 * with itself, and with the most related of its *neighbours*: the requests that were sent shortly before or after it.
 *
 * A later neighbour that was refused is the best sign of a race. For example, Ann books a seat, and Bob's booking is
 * then refused. So the application checks something that Ann has changed, and in the state before her booking, that
 * check lets both requests pass.
 *
 * Only the recent requests and the best occurrences of each pair are kept, so a long recording needs little memory.
 */
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import type { RaceRequest } from '../../../external/app/requests.ts';
import { findIdempotencyKey } from '../../../external/mocks/log.ts';
import { Refusal } from '../../../node/program.ts';
import { type TableRef, hasTable } from '../../observation/state.ts';
import { type Pair, type StartingState, toRequestsKey } from '../../planning/starting-state.ts';
import { findGraphqlError, findGraphqlOperation } from './contents.ts';
import type { RecordedRequest } from './requests.ts';

/** The number of neighbours on each side. It is generous, because the requests of parallel tests are mixed. */
const NEIGHBOUR_DISTANCE_MAX = 12;
/** The window holds one request with its neighbours on both sides. */
const WINDOW_LENGTH = 2 * NEIGHBOUR_DISTANCE_MAX + 1;

// A score estimates how likely a race is. Scores only rank the candidates, so only their relative sizes matter.

/** The points for what two requests have in common. A shared id is the best sign that they touch the same rows. */
const POINTS = { sharedId: 4, usesWrittenTable: 3, writesSameTable: 2, sharedUser: 1 };
/** A later neighbour has not had its effect in the writer's state yet, so it is more likely to succeed there. */
const LATER_NEIGHBOUR_BONUS = 1;
/** A refusal after the writer suggests a check that a race could bypass. */
const LATER_REFUSAL_FACTOR = 3;
/** A request that was refused before the writer will probably just be refused again. */
const EARLIER_REFUSAL_FACTOR = 0.25;
/** The scores of a writer with itself, by how the next request of the same name has ended. */
const SELF_SCORES = { notRefused: 0, otherRequestRefused: 1, sameRequestRefused: 2 };
/** Up to this score, a neighbour shares little more than the user, and most such pairs turn out to be independent. */
const WEAK_SCORE_MAX = 2;

// Higher limits would find more races, and would make each search slower.
const STRONG_NEIGHBOURS_MAX = 3;
const WEAK_NEIGHBOURS_MAX = 1;
const OCCURRENCES_PER_PAIR_MAX = 2;
export const PAIRS_MAX = 1000;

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
export function nameVariants(occurrence: Occurrence): string {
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
  /** The tables that the latest write of each request name has changed. A refused request shows no tables itself. */
  readonly #tablesByName = new Map<string, readonly TableRef[]>();
  /** Whether all requests come from one test. Any table that their statements share then relates them. */
  readonly #isSingleTest: boolean;

  constructor({ isSingleTest = false } = {}) {
    this.#isSingleTest = isSingleTest;
  }

  /** Takes the requests that may write, in their order. Requests that have failed or are unfinished are ignored. */
  add(request: RecordedRequest): void {
    if (request.outcome !== 'ok' && request.outcome !== 'refused') return;
    if (request.tables.length > 0) this.#tablesByName.set(request.name, request.tables);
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
        score: this.#scoreNeighbour(writer, neighbour),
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

  /** Returns 0 if the requests are not worth racing. */
  #scoreNeighbour(writer: RecordedRequest, neighbour: RecordedRequest): number {
    // The neighbour cannot work in the writer's state if it sends an id that does not exist there yet.
    if (neighbour.dependsOnIndex >= writer.index || isSameRequest(writer, neighbour)) return 0;
    const points = this.#countSharedPoints(writer, neighbour);
    if (points === 0) return 0;
    const isRefused = neighbour.outcome === 'refused';
    if (neighbour.index <= writer.index) return isRefused ? points * EARLIER_REFUSAL_FACTOR : points;
    // If a request like the writer has succeeded in between, that later request has probably caused the refusal.
    const between = this.#window.filter(({ index }) => index > writer.index && index < neighbour.index);
    const isWriterRepeated = between.some(({ name, outcome }) => name === writer.name && outcome === 'ok');
    const factor = isRefused && !isWriterRepeated ? LATER_REFUSAL_FACTOR : 1;
    return factor * points + LATER_NEIGHBOUR_BONUS;
  }

  #countSharedPoints(writer: RecordedRequest, neighbour: RecordedRequest): number {
    let points = 0;
    // One request must send the id. An id that is only in the rows of both requests is usually just the user's.
    if (sendsIdKnownTo(writer, neighbour) || sendsIdKnownTo(neighbour, writer)) points += POINTS.sharedId;
    if (writer.user !== '' && writer.user === neighbour.user) points += POINTS.sharedUser;
    const neighbourTables = this.#tablesByName.get(neighbour.name) ?? [];
    if (this.#isSingleTest && usesTableWrittenBy(neighbour, writer)) points += POINTS.usesWrittenTable;
    else if (neighbourTables.some((table) => hasTable(writer.tables, table)))
      points += POINTS.writesSameTable;
    return points;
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

/** If the next request of the same name is refused, the writer has reached a limit, which two copies would exceed. */
function scoreWithItself(writer: RecordedRequest, laterRequests: readonly RecordedRequest[]): number {
  const next = laterRequests.find(({ name }) => name === writer.name);
  if (next?.outcome !== 'refused') return SELF_SCORES.notRefused;
  return isSameRequest(writer, next) ? SELF_SCORES.sameRequestRefused : SELF_SCORES.otherRequestRefused;
}

/** Whether `sender` sends an id that `owner` has sent or written. */
function sendsIdKnownTo(sender: RecordedRequest, owner: RecordedRequest): boolean {
  return sender.sentIds.some((id) => owner.ids.has(id));
}

function usesTableWrittenBy(request: RecordedRequest, writer: RecordedRequest): boolean {
  const writtenTables = new Set(writer.uses.flatMap(([action, table]) => (action === 'read' ? [] : table)));
  return request.uses.some(([, table]) => writtenTables.has(table));
}

function keepFirstOfEachKey<T>(items: readonly T[], toKey: (item: T) => string): T[] {
  return [...Map.groupBy(items, toKey).values()].map(([first]) => first);
}

/** Of the headers, only the credentials and an idempotency key count. Other headers, such as a trace id, may differ. */
function isSameRequest(a: RecordedRequest, b: RecordedRequest): boolean {
  if (a.request.method !== b.request.method || a.request.path !== b.request.path) return false;
  if (a.user !== b.user || !a.request.body.equals(b.request.body)) return false;
  return findIdempotencyKey(a.request.headers) === findIdempotencyKey(b.request.headers);
}

/** Returns the request's name in the writer's state, where different requests need different names. */
function nameInState(writer: RecordedRequest, request: RecordedRequest): string {
  return request !== writer && request.name === writer.name ? nameAnother(request.name) : request.name;
}

/** The names are sorted, so the pair is the same whichever of its requests is the writer. */
function toPair({ writer, partner: neighbour }: Occurrence): Pair {
  return [writer.name, nameInState(writer, neighbour)].sort() as [string, string];
}

function identifyPair(occurrence: Occurrence): string {
  return toRequestsKey(toPair(occurrence)) + nameVariants(occurrence);
}

function toState(writer: RecordedRequest, occurrences: readonly Occurrence[]): RecordedState {
  const requests: Record<string, RaceRequest> = {};
  for (const request of [writer, ...occurrences.map((occurrence) => occurrence.partner)])
    requests[nameInState(writer, request)] = toRaceRequest(request);
  const pairs = occurrences.map(toPair);
  return { start: writer.start, recorded: writer.name, requests, pairs, writer, occurrences };
}

/** Returns a function that sends a copy of the recorded request, like one of a target's own `requests`. */
export function toRaceRequest({ request, resend }: Pick<RecordedRequest, 'request' | 'resend'>): RaceRequest {
  const isGraphql = findGraphqlOperation(request) !== undefined;
  return async (instance) => {
    const response = await (resend?.() ?? instance.request(INSTANCE_PORT, request.path, request));
    const error = isGraphql ? findGraphqlError(response) : undefined;
    if (error !== undefined) throw new Refusal(error);
    return response;
  };
}
