/**
 * Registers, as in Jepsen's rw-register workload. Each value is written once to its key, so a read tells which
 * transaction it saw. Nothing tells the order in which the values were written, except that the initial value came
 * first.
 */
import type { Json } from '../../../harness/base/json.ts';
import { Values } from '../../common/values.ts';
import { nameOfKey } from './read-findings.ts';
import { RegisterVersions } from './register-versions.ts';
import {
  READ,
  READ_OWN,
  WRITE,
  type ContentOptions,
  type Contents,
  type Transactions,
} from './transactions.ts';
import type { Versions } from './versions.ts';
import { showDifference } from '../../common/excerpt.ts';

/** No value has this code. */
const UNSEEN = -(2 ** 30);
const NONE = -1;

/** What the current transaction knows of a register. */
interface RegisterState {
  lastUser: number;
  value: number;
  isOwnWrite: boolean;
}

export class Registers implements Contents {
  readonly #transactions: Transactions;
  readonly #initial: number;
  readonly #values = new Values();
  readonly #states: RegisterState[] = [];

  constructor(transactions: Transactions, { init = null }: ContentOptions) {
    this.#transactions = transactions;
    this.#initial = this.#codeOf(init);
  }

  write(transaction: number, key: number, value: Json): void {
    const state = this.#state(transaction, key);
    state.value = this.#codeOf(value);
    state.isOwnWrite = true;
    this.#transactions.addStep(transaction, key, WRITE, state.value);
  }

  read(transaction: number, key: number, given: Json): void {
    const state = this.#state(transaction, key);
    const value = this.#codeOf(given);
    const showsOwnWrite = state.isOwnWrite && state.value === value;
    this.#transactions.addStep(transaction, key, showsOwnWrite ? READ_OWN : READ, value);
    if (state.value === value) return;
    if (state.value !== UNSEEN) this.#reportInternal(transaction, key, state, given);
    state.value = value;
    state.isOwnWrite = false;
  }

  versions(): Versions {
    return new RegisterVersions(this.#transactions, this.#initial, (code) => this.#valueOf(code)).find();
  }

  valueOf(step: number): Json {
    return this.#valueOf(this.#transactions.steps.argument.at(step));
  }

  /** Small natural numbers are their own codes, because a table of millions of them would be slow and large. */
  #codeOf(value: Json): number {
    return typeof value === 'number' && value >= 0 && (value | 0) === value
      ? value | 0
      : ~this.#values.idOf(value);
  }

  #valueOf(code: number): Json {
    return code >= 0 ? code : this.#values.at(~code);
  }

  #state(transaction: number, key: number): RegisterState {
    while (this.#states.length <= key)
      this.#states.push({ lastUser: NONE, value: UNSEEN, isOwnWrite: false });
    const state = this.#states[key];
    if (state.lastUser !== transaction) {
      state.lastUser = transaction;
      state.value = UNSEEN;
      state.isOwnWrite = false;
    }
    return state;
  }

  #reportInternal(transaction: number, key: number, { value, isOwnWrite }: RegisterState, found: Json): void {
    const known = this.#valueOf(value);
    const level = isOwnWrite ? 'monotonic-atomic-view' : 'read-atomic';
    this.#transactions.findings.add('internal', [level], [transaction], () => {
      const name = nameOfKey(this.#transactions.keys.at(key));
      const before = showDifference(known, found);
      const later = showDifference(found, known);
      if (isOwnWrite) return `T1 wrote ${before} to ${name}, and then read ${later}`;
      return `T1 read ${before} from ${name}, and later in the same transaction ${later}`;
    });
  }
}
