/**
 * Names the recorded requests of one test file, such as `POST /rooms/:id/bookings`. A name must not contain test data.
 *
 * requests.ts has replaced the obvious ids. What is left are row names, such as `oak` in `/rooms/oak/bookings`. A word
 * is a row name if the request looks up a row by it, and that row's table is the subject of the request. The second
 * condition is needed because a permission or a rate limit may be looked up by the name of the route.
 */
import type { Change } from '../../../databases/change.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { RouteNames } from '../../planning/route-names.ts';

/** If more different words than this appear at one place in a path, they are surely data and not routes. */
const VARIANTS_MAX = 10;
/** The number of the one variant that all words beyond `VARIANTS_MAX` share. */
const SHARED_VARIANT = -1;
/** Such a column sorts rows into a few kinds, and each kind may have its own route, as in `/users/admin`. */
const KIND_COLUMN = /(?:state|status|stage|role|type|kind|action|scope|provider|method)$/;
/** A shorter word from a path would be the ending of too many table names. */
const STEM_LENGTH_MIN = 3;
/** Matches the endings by which a singular and its plural differ: `category` and `categories`, `box` and `boxes`. */
const NUMBER_ENDING = /(?:ie|e|y)?s?$/;
/** Matches `room_` in the column name `room_id`, and `room` in `roomId`. */
const BEFORE_ID_SUFFIX = /^.+(?=id$)/i;

export interface NamerOptions {
  /** The names that all recordings of the search share. */
  readonly routes: RouteNames;
  /** Whether the tests run again to send the requests of an earlier run. Requests then keep their earlier names. */
  readonly isRerun?: boolean;
}

interface UnnamedRequest {
  readonly method: string;
  /** The name of the GraphQL operation. Undefined for other requests. */
  readonly operation: string | undefined;
  /** The parts of the path between its slashes, with `:id` for the parts that are known to be ids. */
  readonly routeParts: readonly string[];
  /** The same parts as they were sent, without percent-encoding. */
  readonly pathParts: readonly string[];
  /** The parsed statements of the request. */
  readonly readings: readonly Reading[];
  /** The rows that the request has changed. Empty unless the request has succeeded. */
  readonly writes: readonly Change[];
}

export interface RequestName {
  readonly name: string;
  /**
   * Empty unless a word of the path was taken for a row name. That guess may be wrong, so the requests with each such
   * word form a variant that is raced separately. Variants are numbered, because the next run may have other words.
   */
  readonly variant: string;
}

export class RequestNamer {
  readonly #options: NamerOptions;
  readonly #testFile: string;
  /** The subjects that successful requests have shown, by `identifySubject`. A refused request shows no writes. */
  readonly #knownSubjects = new Set<string>();
  /** Maps a name to the first literal names, such as `POST /rooms/oak/bookings`, for which it stands. */
  readonly #variantsByName = new Map<string, string[]>();
  /** How many requests have had each shape. See `#takeOccurrenceKey`. */
  readonly #countsByShape = new Map<string, number>();

  constructor(options: NamerOptions, testFile: string) {
    this.#options = options;
    this.#testFile = testFile;
  }

