/**
 * Draws conclusions from each transaction's causal past: all that it saw, directly or through others (visibility.ts).
 *
 * The transactions are split into chains, in which each one sees those before it. A session is such a chain. Of each
 * chain, only the latest writer that a reader sees matters, and only if the read's source did not see it too. Vector
 * clocks would tell that, but they need memory for each pair of a transaction and a chain. So this file computes one
 * component of the clocks at a time, in one pass for each chain.
 */
import { lowerBound } from '../../harness/base/searching.ts';
import { groupBy, Ints, type Groups } from './columns.ts';
import type { CyclicPart } from './graph/cycles.ts';
import { kindOf, SESSION, targetOf } from './graph/graph.ts';
import { rulesOf } from './graph/rules.ts';
import { sortNodes } from './graph/sorting.ts';
import type { KnownOrder } from './levels.ts';
import { NO_WRITER } from './versions/versions.ts';
import type { Conclusions } from './visibility.ts';

/** Transactions have positions from 1 on, in an order in which each comes after all that it sees. */
const NOWHERE = 0;
/** No machine visits more reads in a millisecond. Work that cannot end in time is not begun. */
const READS_PER_MS = 1e6;

/** The part must have no cycle of reads and sessions. Returns false if the time is too short. */
export function concludeFromCausalPast(
  conclusions: Conclusions,
  part: CyclicPart,
  order: KnownOrder,
  remainingMs: () => number,
): boolean {
  const past = pastOf(conclusions, part, order);
  const { starts, places } = chainsOf(past);
  const work = starts.subarray(0, -1).reduce((sum, at) => sum + past.key.length - past.starts[places[at]], 0);
  if (work > READS_PER_MS * remainingMs()) return false;
  const pass = new ChainPass(conclusions, past);
  // The chain that begins last goes first. So no pass finds clocks of another chain before its own beginning.
  for (let chain = starts.length - 2; chain >= 0 && conclusions.missed === undefined; chain--) {
    if (remainingMs() <= 0) return false;
    pass.follow(places.subarray(starts[chain], starts[chain + 1]));
  }
  return true;
}

/** What the transaction at each position saw directly. */
interface Past {
  readonly transaction: Int32Array;
  /** The position of the one before it in its session. */
  readonly previous: Int32Array;
  /** Where its reads begin in `key` and `source`. */
  readonly starts: Int32Array;
  readonly key: Int32Array;
  readonly source: Int32Array;
}

function pastOf({ footprints: { reads } }: Conclusions, part: CyclicPart, order: KnownOrder): Past {
  const { original, transactions, edges } = part;
  const position = new Int32Array(transactions);
  const before = new Int32Array(part.nodes);
  const [transaction, previous, starts] = [0, 1, 2].map(() => new Ints(part.nodes + 2));
  const [key, source] = [new Ints(reads.key.length), new Ints(reads.key.length)];
  for (const column of [transaction, previous, starts]) column.push(NOWHERE);
  sortNodes(part, rulesOf('visibility', order)).forEach((node) => {
    const member = original[node];
    if (member >= transactions) return;
    previous.push(before[node]);
    starts.push(key.length);
    for (let read = reads.starts[member]; read < reads.starts[member + 1]; read++) {
      key.push(reads.key[read]);
      // A source without a position lies on no cycle with its reader.
      source.push(reads.source[read] === NO_WRITER ? NOWHERE : position[reads.source[read]]);
    }
    position[member] = transaction.push(member);
    for (let at = part.starts[node]; order !== 'none' && at < part.starts[node + 1]; at++) {
      if (kindOf(edges[at]) === SESSION) before[targetOf(edges[at])] = position[member];
    }
  });
  starts.push(key.length);
  return {
    transaction: transaction.values,
    previous: previous.values,
    starts: starts.values,
    key: key.values,
    source: source.values,
  };
}

