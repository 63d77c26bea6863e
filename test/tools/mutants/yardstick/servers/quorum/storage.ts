/** What a replica of the quorum store keeps on disk: the newest version that it has seen of each key. */
import { WriteAheadLog } from '../common/wal.ts';

/** Versions are ordered by their counter, and then by the node that wrote them. */
export interface Version {
  readonly counter: number;
  readonly writer: number;
  readonly value: number | null;
}

const UNWRITTEN: Version = { counter: 0, writer: 0, value: null };

export function isNewer(a: Version, b: Version): boolean {
  return a.counter === b.counter ? a.writer > b.writer : a.counter > b.counter;
}

export class Storage {
  readonly #versions = new Map<string, Version>();
  readonly #wal = new WriteAheadLog<[string, Version]>(([key, version]) => this.#versions.set(key, version));

  get(key: string): Version {
    return this.#versions.get(key) ?? UNWRITTEN;
  }

  /** Afterwards, this version or a newer version is durable. */
  put(key: string, version: Version): void {
    if (!isNewer(version, this.get(key))) return;
    this.#wal.append([key, version]);
    this.#versions.set(key, version);
    if (this.#wal.isLong) this.#wal.rewrite([...this.#versions]);
  }
}
