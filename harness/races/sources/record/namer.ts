/**
 * Names the requests of one test file. The name of a row, such as `oak` in `/rooms/oak/bookings`, looks like a word of
 * a route, so the statements must tell: the request looks up a row by that value, and is about that row. A permission
 * or a rate limit that is named like the route is looked up too, but the request is not about it.
 */
import { getOrInsert } from '../../../base/collections.ts';
import type { Change } from '../../../databases/change.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { RouteNames } from '../../planning/route-names.ts';

/** So many different words at one place of a path are data, and not routes. */
const VARIANTS_MAX = 10;
/** Such a column sorts rows into a few kinds, and each kind may have a route of its own, as in `/users/admin`. */
const KIND_COLUMN = /(?:state|status|stage|role|type|kind|action|scope|provider|method)$/;
/** A shorter word is a part of too many names. */
const STEM_MIN = 3;

/** Equal for `categories` and `Category`. */
const toStem = (word: string): string =>
  word
    .toLowerCase()
    .replaceAll(/[^a-z]/g, '')
    .replace(/(?:ie|e|y)?s?$/, '');

export interface NamerOptions {
  readonly routes: RouteNames;
  /** Whether the tests run again to send the requests of an earlier run. */
  readonly isRerun?: boolean;
}

interface Unnamed {
  readonly method: string;
  /** That of GraphQL. */
  readonly operation: string | undefined;
  /** The parts of the path, with `:id` for those that are known to be ids. */
  readonly route: readonly string[];
  /** The same parts, decoded and with their ids. */
  readonly values: readonly string[];
  readonly readings: readonly Reading[];
  /** Empty unless it has succeeded. */
  readonly writes: readonly Change[];
}

export interface RequestName {
  readonly name: string;
  /**
   * Empty unless a word of the path was taken for the name of a row. That word may be a route after all, so each word
   * is a variant that is raced by itself. Variants are numbered, because the next run may have other words.
   */
  readonly variant: string;
}

export class RequestNamer {
  readonly #options: NamerOptions;
  readonly #file: string;
  /** The paths before the name of a row, each with its table. A refused request may not show what it is about. */
  readonly #subjects = new Set<string>();
  /** By name: the first different literal names. */
  readonly #variants = new Map<string, string[]>();
  /** How many requests have had each form. */
  readonly #counts = new Map<string, number>();

  constructor(options: NamerOptions, file: string) {
    this.#options = options;
    this.#file = file;
  }

  name(request: Unnamed): RequestName {
    const { routes, isRerun = false } = this.#options;
    const join = (route: readonly string[]): string =>
      [request.method, route.join('/'), request.operation].filter(Boolean).join(' ');
    const literal = join(request.route);
    const name = routes.pick(join(this.#replaceRowNames(request)), literal);
    const variant = name === literal ? '' : `${this.#file} ${this.#numberVariant(name, literal)}`;
    const place = this.#place(request);
    if (isRerun) return { name: routes.recall(name, place), variant };
    routes.remember(name, place);
    return { name, variant };
  }

  /** Such as the second POST of this file that has three parts in its path, and uses `room` and `booking`. */
  #place({ method, operation, route, readings }: Unnamed): string {
    const form = JSON.stringify([
      method,
      operation,
      route.length,
      [...new Set(readings.flatMap(listTables))].sort(),
    ]);
    const count = (this.#counts.get(form) ?? 0) + 1;
    this.#counts.set(form, count);
    return `${this.#file} ${form} ${count}`;
  }

  /** All variants beyond the limit are -1. */
  #numberVariant(name: string, literal: string): number {
    const variants = getOrInsert(this.#variants, name, () => []);
    if (!variants.includes(literal) && variants.length < VARIANTS_MAX) variants.push(literal);
    return variants.indexOf(literal);
  }

  #replaceRowNames({ route, values, readings, writes }: Unnamed): string[] {
    const tables = new Set(readings.flatMap(listTables));
    const parents = new Set(writes.flatMap(listParents).map(toStem));
    const replaced = [...route];
    for (const [at, value] of values.entries()) {
      // After an id comes what is done with that row, as in `/orders/:id/paid`.
      const isOpen = value !== '' && route[at] !== ':id' && replaced[at - 1] !== ':id';
      if (!isOpen || tables.has(toStem(value))) continue;
      const before = replaced.slice(0, at).join('/');
      const collection = toStem(values[at - 1] ?? '');
      const isSubject = (table: string): boolean =>
        this.#subjects.has(`${before} ${table}`) ||
        (tables.size === 1 && writes.length > 0) ||
        parents.has(table) ||
        (collection.length >= STEM_MIN && table.endsWith(collection));
      const subject = listSearchedTables(readings, value).find(isSubject);
      if (subject === undefined) continue;
      if (parents.has(subject)) this.#subjects.add(`${before} ${subject}`);
      replaced[at] = ':id';
    }
    return replaced;
  }
}

function listTables({ tables = [] }: Reading): string[] {
  return tables.map(([, name]) => toStem(name));
}

/** The tables in which a statement has looked for the value. */
function listSearchedTables(readings: readonly Reading[], value: string): string[] {
  return readings
    .filter(({ tables = [] }) => tables.every(([action]) => action !== 'insert'))
    .filter(({ picks }) =>
      Object.entries({ ...picks }).some(
        ([column, picked]) => picked.includes(value) && !KIND_COLUMN.test(column),
      ),
    )
    .flatMap(listTables);
}

/** The tables that the row refers to, by a foreign key or by a column such as `room_id`. */
function listParents({ constraints, before, after }: Change): string[] {
  const columns = Object.keys(after ?? before ?? {}).flatMap(
    (column) => /^.+(?=id$)/i.exec(column)?.[0] ?? [],
  );
  return [...columns, ...Object.values(constraints?.parents ?? {}).flatMap((table) => table ?? [])];
}
