/**
 * The levels at which a transaction must not miss what it sees. Once a transaction sees another one, it must read the
 * other's writes, or later ones. The levels differ in what a transaction sees:
 *
 *   seen-then-missed  transactions from which it has already read
 *   partly-seen       all transactions from which it reads, and the earlier ones of its session if these count
 *   causal            these, and what all of them saw (causal-past.ts)
 *
 * If a transaction reads a key from W, and sees V, which wrote the same key, then V came before W. A level holds
 * exactly if these conclusions contradict neither each other nor what else is known (Biswas and Enea 2019).
 */
import { lowerBound } from '../../../harness/base/searching.ts';
import { gather, groupBy, Ints } from '../columns.ts';
import type { Footprints } from '../graph/footprints.ts';
import { NEVER, type Transactions } from '../versions/transactions.ts';
import { NO_WRITER } from '../versions/versions.ts';

const NONE = -1;
/** A lookup of a write is a binary search, which costs about as much as walking over this many writes. */
const LOOKUP_COST = 4;

type ReadPattern = 'seen-then-missed' | 'partly-seen';

/** `reader` saw `earlier`, and still read the key from `later`. So `earlier` came before `later`. */
export interface Conclusion {
  readonly earlier: number;
  /** NO_WRITER if the reader missed `earlier`, whose version is known to be the later one. */
  readonly later: number;
  readonly reader: number;
  readonly key: number;
}

/** Collects conclusions. Reads are numbered as in `footprints.reads`. */
export class Conclusions {
  readonly footprints: Footprints;
  /** For each conclusion, the earlier transaction, and the read whose source is the later one. */
  readonly earlier = new Ints();
  readonly read = new Ints();
  /** The first read that missed a version which is known to be later. */
  missed: Conclusion | undefined;

  constructor(footprints: Footprints) {
    this.footprints = footprints;
  }

  /**
   * The reader saw `earlier`, which wrote this version of the read's key. Concludes which version came first, unless
   * their order is known and agrees with the read.
   */
  draw(read: number, earlier: number, written: number): void {
    const { key, version, source } = this.footprints.reads;
    if (earlier === source[read]) return;
    // A key's ordered versions have the lowest numbers, and precede its versions of unknown order.
    const firstUnordered = this.footprints.versions.ordered[key[read]];
    if (version[read] < firstUnordered) {
      if (written > version[read])
        this.missed ??= { ...this.#conclusionAbout(read, earlier), later: NO_WRITER };
    } else if (written >= firstUnordered && source[read] !== NO_WRITER) {
      this.earlier.push(earlier);
      this.read.push(read);
    }
  }

  findFor(edges: readonly { readonly from: number; readonly to: number }[]): readonly Conclusion[] {
    const wanted = new Map(edges.map(({ from, to }) => [from, to]));
    const found: Conclusion[] = [];
    for (let at = 0; at < this.read.length; at++) {
      const earlier = this.earlier.at(at);
      if (wanted.get(earlier) !== this.footprints.reads.source[this.read.at(at)]) continue;
      wanted.delete(earlier);
      found.push(this.#conclusionAbout(this.read.at(at), earlier));
    }
    return found;
  }

  #conclusionAbout(read: number, earlier: number): Conclusion {
    const { starts, key, source } = this.footprints.reads;
    return { earlier, later: source[read], reader: lowerBound(starts, read + 1) - 1, key: key[read] };
  }
}

/**
 * Draws conclusions from the transactions that each reader read from. The patterns are explained above.
 *
 * To find the keys that a reader and its source share, it walks the shorter of their two lists. That keeps the work at
 * O(n^1.5) (Møldrup and Pavlogiannis, "AWDIT: An Optimal Weak Database Isolation Tester", 2025).
 */
export function concludeFromReads(conclusions: Conclusions, readers: Int32Array, pattern: ReadPattern): void {
  const sources = new SourceWalk(conclusions, pattern);
  readers.forEach((reader) => sources.walk(reader));
}

class SourceWalk {
  readonly #conclusions: Conclusions;
  readonly #onlyEarlierReadsCount: boolean;
  /**
   * The reader's first read of each key, and its earliest read from each source. The arrays are not cleared between
   * readers: an entry below `#start` belongs to an earlier reader.
   */
  readonly #readOfKey: Int32Array;
  readonly #readOfSource: Int32Array;
  #start = 0;
  #end = 0;

