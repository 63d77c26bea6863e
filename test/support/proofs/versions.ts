/** What a history shows about the versions of one key: which of them a read saw, and which came first. */
import { asList, equal, type Json } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import {
  readsOf,
  returnedBefore,
  writesTo,
  type Search,
  type Transaction,
  type Write,
} from './transactions.ts';

/** The options of the check. */
export interface Assumed {
  readonly init?: Json;
  readonly assume?: {
    readonly sequentialKeys?: boolean;
    readonly linearizableKeys?: boolean;
    readonly transactionOrder?: readonly number[];
  };
}

/** The transaction that wrote a version. Undefined stands for the initial version without an `init`. */
export type Writer = Transaction | undefined;

export class KeyVersions {
  readonly initial: Writer;
  readonly #key: string;
  readonly #all: readonly Transaction[];
  readonly #options: Assumed;
  readonly #values: ReadonlyMap<Writer, Json>;

  constructor(all: readonly Transaction[], key: string, options: Assumed) {
    const writers = all.filter((one) => one.outcome !== 'fail' && writesTo(one, key).length > 0);
    const isFirst = (init: Transaction) =>
      all.every((other) => other.invoke.f === 'init' || returnedBefore(init, other));
    this.initial = writers.find((writer) => writer.invoke.f === 'init' && isFirst(writer));
    this.#key = key;
    this.#all = all;
    this.#options = options;
    this.#values = new Map([
      [this.initial, options.init ?? null],
      ...writers.map((writer) => [writer, writesTo(writer, key).at(-1)] as const),
    ]);
  }

  /** The other transactions' versions that have this value. */
  withValue(reader: Transaction, text: string): Writer[] {
    return this.#fitting(reader, (value) => show(value) === text);
  }

  /** The other transactions' versions that the predicate read would not have returned. */
  unmatched(reader: Transaction, { matches }: Search): Writer[] {
    return this.#fitting(reader, (value) => !matches(value));
  }

  #fitting(reader: Transaction, fits: (value: Json) => boolean): Writer[] {
    return [...this.#values]
      .filter(([writer, value]) => writer !== reader && fits(value))
      .map(([writer]) => writer);
  }

  /** The versions of other transactions that the transaction certainly saw. */
  seenBy(reader: Transaction, withPhantoms = true): Writer[] {
    const key = this.#key;
    const isOwn = (own: readonly Write[], fits: (value: Json) => boolean) =>
      own.some((write) => write.key === key && fits(write.value));
    const missing = reader.searches.filter(
      ({ found, own, matches }) => !Object.hasOwn(found, key) && !isOwn(own, (value) => !matches(value)),
    );
    const lasts = reader.reads
      .filter((read) => read.key === key && !isOwn(read.own, (value) => equal(value, read.value)))
      .flatMap(({ value }) => (equal(value, []) ? [null] : [value].flat()));
    return [
      ...lasts.map((value) => this.withValue(reader, show(value))),
      ...(withPhantoms ? missing : []).map((search) => this.unmatched(reader, search)),
    ].flatMap((writers) => (writers.length === 1 ? writers : []));
  }

  /** Whether the history itself puts the first version before the second. */
  isBefore(earlier: Writer, later: Transaction): boolean {
    if (earlier === later || writesTo(later, this.#key).length === 0) return false;
    return earlier === this.initial || this.seenBy(later).includes(earlier);
  }

  /**
   * Whether the first version is on a chain from the initial one, in which each writer read the version that it
   * replaced. Any other version would lose an update if it came in between. Phantoms may be left out of the chain.
   */
  isChainedBefore(earlier: Writer, later: Transaction): boolean {
    return [true, false].some((withPhantoms) => {
      const chain = new Set([earlier]);
      for (const writer of chain)
        if (writer !== undefined) for (const seen of this.seenBy(writer, withPhantoms)) chain.add(seen);
      return chain.has(this.initial) && !chain.has(later) && writesTo(later, this.#key).length > 0;
    });
  }

  /** Whether some read of the list has the first element, and the second one not before it. */
  isListedBefore(first: string, second: string): boolean {
    return this.#all.some((reader) =>
      readsOf(reader, this.#key).some((list) => {
        const elements = asList(list).map((element) => show(element));
        return elements.includes(first) && !elements.slice(0, elements.indexOf(first) + 1).includes(second);
      }),
    );
  }

  /** Whether an assumption puts a transaction that used the first version before one that used the second. */
  isAssumedBefore(earlier: Writer, later: Transaction): boolean {
    const { sequentialKeys, linearizableKeys, transactionOrder = [] } = this.#options.assume ?? {};
    const [one, other] = [earlier, later].map((writer) => transactionOrder.indexOf(writer?.number));
    if (earlier === later) return false;
    if (one >= 0 && one < other) return true;
    const [firsts, seconds] = [earlier, later].map((writer) =>
      this.#all.filter((user) => user === writer || this.seenBy(user).includes(writer)),
    );
    const isOrdered = (first: Transaction, second: Transaction) =>
      (linearizableKeys && returnedBefore(first, second)) ||
      (sequentialKeys && equal(first.invoke.process, second.invoke.process) && first.number < second.number);
    return firsts.some((first) => seconds.some((second) => isOrdered(first, second)));
  }
}
