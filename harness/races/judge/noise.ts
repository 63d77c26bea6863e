/**
 * Noise is what differs between two equal serial runs. It is learned by place: a column, or a path in its JSON. Masks
 * hide bugs, so even there only fresh ids and tokens are masked. A balance or a status that differs is reported, since
 * it shows a cache that has outlived the reset.
 *
 * Times are masked everywhere, because two runs often get the same second by chance.
 */
import { addTo, getOrInsert } from '../../base/collections.ts';
import { canonical, isJsonObject, ownField, type Json } from '../../base/json.ts';
import type { Change } from '../../external/databases/change.ts';
import type { Observation } from '../observation.ts';
import { describeMismatch, describeOutcome, toLine } from './show.ts';
import { isSameState, listMismatches, type Row, type State } from './state.ts';
import { isNumber, listWords, looksRandom, openJson, parseTime, WORD } from './words.ts';

interface NoisyPlace {
  /** Of the words that have differed. A short random code can look like a plain word by chance. */
  readonly lengths: Set<number>;
  anyNumber: boolean;
}

/** Replaces a word. `before` is what stood in its place. */
type Mask = (word: string, place: string, before: Json | undefined) => string;

const MINUTE_MS = 60_000;
/** Two runs do not generate the same such word. A longer one can be a hash or a signature of the same second. */
const ID = /^[\w-]{6,36}$/;
/** Shorter words are equal by chance too often to say where they come from. */
const OLD_LENGTH_MIN = 4;
const PRESENT_MS = 3_600_000;
/** A random code, such as the prefix of a token, that is too short to look random. A status does not match. */
const CODE = /^(?=.{4})(?:[\da-f]+$|.*\d|.*[a-z][A-Z])/;

/** One serves a whole search: all pairs, all starting states, and fresh starts whose ids differ. */
export class Noise {
  readonly #places = new Map<string, NoisyPlace>();
  readonly #ignored = new Set<string>();
  readonly #columns = new Set<string>();

