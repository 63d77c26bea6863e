/**
 * Fail points: named places in a program at which the nemesis can crash the node. This file counts how often the
 * program has passed each point since it started, and ends the node at the armed one. Passing a point costs one map
 * lookup, so points can be on the hottest paths.
 */
import type { ArmedCrash } from './fault-state.ts';

export class FailPoints {
  readonly #die: (crash: ArmedCrash) => never;
  readonly #passes = new Map<string, { count: number }>();
  #armed: { readonly crash: ArmedCrash; left: number } | undefined;

  /** @param die records the crash, so that it does not repeat after a restart, and ends the node */
  constructor(die: (crash: ArmedCrash) => never) {
    this.#die = die;
  }

  pass(name: string): void {
    const passes = this.#passes.get(name);
    if (passes === undefined) this.#passes.set(name, { count: 1 });
    else passes.count++;
    if (this.#armed === undefined || this.#armed.crash.name !== name) return;
    if (--this.#armed.left === 0) this.#die(this.#armed.crash);
  }

  /** Arms a crash, or disarms it. Arming the same crash again keeps its count. */
  arm(crash: ArmedCrash | undefined): void {
    if (this.#armed?.crash.id === crash?.id) return;
    this.#armed = crash === undefined ? undefined : { crash, left: crash.passes };
  }

  get passes(): Record<string, number> {
    return Object.fromEntries([...this.#passes].map(([name, { count }]) => [name, count]));
  }
}
