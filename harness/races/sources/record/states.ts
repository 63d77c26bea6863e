/**
 * Picks the pairs of a recording. Each request that wrote is paired with itself, and with the neighbours that share
 * most with it. A refused neighbour is the best sign of a race: the application has checked something that the earlier
 * request changed, and in the state before that request both pass the check.
 *
 * Only the steps nearby and the best occurrences of each pair are kept, so a long recording needs little memory.
 */
import { findIdempotencyKey } from '../../../external/databases/http/log.ts';
import { Refusal } from '../../../node/program.ts';
import type { RaceRequest } from '../../../external/app/requests.ts';
import type { StartingState } from '../../planning/starting-state.ts';
import { findGraphqlError, findOperation } from './contents.ts';
import type { Step } from './steps.ts';

/** On each side. Parallel tests put their requests between those of one test. */
const WINDOW = 12;
const CLOSE_MAX = 3;
/** Up to this score, a neighbour shares little more than the user. One will do, because most are independent. */
const LOOSE_SCORE = 2;
const OCCURRENCES_MAX = 2;
export const PAIRS_MAX = 1000;

interface Occurrence {
  readonly recorded: Step;
  /** The same step, if it is raced with itself. */
  readonly other: Step;
  /** How much suggests a race. */
  readonly score: number;
}

export interface RecordedState extends StartingState {
  /** That of the recorded request. */
  readonly step: Step;
  /** One for each pair. */
  readonly occurrences: readonly Occurrence[];
}

export function findOccurrence(
  { pairs, occurrences }: RecordedState,
  pair: StartingState['pairs'][number],
): Occurrence {
  return occurrences[pairs.indexOf(pair)];
}

export class StatePicker {
  /** Whether a pair was left out because there were too many. */
  isFull = false;
  readonly #window: Step[] = [];
  /** By the names of a pair, the best first. */
  readonly #occurrences = new Map<string, Occurrence[]>();
  /** By the name of a request: the tables of its latest write. A refused request shows none itself. */
  readonly #tables = new Map<string, readonly string[]>();
  readonly #isOneTest: boolean;

  /** @param isOneTest whether all steps belong together, so that any table in their statements relates them closely */
  constructor(isOneTest = false) {
    this.#isOneTest = isOneTest;
  }

