/**
 * Finds where the entries of a file keep each field: under a usual name (vocabulary.ts), or where `--field` says.
 * Porcupine's users nest function, key and value in an input, and the result in an output.
 *
 * The first entry cannot settle all fields, because many writers leave out empty ones. So each name is settled once,
 * when it first appears.
 */
import { didYouMean, UsageError } from '../../../base/errors.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../base/json.ts';
import type { SourceName } from '../source.ts';
import { readFlag } from './flags.ts';
import { Times } from './times.ts';
import { FIELDS, meaningOf, plainName, rankOf, type Field, type FieldNames } from './vocabulary.ts';

export type Path = readonly string[];

/** A field, or the value inside an input or output that is a map. */
type Place = Field | 'argument' | 'result';

/** The entry itself, its input or its output. */
interface Level {
  readonly places: readonly Place[];
  /** The names so far, each with whether it stands for a field. */
  readonly seen: Map<string, boolean>;
}

const IN_INPUT: readonly Place[] = ['f', 'key', 'argument', 'expected', 'next'];
const IN_OUTPUT: readonly Place[] = ['result', 'outcome', 'unknown', 'found', 'matched', 'error'];
const JEPSEN_FIELDS = ['index', 'time', 'process', 'type', 'f', 'key', 'value', 'error', 'node'] as const;
/** A name's *rank* is its position among the usual names of a field (vocabulary.ts). The lowest rank wins. */
const LAST_RANK = 9;
const UNBEATABLE_RANK = -1;
/** The most names that a message lists. */
const NAMED_MAX = 8;
/** A map with more unknown names than this is a value, such as balances by account. */
const UNUSED_MAX = 64;

export class Layout {
  readonly paths = Object.fromEntries(
    [...FIELDS, 'argument', 'result'].map((place) => [place, undefined]),
  ) as Record<Place, Path | undefined>;
  /** The first names in the file that stand for no field. */
  readonly unusedPaths: Path[] = [];
  readonly #source: SourceName;
  readonly #given: FieldNames;
  readonly #ranks = new Map<Place, number>();
  /** The fields that the user named, and that no entry has had yet. */
  #missing: readonly Field[];
  readonly #entry: Level = { places: FIELDS, seen: new Map() };
  readonly #input: Level = { places: IN_INPUT, seen: new Map() };
  readonly #output: Level = { places: IN_OUTPUT, seen: new Map() };
  /** Where the usual names put input and output, even if the user takes these fields from elsewhere. */
  readonly #containers: Partial<Record<Place, Path>> = {};
  /** The map in which the user found the function. It may have the key too, as the value of Porcupine's events has. */
  #functionContainer: Path | undefined;
  #ambiguity: string | undefined;

  constructor(source: SourceName, given: FieldNames) {
    this.#source = source;
    this.#given = given;
    this.#missing = FIELDS.filter((field) => (given[field] ?? '') !== '');
  }

  /** Some of the unused names, for a message. */
  get unused(): readonly string[] {
    // Porcupine's operations have Metadata, which only its pictures use.
    const names = this.unusedPaths.map((path) => path.join('.')).filter((name) => name !== 'Metadata');
    return names.slice(0, NAMED_MAX);
  }

  /** Takes the fields of an operation from their own names only. Jepsen's tests add fields with any other name. */
  keepOwnNames(): void {
    for (const field of JEPSEN_FIELDS) {
      this.paths[field] = [field];
      this.#ranks.set(field, UNBEATABLE_RANK);
      this.#entry.seen.set(field, true);
    }
  }

  nameOf(place: Place): string {
    return this.paths[place]?.join('.') ?? place;
  }

