/** What each transaction read and wrote: the versions of all keys, indexed by transaction. */
import { lowerBound } from '../../../harness/base/searching.ts';
import { gather, groupBy, type Groups } from '../columns.ts';
import { NO_WRITER, type Versions } from '../versions/versions.ts';

/** Reads or writes, sorted by transaction and then by key, so that a pass over the transactions reads them in order. */
interface Accesses extends Groups {
  readonly key: Int32Array;
  readonly version: Int32Array;
}

interface Reads extends Accesses {
  /** The transaction that each read saw, or NO_WRITER. */
  readonly source: Int32Array;
}

export class Footprints {
  readonly versions: Versions;
  readonly keyOf: Int32Array;
  readonly transactions: number;
  /** Built on first use, because many checks do not need them. */
  #reads: Reads | undefined;
  #writes: Accesses | undefined;

  constructor(versions: Versions, transactions: number) {
    this.versions = versions;
    this.transactions = transactions;
    this.keyOf = new Int32Array(versions.writer.length);
    for (let key = 0; key < versions.keys; key++) {
      this.keyOf.fill(key, versions.first[key], versions.first[key + 1]);
    }
  }

  /** Their `places` are indices into `versions.reader`. */
  get reads(): Reads {
    if (this.#reads !== undefined) return this.#reads;
    const groups = groupBy(this.versions.reader, this.transactions);
    const version = gather(this.versions.seen, groups.places);
    const source = gather(this.versions.writer, version);
    for (let read = source.indexOf(NO_WRITER); read >= 0; read = source.indexOf(NO_WRITER, read + 1)) {
      source[read] = this.sourceOf(version[read]);
    }
    return (this.#reads = { ...groups, key: gather(this.keyOf, version), version, source });
  }

  get writes(): Accesses {
    if (this.#writes !== undefined) return this.#writes;
    const groups = groupBy(this.versions.writer, this.transactions);
    return (this.#writes = { ...groups, key: gather(this.keyOf, groups.places), version: groups.places });
  }

  /** The indices of the transaction's reads. */
  readsOf(transaction: number): Int32Array {
    const { starts, places } = this.reads;
    return places.subarray(starts[transaction], starts[transaction + 1]);
  }

  writesOf(transaction: number): Int32Array {
    const { starts, places } = this.writes;
    return places.subarray(starts[transaction], starts[transaction + 1]);
  }

  /** The last version of the key that the transaction wrote. Undefined if it wrote none. */
  writeOf(transaction: number, key: number): number | undefined {
    const { starts, places } = this.writes;
    const after = lowerBound(
      places,
      this.versions.first[key + 1],
      starts[transaction],
      starts[transaction + 1],
    );
    const found = after > starts[transaction] ? places[after - 1] : -1;
    return found >= this.versions.first[key] ? found : undefined;
  }

  /** The transaction that a reader of this version saw. For a list, that is the last one whose elements it contains. */
  sourceOf(version: number): number {
    const { writer, first } = this.versions;
    let source = version;
    while (writer[source] === NO_WRITER && source > first[this.keyOf[source]] && this.isOrdered(source))
      source--;
    return writer[source];
  }

  /** Whether the version's position in the order of its key is known. */
  isOrdered(version: number): boolean {
    return version < this.versions.ordered[this.keyOf[version]];
  }
}