  add(step: Step): void {
    if (!step.mayWrite || (step.outcome !== 'ok' && step.outcome !== 'refused')) return;
    if (step.tables.length > 0) this.#tables.set(step.name, step.tables);
    this.#window.push(step);
    if (this.#window.length > 2 * WINDOW + 1) this.#window.shift();
    if (this.#window.length > WINDOW) this.#pair(this.#window.length - 1 - WINDOW);
  }

  /** The latest first. Call it once. */
  finish(port: string): RecordedState[] {
    for (let at = Math.max(0, this.#window.length - WINDOW); at < this.#window.length; at++) this.#pair(at);
    const byStep = Map.groupBy([...this.#occurrences.values()].flat(), ({ recorded }) => recorded);
    return [...byStep]
      .sort(([a], [b]) => b.index - a.index)
      .map(([recorded, occurrences]) => {
        const others = occurrences.map(({ other }) => other);
        const requests = [recorded, ...others].map(
          (step) => [nameBeside(recorded, step), toRaceRequest(step, port)] as const,
        );
        const pairs = others.map((other) => namePair(recorded, other));
        return {
          start: recorded.start,
          recorded: recorded.name,
          requests: Object.fromEntries(requests),
          pairs,
          step: recorded,
          occurrences,
        };
      });
  }

  #pair(at: number): void {
    const recorded = this.#window[at];
    if (recorded.outcome !== 'ok' || recorded.tables.length === 0) return;
    // The last request before a limit is the one that exceeds it when it is sent twice.
    const next = this.#window.slice(at + 1).find(({ name }) => name === recorded.name);
    const isAtLimit = next?.outcome === 'refused';
    this.#keep({ recorded, other: recorded, score: isAtLimit ? 1 + Number(isSame(recorded, next)) : 0 });

    const neighbours = this.#window
      .map((other, place) => ({ recorded, other, score: this.#rate(recorded, other), place }))
      .filter(({ other, score }) => score > 0 && other.needs < recorded.index && !isSame(recorded, other))
      .filter(({ place }) => Math.abs(place - at) <= WINDOW)
      .sort((a, b) => b.score - a.score || Math.abs(a.place - at) - Math.abs(b.place - at));
    const best = keepFirsts(neighbours, ({ other }) => other.name);
    const close = best.filter(({ score }) => score > LOOSE_SCORE).slice(0, CLOSE_MAX);
    const loose = best.filter(({ score }) => score <= LOOSE_SCORE).slice(0, 1);
    for (const each of [...close, ...loose]) this.#keep(each);
  }

  /** Zero if the two have nothing in common. */
  #rate(recorded: Step, other: Step): number {
    // An id that is only in the rows of both is mostly that of the user.
    const sharesId =
      recorded.sentIds.some((id) => other.ids.has(id)) || other.sentIds.some((id) => recorded.ids.has(id));
    const sharesUser = recorded.user !== '' && recorded.user === other.user;
    const sharesTable =
      this.#tables.get(other.name)?.some((table) => recorded.tables.includes(table)) === true;
    const tableScore = this.#isOneTest && usesWrites(other, recorded) ? 3 : 2 * Number(sharesTable);
    const shared = 4 * Number(sharesId) + tableScore + Number(sharesUser);
    if (shared === 0) return 0;
    // A later request has not had its effect yet, so it is more likely to succeed. An earlier refusal will repeat.
    const isRefused = other.outcome === 'refused';
    if (other.index <= recorded.index) return isRefused ? shared / 4 : shared;
    // If the recorded request has succeeded again in between, that one has caused the refusal.
    const isRepeated = this.#window.some(
      ({ index, name, outcome }) =>
        index > recorded.index && index < other.index && name === recorded.name && outcome === 'ok',
    );
    return isRefused && !isRepeated ? 3 * shared + 1 : shared + 1;
  }

  /** Among equals the first stays, so that many pairs share few states. */
  #keep(occurrence: Occurrence): void {
    const names = namePair(occurrence.recorded, occurrence.other).join('\n');
    if (!this.#occurrences.has(names) && this.#occurrences.size === PAIRS_MAX) {
      this.isFull = true;
      return;
    }
    const all = [...(this.#occurrences.get(names) ?? []), occurrence].sort((a, b) => b.score - a.score);
    const different = keepFirsts(all, ({ recorded }) => `${recorded.name} ${recorded.effect}`);
    this.#occurrences.set(names, different.slice(0, OCCURRENCES_MAX));
  }
}

function usesWrites({ uses }: Step, writer: Step): boolean {
  const written = new Set(writer.uses.flatMap(([action, table]) => (action === 'read' ? [] : table)));
  return uses.some(([, table]) => written.has(table));
}

function keepFirsts<T>(items: readonly T[], toKey: (item: T) => string): T[] {
  return [...Map.groupBy(items, toKey).values()].map(([first]) => first);
}

function isSame({ request, user }: Step, other: Step): boolean {
  const { method, path, headers, body } = other.request;
  return (
    request.method === method &&
    request.path === path &&
    request.body.equals(body) &&
    user === other.user &&
    findIdempotencyKey(request.headers) === findIdempotencyKey(headers)
  );
}

function nameBeside(recorded: Step, step: Step): string {
  return step !== recorded && step.name === recorded.name ? `another ${step.name}` : step.name;
}

/** The same, whichever of the two is the recorded one. */
function namePair(recorded: Step, other: Step): [string, string] {
  return [recorded.name, nameBeside(recorded, other)].sort() as [string, string];
}

function toRaceRequest({ request, resend }: Step, port: string): RaceRequest {
  const isGraphql = findOperation(request) !== undefined;
  return async (instance) => {
    const response = await (resend?.() ?? instance.request(port, request.path, request));
    const error = isGraphql ? findGraphqlError(response) : undefined;
    if (error !== undefined) throw new Refusal(error);
    return response;
  };
}
