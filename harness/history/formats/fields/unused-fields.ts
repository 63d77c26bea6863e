/**
 * Watches the fields that have no usual name, for values that look like keys or outcomes. Ignoring such a field could
 * pass a broken history: a read would be explained by a write to another key, or by one that failed.
 */
import type { Json, JsonObject } from '../../../base/json.ts';
import { readFlag } from './flags.ts';
import { at, type Layout, type Path } from './layout.ts';
import { meaningOf, plainName, rankOf } from './vocabulary.ts';

/** Names of measurements, servers and the parts of a log line. */
const HARMLESS_NAME = new RegExp(
  '^(?:latency|duration|elapsed|took|attempt|retr[iy]|seq|trace|span|(?:request|req|op|call)id|uuid)|' +
    '^(?:server|host|endpoint|replica|leader|term|revision|version|level|severity|msg|message|caller|note|comment)$',
);
/** A field with this many distinct values and no repeat is an id of calls, and is not a key. */
const DISTINCT_MAX = 10_000;
/** With fewer values than this, a text field may be a key even if no value repeats. */
const FEW_VALUES = 10;

class WatchedField {
  readonly path: Path;
  readonly #values = new Set<string | number>();
  #recurs = false;
  /** The first lines with a second value, and with a word for a call that did not succeed. */
  #differsLine: number | undefined;
  #failsLine: number | undefined;
  /** The first update in which the field is false, and whether it is true in any. */
  #falseLine: number | undefined;
  #isEverTrue = false;

  constructor(path: Path) {
    this.path = path;
  }

  /**
   * The line that suggests that the field is a key: that of its second value. Undefined if it does not look like one.
   */
  get keyLine(): number | undefined {
    const areFewNames =
      this.#values.size < FEW_VALUES && [...this.#values].some((value) => typeof value === 'string');
    return this.#recurs || areFewNames ? this.#differsLine : undefined;
  }

  /** Where the field may say that a call did not succeed. */
  get failsLine(): number | undefined {
    return this.#failsLine ?? (this.#isEverTrue ? this.#falseLine : undefined);
  }

  seeInvocation(value: Json | undefined, line: number): void {
    const { size } = this.#values;
    if ((typeof value !== 'string' && typeof value !== 'number') || size === DISTINCT_MAX) return;
    this.#values.add(value);
    if (this.#values.size === size) this.#recurs = true;
    else if (size === 1) this.#differsLine = line;
  }

  seeCompletion(value: Json | undefined, line: number, isUpdate: boolean): void {
    const meaning = meaningOf(value);
    if (meaning === 'fail' || meaning === 'info') this.#failsLine ??= line;
    // Many fields count 0 and 1, and few of them are flags.
    const flag = isUpdate && typeof value !== 'number' ? readFlag(value) : undefined;
    if (flag === false) this.#falseLine ??= line;
    else if (flag === true) this.#isEverTrue = true;
  }
}

export interface Doubt {
  readonly line: number;
  readonly message: string;
}

export class UnusedFields {
  readonly #layout: Layout;
  readonly #watched: WatchedField[] = [];
  #pathsSeen = 0;

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  /** Looks at an entry that begins a call without a key. */
  seeKeyless(entry: JsonObject, line: number): void {
    for (const field of this.#updateWatched()) field.seeInvocation(at(entry, field.path), line);
  }

  /** Looks at an entry that counts as a success, because no known field says otherwise. */
  seeAssumed(entry: JsonObject, line: number, isUpdate: boolean): void {
    for (const field of this.#updateWatched()) field.seeCompletion(at(entry, field.path), line, isUpdate);
  }

  get doubtOnKey(): Doubt | undefined {
    const { argument, process } = this.#layout.paths;
    for (const { path, keyLine: line } of this.#watched) {
      // An output has no key, and an input without a plain value reaches the model whole.
      if (line === undefined || (path.length > 1 && path[0] !== argument?.[0])) continue;
      // The client's name stays unused where the ids of calls stand for processes.
      if (process !== undefined && rankOf('process', plainName(path[0])) >= 0) continue;
      const name = path.join('.');
      const asClient = process === undefined ? `--field process=${name} if it names the client, ` : '';
      const remedy = `add --field key=${name}, ${asClient}or --field key= if there is only one object`;
      return { line, message: `the field "${name}" may be the key that identifies each object; ${remedy}` };
    }
    return undefined;
  }

  get doubtOnOutcome(): Doubt | undefined {
    const found = this.#watched.find(({ failsLine }) => failsLine !== undefined);
    if (found?.failsLine === undefined) return undefined;
    const name = found.path.join('.');
    const remedy =
      `add --field outcome=${name}, --field error=${name} if only such calls have it, ` +
      `--field matched=${name} if a cas, an acquire or an enqueue was refused, ` +
      'or --field outcome= if the call succeeded';
    return { line: found.failsLine, message: `"${name}" may say that this call did not succeed; ${remedy}` };
  }

  #updateWatched(): readonly WatchedField[] {
    const { unusedPaths } = this.#layout;
    while (this.#pathsSeen < unusedPaths.length) {
      const path = unusedPaths[this.#pathsSeen++];
      if (!HARMLESS_NAME.test(plainName(path[path.length - 1]))) this.#watched.push(new WatchedField(path));
    }
    return this.#watched;
  }
}
