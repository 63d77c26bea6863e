/** The changes that the judge does not see: those that the target's `ignore` names, and those of timers. */
import { getOrInsert } from '../../base/collections.ts';
import { canonical, equal } from '../../base/json.ts';
import type { Change } from '../../external/databases/change.ts';
import { type InTable, isRedisKey, labelRow, nameTable } from './state.ts';
import { WORD, looksRandom } from './words.ts';

/** What happens to one table while no request runs. */
interface Timed {
  /** For each column that is updated: the rows. */
  readonly columns: Map<string, Set<string>>;
  /** The rows that come and go, without their numbers and tokens. */
  readonly shapes: Set<string>;
}

export class Ignored {
  readonly #patterns: ReadonlyMap<string, RegExp>;
  readonly #used = new Set<string>();
  readonly #matches = new Map<string, boolean>();
  readonly #timed = new Map<string, Timed>();

  /** @param entries the target's `ignore` */
  constructor(entries: readonly string[] = []) {
    const toPattern = (entry: string): RegExp =>
      new RegExp(`^${entry.replaceAll(/[^\w*]/g, String.raw`\$&`).replaceAll('*', '.*')}$`, 's');
    this.#patterns = new Map(entries.map((entry) => [entry, toPattern(entry)]));
  }

  /** The entries that no data has matched. */
  get unused(): string[] {
    return [...this.#patterns.keys()].filter((entry) => !this.#used.has(entry));
  }

  /** Whether the target ignores all of this table. */
  hasTable(table: string): boolean {
    return this.#isNamed(table) || this.#isNamed(`${table}.*`);
  }

  hasTimer(change: InTable): boolean {
    return this.#timed.has(nameTable(change));
  }

  /** Takes what has changed while no request ran. Returns its names, as `table.column` or `rows of table`. */
  learnTimers(changes: readonly Change[]): string[] {
    return changes.flatMap((change) => {
      const { table, before, after } = change;
      const timed = getOrInsert(this.#timed, nameTable(change), (): Timed => ({
        columns: new Map(),
        shapes: new Set(),
      }));
      if (before === null || after === null) {
        timed.shapes.add(toShape(change));
        return `some rows of ${table}`;
      }
      const columns = Object.keys(after).filter((column) => !equal(before[column], after[column]));
      for (const column of columns) getOrInsert(timed.columns, column, () => new Set()).add(labelRow(change));
      return columns.map((column) => `${table}.${column}`);
    });
  }

  filter(changes: readonly Change[]): readonly Change[] {
    if (this.#patterns.size + this.#timed.size === 0) return changes;
    return changes.flatMap((change) => {
      const { table, before, after } = change;
      const timed = this.#timed.get(nameTable(change));
      const key = (after ?? before)?.['key'];
      if (this.hasTable(table) || (isRedisKey(change) && typeof key === 'string' && this.#isNamed(key)))
        return [];
      if ((before === null || after === null) && timed?.shapes.has(toShape(change)) === true) return [];
      // A timer that has been seen at several rows goes through them all.
      const isTimed = (rows = new Set<string>()): boolean =>
        before !== null && (rows.size > 1 || (rows.size === 1 && rows.has(labelRow(change))));
      const hidden = Object.keys(after ?? {}).filter(
        (column) => this.#isNamed(`${table}.${column}`) || isTimed(timed?.columns.get(column)),
      );
      if (hidden.length === 0) return change;
      const kept = Object.fromEntries(hidden.map((column) => [column, before?.[column] ?? null]));
      return { ...change, after: { ...after, ...kept } };
    });
  }

  #isNamed(name: string): boolean {
    return getOrInsert(this.#matches, name, () => {
      const entries = [...this.#patterns].filter(([, pattern]) => pattern.test(name));
      for (const [entry] of entries) this.#used.add(entry);
      return entries.length > 0;
    });
  }
}

function toShape({ before, after }: Change): string {
  return canonical(after ?? before).replaceAll(WORD, (word) =>
    /\d/.test(word) || looksRandom(word) ? '#' : word,
  );
}