  /**
   * Takes two runs of the same serial order from the same state, and learns what differs as noise, if it can be noise.
   * Returns what differs beyond that, as a clause: "it left 1 row in `payment`, and then none".
   *
   * @param anyNumber whether a plain number or a short code may be noise too; a cache must have been ruled out by then
   */
  compare(first: Observation, again: Observation, anyNumber = false): string | undefined {
    const at = first.outcomes.findIndex(({ type }, index) => type !== again.outcomes[index].type);
    if (at >= 0) {
      const [once, then] = [first, again].map(({ outcomes }) => describeOutcome(outcomes[at]));
      return toLine(`${first.requests[at]} ${once}, and then ${then}`);
    }
    const later = this.#listPlaces(again);
    for (const [place, { column, words }] of this.#listPlaces(first))
      if (this.#learn(place, words, later.get(place)?.words ?? [], anyNumber)) this.#columns.add(column);
    const [found, expected] = this.mask([first, again]);
    if (isSameState(found, expected)) return undefined;
    const { did, instead } = describeMismatch(listMismatches(found, expected)[0], found, expected);
    return toLine(`it ${did}, and then ${instead}`);
  }

  /** Leaves out a table that changes while no request runs. */
  ignore(service: string, table: string): void {
    this.#ignored.add(`${service}\n${table}`);
    this.#columns.add(`${table}.*`);
  }

  /** Whether the run has changed anything but noise. */
  hasEffect(run: Observation): boolean {
    return this.mask([run])[0].length > 0;
  }

  /** As `table.column`, or `table.*`. */
  get columns(): string[] {
    return [...this.#columns].map(toLine).sort();
  }

  /**
   * The states of runs from one starting state. Which words are old is decided among these runs only, because an id
   * that is old in one starting state can be fresh in another.
   */
  mask(runs: readonly Observation[]): State[] {
    const old = findOldWords(runs);
    const mask: Mask = (word, place, before) => {
      const noisy = this.#places.get(place);
      const time = noisy === undefined && mayBeAmount(word, before) ? undefined : maskTime(word, before);
      if (time !== undefined) return noisy === undefined ? time : '<time>';
      if (noisy === undefined || old.has(word)) return word;
      const isNoise = isNumber(word) && noisy.anyNumber;
      return isNoise || looksRandom(word) || noisy.lengths.has(word.length) ? '<fresh>' : word;
    };
    return runs.map((run) =>
      this.#listChanges(run)
        .flatMap((change) => maskChange(change, mask) ?? [])
        .sort((a, b) => Number(a.text > b.text) - Number(a.text < b.text)),
    );
  }

  #listChanges({ changes }: Observation): Change[] {
    const tables = Map.groupBy(changes, ({ service, table }) => `${service}\n${table}`);
    return [...tables].flatMap(([name, rows]) => (this.#ignored.has(name) ? [] : joinUpdate(rows)));
  }

  #listPlaces(run: Observation): Map<string, { column: string; words: string[] }> {
    const places = new Map<string, { column: string; words: string[] }>();
    for (const { service, table, before, after } of this.#listChanges(run))
      for (const [name, value] of Object.entries(after ?? {})) {
        const note: Mask = (word, place, was) => {
          const time = maskTime(word, was) ?? '<time>';
          const { words } = getOrInsert(places, place, () => ({ column: `${table}.${name}`, words: [] }));
          words.push(time === '<time>' ? word : time);
          return word;
        };
        maskValue(value, before?.[name], `${service}\n${table}\n${name}`, note);
      }
    return places;
  }

  /** Returns whether the place is noisy. */
  #learn(place: string, first: readonly string[], again: readonly string[], anyNumber: boolean): boolean {
    const sides = [new Set(first), new Set(again)];
    const [gone, come] = [0, 1].map((at) => [...sides[at]].filter((word) => !sides[1 - at].has(word)));
    if (gone.length === 0 || come.length === 0) return false;
    const words = [...gone, ...come];
    const isCode = anyNumber && words.every((word) => word.length === words[0].length && CODE.test(word));
    const random = words.filter(
      (word) => looksRandom(word) || parseTime(word) !== undefined || (isCode && !isNumber(word)),
    );
    const hasNumbers = anyNumber && words.some((word) => isNumber(word) && !random.includes(word));
    if (random.length === 0 && !hasNumbers) return false;
    const noisy = getOrInsert(this.#places, place, () => ({ lengths: new Set<number>(), anyNumber: false }));
    noisy.anyNumber ||= hasNumbers;
    for (const word of random)
      if (!isNumber(word) && parseTime(word) === undefined) noisy.lengths.add(word.length);
    return true;
  }
}

/** The words that the starting state has for certain: those that were overwritten, and ids that several runs have. */
function findOldWords(runs: readonly Observation[]): Set<string> {
  const old = new Set<string>();
  const owners = new Map<string, Observation[]>();
  for (const run of new Set(runs)) {
    const { before, ids } = getOrInsert(wordsByRun, run, () => ({
      before: run.changes.flatMap((change) => listWords(Object.values(change.before ?? {}))),
      ids: new Set(run.changes.flatMap((change) => listWords(Object.values(change.after ?? {})))),
    }));
    for (const word of before) if (word.length >= OLD_LENGTH_MIN) old.add(word);
    for (const word of ids) if (ID.test(word)) addTo(owners, word, run);
  }
  for (const [word, { length }] of owners) if (length > 1) old.add(word);
  return old;
}

const wordsByRun = new WeakMap<Observation, { before: string[]; ids: Set<string> }>();

/**
 * Undefined if the word is not a time. A time that was moved by whole quarters of an hour is data, as when a booking is
 * moved or a subscription extended. So is the fact that it was moved far back, as when a session is ended.
 */
function maskTime(word: string, before: Json | undefined): string | undefined {
  const time = parseTime(word);
  if (time === undefined) return undefined;
  const minutes =
    (time - (typeof before === 'object' ? NaN : (parseTime(String(before)) ?? NaN))) / MINUTE_MS;
  const isMidnight = minutes === 24 * 60 && /^\d{4}-\d\d-\d\d$/.test(word);
  if (minutes % 15 === 0 && minutes !== 0 && !isMidnight) return `<moved by ${minutes} minutes>`;
  return minutes < -60 ? '<earlier>' : '<time>';
}

/** An amount such as 1.8 GB looks like a time in seconds. A time that is not the present differs between runs. */
function mayBeAmount(word: string, before: Json | undefined): boolean {
  const isUpdate = typeof before !== 'object' && isNumber(String(before));
  return isUpdate && isNumber(word) && Math.abs((parseTime(word) ?? 0) - Date.now()) > PRESENT_MS;
}

/** In a table without a key, an update of one row is logged as a deletion and an insertion. */
function joinUpdate(rows: Change[]): Change[] {
  const [gone, come] = [rows.find(({ after }) => after === null), rows.find(({ before }) => before === null)];
  const isUpdate = rows.length === 2 && gone?.key.length === 0 && come !== undefined;
  return isUpdate ? [{ ...gone, after: come.after }] : rows;
}

/** Undefined if the change is nothing but noise. */
function maskChange(change: Change, mask: Mask): Row | undefined {
  const { service, table, key, before, after } = change;
  const cells = new Map<string, string>();
  for (const [column, value] of Object.entries(after ?? {})) {
    const [place, was] = [`${service}\n${table}\n${column}`, before?.[column]];
    if (was === value) continue;
    const masked = maskValue(value, was, place, mask);
    if (was === undefined || masked !== maskValue(was, was, place, mask)) cells.set(column, masked);
  }
  if (before !== null && after !== null && cells.size === 0) return undefined;
  const values = key.map((column) => (before === null ? (cells.get(column) ?? '') : before[column]));
  const isGenerated = before === null && (key.length === 0 || /<fresh>|<time>/.test(canonical(values)));
  const id = isGenerated ? undefined : canonical(key.length === 0 ? before : values);
  const text = canonical([service, table, id ?? null, after && Object.fromEntries(cells)]);
  return { ...change, id, cells, text };
}

/** The value as a text in which neither the order of properties nor that of items matters, as that of rows does not. */
function maskValue(value: Json, before: Json | undefined, place: string, mask: Mask): string {
  const [open, was] = [openJson(value), openJson(before ?? null)];
  if (open === null || typeof open === 'boolean') return String(open);
  if (typeof open !== 'object') {
    // An update has a place of its own for times: a new row may get the present where an old one is extended.
    const isMoved = typeof was !== 'object' && parseTime(String(was)) !== undefined;
    return `"${String(open).replaceAll(WORD, (word) => mask(word, isMoved ? `${place}~` : place, was))}"`;
  }
  if (!isJsonObject(open))
    return `[${open
      .map((item) => maskValue(item, undefined, `${place}[]`, mask))
      .sort()
      .join()}]`;
  const entries = Object.entries(open).map(([name, item]) => {
    const isData = listWords(name).some((word) => looksRandom(word) || parseTime(word) !== undefined);
    const label = isData ? maskValue(name, undefined, `${place}{}`, mask) : name;
    const old = isJsonObject(was) ? ownField(was, name) : undefined;
    return `${label}:${maskValue(item, old, `${place}.${isData ? '*' : name}`, mask)}`;
  });
  return `{${entries.sort().join()}}`;
}
