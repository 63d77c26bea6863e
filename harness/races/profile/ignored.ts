/**
 * Removes two kinds of changes from a run's data before it is compared: those that the target's `ignore` names (a
 * table, a column or a Redis key, with `*` for any text), and those that timers make while no request runs, such as a
 * heartbeat.
 */
import { canonical, equal } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import { type TableRef, isInserted, isUpdated, labelRow, toTableKey } from '../observation/state.ts';
import { WORD, looksRandom } from '../observation/words.ts';
import type { ProfileData, TimerWrites } from './data.ts';

export class Ignored {
  readonly #data: ProfileData;
  readonly #patternsByEntry: ReadonlyMap<string, RegExp>;
  /** For each name that has been looked up: the matching entries of `ignore`. A cache, and the record of their use. */
  readonly #matchingEntries = new Map<string, string[]>();

  constructor(data: ProfileData) {
    this.#data = data;
    this.#patternsByEntry = new Map(data.ignore.map((entry) => [entry, compileWildcards(entry)]));
  }

  /** The entries of `ignore` that have matched nothing so far. The report has a note about them. */
  get unusedEntries(): string[] {
    const usedEntries = [...this.#matchingEntries.values()].flat();
    return [...this.#patternsByEntry.keys()].filter((entry) => !usedEntries.includes(entry));
  }

  /** Whether `ignore` names this whole table, or this route. A request whose route is ignored is not raced. */
  isIgnored(name: string): boolean {
    return this.#matchesEntry(name) || this.#matchesEntry(`${name}.*`);
  }

  hasTimer(table: TableRef): boolean {
    return this.#data.timers.has(toTableKey(table));
  }

  /**
   * Learns from a change that was made while no request ran. Returns the report's names for the data that is left out
   * from then on, such as `worker.seen_at` or `some rows of heartbeat`.
   */
  learnTimer(change: Change): string[] {
    const { table, before, after } = change;
    const timerWrites = this.#data.timers.getOrInsertComputed(toTableKey(change), (): TimerWrites => ({
      columns: new Map(),
      shapes: new Set(),
    }));
    if (before === null || after === null) {
      timerWrites.shapes.add(toRowShape(change));
      return [`some rows of ${table}`];
    }
    const updatedColumns = Object.keys(after).filter((column) => !equal(before[column], after[column]));
    for (const column of updatedColumns)
      timerWrites.columns.getOrInsertComputed(column, () => new Set()).add(labelRow(change));
    return updatedColumns.map((column) => `${table}.${column}`);
  }

  /** Returns the changes without the ignored rows. In the remaining rows, ignored columns appear unchanged. */
  removeIgnoredData(changes: readonly Change[]): readonly Change[] {
    if (this.#patternsByEntry.size === 0 && this.#data.timers.size === 0) return changes;
    return changes.flatMap((change) => {
      const timerWrites = this.#data.timers.get(toTableKey(change));
      if (this.isIgnored(change.table) || this.#isIgnoredKey(change)) return [];
      const isRowOfTimer = !isUpdated(change) && timerWrites?.shapes.has(toRowShape(change)) === true;
      return isRowOfTimer ? [] : this.#revertIgnoredColumns(change, timerWrites);
    });
  }

  #revertIgnoredColumns(change: Change, timerWrites: TimerWrites | undefined): Change {
    const { table, before, after } = change;
    const ignoredColumns = Object.keys(after ?? {}).filter(
      (column) => this.#matchesEntry(`${table}.${column}`) || isUpdatedByTimer(change, column, timerWrites),
    );
    if (ignoredColumns.length === 0) return change;
    const oldValues = Object.fromEntries(ignoredColumns.map((column) => [column, before?.[column] ?? null]));
    return { ...change, after: { ...after, ...oldValues } };
  }

  /** The `table` of a Redis key is a pattern such as `cart:*`, but `ignore` may also name the key itself. */
  #isIgnoredKey({ kind, before, after }: Change): boolean {
    const key = (after ?? before)?.['key'];
    return kind === 'key' && typeof key === 'string' && this.#matchesEntry(key);
  }

  #matchesEntry(name: string): boolean {
    const listMatches = (): string[] =>
      [...this.#patternsByEntry].flatMap(([entry, pattern]) => (pattern.test(name) ? entry : []));
    return this.#matchingEntries.getOrInsertComputed(name, listMatches).length > 0;
  }
}

/** In an entry of `ignore`, `*` matches any text, and every other character matches only itself. */
function compileWildcards(entry: string): RegExp {
  return new RegExp(
    `^${entry
      .split('*')
      .map((part) => RegExp.escape(part))
      .join('.*')}$`,
    's',
  );
}

function isUpdatedByTimer(change: Change, column: string, timerWrites: TimerWrites | undefined): boolean {
  const rowLabels = timerWrites?.columns.get(column);
  if (rowLabels === undefined || isInserted(change)) return false;
  // A timer that has updated the column in several rows is assumed to update it in all rows.
  return rowLabels.size > 1 || rowLabels.has(labelRow(change));
}

/** Returns the row as JSON with `#` for each number and token, so that all rows which one timer inserts look alike. */
function toRowShape({ before, after }: Change): string {
  const mayVary = (word: string): boolean => /\d/.test(word) || looksRandom(word);
  return canonical(after ?? before).replaceAll(WORD, (word) => (mayVary(word) ? '#' : word));
}
