/**
 * What reads tell before any order of the transactions is tried. The brute-force oracle begins with it.
 *
 * A list is a version like any other: the transaction that appended its last element wrote it.
 */
import type { Json } from '../../../harness/base/json.ts';
import { isWrite, type Step, type Transaction } from './committed.ts';

/** A set of transactions, as the bits of a number. They count from 1. Bit 0 stands for the first versions. */
export type Transactions = number;

interface Write {
  readonly writer: number;
  /** The place in its transaction. */
  readonly at: number;
  readonly key: Json;
  readonly element: Json;
}

export function writesOf(transactions: readonly Transaction[]): Write[] {
  return transactions.flatMap(({ steps }, index) =>
    steps.flatMap((step, at) =>
      isWrite(step) ? [{ writer: index + 1, at, key: step[1], element: step[2] }] : [],
    ),
  );
}

const setOf = (writes: readonly Write[]): Transactions =>
  writes.reduce((set, { writer }) => set | (1 << writer), 0);

/** The transactions that write a key of these steps too. */
export function writersOf(writes: readonly Write[], steps: readonly Step[]): Transactions {
  const keys = steps.filter(isWrite).map(([, key]) => key);
  return setOf(writes.filter(({ key }) => keys.includes(key)));
}

/** A read of another transaction's version. */
export interface Read {
  readonly reader: number;
  readonly key: Json;
  /** The place in its transaction. */
  readonly at: number;
  readonly writer: number;
  /** The other writers of the key whose versions would have changed the result. */
  readonly rivals: Transactions;
  /** Whether the reader wrote the key next, for the first time. */
  readonly isReplaced: boolean;
  /** Whether it is part of a predicate read that did not return the key. */
  readonly isUnreturned?: boolean;
  /** Whether it saw the key as it was before `init`. */
  readonly missesInit?: boolean;
}

/** A read whose value tells its writer, who wrote the last of `elements`. A register is a list of at most one. */
interface PlainRead extends Read {
  readonly isList: boolean;
  /** The write of each element. Undefined if no committed transaction wrote it. */
  readonly sources: readonly (Write | undefined)[];
  /** Whether the reader's own writes are at the end, if there are any. */
  readonly hasOwn: boolean;
  /** The elements before them. */
  readonly elements: readonly Json[];
}

/** The reads of a transaction, without those of registers that return what it wrote itself. */
function readsOf(reader: number, { steps }: Transaction, writes: readonly Write[]): PlainRead[] {
  return steps.flatMap(([f, key, value], at) => {
    if (f !== 'r') return [];
    const isList = Array.isArray(value);
    const all = value === null ? [] : [value].flat();
    const ofKey = writes.filter((write) => write.key === key);
    const written = ofKey.filter((write) => write.writer === reader && write.at < at);
    const own = written.map(({ element }) => element).slice(isList ? 0 : -1);
    const others = all.slice(0, Math.max(0, all.length - own.length));
    const hasOwn = String([...others, ...own]) === String(all);
    if (hasOwn && own.length > 0 && !isList) return [];
    const elements = hasOwn ? others : all;
    const sources = all.map((element) => ofKey.find((write) => write.element === element));
    const writer = elements.length === 0 ? 0 : (sources[elements.length - 1]?.writer ?? 0);
    const rivals = setOf(ofKey) & ~(1 << writer) & ~(1 << reader);
    const next = steps.slice(at + 1).find(([, other]) => other === key);
    const isReplaced = own.length === 0 && next !== undefined && next[0] !== 'r';
    return [{ reader, key, at, isList, sources, hasOwn, elements, writer, rivals, isReplaced }];
  });
}

/**
 * Whether each value is the final one of a committed transaction, or one that the reader had already written. A list
 * has all that such a transaction appended, in order.
 */
function isCommitted({ reader, at, isList, sources }: PlainRead, writes: readonly Write[]): boolean {
  return sources.every((write, place) => {
    if (write === undefined || (write.writer === reader && write.at >= at)) return false;
    const together = writes.filter(({ writer, key }) => writer === write.writer && key === write.key);
    return together.every((other) =>
      other.at > write.at
        ? write.writer === reader || sources.includes(other)
        : !isList || sources.slice(0, place + 1).includes(other),
    );
  });
}

const isSame = (one: PlainRead, other: PlainRead): boolean =>
  one.key === other.key && String(one.elements) === String(other.elements);

/** Whether a transaction sees the same writes of others each time that it reads a key. */
const isRepeatable = (reads: readonly PlainRead[]): boolean =>
  reads.every((read) => reads.every((other) => read.key !== other.key || isSame(read, other)));

/**
 * For each transaction, those that lists have before it. The elements of a list come in its order, and before those
 * that it lacks. A transaction whose elements are there twice or out of order would come before itself.
 */
function listedBefore(lists: readonly PlainRead[], writes: readonly Write[]): Record<number, Transactions> {
  const before: Record<number, Transactions> = {};
  for (const { key, sources } of lists) {
    const listed = sources.filter((write) => write !== undefined);
    const missing = writes.filter((write) => write.key === key && !listed.includes(write));
    const all = [...listed, ...missing];
    for (const [place, first] of listed.entries())
      for (const second of all.slice(place + 1))
        if (first.writer !== second.writer || first.at >= second.at)
          before[second.writer] = (before[second.writer] ?? 0) | (1 << first.writer);
  }
  return before;
}

/** For each transaction its reads, each of which has one possible source, and what the reads are by themselves. */
export function listPlainReads(transactions: readonly Transaction[], writes: readonly Write[]) {
  const reads = transactions.map((transaction, index) => readsOf(index + 1, transaction, writes));
  const all = reads.flat();
  const committed = all.every((read) => isCommitted(read, writes));
  const withOwnWrites = committed && all.every(({ hasOwn }) => hasOwn);
  return {
    // A read of an older write of its own tells nothing of others.
    options: reads.map((own) => own.filter(({ reader, writer }) => reader !== writer).map((read) => [read])),
    are: { any: true, committed, withOwnWrites, repeatable: withOwnWrites && reads.every(isRepeatable) },
    listedBefore: listedBefore(
      all.filter(({ isList }) => isList),
      writes,
    ),
  };
}
