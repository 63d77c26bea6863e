/**
 * The occasions that one trouble takes without leaving them to chance, by their shape. Only commits differ in shape.
 *
 * A lost reply tests little unless the application's retry gets through. The reply may belong to a request's last
 * attempt, so a shape has several turns. One commit passes between two of them. After the last turn, the trouble goes
 * on until the retry has had time to commit, because the next fault might break it.
 */

/** A busy machine can stall all requests for a while. A shape that has been away for longer is not waited for. */
const RETURN_MS = 1000;
/** A retry must reconnect, and then queues behind the open transactions. It is given this many rounds of them. */
const RETRY_ROUNDS = 2;

interface Progress {
  taken: number;
  /** Whether the latest occasion has passed. */
  wasSpared: boolean;
  /** The occasions since the last turn. */
  later: number;
  seenMs: number;
}

export class Turns {
  readonly #count: number;
  readonly #shapes = new Map<string, Progress>();

  constructor(count = 1) {
    this.#count = count;
  }

  /** Call at each occasion. Returns whether the shape has a turn now. */
  meet(shape: string): 'first' | 'due' | 'none' {
    const progress = this.#shapes.get(shape);
    if (progress === undefined) return 'first';
    const hasTurns = progress.taken < this.#count;
    const isDue = hasTurns && progress.wasSpared;
    if (!hasTurns) progress.later++;
    progress.wasSpared = true;
    progress.seenMs = performance.now();
    return isDue ? 'due' : 'none';
  }

  /** Call if the trouble takes the occasion that it has just met, in turn or by chance. */
  take(shape: string): void {
    const { taken = 0, later = 0 } = this.#shapes.get(shape) ?? {};
    this.#shapes.set(shape, { taken: taken + 1, wasSpared: false, later, seenMs: performance.now() });
  }

  /**
   * Whether a shape that is not done is about to come. `open` has the shapes of the open transactions, so far. Unless
   * the caller `isPatient`, a shape is done after its first turn.
   */
  awaits(open: readonly string[], isPatient: boolean): boolean {
    const done: string[] = [];
    for (const [shape, { later, seenMs }] of this.#shapes) {
      if (!isPatient || later > RETRY_ROUNDS * open.length) done.push(shape);
      else if (performance.now() - seenMs < RETURN_MS) return true;
    }
    return open.some((start) => !done.some((shape) => shape.startsWith(start)));
  }
}
