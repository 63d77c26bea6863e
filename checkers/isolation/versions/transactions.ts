/**
 * The transactions of a history as columns of integers. So a million transactions fit into a few dozen megabytes.
 *
 * A step of a transaction is a read or a write of one key. What its value means depends on the kind of object: lists
 * (lists.ts), registers (registers.ts), or registers that transactions also search (predicates.ts).
 */
import type { Json } from '../../../harness/base/json.ts';
import { Values } from '../../common/values.ts';
import { Ints } from '../columns.ts';
import { Findings } from '../findings.ts';
import type { Versions } from './versions.ts';

/** The value of `returned` for a transaction whose outcome is unknown. It is later than every real index. */
export const NEVER = 0x7fffffff;
/** The value of `returned` for an aborted transaction. */
export const ABORTED = -1;

/** What a step did. */
export const READ = 0;
/** A read that shows only what the transaction wrote itself. */
export const READ_OWN = 1;
export const WRITE = 2;
/** A read whose answer is unknown. */
export const UNANSWERED_READ = 3;

/** Transactions in order of invocation, with their steps. */
export class Transactions {
  readonly process = new Ints();
  /** Indices in the history. */
  readonly invoked = new Ints();
  readonly returned = new Ints();
  /** `tiedFrom` of the invocations that have it. */
  readonly tiedFrom = new Map<number, number>();
  /** The first step of each transaction, and the end of its steps. */
  readonly firstStep = new Ints();
  readonly endStep = new Ints();
  readonly steps = { transaction: new Ints(), key: new Ints(), f: new Ints(), argument: new Ints() };
  readonly keys = new Values();
  readonly findings = new Findings();
  /** Why some reads do not tell which write they saw, one clause each. */
  readonly ambiguities: string[] = [];
  /** Transactions with an unknown outcome whose writes were read. */
  readonly #observed = new Set<number>();

  get length(): number {
    return this.process.length;
  }

  /** The transactions that returned before this index precede it in real time. So do earlier ones of its process. */
  began(transaction: number): number {
    return this.tiedFrom.get(transaction) ?? this.invoked.at(transaction);
  }

  hasAborted(transaction: number): boolean {
    return this.returned.at(transaction) === ABORTED;
  }

  /** Notes that a committed transaction read a write of this one. */
  observe(transaction: number): void {
    if (this.returned.at(transaction) === NEVER) this.#observed.add(transaction);
  }

  /** Whether the transaction certainly took effect: it committed, or it crashed and one of its writes was read. */
  tookEffect(transaction: number): boolean {
    const returned = this.returned.at(transaction);
    return returned === NEVER ? this.#observed.has(transaction) : returned !== ABORTED;
  }

  /** Adds a transaction without steps, and returns its number. */
  add(process: number, invoked: number, returned: number): number {
    this.invoked.push(invoked);
    this.returned.push(returned);
    this.firstStep.push(this.steps.key.length);
    this.endStep.push(this.steps.key.length);
    return this.process.push(process);
  }

  /** The same transactions, whose steps must all be added again in their order. */
  withoutSteps(): Transactions {
    const copy = new Transactions();
    const { steps, findings, ambiguities } = copy;
    return Object.assign(copy, this, { steps, findings, ambiguities });
  }

  /** The same transactions and steps, before any read has shown which crashed ones took effect. */
  withoutFindings(): Transactions {
    return Object.assign(this.withoutSteps(), { steps: this.steps });
  }

  /** Returns the step's index. */
  addStep(transaction: number, key: number, f: number, argument: number): number {
    const { steps } = this;
    steps.transaction.push(transaction);
    steps.key.push(key);
    steps.f.push(f);
    return steps.argument.push(argument);
  }
}

/** Interprets the steps on one kind of object. */
export interface Contents {
  /** Records the next read of a committed transaction. Throws a UsageError for a malformed value. */
  read(transaction: number, key: number, value: Json): void;
  /** Records the next write, whether or not its transaction committed. */
  write(transaction: number, key: number, value: Json): void;
  /** The versions of each key, once all steps are recorded. Adds anomalies to the findings. */
  versions(): Versions;
  valueOf(step: number): Json;
}

export interface ContentOptions {
  /** The initial value of each register. Default null. */
  readonly init?: Json | undefined;
}