/** The positions of each chain. Where a session has ended, a transaction that read from its end continues its chain. */
function chainsOf({ previous, starts, source }: Past): Groups {
  /** The position that follows each one in its chain. */
  const next = new Int32Array(previous.length);
  for (let at = 1; at < previous.length; at++) next[previous[at]] = at;
  next[NOWHERE] = previous.length;
  const chain = new Int32Array(previous.length).fill(-1);
  let chains = 0;
  for (let at = 1; at < previous.length; at++) {
    let before = next[previous[at]] === at ? previous[at] : NOWHERE;
    for (let read = starts[at]; before === NOWHERE && read < starts[at + 1]; read++) {
      if (next[source[read]] === NOWHERE) before = source[read];
    }
    if (before !== NOWHERE) next[before] = at;
    chain[at] = before === NOWHERE ? chains++ : chain[before];
  }
  return groupBy(chain, chains);
}

class ChainPass {
  readonly #conclusions: Conclusions;
  readonly #past: Past;
  /** For each position, the latest one of the chain that it sees or is. */
  readonly #clock: Int32Array;
  /** The positions of the chain that wrote each key so far. They lie from the key's first version up to its `#end`. */
  readonly #writers: Int32Array;
  readonly #end: Int32Array;
  /** For each key, the last of them. */
  readonly #latest: Int32Array;

  constructor(conclusions: Conclusions, past: Past) {
    const { keys, first } = conclusions.footprints.versions;
    this.#conclusions = conclusions;
    this.#past = past;
    this.#clock = new Int32Array(past.previous.length);
    this.#writers = new Int32Array(first[keys]);
    this.#end = first.slice();
    this.#latest = new Int32Array(keys);
  }

  follow(chain: Int32Array): void {
    const { writes, versions } = this.#conclusions.footprints;
    const written: number[] = [];
    for (let place = 0; place < chain.length; place++) {
      const at = chain[place];
      const member = this.#past.transaction[at];
      this.#clock[at] = at;
      for (let write = writes.starts[member]; write < writes.starts[member + 1]; write++) {
        const key = writes.key[write];
        if (this.#latest[key] === NOWHERE) written.push(key);
        this.#latest[key] = this.#writers[this.#end[key]++] = at;
      }
      this.#advance(at + 1, place + 1 < chain.length ? chain[place + 1] + 1 : this.#clock.length);
    }
    for (const key of written) {
      this.#latest[key] = NOWHERE;
      this.#end[key] = versions.first[key];
    }
  }

  /** The loop that takes nearly all the time. Its arithmetic stands for branches that no processor could predict. */
  #advance(from: number, to: number): void {
    const { previous, starts, key, source } = this.#past;
    const clock = this.#clock;
    const latest = this.#latest;
    for (let at = from, read = starts[from]; at < to; at++) {
      let seen = clock[previous[at]];
      /** Negative if the chain wrote a key after all that the key's source saw. */
      let news = 0;
      for (const end = starts[at + 1]; read < end; read++) {
        const known = clock[source[read]];
        const lead = (seen - known) | 0;
        seen = (seen - (lead & (lead >> 31))) | 0;
        news |= known - latest[key[read]];
      }
      clock[at] = seen;
      if (news < 0) this.#conclude(at);
    }
  }

  #conclude(at: number): void {
    const { transaction, starts, key, source } = this.#past;
    const { footprints } = this.#conclusions;
    const { reads, versions } = footprints;
    const seen = this.#clock[at];
    for (let read = starts[at]; read < starts[at + 1]; read++) {
      const known = this.#clock[source[read]];
      let writer = this.#latest[key[read]];
      if (writer <= known || seen === known) continue;
      if (writer > seen) {
        const first = versions.first[key[read]];
        const end = lowerBound(this.#writers, seen + 1, first, this.#end[key[read]]);
        writer = end === first ? NOWHERE : this.#writers[end - 1];
      }
      if (writer <= known) continue;
      const written = footprints.writeOf(transaction[writer], key[read]) as number;
      this.#conclusions.draw(reads.starts[transaction[at]] + read - starts[at], transaction[writer], written);
    }
  }
}
