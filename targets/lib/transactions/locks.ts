/**
 * The locks of one participant, for strict two-phase locking: a transaction locks each key before it uses it, and keeps
 * its locks until its outcome is known (Eswaran and others, "The Notions of Consistency and Predicate Locks in a
 * Database System", 1976). Readers share a key. An interactive transaction asks for one lock with each request.
 *
 * Transactions can also wait for one another across participants, where no participant sees the whole cycle. So a
 * transaction may wait only for younger ones, and is refused if it meets an older one ("wait-die": Rosenkrantz, Stearns
 * and Lewis, "System Level Concurrency Control for Distributed Database Systems", 1978). A cycle would need a
 * transaction that waits for an older one. The coordinator retries a refused `transact` with its old age, so it
 * eventually becomes the oldest.
 */
import { always, sometimes } from '../../../harness/node/assertions.ts';

export interface LockRequest {
  readonly transaction: number;
  readonly age: number;
  /** The canonical keys, each with whether the transaction writes it. */
  readonly keys: ReadonlyMap<string, boolean>;
}

interface Entry {
  readonly request: LockRequest;
  readonly settle: (granted: boolean) => void;
  isGranted: boolean;
}

export class LockTable {
  /** In the order of arrival. A request is granted once it conflicts with none before it. */
  #entries: Entry[] = [];

  /** Resolves with true when the transaction has all its locks, and with false if it will not get them. */
  acquire(request: LockRequest): Promise<boolean> {
    // A holder must not queue behind the transactions that wait for it.
    if (this.#holds(request)) return Promise.resolve(true);
    const rivals = this.#entries.filter((entry) => conflict(entry.request, request));
    if (rivals.some((rival) => rival.request.age < request.age)) return Promise.resolve(false);
    return new Promise((resolve) => {
      const entry: Entry = { request, settle: resolve, isGranted: false };
      this.#entries.push(entry);
      sometimes(rivals.length > 1, 'a transaction waits behind several others');
      if (rivals.length === 0) this.#grant(entry);
    });
  }

  release(transaction: number): void {
    const released = this.#entries.filter(({ request }) => request.transaction === transaction);
    if (released.length === 0) return;
    this.#entries = this.#entries.filter(({ request }) => request.transaction !== transaction);
    for (const { settle, isGranted } of released) if (!isGranted) settle(false);
    this.#entries.forEach((entry, index) => {
      if (entry.isGranted) return;
      const isFree = this.#entries.slice(0, index).every(({ request }) => !conflict(request, entry.request));
      if (isFree) this.#grant(entry);
    });
  }

  has(transaction: number): boolean {
    return this.#entries.some(({ request }) => request.transaction === transaction);
  }

  isWaiting(transaction: number): boolean {
    return this.#entries.some(({ request, isGranted }) => request.transaction === transaction && !isGranted);
  }

  /** Whether the transaction has this key to itself if it writes, and shares it only with readers otherwise. */
  protects(transaction: number, key: string, writes: boolean): boolean {
    const holders = this.#entries.filter(({ request, isGranted }) => isGranted && request.keys.has(key));
    const isOwn = ({ request }: Entry): boolean => request.transaction === transaction;
    const isWriter = ({ request }: Entry): boolean => request.keys.get(key) === true;
    if (writes) return holders.every(isOwn) && holders.some(isWriter);
    return holders.some(isOwn) && holders.filter(isWriter).every(isOwn);
  }

  #grant(entry: Entry): void {
    entry.settle(true);
    entry.isGranted = true;
    const { transaction, keys } = entry.request;
    for (const [key, writes] of keys)
      always(this.protects(transaction, key, writes), 'only readers share a lock', { transaction, key });
  }

  #holds({ transaction, keys }: LockRequest): boolean {
    const held = this.#entries.filter(
      ({ request, isGranted }) => request.transaction === transaction && isGranted,
    );
    return [...keys].every(([key, writes]) =>
      held.some(({ request }) => (writes ? request.keys.get(key) === true : request.keys.has(key))),
    );
  }
}

function conflict(a: LockRequest, b: LockRequest): boolean {
  if (a.transaction === b.transaction) return false;
  for (const [key, writes] of a.keys) {
    const otherWrites = b.keys.get(key);
    if (otherWrites !== undefined && (writes || otherWrites)) return true;
  }
  return false;
}
