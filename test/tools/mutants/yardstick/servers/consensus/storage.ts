/** What a Raft node keeps on disk: its term, its vote, a snapshot, and the entries after the snapshot. */
import type { Command } from '../common/registers.ts';
import { WriteAheadLog } from '../common/wal.ts';

export interface Entry {
  readonly term: number;
  /** Null in the entry with which a leader begins its term. */
  readonly command: Command | null;
}

export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly registers: readonly [string, number][];
}

type Change =
  | { readonly type: 'vote'; readonly term: number; readonly votedFor: number | null }
  | { readonly type: 'entries'; readonly first: number; readonly entries: readonly Entry[] }
  | { readonly type: 'snapshot'; readonly snapshot: Snapshot };

export class Storage {
  term = 0;
  votedFor: number | null = null;
  snapshot: Snapshot = { index: 0, term: 0, registers: [] };
  #entries: Entry[] = [];
  readonly #wal = new WriteAheadLog<Change>((change) => this.#apply(change));

  get lastIndex(): number {
    return this.snapshot.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.snapshot.term;
  }

  /** Undefined before the snapshot, and after the last entry. */
  termAt(index: number): number | undefined {
    if (index === this.snapshot.index) return this.snapshot.term;
    return this.#entries[index - this.snapshot.index - 1]?.term;
  }

  /** `first` must lie after the snapshot. */
  slice(first: number, count = Infinity): Entry[] {
    const offset = first - this.snapshot.index - 1;
    return this.#entries.slice(offset, offset + count);
  }

  saveVote(term: number, votedFor: number | null): void {
    this.#save({ type: 'vote', term, votedFor });
  }

  /** Replaces all entries from `first` on. */
  saveEntries(first: number, entries: readonly Entry[]): void {
    this.#save({ type: 'entries', first, entries });
  }

  /** Keeps the entries after the snapshot only if they continue it. */
  saveSnapshot(snapshot: Snapshot): void {
    const entries = this.termAt(snapshot.index) === snapshot.term ? this.slice(snapshot.index + 1) : [];
    const changes: Change[] = [
      { type: 'vote', term: this.term, votedFor: this.votedFor },
      { type: 'snapshot', snapshot },
      { type: 'entries', first: snapshot.index + 1, entries },
    ];
    this.#wal.rewrite(changes);
    for (const change of changes) this.#apply(change);
  }

  #save(change: Change): void {
    this.#wal.append(change);
    this.#apply(change);
  }

  #apply(change: Change): void {
    if (change.type === 'vote') {
      this.term = change.term;
      this.votedFor = change.votedFor;
    } else if (change.type === 'entries') {
      this.#entries.splice(change.first - this.snapshot.index - 1, Infinity, ...change.entries);
    } else {
      this.snapshot = change.snapshot;
      this.#entries = [];
    }
  }
}
