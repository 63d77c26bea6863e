/**
 * Runs several methods on one question in turns, because it is not known which of them will be quick. The time slices
 * grow, and do not depend on the time limit: if they were shares of it, a longer limit would delay an easy result.
 */

/** Works until `remainingMs` returns 0 or less. Returns false if it wants another turn. */
export type Method = (remainingMs: () => number) => boolean;

/** Slices grow so fast that a method loses little by starting again in each. */
const GROWTH = 3;

/** A first slice in which a method usually finishes an easy problem with this many reads and writes. */
export const firstSliceMs = (size: number): number => 200 + size / 100;

/** A clock that runs out after this time, or when the outer one does. */
export function limitTo(ms: number, remainingMs: () => number): () => number {
  const end = performance.now() + ms;
  return () => Math.min(remainingMs(), end - performance.now());
}

export class Turns {
  readonly #queue: { readonly method: Method; readonly sliceMs: number; readonly growth: number }[] = [];

  get areOver(): boolean {
    return this.#queue.length === 0;
  }

  add(sliceMs: number, method: Method, growth = GROWTH): void {
    this.#queue.push({ method, sliceMs, growth });
  }

  /** Gives turns until the question is settled or the time is up. Another call continues with the next method. */
  run(remainingMs: () => number, isSettled: () => boolean): void {
    while (!isSettled() && remainingMs() > 0) {
      const turn = this.#queue.shift();
      if (turn === undefined) return;
      const { method, sliceMs, growth } = turn;
      const isOnlyMethod = this.areOver;
      const isDone = method(isOnlyMethod ? remainingMs : limitTo(sliceMs, remainingMs));
      if (!isDone) this.add(growth * sliceMs, method, growth);
    }
  }
}
