/**
 * Looks for a serial order that keeps real time and explains every read. Such an order proves every level, whichever
 * values recur. The search is depth-first, prefers the order of completions, and gives up after linear work. It
 * remembers configurations by a hash, so only a success is a proof.
 */
import { equal, type Json } from '../../../harness/base/json.ts';
import { addTo } from '../../../harness/base/collections.ts';
import type { Recorded } from '../recorder.ts';
import { Lists } from '../versions/lists.ts';
import type { PredicateRead } from '../versions/predicate-reads.ts';
import { Predicates } from '../versions/predicates.ts';
import { ABORTED, UNANSWERED_READ, NEVER, READ, WRITE } from '../versions/transactions.ts';

const TRIES = { base: 500_000, perTransaction: 200 };
const REMEMBERED_MAX = 1 << 22;
const TRIES_PER_CLOCK_CHECK = 1024;

function mix(first: number, second: number): number {
  const mixed = Math.imul(Math.imul(first + 1, 0x9e3779b1) ^ second, 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35) ^ (mixed >>> 13);
}

/** The factor makes the sum of all hashes wider than 32 bits, so that fewer configurations collide. */
const hashTransaction = (transaction: number): number => mix(transaction, -1) * 2 ** 8;

const predicateReadAt = ({ contents }: Recorded, step: number): PredicateRead | undefined =>
  contents instanceof Predicates ? contents.searches.get(step) : undefined;

/** Whether the result of a predicate read allows that the key had this value. */
function agrees({ predicate, found }: PredicateRead, key: number, value: Json): boolean {
  const returned = found.get(key);
  return returned === undefined ? !predicate.matches(value) : equal(returned, value);
}

/** A store that runs transactions one after another, and can undo the latest. */
class Store {
  /** A hash of the transactions that ran, and of the keys' contents. */
  hash = 0;
  readonly #recorded: Recorded;
  readonly #init: Json;
  /** For each key, the values that were written, and the hash of its contents after each. */
  readonly #keys: { readonly values: Json[]; readonly hashes: number[] }[];

  constructor(recorded: Recorded, init: Json) {
    this.#recorded = recorded;
    this.#init = init;
    this.#keys = Array.from({ length: recorded.transactions.keys.size }, (_, key) => ({
      values: [],
      hashes: [key],
    }));
  }

  /** Returns false, and changes nothing, if a read would return another value than it did. */
  tryRun(transaction: number): boolean {
    const { transactions, contents, kind } = this.#recorded;
    const { steps, firstStep, endStep } = transactions;
    this.hash += hashTransaction(transaction);
    for (let step = firstStep.at(transaction); step < endStep.at(transaction); step++) {
      if (steps.f.at(step) === UNANSWERED_READ) continue;
      const { values, hashes } = this.#keys[steps.key.at(step)];
      const value = contents.valueOf(step);
      if (!this.#allows(step, value, values)) {
        this.undo(transaction, step);
        return false;
      }
      if (steps.f.at(step) === WRITE) {
        // A list's hash depends on its earlier elements, and a register's only on its key and value.
        const hash = mix(hashes[kind === 'list-append' ? values.length : 0], steps.argument.at(step));
        this.hash += hash - hashes[values.length];
        values.push(value);
        hashes.push(hash);
      }
    }
    return true;
  }

  #allows(step: number, value: Json, written: readonly Json[]): boolean {
    const { transactions, contents } = this.#recorded;
    const { steps } = transactions;
    const isWrite = steps.f.at(step) === WRITE;
    const search = predicateReadAt(this.#recorded, step);
    if (search !== undefined)
      return this.#keys.every(({ values }, key) => agrees(search, key, values.at(-1) ?? null));
    if (!(contents instanceof Lists)) {
      const current = written.length === 0 ? this.#init : written[written.length - 1];
      return isWrite || equal(value, current);
    }
    if (!isWrite) return equal(value, written);
    // Comparing with the longest read rules out a wrong order of appends long before that read runs.
    const { longest } = contents.states[steps.key.at(step)];
    return written.length >= longest.length || equal(value, longest[written.length]);
  }

  /** Undoes the transaction's steps before `end`. */
  undo(transaction: number, end = this.#recorded.transactions.endStep.at(transaction)): void {
    const { steps, firstStep } = this.#recorded.transactions;
    this.hash -= hashTransaction(transaction);
    for (let step = firstStep.at(transaction); step < end; step++) {
      if (steps.f.at(step) !== WRITE) continue;
      const { values, hashes } = this.#keys[steps.key.at(step)];
      this.hash += hashes[values.length - 1] - hashes[values.length];
      values.pop();
      hashes.pop();
    }
  }
}

interface Frame {
  /** The committed transactions that can come next, in order of completion. */
  readonly open: readonly number[];
  /** The first transaction that must wait for an open one. */
  readonly firstWaiting: number;
  readonly candidates: Iterator<number, undefined>;
}

