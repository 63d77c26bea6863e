/**
 * Records the transactions of a history, one entry at a time, so that the entries need not stay in memory. The first
 * write in the history tells the kind of object. Registers may turn out later to have predicate reads.
 */
import { UsageError } from '../../harness/base/errors.ts';
import {
  type Operation,
  type StepSink,
  type TiedOperation,
  isClient,
  requireNumber,
} from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { findContradiction } from '../common/responses.ts';
import { WRONG_RESPONSE } from './anomalies.ts';
import { Lists } from './versions/lists.ts';
import { findInitContradiction, isInit, needsPredicates, Predicates } from './versions/predicates.ts';
import { Registers } from './versions/registers.ts';
import {
  ABORTED,
  UNANSWERED_READ,
  NEVER,
  Transactions,
  type ContentOptions,
  type Contents,
} from './versions/transactions.ts';

/** The kind of data that transactions work on. */
export type ObjectKind = 'list-append' | 'rw-register' | 'closed-predicate';

/** The names of steps in histories, and the kind of object that each kind of write implies. */
export const READS = new Set<Json>(['r', 'read']);
export const WRITES = new Map<Json, ObjectKind>([
  ['append', 'list-append'],
  ['w', 'rw-register'],
  ['write', 'rw-register'],
]);

type Step = readonly [f: Json, key: Json, value?: Json];

const NO_STEPS: readonly Step[] = [];

export interface Recorded {
  readonly transactions: Transactions;
  readonly kind: ObjectKind;
  readonly contents: Contents;
}

/**
 * The open transaction of a process. The object is reused: if each transaction had a map entry of its own, the garbage
 * collector would keep many of them for a long time.
 */
interface OpenTransaction {
  transaction: number;
  /** The invocation. Undefined if no transaction is open. */
  entry: Operation | undefined;
}

export class TransactionRecorder {
  readonly #options: ContentOptions;
  readonly transactions = new Transactions();
  #kind: ObjectKind | undefined;
  #contents: Contents | undefined;
  /** Entries wait here until the kind of object is known. */
  #entriesBeforeFirstWrite: Operation[] = [];
  readonly #open = new Map<number, OpenTransaction>();

