/**
 * The replicated log in memory (section 3.5). Entries are numbered from 1. A prefix may be compacted away
 * (chapter 5); the log then remembers the index and term of the last compacted entry, the base, for the
 * consistency check of AppendEntries. The log knows nothing of roles or disks.
 *
 * The log also holds the members of the cluster. They are those of the latest entry that sets them, committed
 * or not (section 4.1). So an overwritten change of members is undone without further work.
 */
import type { Command } from '../lib/replicated-log/state-machine.ts';
import type { Members } from './members.ts';

export type Entry = {
  readonly term: number;
  /** Null in a leader's first entry, its no-op, and in an entry that changes the members. */
  readonly command: Command | null;
  /** The members of the cluster from this entry on (chapter 4); absent if it does not change them. */
  readonly members?: Members;
};

interface MembershipEntry {
  readonly index: number;
  readonly members: Members;
}

export class RaftLog {
  #baseIndex = 0;
  #baseTerm = 0;
  #entries: Entry[] = [];
  #baseMembers: MembershipEntry;
  #changes: MembershipEntry[] = [];

  /** @param members the cluster's first members */
  constructor(members: Members) {
    this.#baseMembers = { index: 0, members };
  }

  /** "A server always uses the latest configuration in its log" (section 4.1), committed or not. */
  get members(): Members {
    return (this.#changes.at(-1) ?? this.#baseMembers).members;
  }

  /** Index of the entry that set the members; 0 for the cluster's first members. */
  get membersIndex(): number {
    return (this.#changes.at(-1) ?? this.#baseMembers).index;
  }

  membersAt(index: number): Members {
    return (this.#changes.findLast((change) => change.index <= index) ?? this.#baseMembers).members;
  }

  get baseIndex(): number {
    return this.#baseIndex;
  }

  get baseTerm(): number {
    return this.#baseTerm;
  }

  get lastIndex(): number {
    return this.#baseIndex + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }

  /** Term of the entry at this index, the base included. Undefined before the base and after the end. */
  termAt(index: number): number | undefined {
    return index === this.#baseIndex ? this.#baseTerm : this.#entries[index - this.#baseIndex - 1]?.term;
  }

  entryAt(index: number): Entry {
    if (index <= this.#baseIndex || index > this.lastIndex) throw this.#noEntry(index);
    return this.#entries[index - this.#baseIndex - 1];
  }

  /** Up to `limit` entries from this index on. Throws a RangeError if they begin before the base. */
  slice(from: number, limit = Infinity): readonly Entry[] {
    if (from <= this.#baseIndex) throw this.#noEntry(from);
    const start = from - this.#baseIndex - 1;
    return this.#entries.slice(start, start + limit);
  }

  #noEntry(index: number): RangeError {
    return new RangeError(`no entry ${index} in a log of ${this.#baseIndex + 1}..${this.lastIndex}`);
  }

  write(from: number, entries: readonly Entry[]): void {
    if (from <= this.#baseIndex || from > this.lastIndex + 1) {
      throw new RangeError(
        `cannot write entry ${from} in a log of ${this.#baseIndex + 1}..${this.lastIndex}`,
      );
    }
    this.#entries.length = from - this.#baseIndex - 1;
    if ((this.#changes.at(-1)?.index ?? 0) >= from)
      this.#changes = this.#changes.filter(({ index }) => index < from);
    for (const entry of entries) {
      this.#entries.push(entry);
      if (entry.members !== undefined) this.#changes.push({ index: this.lastIndex, members: entry.members });
    }
  }

  /** Index of the first entry that has the same term as the entry at `index`, as far back as the base. */
  firstIndexOfTermAt(index: number): number {
    let first = index;
    while (first - 1 > this.#baseIndex && this.termAt(first - 1) === this.termAt(index)) first -= 1;
    return first;
  }

  /** Index of the last entry of this term, the base included. Undefined if there is none. */
  lastIndexOfTerm(term: number): number | undefined {
    for (let index = this.lastIndex; index >= this.#baseIndex; index--) {
      if (this.termAt(index) === term) return index;
    }
    return undefined;
  }

  /** Drops the entries up to and including this index, which the log must hold. */
  compact(index: number): void {
    if (index <= this.#baseIndex) return;
    const { term } = this.entryAt(index);
    this.#baseMembers = this.#changes.findLast((change) => change.index <= index) ?? this.#baseMembers;
    this.#changes = this.#changes.filter((change) => change.index > index);
    this.#entries = this.#entries.slice(index - this.#baseIndex);
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /** Empties the log and moves the base: a snapshot replaces all entries up to `index`. */
  reset(index: number, term: number, members: Members): void {
    this.#entries = [];
    this.#changes = [];
    this.#baseMembers = { index, members };
    this.#baseIndex = index;
    this.#baseTerm = term;
  }
}
