/**
 * Looks for a serial order that keeps real time and explains every read. Such an order proves every level, whichever
 * values recur. The search is depth-first, prefers the order of completions, and gives up after linear work. It remembers
 * configurations by a hash, so only a success is a proof.
 */
import { equal, type Json } from '../../../harness/base/json.ts';
import type { Recorded } from '../recorder.ts';
import { ASKED, NEVER, WRITE } from '../versions/transactions.ts';

const TRIES = { base: 500_000, perTransaction: 200 };
const REMEMBERED_MAX = 1 << 22;
const TRIES_BETWEEN_LOOKS = 1024;

function mix(one: number, other: number): number {
  const mixed = Math.imul(Math.imul(one + 1, 0x9e3779b1) ^ other, 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35) ^ (mixed >>> 13);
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
  run(transaction: number): boolean {
    const { transactions, contents, kind } = this.#recorded;
    const { steps, firstStep, endStep } = transactions;
    this.hash += mix(transaction, -1) * 2 ** 8;
    for (let step = firstStep.at(transaction); step < endStep.at(transaction); step++) {
      if (steps.f.at(step) === ASKED) continue;
      const { values, hashes } = this.#keys[steps.key.at(step)];
      const value = contents.valueOf(step);
      if (steps.f.at(step) === WRITE) {
        const hash = mix(hashes[kind === 'list-append' ? values.length : 0], steps.argument.at(step));
        this.hash += hash - hashes[values.length];
        values.push(value);
        hashes.push(hash);
        continue;
      }
      const latest = values.length === 0 ? this.#init : values[values.length - 1];
      if (equal(value, kind === 'list-append' ? values : latest)) continue;
      this.undo(transaction, step);
      return false;
    }
    return true;
  }

  undo(transaction: number, end = this.#recorded.transactions.endStep.at(transaction)): void {
    const { steps, firstStep } = this.#recorded.transactions;
    this.hash -= mix(transaction, -1) * 2 ** 8;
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
  /** The transactions that can come next, in order of completion. The first `tried` of them were tried. */
  readonly open: readonly number[];
  tried: number;
  /** The first transaction that must wait for an open one. */
  readonly next: number;
}

function makeFrame({ transactions }: Recorded, open: number[], from: number): Frame {
  const { invoked, returned, length } = transactions;
  let next = from;
  for (; next < length && (open.length === 0 || invoked.at(next) < returned.at(open[0])); next++) {
    if (transactions.hasAborted(next)) continue;
    const end = returned.at(next);
    open.splice(open.findLastIndex((other) => returned.at(other) < end) + 1, 0, next);
  }
  return { open, tried: 0, next };
}

/** Returns undefined if there is a serial order. Otherwise, the transaction that the search did not get past. */
export function findObstacle(recorded: Recorded, init: Json, remainingMs: () => number): number | undefined {
  const { returned, length } = recorded.transactions;
  const store = new Store(recorded, init);
  const seen = new Set<number>();
  const frames = [makeFrame(recorded, [], 0)];
  let [obstacle] = frames[0].open;
  let triesLeft = TRIES.base + TRIES.perTransaction * length;
  for (let round = 1; triesLeft-- > 0 && seen.size < REMEMBERED_MAX; round++) {
    const frame = frames[frames.length - 1];
    const { open, next } = frame;
    // The crashed transactions that are left had no effect.
    if (open.length === 0 || returned.at(open[0]) === NEVER) return undefined;
    if (returned.at(open[0]) > returned.at(obstacle)) [obstacle] = open;
    if (round % TRIES_BETWEEN_LOOKS === 0 && remainingMs() <= 0) break;
    if (frame.tried === open.length) {
      frames.pop();
      const parent = frames.at(-1);
      if (parent === undefined) break;
      store.undo(parent.open[parent.tried - 1]);
      continue;
    }
    const place = frame.tried++;
    if (!store.run(open[place])) continue;
    if (seen.has(store.hash)) store.undo(open[place]);
    else {
      seen.add(store.hash);
      // The copies of `open` must not fill the memory.
      triesLeft -= open.length;
      frames.push(makeFrame(recorded, open.toSpliced(place, 1), next));
    }
  }
  return obstacle;
}
