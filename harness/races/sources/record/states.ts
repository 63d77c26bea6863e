/**
 * Picks the pairs of a recording. Each request that wrote is paired with itself, and with the neighbours that share
 * most with it. A refused neighbour is the best sign of a race: the application has checked something that the earlier
 * request changed, and in the state before that request the check lets either request pass.
 *
 * Only the requests nearby and the best occurrences of each pair are kept, so a long recording needs little memory.
 */
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import type { RaceRequest } from '../../../external/app/requests.ts';
import { findIdempotencyKey } from '../../../databases/http/log.ts';
import { Refusal } from '../../../node/program.ts';
import { type InTable, hasTable } from '../../observation/state.ts';
import { type Pair, type StartingState, namePair } from '../../planning/starting-state.ts';
import { findGraphqlError, findOperation } from './contents.ts';
import type { RecordedRequest } from './requests.ts';

/** On each side. Parallel tests put their requests between those of one test. */
const WINDOW = 12;
const CLOSE_MAX = 3;
/** Up to this score, a neighbour shares little more than the user. Most are independent, so the best will do. */
const LOOSE_SCORE = 2;
const OCCURRENCES_MAX = 2;
export const PAIRS_MAX = 1000;

/** A place in the recording at which a pair can be raced. */
interface Occurrence {
  /** The request before which the race begins. */
  readonly writer: RecordedRequest;
  /** The writer again, if it is raced with itself. */
  readonly other: RecordedRequest;
  /** How much suggests a race. */
  readonly score: number;
}

export interface RecordedState extends StartingState {
  readonly writer: RecordedRequest;
  /** In the order of the pairs. */
  readonly occurrences: readonly Occurrence[];
}

export function findOccurrence({ pairs, occurrences }: RecordedState, pair: Pair): Occurrence {
  return occurrences[pairs.indexOf(pair)];
}

export const nameVariants = ({ writer, other }: Occurrence): string =>
  namePair([writer.variant, other.variant]);

/** For a neighbour that has the name of the writer. */
export const nameAnother = (name: string): string => `another ${name}`;

export class StatePicker {
  /** Whether a pair was left out because there were too many. */
  isFull = false;
  readonly #window: RecordedRequest[] = [];
  /** By the names and variants of a pair, the best occurrence first. */
  readonly #occurrences = new Map<string, Occurrence[]>();
  /** By the name of a request: the tables of its latest write. A refused request shows none itself. */
  readonly #tables = new Map<string, readonly InTable[]>();
  readonly #isOneTest: boolean;

  /** @param isOneTest whether the requests belong together, so that any table in their statements relates them */
  constructor(isOneTest = false) {
    this.#isOneTest = isOneTest;
  }