  constructor(options: ContentOptions = {}) {
    this.#options = options;
  }

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    requireNumber(entry, 'index');
    if (this.#contents === undefined) {
      this.#entriesBeforeFirstWrite.push(entry);
      const kind = kindOf(entry);
      if (kind !== undefined) this.#begin(kind);
      return;
    }
    if (this.#contents instanceof Registers && needsPredicates(entry)) {
      this.#contents = new Predicates(this.transactions, this.#contents);
    }
    if (entry.type === 'invoke') this.#invoke(entry, entry.process, this.#contents);
    else this.#complete(entry, entry.process, this.#contents);
  }

  /** Ends the history: transactions that are still open count as crashed. */
  end(): Recorded {
    const contents = this.#contents ?? this.#beginWithoutWrites();
    for (const { transaction, entry } of this.#open.values()) {
      if (entry !== undefined) this.#recordSteps(transaction, entry, contents);
    }
    this.#open.clear();
    const kind = contents instanceof Predicates ? 'closed-predicate' : (this.#kind as ObjectKind);
    return { transactions: this.transactions, kind, contents };
  }

  /** In a history without writes, only the results of reads tell the kind of object. */
  #beginWithoutWrites(): Contents {
    const hasListRead = this.#entriesBeforeFirstWrite.some(({ value }) =>
      stepsIn(value).some(([, , read]) => Array.isArray(read)),
    );
    return this.#begin(hasListRead ? 'list-append' : 'rw-register');
  }

  #begin(kind: ObjectKind): Contents {
    const { transactions } = this;
    this.#kind = kind;
    this.#contents =
      kind === 'list-append' ? new Lists(transactions) : new Registers(transactions, this.#options);
    for (const entry of this.#entriesBeforeFirstWrite) this.add(entry);
    this.#entriesBeforeFirstWrite = [];
    return this.#contents;
  }

  #invoke(entry: TiedOperation, process: number, contents: Contents): void {
    const transaction = this.transactions.add(process, entry.index, NEVER);
    if (entry.tiedFrom !== undefined) this.transactions.tiedFrom.set(transaction, entry.tiedFrom);
    const open = this.#open.get(process);
    if (open === undefined) this.#open.set(process, { transaction, entry });
    else {
      // An invocation that was never completed may have taken effect.
      if (open.entry !== undefined) this.#recordSteps(open.transaction, open.entry, contents);
      open.transaction = transaction;
      open.entry = entry;
    }
  }

  #complete(entry: Operation, process: number, contents: Contents): void {
    const open = this.#open.get(process);
    if (open?.entry === undefined) {
      if (entry.type !== 'ok') return;
      throw new UsageError(
        `operation ${entry.index} completes a transaction that process ${process} did not invoke; ` +
          'record an invocation before each completion',
      );
    }
    const { transaction, entry: invocation } = open;
    open.entry = undefined;
    if (entry.type === 'fail') this.transactions.returned.set(transaction, ABORTED);
    if (entry.type !== 'ok') {
      this.#recordSteps(transaction, invocation, contents);
      return;
    }
    this.transactions.returned.set(transaction, entry.index);
    const compare = isInit(invocation) ? findInitContradiction : findContradiction;
    const contradiction = compare(invocation, entry);
    if (contradiction !== undefined) this.#addWrongResponse(transaction, contradiction);
    // The invocation of `init` names all keys. Its completion may leave some out.
    this.#recordSteps(transaction, isInit(invocation) ? invocation : entry, contents);
  }

  #addWrongResponse(transaction: number, contradiction: string): void {
    const explain = (): string => `the response to T1 ${contradiction}`;
    this.transactions.findings.add(WRONG_RESPONSE, ['read-uncommitted'], [transaction], explain);
  }

  /** Records the steps of an invocation or a successful completion. The reads of an invocation have no results. */
  #recordSteps(transaction: number, entry: Operation, contents: Contents): void {
    const { transactions } = this;
    transactions.firstStep.set(transaction, transactions.steps.key.length);
    const steps: readonly Step[] =
      contents instanceof Predicates ? contents.stepsOf(entry, transaction) : stepsOf(entry);
    for (const step of steps) {
      const key = this.#keyOf(entry, step);
      if (this.#isWrite(entry, step)) contents.write(transaction, key, step[2] ?? null);
      else if (entry.type === 'ok') contents.read(transaction, key, step[2] ?? null);
      else transactions.addStep(transaction, key, UNANSWERED_READ, 0);
    }
    transactions.endStep.set(transaction, transactions.steps.key.length);
  }

  /** Operations with different `key` fields use different objects, so their keys must not mix. */
  #keyOf({ key }: Operation, step: Step): number {
    return this.transactions.keys.idOf(key === undefined ? step[1] : [key, step[1]]);
  }

  #isWrite({ index }: Operation, step: Step): boolean {
    const f = step[0];
    // The usual names need no lookup.
    if (f === 'r') return false;
    if (f === (this.#kind === 'list-append' ? 'append' : 'w')) return true;
    if (READS.has(f)) return false;
    const kind = WRITES.get(f);
    if (kind === this.#kind) return true;
    throw new UsageError(
      kind === undefined
        ? `operation ${index}: a transaction step must be r, w or append, not ${show(f)}`
        : `operation ${index}: this history mixes write and append transactions; check each kind separately`,
    );
  }
}

/** Records transactions on registers that a reader gives step by step. */
export class StepRecorder implements StepSink, Recorded {
  readonly transactions = new Transactions();
  readonly kind = 'rw-register';
  readonly contents: Registers;
  #transaction = 0;
  #hasCommitted = false;

  constructor(options: ContentOptions) {
    this.contents = new Registers(this.transactions, options);
  }

  begin(process: number, hasCommitted: boolean): void {
    // Such a history has no indices, so each transaction gets two: one for its invocation and one for its completion.
    const invoked = 2 * this.transactions.length;
    this.#transaction = this.transactions.add(process, invoked, hasCommitted ? invoked + 1 : ABORTED);
    this.#hasCommitted = hasCommitted;
  }

  step(isWrite: boolean, name: Json, value: Json): void {
    const { transactions, contents } = this;
    const transaction = this.#transaction;
    const key = transactions.keys.idOf(name);
    if (isWrite) contents.write(transaction, key, value);
    else if (this.#hasCommitted) contents.read(transaction, key, value);
    else transactions.addStep(transaction, key, UNANSWERED_READ, 0);
    transactions.endStep.set(transaction, transactions.steps.key.length);
  }
}

function kindOf(entry: Operation): ObjectKind | undefined {
  // `add` wraps the registers in `Predicates` when it meets this entry again.
  if (needsPredicates(entry)) return 'rw-register';
  for (const [f] of stepsIn(entry.value)) {
    const kind = WRITES.get(f);
    if (kind !== undefined) return kind;
  }
  return undefined;
}

/** The steps in a value. Empty if the value is not a transaction. */
export function stepsIn(value: Json): readonly Step[] {
  return Array.isArray(value) && value.every((item) => Array.isArray(item))
    ? (value as unknown as Step[])
    : NO_STEPS;
}

/** The steps of a transaction. Throws a UsageError if the entry holds none. */
export function stepsOf({ index, f, value }: Operation): readonly Step[] {
  if (Array.isArray(value) && value.every((item) => Array.isArray(item) && item.length > 1)) {
    return value as Step[];
  }
  throw new UsageError(
    `operation ${index} (${f} ${show(value)}) is not a transaction; ` +
      'expected a list of steps such as [["r", "x", null], ["append", "y", 1]]',
  );
}
