/**
 * Draws conclusions from each transaction's causal past: all that it saw, directly or through others (conclusions.ts).
 *
 * The transactions are split into chains, in which each one sees those before it. A session is such a chain. Of each
 * chain, only the latest writer that a reader sees matters, and only if the read's source did not see it too. Vector
 * clocks would tell that, but they need memory for each pair of a transaction and a chain. So this file computes one
 * component of the clocks at a time, in one pass for each chain.
 */
import type { Method } from '../../common/turns.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { gather, groupBy, Ints, type Groups } from '../columns.ts';
import type { CyclicPart } from '../graph/cycles.ts';
import { kindOf, SESSION, targetOf } from '../graph/graph.ts';
import { rulesOf } from '../graph/rules.ts';
import { sortNodes } from '../graph/sorting.ts';
import type { KnownOrder } from '../levels.ts';
import { NO_WRITER } from '../versions/versions.ts';
import type { Conclusions } from './conclusions.ts';

/** Transactions have positions from 1 on, in an order in which each comes after all that it sees. */
const NOWHERE = 0;
/** No machine visits more reads in a millisecond. Work that cannot end in time is not begun. */
const READS_PER_MS = 1e6;

/** The part must have no cycle of reads and sessions. Returns the work to do, or undefined if the time is too short. */
export function concludeFromCausalPast(
  conclusions: Conclusions,
  part: CyclicPart,
  order: KnownOrder,
  remainingMs: () => number,
): Method | undefined {
  const past = buildPast(conclusions, part, order);
  const { starts, places } = splitIntoChains(past);
  // A pass visits all reads from the beginning of its chain on.
  const work = starts.subarray(0, -1).reduce((sum, at) => sum + past.key.length - past.starts[places[at]], 0);
  if (work > READS_PER_MS * remainingMs()) return undefined;
  const pass = new ChainPass(conclusions, past);
  // The chain that begins last goes first, so the clocks before the beginning of a chain are still NOWHERE.
  let chain = starts.length - 2;
  return (sliceMs) => {
    for (; chain >= 0 && conclusions.missed === undefined; chain--) {
      if (sliceMs() <= 0) return false;
      pass.run(places.subarray(starts[chain], starts[chain + 1]));
    }
    return true;
  };
}

/**
 * The reads of the transaction at each position. `reader` and `source` hold positions. Each transaction has an extra
 * first read that stands for its session: its source is the previous transaction, and its key is never written.
 */
interface Past {
  readonly transaction: Int32Array;
  /** Where its reads begin in the other columns. */
  readonly starts: Int32Array;
  readonly reader: Int32Array;
  readonly key: Int32Array;
  readonly source: Int32Array;
}

function buildPast(
  { footprints: { reads, versions } }: Conclusions,
  part: CyclicPart,
  order: KnownOrder,
): Past {
  const { original, transactions, edges } = part;
  const sessionKey = versions.keys;
  const position = new Int32Array(transactions);
  /** For each node, the position of the previous transaction of its session. */
  const sessionPredecessor = new Int32Array(part.nodes);
  const transaction = new Ints(part.nodes + 1);
  const starts = new Ints(part.nodes + 2);
  const reader = new Ints(reads.key.length + part.nodes);
  const key = new Ints(reads.key.length + part.nodes);
  const source = new Ints(reads.key.length + part.nodes);
  const add = (readKey: number, from: number): void => {
    reader.push(transaction.length);
    key.push(readKey);
    source.push(from);
  };
  for (const column of [transaction, starts]) column.push(NOWHERE);
  sortNodes(part, rulesOf('visibility', order)).forEach((node) => {
    const member = original[node];
    if (member >= transactions) return;
    starts.push(key.length);
    add(sessionKey, sessionPredecessor[node]);
    for (let read = reads.starts[member]; read < reads.starts[member + 1]; read++) {
      // A source without a position lies on no cycle with its reader.
      add(reads.key[read], reads.source[read] === NO_WRITER ? NOWHERE : position[reads.source[read]]);
    }
    position[member] = transaction.push(member);
    for (let at = part.starts[node]; order !== 'none' && at < part.starts[node + 1]; at++) {
      if (kindOf(edges[at]) === SESSION) sessionPredecessor[targetOf(edges[at])] = position[member];
    }
  });
  starts.push(key.length);
  return {
    transaction: transaction.values,
    starts: starts.values,
    reader: reader.values,
    key: key.values,
    source: source.values,
  };
}

