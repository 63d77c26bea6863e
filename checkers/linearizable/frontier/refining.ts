/**
 * A relaxed search that learns which crashed calls are scarce. If its best order uses a class of crashed calls too
 * often, it starts again and counts that class exactly. Each pass allows every legal order, so a pass that finds no
 * order refutes the history. At worst, the last pass counts all classes.
 *
 * An exact search keeps every way of spending crashed calls, and their number is exponential in the number of classes.
 * A verdict usually depends on a few classes only, such as those that leave the value of a wrong read. The method is
 * decremental state-space relaxation (Righini and Salani 2008).
 */
import type { Calls } from '../calls.ts';
import type { Decision, Search } from '../search.ts';
import type { StateMachine } from '../state-machine.ts';
import { BreadthFirst } from './breadth-first.ts';
import type { FrontierOptions } from './options.ts';

export class Refining implements Search {
  readonly name: string;
  readonly failedAt = undefined;
  readonly #startPass: (scarce: readonly number[]) => BreadthFirst;
  #scarce: readonly number[] = [];
  #pass: BreadthFirst;
  #earlierConfigurations = 0;

  constructor(calls: Calls, machine: StateMachine, options: FrontierOptions) {
    this.#startPass = (scarce) => new BreadthFirst(calls, machine, { ...options, scarce });
    this.#pass = this.#startPass(this.#scarce);
    this.name = this.#pass.name;
  }

  get configurations(): number {
    return this.#earlierConfigurations + this.#pass.configurations;
  }

  get bytes(): number {
    return this.#pass.bytes;
  }

  get position(): number {
    return this.#pass.position;
  }

  longest(): readonly number[] {
    return this.#pass.longest();
  }

  advance(paused: () => boolean): Decision | undefined {
    for (;;) {
      const decision = this.#pass.advance(paused);
      if (decision !== 'undecided') return decision;
      this.#earlierConfigurations += this.#pass.configurations;
      this.#scarce = [...this.#scarce, ...this.#pass.overdrawn];
      this.#pass = this.#startPass(this.#scarce);
    }
  }
}