export class SerialSearch {
  readonly #recorded: Recorded;
  readonly #store: Store;
  /** The writing steps of crashed transactions, by key. */
  readonly #crashedWrites = new Map<number, number[]>();
  readonly #isPlaced: Uint8Array;
  #triesLeft: number;

  constructor(recorded: Recorded, init: Json) {
    const { steps, returned, length } = recorded.transactions;
    this.#recorded = recorded;
    this.#store = new Store(recorded, init);
    this.#isPlaced = new Uint8Array(length);
    this.#triesLeft = TRIES.base + TRIES.perTransaction * length;
    steps.key.values.forEach((key, step) => {
      if (steps.f.at(step) === WRITE && returned.at(steps.transaction.at(step)) === NEVER)
        addTo(this.#crashedWrites, key, step);
    });
  }

  /** With a coarse clock, an earlier transaction of the same process may still be open. */
  #mustWait(candidate: number, open: readonly number[]): boolean {
    const { process } = this.#recorded.transactions;
    return open.some((other) => other < candidate && process.at(other) === process.at(candidate));
  }

  /** Returns undefined if there is a serial order. Otherwise, the transaction that the search did not get past. */
  findObstacle(remainingMs: () => number): number | undefined {
    const { returned } = this.#recorded.transactions;
    const store = this.#store;
    const seen = new Set<number>();
    const order: number[] = [];
    const frames = [this.#makeFrame([], 0)];
    // The next transaction to return, at the furthest point that the search has reached.
    let [obstacle] = frames[0].open;
    for (let round = 1; this.#triesLeft > 0 && seen.size < REMEMBERED_MAX; round++) {
      this.#triesLeft--;
      const { open, firstWaiting, candidates } = frames[order.length];
      // The crashed transactions that are left had no effect.
      if (open.length === 0) return undefined;
      if (returned.at(open[0]) > returned.at(obstacle)) obstacle = open[0];
      if (round % TRIES_PER_CLOCK_CHECK === 0 && remainingMs() <= 0) break;
      const candidate = candidates.next().value;
      if (candidate === undefined) {
        const last = order.pop();
        if (last === undefined) break;
        frames.pop();
        store.undo(last);
        this.#isPlaced[last] = 0;
        continue;
      }
      if (this.#mustWait(candidate, open)) continue;
      const hasRun = store.tryRun(candidate);
      if (!hasRun) continue;
      if (seen.has(store.hash)) {
        store.undo(candidate);
        continue;
      }
      seen.add(store.hash);
      order.push(candidate);
      this.#isPlaced[candidate] = 1;
      const stillOpen = open.filter((other) => other !== candidate);
      frames.push(this.#makeFrame(stillOpen, firstWaiting));
    }
    return obstacle;
  }

  /** Adds to `open` the committed transactions, from `from` on, that began before the first open one returned. */
  #makeFrame(open: number[], from: number): Frame {
    const { transactions } = this.#recorded;
    const { returned, length } = transactions;
    const canComeNext = (transaction: number): boolean =>
      open.length === 0 || transactions.began(transaction) < returned.at(open[0]);
    let firstWaiting = from;
    for (; firstWaiting < length && canComeNext(firstWaiting); firstWaiting++) {
      const end = returned.at(firstWaiting);
      if (end !== ABORTED && end !== NEVER)
        open.splice(open.findLastIndex((other) => returned.at(other) < end) + 1, 0, firstWaiting);
    }
    // Charging for each copy of `open` bounds the memory too.
    this.#triesLeft -= open.length;
    return { open, firstWaiting, candidates: this.#listCandidates(open, firstWaiting) };
  }

  /** A crashed transaction stays possible for ever, so it is tried only if an open one may need one of its writes. */
  *#listCandidates(open: readonly number[], firstWaiting: number): Generator<number, undefined> {
    const { steps, firstStep, endStep } = this.#recorded.transactions;
    yield* open;
    for (const reader of open) {
      for (let step = firstStep.at(reader); step < endStep.at(reader); step++) {
        yield* this.#listCrashedWrites(step)
          .map((write) => steps.transaction.at(write))
          .filter((writer) => writer < firstWaiting && this.#isPlaced[writer] === 0);
      }
    }
  }

  /** The writes of crashed transactions that this step may need. */
  #listCrashedWrites(step: number): readonly number[] {
    const { transactions, contents, kind } = this.#recorded;
    const { steps } = transactions;
    const search = predicateReadAt(this.#recorded, step);
    if (search !== undefined) {
      return [...this.#crashedWrites].flatMap(([key, writes]) =>
        writes.filter((write) => agrees(search, key, contents.valueOf(write))),
      );
    }
    const writes = this.#crashedWrites.get(steps.key.at(step)) ?? [];
    if (kind === 'list-append') return writes;
    return writes.filter(
      (write) => steps.f.at(step) === READ && equal(contents.valueOf(step), contents.valueOf(write)),
    );
  }
}
