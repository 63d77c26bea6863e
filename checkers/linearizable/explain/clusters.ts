/**
 * Groups calls that must be left out together when a failing history is made smaller. Calls belong together if they
 * concern the same value, as the model declares (`Model.concerns`, or `Model.cell`).
 */
import { canonical, type Json } from '../../../harness/base/json.ts';
import { guarded } from '../../models/guard.ts';
import type { Calls } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';

/** The cluster of calls that concern every value, and the cluster of calls that concern none. */
const ALL = 'all';
const NONE = 'none';

export class Clusters {
  readonly #machine: StateMachine;
  readonly #classes: Int32Array;
  /** `#values` has the first value of each class. `#parents` is a union-find forest of the values. */
  readonly #values = new Map<number, string>();
  readonly #parents = new Map<string, string>();

  constructor(all: Calls, machine: StateMachine, calls: readonly number[]) {
    this.#machine = machine;
    this.#classes = machine.classesOf(all);
    calls.forEach((call) => {
      if (this.#values.has(this.#classes[call])) return;
      const names = this.#concerns(all, call)?.map(canonical) ?? [ALL];
      this.#values.set(this.#classes[call], names.at(0) ?? NONE);
      for (let at = 1; at < names.length; at++) this.#unite(names[0], names[at]);
    });
    const values = new Set(this.#values.values());
    if (values.has(ALL)) for (const value of values) this.#unite(value, ALL);
  }

  of(call: number): string {
    return this.#find(this.#values.get(this.#classes[call]) ?? ALL);
  }

  /** Whether the call names no value, as a removal without an answer does. It may have affected any value. */
  concernsNoValue(call: number): boolean {
    return this.#values.get(this.#classes[call]) === NONE;
  }

  #concerns(all: Calls, call: number): readonly Json[] | undefined {
    const { model } = this.#machine;
    const operation = all.operation(call);
    if (model.concerns !== undefined) {
      return guarded(model, 'concerns', operation, () => model.concerns?.(operation));
    }
    const access = guarded(model, 'cell', operation, () => model.cell?.(operation));
    // A compare-and-set that did not match may have found any other value.
    if (access === undefined || access.lacks !== undefined) return undefined;
    const values = [access.needs, access.leaves].filter((value) => value !== undefined);
    return values.length === 0 ? undefined : values;
  }

  #find(name: string): string {
    let root = name;
    for (let up = this.#parents.get(root); up !== undefined; up = this.#parents.get(root)) root = up;
    if (root !== name) this.#parents.set(name, root);
    return root;
  }

  #unite(a: string, b: string): void {
    const rootA = this.#find(a);
    const rootB = this.#find(b);
    if (rootA !== rootB) this.#parents.set(rootA, rootB);
  }
}