  /** Whether a name inside the input or output stands for a field. */
  isField(nest: 'input' | 'output', name: string): boolean {
    return (nest === 'input' ? this.#input : this.#output).seen.get(name) === true;
  }

  /** Settles the new names of this entry. Throws a UsageError if two names may stand for one field. */
  see(entry: JsonObject, line: number): void {
    if (this.#missing.length > 0) this.#findGiven(entry);
    if (hasNewNames(entry, this.#entry)) this.#settle(entry, this.#entry, []);
    this.#seeInside(entry, this.#containers.input ?? this.#functionContainer, this.#input);
    this.#seeInside(entry, this.#containers.output, this.#output);
    if (this.#ambiguity !== undefined) throw this.#source.malformed(line, this.#ambiguity);
  }

  /** Throws a UsageError if no entry had a field that the user named. */
  requireGiven(fields: readonly Field[] = FIELDS): void {
    const field = this.#missing.find((missing) => fields.includes(missing));
    if (field === undefined) return;
    const name = this.#given[field] ?? '';
    const names = [...this.#entry.seen.keys()].slice(0, 2 * NAMED_MAX);
    throw new UsageError(
      `${this.#source.name}: --field ${field}=${name}: found no "${name}"${didYouMean(name, names)}; ` +
        `the entries have ${names.join(', ')}`,
    );
  }

  #findGiven(entry: JsonObject): void {
    for (const field of this.#missing) {
      const name = this.#given[field] ?? '';
      const path = Object.hasOwn(entry, name) ? [name] : name.split('.');
      if (!Object.hasOwn(entry, name) && at(entry, path) === undefined) continue;
      this.paths[field] = path;
      if (field === 'f' && path.length > 1) this.#functionContainer = path.slice(0, -1);
      this.#missing = this.#missing.filter((other) => other !== field);
    }
  }

  #seeInside(entry: JsonObject, path: Path | undefined, level: Level): void {
    if (path === undefined) return;
    const inner = at(entry, path);
    if (isJsonObject(inner) && hasNewNames(inner, level)) this.#settle(inner, level, path);
  }

  /** Assigns the new names of a map to places, the best rank first. Names that no place takes become `unusedPaths`. */
  #settle(map: JsonObject, { places, seen }: Level, above: Path): void {
    const given = Object.values(this.#given);
    const names = Object.keys(map).filter((name) => !seen.has(name));
    const unassigned = new Map(names.map((name) => [name, plainName(name)]));
    const dottedPath = (name: string): string => [...above, name].join('.');
    for (const name of names) {
      seen.set(name, true);
      if (given.includes(dottedPath(name)) && !isJsonObject(map[name])) unassigned.delete(name);
    }
    for (const place of places) {
      const candidates = [...unassigned]
        .map(([name, plain]) => ({ name, rank: rankAt(place, plain) }))
        .filter(({ name, rank }) => rank >= 0 && fits(place, plainName(name), map[name]))
        .sort((a, b) => a.rank - b.rank);
      for (const { name, rank } of candidates)
        if (this.#tryAssign(place, [...above, name], rank)) unassigned.delete(name);
    }
    for (const name of unassigned.keys()) {
      // The user has named this field, a field inside it, or its container.
      const isGiven = given.some(
        (path) => `${path}.`.startsWith(`${dottedPath(name)}.`) || path === above[0],
      );
      seen.set(name, isGiven);
      if (!isGiven && this.unusedPaths.length < UNUSED_MAX) this.unusedPaths.push([...above, name]);
    }
  }

  /** Returns whether the place takes this path. */
  #tryAssign(place: Place, path: Path, rank: number): boolean {
    const field = toField(place);
    if (place === 'input' || place === 'output') this.#containers[place] ??= path;
    if (this.#given[field] !== undefined) return false;
    const current = this.paths[place];
    if (current === undefined) {
      this.paths[place] = path;
      this.#ranks.set(place, rank);
      return true;
    }
    // An input often repeats the function or key of its entry. Times of entries do not decide their order.
    const isHarmless = current.length < path.length || place === 'time';
    if (isHarmless || rank > (this.#ranks.get(place) ?? rank)) return false;
    const currentName = current.join('.');
    const newName = path.join('.');
    this.#ambiguity ??=
      `both "${currentName}" and "${newName}" may be the field "${field}"; ` +
      `choose with --field ${field}=${currentName} or --field ${field}=${newName}`;
    return false;
  }
}

/** The field whose `--field` option governs this place. */
function toField(place: Place): Field {
  if (place === 'argument') return 'input';
  return place === 'result' ? 'output' : place;
}

/** Like `rankOf`. Inside an input or output, the value may also repeat the name of its container. */
function rankAt(place: Place, name: string): number {
  if (place !== 'argument' && place !== 'result') return rankOf(place, name);
  const asValue = rankOf('value', name);
  const isLikeOuter = rankOf(place === 'argument' ? 'input' : 'output', name) === 0;
  return asValue === -1 && isLikeOuter ? LAST_RANK : asValue;
}

function hasNewNames(map: JsonObject, { seen }: Level): boolean {
  for (const name in map) if (!seen.has(name)) return true;
  return false;
}

/** Tells the meanings of a name apart by its first value: a `type` may be `ok` or `put`, a `timeout` true or 500. */
function fits(place: Place, name: string, value: Json = null): boolean {
  if (place === 'type') return meaningOf(value) !== undefined;
  if (name === place) return true;
  if (place === 'f' || place === 'process') return value === null || typeof value !== 'object';
  // Any word fits too, so that an invalid flag is refused and not ignored.
  if (place === 'unknown')
    return readFlag(value) !== undefined || (typeof value === 'string' && !/^\d/.test(value));
  if (place === 'input') return rankOf('f', name) === -1 || isJsonObject(value);
  const mayBeOther = place === 'time' || (place === 'end' && rankOf('output', name) >= 0);
  return !mayBeOther || value === null || new Times().read(value) !== undefined;
}

/** The value at this path. Undefined if there is none. */
export function at(entry: JsonObject, path: Path | undefined): Json | undefined {
  if (path === undefined) return undefined;
  let value: Json | undefined = entry[path[0]];
  for (let depth = 1; depth < path.length; depth++) {
    if (typeof value !== 'object' || value === null) return undefined;
    value = (value as JsonObject)[path[depth]];
  }
  return value;
}
