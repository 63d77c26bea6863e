/** Reads that no order of the transactions explains, in words. Lists and registers have most of them in common. */
import { equal, type Json } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import type { Level } from '../levels.ts';
import { NEVER, type Transactions } from './transactions.ts';
import { showAround } from '../../common/excerpt.ts';

const NO_STEP = -1;

/** Read uncommitted allows reads that disagree in elements which may be undone later, but not in committed ones. */
const levelsForbiddingDisorder = (isCommitted: boolean): Level[] => [
  isCommitted ? 'read-uncommitted' : 'read-committed',
];

export class ReadFindings {
  readonly #transactions: Transactions;
  readonly #wrote: 'appended' | 'wrote';

  constructor(transactions: Transactions, wrote: 'appended' | 'wrote') {
    this.#transactions = transactions;
    this.#wrote = wrote;
  }

  /** A read of a value that an aborted transaction wrote in `step` (G1a), or that none wrote (`NO_STEP`). */
  unexplained(key: number, reader: number, value: Json, step: number): void {
    const { findings, steps } = this.#transactions;
    const what = `${show(value)} from ${this.#name(key)}`;
    if (step === NO_STEP) {
      const why = (): string => `T1 read ${what}, which no transaction ${this.#wrote}`;
      // Even a dirty read shows only what some transaction wrote.
      findings.add('garbage-read', ['read-uncommitted'], [reader], why, { key, value });
      return;
    }
    const writer = steps.transaction.at(step);
    const why = (): string => `T1 read ${what}, which T2 ${this.#wrote}, but T2 aborted`;
    findings.add('G1a', ['read-committed'], [reader, writer], why, { key, value });
  }

  /** An intermediate read (G1b): the writer itself later replaced the value, or appended more. */
  intermediate(key: number, reader: number, writer: number, value: Json): void {
    const { findings } = this.#transactions;
    const isList = this.#wrote === 'appended';
    const next = isList ? 'appended more' : 'replaced it';
    const why = (): string =>
      `T1 read ${show(value)} from ${this.#name(key)} before T2, which ${this.#wrote} it, ${next}`;
    findings.add('G1b', ['read-committed'], [reader, writer], why, { key, value });
    if (!isList) return;
    // As in Elle, each element counts as a version. So the reader comes both after the writer and before it.
    const whyCycle = (): string =>
      `T1 read the ${show(value)} that T2 appended to ${this.#name(key)}, but not the next element of T2`;
    findings.add('G-single-item', ['consistent-view', 'repeatable-read'], [reader, writer], whyCycle);
  }

  futureRead(key: number, reader: number, value: Json): void {
    const why = (): string =>
      `T1 read ${show(value)} from ${this.#name(key)} before T1 itself ${this.#wrote} it`;
    this.#transactions.findings.add('future-read', ['read-committed'], [reader], why, { key, value });
  }

  /** `isCommitted`: whether the lists still disagree without the elements that may have been aborted. */
  incompatibleReads(
    key: number,
    reader: number,
    value: readonly Json[],
    other: number,
    longest: readonly Json[],
    isCommitted: boolean,
  ): void {
    const excludes = levelsForbiddingDisorder(isCommitted);
    this.#transactions.findings.add('incompatible-order', excludes, [reader, other], () => {
      const at = forkOf(value, longest);
      const shownRead = showAround(value, at);
      const shownLongest = showAround(longest, at);
      const fork = `element ${at + 1} is ${show(value[at])} for T1, but ${show(longest[at])} for T2`;
      return `T1 read ${shownRead} from ${this.#name(key)}, and T2 read ${shownLongest}: ${fork}`;
    });
  }

  reversedAppends(key: number, writer: number): void {
    const excludes = levelsForbiddingDisorder(this.#transactions.returned.at(writer) !== NEVER);
    this.#transactions.findings.add('incompatible-order', excludes, [writer], () => {
      return `reads of ${this.#name(key)} show the elements that T1 appended in a different order, or only later ones`;
    });
  }

  duplicateElement(key: number, reader: number, value: Json): void {
    const why = (): string =>
      `T1 read a list from ${this.#name(key)} with ${show(value)} more often than it was appended`;
    this.#transactions.findings.add('duplicate-elements', ['read-uncommitted'], [reader], why, {
      key,
      value,
    });
  }

  dirtyUpdate(key: number, aborted: number, value: Json, writer: number, next: Json): void {
    this.#transactions.findings.add('dirty-update', ['read-committed'], [writer, aborted], () => {
      return (
        `T1 ${this.#wrote} ${show(next)} to ${this.#name(key)} after ${show(value)}, ` +
        `which T2 had ${this.#wrote}, but T2 aborted`
      );
    });
  }

  /** Two steps that both wrote this value, so that a read does not tell which of them it saw. */
  ambiguous(key: number, step: number, otherStep: number): void {
    const { steps, invoked, ambiguities } = this.#transactions;
    const [first, second] = [step, otherStep]
      .map((write) => invoked.at(steps.transaction.at(write)))
      .sort((earlier, later) => earlier - later);
    ambiguities.push(`operations ${first} and ${second} ${this.#wrote} the same value to ${this.#name(key)}`);
  }

  /** A step that wrote the initial value again. */
  initialValueRewritten(key: number, step: number): void {
    const { steps, invoked, ambiguities } = this.#transactions;
    const index = invoked.at(steps.transaction.at(step));
    ambiguities.push(`operation ${index} wrote the initial value of ${this.#name(key)} again`);
  }

  #name(key: number): string {
    return nameOfKey(this.#transactions.keys.at(key));
  }
}

/** The first place at which two lists have different elements, or -1 if one list begins with the other. */
export function forkOf(list: readonly Json[], other: readonly Json[]): number {
  return list.findIndex((element, place) => place < other.length && !equal(element, other[place]));
}

/** A key in a sentence. A number alone would look like a value. */
export function nameOfKey(key: Json): string {
  return typeof key === 'string' ? key : `key ${show(key)}`;
}