  constructor(conclusions: Conclusions, pattern: ReadPattern) {
    this.#conclusions = conclusions;
    this.#onlyEarlierReadsCount = pattern === 'seen-then-missed';
    this.#readOfKey = new Int32Array(conclusions.footprints.versions.keys).fill(NONE);
    this.#readOfSource = new Int32Array(conclusions.footprints.reads.starts.length).fill(NONE);
  }

  /** Readers must come in ascending order. */
  walk(reader: number): void {
    const { starts, key, source } = this.#conclusions.footprints.reads;
    const start = starts[reader];
    const end = starts[reader + 1];
    this.#start = start;
    this.#end = end;
    if (end - start < 2) return;
    for (let read = end - 1; read >= start; read--) {
      this.#readOfKey[key[read]] = read;
      if (source[read] === NO_WRITER || source[read] === reader) continue;
      const other = this.#readOfSource[source[read]];
      if (other < start || this.#stepOf(read) < this.#stepOf(other)) this.#readOfSource[source[read]] = read;
    }
    for (let read = start; read < end; read++) {
      if (source[read] !== NO_WRITER && this.#readOfSource[source[read]] === read)
        this.#concludeOnSharedKeys(source[read]);
    }
  }

  #concludeOnSharedKeys(source: number): void {
    const { footprints } = this.#conclusions;
    const { reads, writes } = footprints;
    const last = writes.starts[source + 1];
    if (last - writes.starts[source] > LOOKUP_COST * (this.#end - this.#start)) {
      for (let read = this.#start; read < this.#end; read++) {
        const written = footprints.writeOf(source, reads.key[read]);
        if (written !== undefined) this.#draw(read, source, written);
      }
      return;
    }
    for (let write = writes.starts[source]; write < last; write++) {
      const key = writes.key[write];
      // A transaction's reads of one key are adjacent.
      let read = this.#readOfKey[key];
      for (; read >= this.#start && read < this.#end && reads.key[read] === key; read++) {
        if (reads.source[read] !== source) this.#draw(read, source, writes.version[write]);
      }
    }
  }

  #draw(read: number, source: number, written: number): void {
    const hasSeen =
      !this.#onlyEarlierReadsCount || this.#stepOf(read) > this.#stepOf(this.#readOfSource[source]);
    if (hasSeen) this.#conclusions.draw(read, source, written);
  }

  #stepOf(read: number): number {
    const { versions, reads } = this.#conclusions.footprints;
    return versions.readStep[reads.places[read]];
  }
}

/** Draws the conclusions from the earlier transactions of each session. Only the latest writer of a key matters. */
export function concludeFromSessions(
  conclusions: Conclusions,
  { process, returned }: Transactions,
  members: Int32Array,
): void {
  const { footprints } = conclusions;
  const { reads, writes } = footprints;
  const sessionOf = new Map<number, number>();
  const sessions = members.map((member) => sessionOf.getOrInsert(process.at(member), sessionOf.size));
  const { starts, places } = groupBy(sessions, sessionOf.size);
  const sorted = gather(members, places);
  /** For each key, the place in `sorted` of its latest writer, and the version. */
  const writer = new Int32Array(footprints.versions.keys).fill(NONE);
  const written = new Int32Array(footprints.versions.keys);
  for (let place = 0, session = 0; place < sorted.length; place++) {
    if (place === starts[session + 1]) session++;
    const member = sorted[place];
    for (let read = reads.starts[member]; read < reads.starts[member + 1]; read++) {
      const key = reads.key[read];
      const isWrittenInSession = writer[key] >= starts[session];
      if (isWrittenInSession) conclusions.draw(read, sorted[writer[key]], written[key]);
    }
    // A transaction whose outcome is unknown may take effect after the next ones.
    if (returned.at(member) === NEVER) continue;
    for (let write = writes.starts[member]; write < writes.starts[member + 1]; write++) {
      writer[writes.key[write]] = place;
      written[writes.key[write]] = writes.version[write];
    }
  }
}
