/**
 * Anomalies that need no cycle to show them, such as a read of an aborted value or a lost update. A history may have a
 * million of these, so only the first few of each kind are put into words.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Level } from './levels.ts';

/** One anomaly with its evidence. The explanation calls the transactions T1, T2, … in their order here. */
export interface Finding {
  readonly transactions: readonly number[];
  readonly explanation: string;
  /** The offending value that T1 read, with the id of its key. */
  readonly read?: { readonly key: number; readonly value: Json } | undefined;
}

export interface FindingKind {
  readonly name: string;
  /** The weakest levels that these findings rule out. */
  readonly excludes: readonly Level[];
  readonly count: number;
  readonly examples: readonly Finding[];
}

/** Number of findings of each kind that are explained. */
export const EXAMPLES_MAX = 8;

export class Findings {
  readonly #kinds = new Map<string, FindingKind & { count: number; readonly examples: Finding[] }>();

  add(
    name: string,
    excludes: readonly Level[],
    transactions: readonly number[],
    explain: () => string,
    read?: Finding['read'],
  ): void {
    const id = `${name} ${excludes.join()}`;
    const kind = getOrInsert(this.#kinds, id, () => ({ name, excludes, count: 0, examples: [] }));
    kind.count += 1;
    if (kind.examples.length < EXAMPLES_MAX)
      kind.examples.push({ transactions, explanation: explain(), read });
  }

  get kinds(): readonly FindingKind[] {
    return [...this.#kinds.values()];
  }
}
