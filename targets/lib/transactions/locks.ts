/**
 * The locks of one participant, for strict two-phase locking: a transaction locks each key before it uses it, and keeps
 * its locks until its outcome is known (Eswaran and others, "The Notions of Consistency and Predicate Locks in a
 * Database System", 1976). Readers share a key. An interactive transaction makes one claim for each request.
 *
 * Transactions can also wait for one another across participants, where no participant sees the whole cycle. So a
 * transaction may wait only for younger ones, and is refused if it meets an older one ("wait-die": Rosenkrantz, Stearns
 * and Lewis, "System Level Concurrency Control for Distributed Database Systems", 1978). A cycle would need a
 * transaction that waits for an older one. The coordinator retries a refused `transact` with its old age, so it
 * eventually becomes the oldest.
 */
import { always, sometimes } from '../../../harness/node/assertions.ts';

/** A transaction that holds or wants locks. */
export interface Claim {
  readonly transaction: number;
  /** The number of the transaction's first attempt. Lower means older. */
  readonly age: number;
  /** The canonical keys, each with whether the transaction writes it. */
  readonly keys: ReadonlyMap<string, boolean>;
}

interface Entry {
  readonly claim: Claim;
  /** Tells a waiting transaction whether it got its locks. Undefined once the locks are granted. */
  settle: ((granted: boolean) => void) | undefined;
}

export class LockTable {
  /** In the order in which the claims arrived. A claim holds its locks if it conflicts with none before it. */
  #entries: Entry[] = [];

  /** Resolves with true when the transaction has all its locks, and with false if it will not get them. */
  acquire(claim: Claim): Promise<boolean> {
    // A holder must not queue behind the transactions that wait for it.
    if (this.#holds(claim)) return Promise.resolve(true);
    const rivals = this.#entries.filter((entry) => conflict(entry.claim, claim));
    if (rivals.some((rival) => rival.claim.age < claim.age)) return Promise.resolve(false);
    return new Promise((resolve) => {
      const entry: Entry = { claim, settle: resolve };
      this.#entries.push(entry);
      sometimes(rivals.length > 1, 'a transaction waits behind several others');
      if (rivals.length === 0) this.#grant(entry);
    });
  }

  /** Gives back all locks of the transaction, or ends its wait. */
  release(transaction: number): void {
    const released = this.#entries.filter(({ claim }) => claim.transaction === transaction);
    if (released.length === 0) return;
    this.#entries = this.#entries.filter(({ claim }) => claim.transaction !== transaction);
    for (const { settle } of released) settle?.(false);
    this.#entries.forEach((entry, index) => {
      if (entry.settle === undefined) return;
      const isFree = this.#entries.slice(0, index).every(({ claim }) => !conflict(claim, entry.claim));
      if (isFree) this.#grant(entry);
    });
  }

  /** Whether the transaction holds or wants locks. */
  has(transaction: number): boolean {
    return this.#entries.some(({ claim }) => claim.transaction === transaction);
  }

  isWaiting(transaction: number): boolean {
    return this.#entries.some(
      ({ claim, settle }) => claim.transaction === transaction && settle !== undefined,
    );
  }

  /** Whether the transaction has this key to itself if it writes, and shares it only with readers otherwise. */
  protects(transaction: number, key: string, writes: boolean): boolean {
    const holders = this.#entries.filter(({ claim, settle }) => settle === undefined && claim.keys.has(key));
    const isOwn = ({ claim }: Entry): boolean => claim.transaction === transaction;
    const isWriter = ({ claim }: Entry): boolean => claim.keys.get(key) === true;
    if (writes) return holders.every(isOwn) && holders.some(isWriter);
    return holders.some(isOwn) && holders.filter(isWriter).every(isOwn);
  }

  #grant(entry: Entry): void {
    entry.settle?.(true);
    entry.settle = undefined;
    const { transaction, keys } = entry.claim;
    for (const [key, writes] of keys)
      always(this.protects(transaction, key, writes), 'only readers share a lock', { transaction, key });
  }

  #holds({ transaction, keys }: Claim): boolean {
    const own = this.#entries.filter(
      ({ claim, settle }) => claim.transaction === transaction && settle === undefined,
    );
    return [...keys].every(([key, writes]) =>
      own.some(({ claim }) => (writes ? claim.keys.get(key) === true : claim.keys.has(key))),
    );
  }
}

/** Whether two transactions use a key that at least one of them writes. */
function conflict(a: Claim, b: Claim): boolean {
  if (a.transaction === b.transaction) return false;
  for (const [key, writes] of a.keys) {
    const other = b.keys.get(key);
    if (other !== undefined && (writes || other)) return true;
  }
  return false;
}
