/**
 * A linearization as numbered steps: first the calls of the order, then those that cannot come next. An order can have
 * a million steps, so a step is looked up only when it is shown.
 */
import type { Call } from '../../../../harness/history/operation.ts';
import { canonical } from '../../../../harness/base/json.ts';
import type { CallTable } from '../call-table.ts';
import { lowerBound } from '../../../../harness/base/searching.ts';
import { runningSums } from '../columns.ts';
import type { WalkData } from '../data.ts';

const OTHERS_MAX = 12;

export interface Step {
  /** From 0. */
  readonly number: number;
  readonly call: Call;
  readonly possible: boolean;
  readonly before: string;
  /** The next state, or why the step is impossible. */
  readonly after: string;
}

export class Steps {
  readonly count: number;
  /** Number of the first impossible step. */
  readonly possible: number;
  readonly #data: WalkData;
  readonly #calls: CallTable;
  /** The indices of the invocations: of all calls, and of the steps. */
  readonly #invocations: Float64Array;
  readonly #order: readonly number[];

  constructor(data: WalkData, calls: CallTable) {
    this.#data = data;
    this.#calls = calls;
    this.#invocations = new Float64Array(calls.length);
    const index = calls.invoked('index');
    for (let row = 0; row < calls.length; row++) this.#invocations[row] = index(row);
    this.#order = runningSums(data.order).concat(data.stuck.map(({ operation }) => operation));
    this.count = this.#order.length;
    this.possible = data.order.length;
  }

  at(number: number): Step {
    const { states, stuck } = this.#data;
    const possible = number < this.possible;
    return {
      number,
      call: this.#calls.at(lowerBound(this.#invocations, this.#order[number])),
      possible,
      before: states[Math.min(number, this.possible)],
      after: possible ? states[number + 1] : stuck[number - this.possible].why,
    };
  }

  /** The first calls on the same key that began during these steps, did not fail, and are not in the order. */
  othersDuring(steps: readonly Step[]): Call[] {
    const from = Math.min(...steps.map(({ call }) => call.invoke.index));
    const to = Math.max(...steps.map(({ call }) => (call.completion ?? call.invoke).index));
    const ordered = new Set(this.#order.filter((index) => from <= index && index <= to));
    const key = canonical(steps[0].call.invoke.key ?? null);
    const keyAt = this.#calls.invoked('key');
    const others: Call[] = [];
    const end = lowerBound(this.#invocations, to);
    for (let row = lowerBound(this.#invocations, from); row < end && others.length < OTHERS_MAX; row++) {
      if (ordered.has(this.#invocations[row]) || canonical(keyAt(row) ?? null) !== key) continue;
      const call = this.#calls.at(row);
      if (call.outcome !== 'fail') others.push(call);
    }
    return others;
  }
}