  /** Takes the requests that may write, in their order. */
  add(request: RecordedRequest): void {
    if (request.outcome !== 'ok' && request.outcome !== 'refused') return;
    if (request.tables.length > 0) this.#tables.set(request.name, request.tables);
    this.#window.push(request);
    if (this.#window.length > 2 * WINDOW + 1) this.#window.shift();
    if (this.#window.length > WINDOW) this.#pair(this.#window.length - 1 - WINDOW);
  }

  /** Returns the latest state first. Call it once. */
  finish(): RecordedState[] {
    for (let at = Math.max(0, this.#window.length - WINDOW); at < this.#window.length; at++) this.#pair(at);
    const byWriter = Map.groupBy([...this.#occurrences.values()].flat(), ({ writer }) => writer);
    const states = [...byWriter].map(([writer, occurrences]) => {
      const members = [writer, ...occurrences.map(({ other }) => other)];
      const named = members.map((member) => [nameBeside(writer, member), toRaceRequest(member)] as const);
      const requests = Object.fromEntries(named);
      const pairs = occurrences.map(toPair);
      return { start: writer.start, recorded: writer.name, requests, pairs, writer, occurrences };
    });
    return states.sort((a, b) => b.writer.index - a.writer.index);
  }

  #pair(at: number): void {
    const writer = this.#window[at];
    if (!writer.hasWritten) return;
    // The last request before a limit exceeds the limit when it is sent twice.
    const next = this.#window.slice(at + 1).find(({ name }) => name === writer.name);
    const isAtLimit = next?.outcome === 'refused';
    this.#keep({ writer, other: writer, score: isAtLimit ? 1 + Number(isSame(writer, next)) : 0 });

    const neighbours = this.#window
      .map((other, place) => ({ writer, other, score: this.#rate(writer, other), gap: Math.abs(place - at) }))
      .filter(({ score, gap }) => score > 0 && gap <= WINDOW)
      .sort((a, b) => b.score - a.score || a.gap - b.gap);
    const best = keepFirsts(neighbours, ({ other }) => other.name);
    const close = best.filter(({ score }) => score > LOOSE_SCORE).slice(0, CLOSE_MAX);
    const loose = best.filter(({ score }) => score <= LOOSE_SCORE).slice(0, 1);
    for (const occurrence of [...close, ...loose]) this.#keep(occurrence);
  }

  /** Zero if the requests are equal or have nothing in common, or if the other request needs an id from later. */
  #rate(writer: RecordedRequest, other: RecordedRequest): number {
    if (other.needs >= writer.index || isSame(writer, other)) return 0;
    // An id that neither request sends, and that is only in their rows, is mostly that of the user.
    const sharesId = sendsKnownId(writer, other) || sendsKnownId(other, writer);
    const sharesUser = writer.user !== '' && writer.user === other.user;
    const sharesTable = this.#tables.get(other.name)?.some((table) => hasTable(writer.tables, table));
    const tableScore = this.#isOneTest && usesWrites(other, writer) ? 3 : 2 * Number(sharesTable === true);
    const shared = 4 * Number(sharesId) + tableScore + Number(sharesUser);
    if (shared === 0) return 0;
    // A later request has not had its effect yet, so it is more likely to succeed. An earlier refusal will repeat.
    const isRefused = other.outcome === 'refused';
    if (other.index <= writer.index) return isRefused ? shared / 4 : shared;
    if (!isRefused) return shared + 1;
    // If the writer has been repeated with success in between, the repetition has caused the refusal.
    const between = this.#window.filter(({ index }) => index > writer.index && index < other.index);
    const isRepeated = between.some(({ name, outcome }) => name === writer.name && outcome === 'ok');
    return isRepeated ? shared + 1 : 3 * shared + 1;
  }

  /** Among equal occurrences the first stays, so that many pairs share few states. */
  #keep(occurrence: Occurrence): void {
    const key = namePair(toPair(occurrence)) + nameVariants(occurrence);
    const earlier = this.#occurrences.get(key) ?? [];
    if (earlier.length === 0 && this.#occurrences.size === PAIRS_MAX) {
      this.isFull = true;
      return;
    }
    const ranked = [...earlier, occurrence].sort((a, b) => b.score - a.score);
    const different = keepFirsts(ranked, ({ writer }) => `${writer.name} ${writer.effect}`);
    this.#occurrences.set(key, different.slice(0, OCCURRENCES_MAX));
  }
}

function sendsKnownId({ sentIds }: RecordedRequest, { ids }: RecordedRequest): boolean {
  return sentIds.some((id) => ids.has(id));
}

function usesWrites({ uses }: RecordedRequest, writer: RecordedRequest): boolean {
  const written = new Set(writer.uses.flatMap(([action, table]) => (action === 'read' ? [] : table)));
  return uses.some(([, table]) => written.has(table));
}

function keepFirsts<T>(items: readonly T[], toKey: (item: T) => string): T[] {
  return [...Map.groupBy(items, toKey).values()].map(([first]) => first);
}

/** Other headers, such as the id of a trace, do not make two requests different. */
function isSame({ request, user }: RecordedRequest, other: RecordedRequest): boolean {
  const { method, path, headers, body } = other.request;
  const hasSameContent = request.method === method && request.path === path && request.body.equals(body);
  if (!hasSameContent || user !== other.user) return false;
  return findIdempotencyKey(request.headers) === findIdempotencyKey(headers);
}

function nameBeside(writer: RecordedRequest, request: RecordedRequest): string {
  return request !== writer && request.name === writer.name ? nameAnother(request.name) : request.name;
}

/** The same, whichever of its requests is the writer. */
function toPair({ writer, other }: Occurrence): Pair {
  return [writer.name, nameBeside(writer, other)].sort() as [string, string];
}

export function toRaceRequest({ request, resend }: Pick<RecordedRequest, 'request' | 'resend'>): RaceRequest {
  const isGraphql = findOperation(request) !== undefined;
  return async (instance) => {
    const response = await (resend?.() ?? instance.request(INSTANCE_PORT, request.path, request));
    const error = isGraphql ? findGraphqlError(response) : undefined;
    if (error !== undefined) throw new Refusal(error);
    return response;
  };
}
