/**
 * The metadata as the acting master sees it, with its operation log. An entry takes effect at once, so the master's
 * code stays synchronous. But no other node may learn of the entry before `durable` has resolved.
 */
import { always } from '../../../harness/node/assertions.ts';
import type { Chunk } from '../messages.ts';
import { Metadata, type Entry } from './metadata.ts';

const IDS_PER_EPOCH = 1e10;

/** A journal on the disk of a lone master, or the Raft log of a replicated one (group.ts). */
export interface OperationLog {
  /** Passes the entries that rebuild the state of all earlier masters to `apply`. */
  recover(apply: (entry: unknown) => void): Promise<void>;
  record(entry: Entry): void;
  /** Resolves if all entries so far will reach every later master, and no later master existed at the call. */
  durable(): Promise<void>;
}

export class Namespace extends Metadata {
  readonly #log: OperationLog;
  #ids = 0;
  /** The number of entries so far, and of those known to be durable. Only assertions use them. */
  #entries = 0;
  #durableEntries = 0;
  readonly #entryOf = new WeakMap<Chunk, number>();

  /** @param open gets the function that describes the present state, so that the log can shorten itself */
  constructor(open: (image: () => Iterable<Entry>) => OperationLog) {
    super();
    this.#log = open(() => this.image());
  }

  async recover(): Promise<void> {
    await this.#log.recover((entry) => this.apply(entry as Entry));
    this.log({ epoch: this.epoch + 1 });
    await this.durable();
  }

  log(entry: Entry): void {
    this.apply(entry);
    this.#log.record(entry);
    this.#entries++;
    const { chunk, change } = entry;
    if (chunk !== undefined) this.#entryOf.set(chunk, this.#entries);
    if (change?.f === 'add') for (const added of change.chunks) this.#entryOf.set(added, this.#entries);
  }

  durable(): Promise<void> {
    const entries = this.#entries;
    const durable = this.#log.durable();
    void durable.then(() => (this.#durableEntries = Math.max(this.#durableEntries, entries)));
    return durable;
  }

  get entries(): number {
    return this.#entries;
  }

  /** Whether this state of a chunk, or this many entries, are known to be durable. */
  isDurable(what: Chunk | number): boolean {
    const entries = typeof what === 'number' ? what : (this.#entryOf.get(what) ?? 0);
    return entries <= this.#durableEntries;
  }

  /** A number above all earlier ones, also those of earlier masters. */
  nextId(): number {
    always(this.epoch > 0 && this.isDurable(1), 'a master gives out numbers only in a durable epoch');
    return this.epoch * IDS_PER_EPOCH + ++this.#ids;
  }
}
