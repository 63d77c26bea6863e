/**
 * Decides linearizability of one element of a set. An add puts the element in, a remove takes it out, whether or not
 * it was there, and `contains` observes it. Values cannot be unique here, so the monitor looks for phases instead
 * (phases.ts). This is fast and exact if few adds and removes overlap, which always holds if an element is added once
 * and removed once. If very many overlap, the monitor may not decide.
 */
import { canonical } from '../../../../harness/base/json.ts';
import type { Calls } from '../../calls.ts';
import { smallestConflict } from './conflict.ts';
import type { ElementCalls } from './configurations.ts';
import { decidePhases } from './phases.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';

const KINDS = ['add', 'remove', 'contains'] as const;

type Kind = (typeof KINDS)[number];

class SetCheck {
  readonly #calls: Calls;
  readonly #kinds: readonly (Kind | undefined)[];

  constructor(calls: Calls) {
    this.#calls = calls;
    this.#kinds = calls.functions.map((name) => KINDS.find((kind) => kind === name));
  }

  run(initial: readonly unknown[]): MonitorVerdict {
    const { length, values, columns } = this.#calls;
    const { argument, f, result, invoked, returned } = columns;
    const membership = new Uint8Array(length);
    const isWrite = new Uint8Array(length);
    const isRequired = new Uint8Array(length);
    for (let call = 0; call < length; call++) {
      const kind = this.#kinds[f[call]];
      if (kind === undefined) {
        return inapplicable(`${this.#calls.nameOf(call)} is not about a single element`);
      }
      if (argument[call] !== argument[0])
        return inapplicable('the operations involve more than one set element');
      isRequired[call] = this.#calls.hasCrashed(call) ? 0 : 1;
      if (kind !== 'contains') {
        isWrite[call] = 1;
        membership[call] = kind === 'add' ? 1 : 0;
      } else if (isRequired[call] === 1) {
        const found = values.at(result[call]);
        if (typeof found !== 'boolean')
          return invalid([call], `${this.#calls.nameOf(call)} returned neither true nor false`);
        membership[call] = found ? 1 : 0;
      }
    }
    const isIn = length > 0 && initial.length > 0 && initial.includes(canonical(values.at(argument[0])));
    return this.#decide({
      initial: isIn ? 1 : 0,
      values: membership,
      isWrite,
      isRequired,
      invoked,
      returned,
    });
  }

  #decide(element: ElementCalls): MonitorVerdict {
    const decided = decidePhases(element);
    if (decided.valid !== false) return decided;
    const conflict = smallestConflict(element, decided.at);
    return { valid: false, conflict, reason: this.#reason(element, conflict) };
  }

  #reason({ values }: ElementCalls, conflict: readonly number[]): string {
    const last = conflict[conflict.length - 1];
    const { is, not, by } =
      values[last] === 1 ? { is: 'in', not: 'out', by: 'addition' } : { is: 'out', not: 'in', by: 'removal' };
    const element = JSON.stringify(this.#calls.values.at(this.#calls.columns.argument[last]));
    return (
      `the element ${element} must be ${is} at some moment of the last ${this.#calls.nameOf(last)}, ` +
      `but it was ${not} before, and no ${by} was left that could have changed that in time`
    );
  }
}

/**
 * A monitor for a single element of a set, for histories that are split by element. The model's state is the list of
 * the elements in canonical form.
 */
export const setMonitor: Monitor = {
  name: 'set-phases',
  check(calls, initial) {
    if (!Array.isArray(initial)) return inapplicable('the initial state is not a list of elements');
    return new SetCheck(calls).run(initial);
  },
};
