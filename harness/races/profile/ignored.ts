/** The changes that the judge does not see: those that the target's `ignore` names, and those of timers. */
import { getOrInsert } from '../../base/collections.ts';
import { canonical, equal } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import { type InTable, isInserted, isUpdated, labelRow, nameTable } from '../observation/state.ts';
import { WORD, looksRandom } from '../observation/words.ts';
import type { ProfileData, TimerWrites } from './data.ts';

export class Ignored {
  readonly #data: ProfileData;
  readonly #patterns: ReadonlyMap<string, RegExp>;
  /** For each name that was asked about: the entries of `ignore` that match it. */
  readonly #matches = new Map<string, string[]>();

  constructor(data: ProfileData) {
    const toPattern = (entry: string): RegExp =>
      new RegExp(`^${entry.replaceAll(/[^\w*]/g, String.raw`\$&`).replaceAll('*', '.*')}$`, 's');
    this.#data = data;
    this.#patterns = new Map(data.ignore.map((entry) => [entry, toPattern(entry)]));
  }

  /** The entries that no data has matched. */
  get unused(): string[] {
    const used = [...this.#matches.values()].flat();
    return [...this.#patterns.keys()].filter((entry) => !used.includes(entry));
  }

  /** Whether the target ignores all of this table. */
  hasTable(table: string): boolean {
    return this.#isNamed(table) || this.#isNamed(`${table}.*`);
  }

  hasTimer(place: InTable): boolean {
    return this.#data.timers.has(nameTable(place));
  }

  /** Returns what it has learned, as `table.column` or `some rows of table`. */
  learnTimer(change: Change): string[] {
    const { table, before, after } = change;
    const timer = getOrInsert(this.#data.timers, nameTable(change), (): TimerWrites => ({
      columns: new Map(),
      shapes: new Set(),
    }));
    if (before === null || after === null) {
      timer.shapes.add(toShape(change));
      return [`some rows of ${table}`];
    }
    const columns = Object.keys(after).filter((column) => !equal(before[column], after[column]));
    for (const column of columns) getOrInsert(timer.columns, column, () => new Set()).add(labelRow(change));
    return columns.map((column) => `${table}.${column}`);
  }

  filter(changes: readonly Change[]): readonly Change[] {
    if (this.#patterns.size + this.#data.timers.size === 0) return changes;
    return changes.flatMap((change) => {
      const { table, before, after } = change;
      const timer = this.#data.timers.get(nameTable(change));
      if (this.hasTable(table) || this.#isNamedKey(change)) return [];
      if (!isUpdated(change) && timer?.shapes.has(toShape(change)) === true) return [];
      const hidden = Object.keys(after ?? {}).filter(
        (column) => this.#isNamed(`${table}.${column}`) || isTimedRow(change, timer?.columns.get(column)),
      );
      if (hidden.length === 0) return change;
      const kept = Object.fromEntries(hidden.map((column) => [column, before?.[column] ?? null]));
      return { ...change, after: { ...after, ...kept } };
    });
  }

  #isNamedKey({ kind, before, after }: Change): boolean {
    return kind === 'key' && this.#isNamed((after ?? before)?.['key'] as string);
  }

  #isNamed(name: string): boolean {
    const listEntries = (): string[] =>
      [...this.#patterns].flatMap(([entry, pattern]) => (pattern.test(name) ? entry : []));
    return getOrInsert(this.#matches, name, listEntries).length > 0;
  }
}

/** A timer that has been seen at several rows goes through them all. */
function isTimedRow(change: Change, timedRows: ReadonlySet<string> | undefined): boolean {
  if (timedRows === undefined || isInserted(change)) return false;
  return timedRows.size > 1 || timedRows.has(labelRow(change));
}

function toShape({ before, after }: Change): string {
  return canonical(after ?? before).replaceAll(WORD, (word) =>
    /\d/.test(word) || looksRandom(word) ? '#' : word,
  );
}
