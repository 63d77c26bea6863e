/**
 * The metadata as the acting master sees it, with its operation log. An entry takes effect at once, so the master's
 * code stays synchronous. But no other node may learn of the entry before `durable` has resolved.
 */
import { Metadata, type Entry } from './metadata.ts';

const IDS_PER_EPOCH = 1e10;

/** The log is a journal on the disk of a lone master, and else the log of Raft (group.ts). */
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
  }

  durable(): Promise<void> {
    return this.#log.durable();
  }

  /** A number above all earlier ones, also those of earlier masters. */
  nextId(): number {
    return this.epoch * IDS_PER_EPOCH + ++this.#ids;
  }
}