/** The positions of each chain. Where a session has ended, a transaction that read from its end continues its chain. */
function splitIntoChains({ starts, source }: Past): Groups {
  const previous = gather(source, starts.subarray(0, -1));
  /** The position that follows each one in its chain. */
  const next = new Int32Array(previous.length);
  for (let at = 1; at < previous.length; at++) next[previous[at]] = at;
  // Marks NOWHERE as taken, so that no chain continues from it.
  next[NOWHERE] = previous.length;
  const chain = new Int32Array(previous.length).fill(-1);
  let chains = 0;
  for (let at = 1; at < previous.length; at++) {
    // A transaction continues its session's chain, or else that of a source which nothing follows yet.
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
  /** The chain's writers of each key so far. A key's range starts at the number of its first version. */
  readonly #writers: Int32Array;
  readonly #writersEnd: Int32Array;
  readonly #latestWriter: Int32Array;
  /** The reads that may give a conclusion: the chain has a writer of their key that their source does not see. */
  readonly #candidates: Int32Array;

  constructor(conclusions: Conclusions, past: Past) {
    const { keys, first } = conclusions.footprints.versions;
    this.#conclusions = conclusions;
    this.#past = past;
    this.#clock = new Int32Array(past.transaction.length);
    this.#writers = new Int32Array(first[keys]);
    this.#candidates = new Int32Array(past.key.length);
    this.#writersEnd = first.slice();
    this.#latestWriter = new Int32Array(keys + 1);
  }

  run(chain: Int32Array): void {
    const { writes, versions } = this.#conclusions.footprints;
    const written: number[] = [];
    this.#clock.fill(NOWHERE, chain[0]);
    for (let place = 0; place < chain.length; place++) {
      const at = chain[place];
      const member = this.#past.transaction[at];
      this.#clock[at] = at;
      for (let write = writes.starts[member]; write < writes.starts[member + 1]; write++) {
        const key = writes.key[write];
        if (this.#latestWriter[key] === NOWHERE) written.push(key);
        this.#latestWriter[key] = this.#writers[this.#writersEnd[key]++] = at;
      }
      // The clocks can be computed up to and including the chain's next transaction, whose writes do not count yet.
      const end = place + 1 < chain.length ? chain[place + 1] + 1 : this.#clock.length;
      const candidates = this.#advance(at + 1, end);
      for (let index = 0; index < candidates; index++) this.#conclude(this.#candidates[index]);
    }
    for (const key of written) {
      this.#latestWriter[key] = NOWHERE;
      this.#writersEnd[key] = versions.first[key];
    }
  }

  /**
   * Computes the clocks of these positions, and returns the number of candidates among their reads. This loop takes
   * most of the time. Its arithmetic takes a maximum without a branch, which no processor could predict.
   */
  #advance(from: number, to: number): number {
    const { starts, reader, key, source } = this.#past;
    const clock = this.#clock;
    const latest = this.#latestWriter;
    const candidates = this.#candidates;
    let count = 0;
    for (let read = starts[from], end = starts[to]; read < end; read++) {
      const known = clock[source[read]];
      const gain = (known - clock[reader[read]]) | 0;
      // The same as `clock[reader] = Math.max(known, clock[reader])`.
      clock[reader[read]] = known - (gain & (gain >> 31));
      if (latest[key[read]] > known) candidates[count++] = read;
    }
    return count;
  }

  /** Concludes that the chain's last writer that the reader sees came before the source, unless the source sees it. */
  #conclude(read: number): void {
    const { transaction, starts, reader, source } = this.#past;
    const { footprints } = this.#conclusions;
    const at = reader[read];
    const key = this.#past.key[read];
    const first = footprints.versions.first[key];
    const end = lowerBound(this.#writers, this.#clock[at] + 1, first, this.#writersEnd[key]);
    if (end === first || this.#writers[end - 1] <= this.#clock[source[read]]) return;
    const writer = transaction[this.#writers[end - 1]];
    // The read's number in `footprints.reads`, which lacks the first read that stands for the session.
    const footprintRead = footprints.reads.starts[transaction[at]] + read - starts[at] - 1;
    this.#conclusions.draw(footprintRead, writer, footprints.writeOf(writer, key) as number);
  }
}