  /** Call this once for each request, in the order of the requests. */
  name(request: UnnamedRequest): RequestName {
    const { routes, isRerun = false } = this.#options;
    const formatName = (parts: readonly string[]): string =>
      [request.method, parts.join('/'), request.operation].filter(Boolean).join(' ');
    // The literal name still has the row names. It is kept if the user refers to it, as in `--only`.
    const literalName = formatName(request.routeParts);
    const name = routes.pick(formatName(this.#replaceRowNames(request)), literalName);
    const hasRowName = name !== literalName;
    const variant = hasRowName ? `${this.#testFile} ${this.#numberVariant(name, literalName)}` : '';
    const occurrenceKey = this.#takeOccurrenceKey(request);
    if (isRerun) return { name: routes.recall(name, occurrenceKey), variant };
    routes.remember(name, occurrenceKey);
    return { name, variant };
  }

  /**
   * Counts the request, and returns a key by which a rerun recognises it even if its path has a random word. The key
   * means "the second POST in this file that has three parts in its path, and uses the tables `room` and `booking`".
   */
  #takeOccurrenceKey({ method, operation, routeParts, readings }: UnnamedRequest): string {
    const tables = [...new Set(readings.flatMap(listTableStems))].sort();
    const shape = JSON.stringify([method, operation, routeParts.length, tables]);
    const count = (this.#countsByShape.get(shape) ?? 0) + 1;
    this.#countsByShape.set(shape, count);
    return `${this.#testFile} ${shape} ${count}`;
  }

  #numberVariant(name: string, literalName: string): number {
    const variants = this.#variantsByName.getOrInsertComputed(name, () => []);
    if (!variants.includes(literalName) && variants.length < VARIANTS_MAX) variants.push(literalName);
    return variants.includes(literalName) ? variants.indexOf(literalName) : SHARED_VARIANT;
  }

  /** Returns the parts of the route with `:id` for each row name, and learns the subjects that the request shows. */
  #replaceRowNames(request: UnnamedRequest): string[] {
    const { routeParts, pathParts, readings } = request;
    const tables = summarizeTables(request);
    const parts = [...routeParts];
    for (const [index, word] of pathParts.entries()) {
      if (word === '' || routeParts[index] === ':id') continue;
      // The word after an id says what is done with that row, as in `/orders/:id/paid`.
      if (parts[index - 1] === ':id') continue;
      // The name of a table is a collection, as in `/rooms`.
      if (tables.used.has(toStem(word))) continue;

      const pathPrefix = parts.slice(0, index).join('/');
      const previousWord = pathParts[index - 1] ?? '';
      const isKnownSubject = (table: string): boolean =>
        this.#knownSubjects.has(identifySubject(pathPrefix, table));
      const subject = listTablesSearchedFor(word, readings).find(
        (table) => isKnownSubject(table) || looksLikeSubject(table, tables, previousWord),
      );
      if (subject === undefined) continue;
      if (tables.parents.has(subject)) this.#knownSubjects.add(identifySubject(pathPrefix, subject));
      parts[index] = ':id';
    }
    return parts;
  }
}

/** The tables of one request, as stems (see `toStem`). */
interface RequestTables {
  /** The tables that the request's statements name. */
  readonly used: ReadonlySet<string>;
  /** The tables to which the written rows refer, as a booking refers to `room`. */
  readonly parents: ReadonlySet<string>;
  readonly hasWritten: boolean;
}

function summarizeTables({ readings, writes }: UnnamedRequest): RequestTables {
  return {
    used: new Set(readings.flatMap(listTableStems)),
    parents: new Set(writes.flatMap(listReferencedTables).map(toStem)),
    hasWritten: writes.length > 0,
  };
}

/**
 * Whether a request is about the table in which it has looked up a word of its path.
 *
 * @param previousWord the part of the path before that word
 */
function looksLikeSubject(
  table: string,
  { used, parents, hasWritten }: RequestTables,
  previousWord: string,
): boolean {
  const writesItsOnlyTable = used.size === 1 && hasWritten;
  if (writesItsOnlyTable || parents.has(table)) return true;
  // For example, `/rooms/oak` is about `meeting_room`.
  const previousStem = toStem(previousWord);
  return previousStem.length >= STEM_LENGTH_MIN && table.endsWith(previousStem);
}

/** Returns a key for "the word after this beginning of a path names a row of this table". */
function identifySubject(pathPrefix: string, table: string): string {
  return `${pathPrefix} ${table}`;
}

/** Returns the same text for the spellings of one noun in paths, tables and columns: `categories` and `Category`. */
function toStem(word: string): string {
  return word
    .toLowerCase()
    .replaceAll(/[^a-z]/g, '')
    .replace(NUMBER_ENDING, '');
}

function listTableStems({ tables = [] }: Reading): string[] {
  return tables.map(([, name]) => toStem(name));
}

/** Whether the statement looks for existing rows. The values in an INSERT are new data, and select nothing. */
export function isLookup({ tables = [] }: Reading): boolean {
  return tables.every(([action]) => action !== 'insert');
}

/** Returns the stems of the tables in statements such as `SELECT id FROM room WHERE short_name = 'oak'`. */
function listTablesSearchedFor(word: string, readings: readonly Reading[]): string[] {
  const picksRowByWord = ({ picks }: Reading): boolean =>
    Object.entries(picks ?? {}).some(
      ([column, values]) => values.includes(word) && !KIND_COLUMN.test(column),
    );
  return readings.filter((reading) => isLookup(reading) && picksRowByWord(reading)).flatMap(listTableStems);
}

/** Returns the tables to which the row refers, by a column such as `room_id` or by a foreign key. */
function listReferencedTables({ constraints, before, after }: Change): string[] {
  const columns = Object.keys(after ?? before ?? {});
  const byColumnName = columns.flatMap((column) => BEFORE_ID_SUFFIX.exec(column)?.[0] ?? []);
  const byForeignKey = Object.values(constraints?.parents ?? {}).filter((table) => table !== undefined);
  return [...byColumnName, ...byForeignKey];
}
