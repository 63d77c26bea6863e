/**
 * Causal reverse: a read shows a write, and lacks another one that had finished before the first one began. Strict
 * serializability forbids that; serializability allows it. Each `write` inserts a value of its own, and `read` returns
 * the values that are there, in a list or a set.
 *
 * If a read returns a list, the values must also be in a possible order: a write that had finished before another one
 * began comes first. Jepsen's checker does not look at the order. Where it means nothing, the caller can say so.
 *
 * Each read takes time in proportion to its values. The write that began last among them tells how many finished writes
 * the read must show, and these are counted. The missing ones are looked up only for the problems that are explained.
 */
import { assert } from '../common/assert.ts';
import { firstIndexWhere } from '../../harness/base/searching.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import {
  answered,
  callsOf,
  Element,
  Elements,
  elementsIn,
  readsExamined,
  returnOf,
  unexpected,
  type Answered,
} from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { blame } from '../common/blame.ts';
import { judgeWithBlankReads } from './blank-reads.ts';

export interface CausalReverseOptions {
  /** Set to true if a read returns its list in no particular order. Default: false. */
  readonly unordered?: boolean;
}

class Write extends Element {
  /** The number of the last read that showed the value. */
  #lastRead = -1;

  get begunAt(): number {
    return this.begun?.invoke.index ?? Infinity;
  }

  get finishedAt(): number {
    return returnOf(this.confirmed);
  }

  /** Records a read that shows the value. False if the value cannot be there, or if this read has shown it before. */
  recordRead(read: Answered, number: number): boolean {
    const isNew = this.#lastRead !== number;
    this.#lastRead = number;
    return this.appear(read) && isNew;
  }
}

/** A read that shows the write `later` before the write `earlier`, which had finished before `later` began. */
interface Reversal {
  readonly value: Json;
  readonly read: Answered;
  readonly later: Write;
  readonly earlier: Write;
}

class ReadComparison {
  readonly #writes = new Elements(Write);
  /** The finished writes, in order of completion. */
  readonly #finished: readonly Write[];
  /** Reads that lack a write. `later` is a write that the read shows, and that began after the missing one finished. */
  readonly lacking: Omit<Reversal, 'earlier'>[] = [];
  readonly misplaced: Reversal[] = [];
  #count = 0;

  constructor(writes: readonly Call[]) {
    for (const write of writes) this.#writes.of(write.invoke.value).attempt(write);
    const finished = this.#writes.all().filter(({ confirmed }) => confirmed !== undefined);
    this.#finished = finished.sort((a, b) => a.finishedAt - b.finishedAt);
  }

  get unexpected(): readonly Write[] {
    return this.#writes.all().filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  }

  addRead(read: Answered): void {
    const number = this.#count++;
    const shown: Write[] = [];
    for (const value of elementsIn(read)) {
      const write = this.#writes.of(value);
      const isValid = write.recordRead(read, number);
      if (isValid) shown.push(write);
    }
    // `later` is the write that began last among those seen so far in the read's list.
    let later = shown.at(0);
    if (later === undefined) return;
    let misplaced: Reversal | undefined;
    for (const write of shown) {
      if (write.finishedAt < later.begunAt) misplaced ??= { value: write.value, read, later, earlier: write };
      if (write.begunAt > later.begunAt) later = write;
    }
    // A set has no order.
    if (misplaced !== undefined && Array.isArray(read.completion.value)) this.misplaced.push(misplaced);
    // The read must show every write that had finished before `later` began. Counting them is enough.
    const { begunAt } = later;
    const shownBefore = shown.reduce((sum, { finishedAt }) => sum + (finishedAt < begunAt ? 1 : 0), 0);
    if (shownBefore < this.#finishedBefore(begunAt)) this.lacking.push({ value: later.value, read, later });
  }

  #finishedBefore(index: number): number {
    return firstIndexWhere(0, this.#finished.length, (at) => this.#finished[at].finishedAt >= index);
  }

  missingIn(read: Answered): Write | undefined {
    const shown = new Set(elementsIn(read).map((value) => this.#writes.of(value)));
    return this.#finished.find((write) => !shown.has(write));
  }
}

function explainReversal({ read, later, earlier }: Reversal, where: 'before' | 'without'): Problem {
  const first = show(earlier.value);
  const second = show(later.value);
  const did = `saw write ${second} ${where} write ${first}, which had finished before write ${second} began`;
  return {
    title: `Write ${second} was visible ${where} write ${first}`,
    explanation:
      `Write ${first} had finished (operation ${earlier.finishedAt}) before write ${second} began ` +
      `(operation ${later.begunAt}). The read at operation ${read.invoke.index} shows ${second} ${where} ${first}.`,
    ...blame('writes seen out of order', read, did),
    operations: entriesOf([earlier.confirmed, later.begun, read].filter((call) => call !== undefined)),
  };
}

function judge(calls: readonly Call[], { unordered = false }: CausalReverseOptions): Verdict {
  const writes = callsOf(calls, 'write');
  const reads = answered(calls, 'read');
  const comparison = new ReadComparison(writes);
  for (const read of reads) comparison.addRead(read);
  const misplaced = unordered ? [] : comparison.misplaced;
  const withoutEarlier = (lacking: Omit<Reversal, 'earlier'>): Problem => {
    const earlier = comparison.missingIn(lacking.read);
    assert(earlier !== undefined, 'a read that shows too few writes lacks one');
    return explainReversal({ ...lacking, earlier }, 'without');
  };
  return verdictOn(
    `${plural(writes.length, 'write')}, ${plural(reads.length, 'read')}`,
    [
      finding('without an earlier write', comparison.lacking, withoutEarlier),
      finding('out of order', misplaced, (reversal) => explainReversal(reversal, 'before')),
      finding('unexpected', comparison.unexpected, (write) => unexpected('Value', write)),
    ],
    { writes: writes.length, reads: reads.length },
    readsExamined(reads.length),
  );
}

/** Fails if a read shows a write, but misses an earlier write. `unknown` if no read succeeded. */
export function causalReverse(options: CausalReverseOptions = {}): WorkloadChecker {
  return perKey({
    name: 'causal-reverse',
    functions: ['write', 'read'],
    judge: (calls) =>
      judgeWithBlankReads(calls, { f: 'read', empty: [] }, (variant) => judge(variant, options)),
  });
}
