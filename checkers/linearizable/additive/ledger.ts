/**
 * A ledger describes the calls of an additive model (`Model.additive`) as lists of integers: what each update adds, and
 * what each read found. Sums of integers are exact in any order, which the other files of this folder rely on.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import { guarded, ModelError } from '../../models/guard.ts';
import { describeOperation, type AdditiveAccess } from '../../models/model.ts';
import type { Calls } from '../calls.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';

/** One integer for each number of the state. Equal lists of one ledger are the same object. */
export interface Amounts {
  readonly id: number;
  readonly values: readonly number[];
}

export interface Ledger {
  readonly calls: Calls;
  readonly initial: Amounts;
  /** For each call, what it found if it is a read, and otherwise what it adds. */
  readonly amounts: readonly Amounts[];
  readonly isRead: readonly boolean[];
  /** No update takes a number below this. */
  readonly floor: number;
}

/** The factors that are tried to make integers of all numbers. Amounts of money are mostly whole millionths. */
const SCALES = [1, 1e6];
/** For this many updates, the declared effect is compared with the model's step. */
const COMPARED_MAX = 8;

/** Undefined unless the model describes every call, in numbers that can be added exactly. Throws a ModelError. */
export function readLedger(calls: Calls, machine: StateMachine): Ledger | undefined {
  for (const scale of SCALES) {
    const ledger = new LedgerReader(calls, machine, scale).read();
    if (ledger !== undefined) return ledger;
  }
  return undefined;
}

/** A single number counts as an object with one field. */
function toFields(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : { '': value };
}

class LedgerReader {
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #scale: number;
  readonly #fieldIndices: ReadonlyMap<string, number>;
  /** With larger amounts, the sum of all calls might be rounded. */
  readonly #amountMax: number;
  readonly #interned = new Map<string, Amounts>();
  #floor = Infinity;
  #updateCount = 0;

  constructor(calls: Calls, machine: StateMachine, scale: number) {
    this.#calls = calls;
    this.#machine = machine;
    this.#scale = scale;
    this.#fieldIndices = new Map(
      Object.keys(toFields(machine.initialValue)).map((name, place) => [name, place]),
    );
    this.#amountMax = Number.MAX_SAFE_INTEGER / (2 * (calls.length + 5) * this.#fieldIndices.size);
  }

  read(): Ledger | undefined {
    const calls = this.#calls;
    const initial = this.#stateToAmounts(this.#machine.initialValue);
    if (initial === undefined) return undefined;
    const classes = this.#machine.classesOf(calls);
    const firstCalls = new Map<number, number>();
    const amounts: Amounts[] = [];
    const isRead: boolean[] = [];
    for (let call = 0; call < calls.length; call++) {
      // Calls of one class have the same amounts, so the model describes only the first of them.
      const first = getOrInsert(firstCalls, classes[call], () => call);
      const entry =
        first < call ? { amounts: amounts[first], isRead: isRead[first] } : this.#readCall(call, initial);
      if (entry === undefined) return undefined;
      amounts.push(entry.amounts);
      isRead.push(entry.isRead);
    }
    return { calls, initial, amounts, isRead, floor: Math.floor(this.#floor * this.#scale) };
  }

  #readCall(call: number, initial: Amounts): { amounts: Amounts; isRead: boolean } | undefined {
    const access = this.#describe(call);
    if (access === undefined) return undefined;
    const { finds, adds = {}, floor = -Infinity } = access;
    const isRead = finds !== undefined;
    const amounts = isRead ? this.#stateToAmounts(finds) : this.#toAmounts(adds);
    if (amounts === undefined) return undefined;
    if (isRead) return { amounts, isRead };
    if (amounts.values.some((value) => value < 0)) this.#floor = Math.min(this.#floor, floor);
    if (this.#updateCount < COMPARED_MAX) this.#requireAsDeclared(call, initial, amounts);
    this.#updateCount++;
    return { amounts, isRead };
  }

  #describe(call: number): AdditiveAccess | undefined {
    const { model } = this.#machine;
    const operation = this.#calls.operation(call);
    return guarded(model, 'additive', operation, () => model.additive?.(operation));
  }

  /** Undefined if the state lacks one of the numbers. */
  #stateToAmounts(state: unknown): Amounts | undefined {
    return this.#toAmounts(state, this.#fieldIndices.size);
  }

  /** A missing field counts as 0. Undefined unless every field is a number that can be scaled and added exactly. */
  #toAmounts(value: unknown, fieldCountMin = 0): Amounts | undefined {
    const fields = toFields(value);
    const values: number[] = [];
    while (values.length < this.#fieldIndices.size) values.push(0);
    let count = 0;
    for (const name in fields) {
      const place = this.#fieldIndices.get(name);
      const number = fields[name];
      if (place === undefined || typeof number !== 'number') return undefined;
      values[place] = Math.round(number * this.#scale);
      if (values[place] / this.#scale !== number || Math.abs(values[place]) > this.#amountMax)
        return undefined;
      count++;
    }
    if (count < fieldCountMin) return undefined;
    return getOrInsert(this.#interned, values.join(), () => ({ id: this.#interned.size, values }));
  }

  /** A false declaration would make a correct history fail. */
  #requireAsDeclared(call: number, initial: Amounts, added: Amounts): void {
    const machine = this.#machine;
    const next = machine.step(machine.initial, machine.classesOf(this.#calls)[call]);
    const operation = this.#calls.operation(call);
    // A call without a result may have had no effect.
    if (next === ILLEGAL || (next === machine.initial && operation.result === undefined)) return;
    // A model that adds in floating point may leave numbers that cannot be compared.
    const after = this.#stateToAmounts(machine.valueOf(next))?.values;
    if (after === undefined) return;
    if (after.every((value, place) => value === initial.values[place] + added.values[place])) return;
    throw new ModelError(
      `the model ${machine.model.name} declares "${describeOperation(machine.model, operation)}" to add ` +
        `${JSON.stringify(this.#describe(call)?.adds ?? 0)}, but it changes the state ` +
        `${machine.describe(machine.initial)} to ${machine.describe(next)}`,
    );
  }
}
