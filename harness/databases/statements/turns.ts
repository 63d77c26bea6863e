/**
 * Makes sure that a trouble hits every shape of transaction, instead of leaving that to chance. A *turn* is such a
 * guaranteed fault. Only commits have different shapes; for other troubles, all statements share one.
 *
 * A lost reply tests little unless the application's retry succeeds. The reply may belong to a request's last attempt,
 * so a shape gets several turns, and one commit is spared between two turns. After the last turn, the trouble stays
 * active until the retry has had time to commit, so that the next fault cannot break the retry.
 */

/** A busy machine can stall all requests for a while. A shape that has been away for longer is not waited for. */
const RETURN_MS = 1000;
/** A retry must reconnect, and then queues behind the open transactions. It is given this many rounds of them. */
const RETRY_ROUNDS = 2;

interface Progress {
  faults: number;
  /** Whether the latest commit of this shape got no fault. */
  wasSpared: boolean;
  /** The number of commits since the shape's last turn. */
  seenAfterTurns: number;
  seenMs: number;
}

export class Turns {
  readonly #count: number;
  readonly #shapes = new Map<string, Progress>();

  constructor(count = 1) {
    this.#count = count;
  }

  /** Call it whenever a fault is possible. Returns whether the shape is new, is due for a turn, or has no turn now. */
  meet(shape: string): 'first' | 'due' | 'none' {
    const progress = this.#shapes.get(shape);
    if (progress === undefined) return 'first';
    const hasTurns = progress.faults < this.#count;
    const isDue = hasTurns && progress.wasSpared;
    if (!hasTurns) progress.seenAfterTurns++;
    progress.wasSpared = true;
    progress.seenMs = performance.now();
    return isDue ? 'due' : 'none';
  }

  /** Call it after `meet` if the fault is injected, as a turn or by chance. */
  take(shape: string): void {
    const { faults = 0, seenAfterTurns = 0 } = this.#shapes.get(shape) ?? {};
    this.#shapes.set(shape, {
      faults: faults + 1,
      wasSpared: false,
      seenAfterTurns,
      seenMs: performance.now(),
    });
  }

  /**
   * Whether the trouble should stay active, because a shape that it is not done with is likely to commit soon.
   *
   * @param open the verbs that each open transaction has run so far
   * @param isPatient whether to wait for all turns and the retry. Otherwise, a shape is done after its first turn.
   */
  awaits(open: readonly string[], isPatient: boolean): boolean {
    const done: string[] = [];
    for (const [shape, { seenAfterTurns, seenMs }] of this.#shapes) {
      if (!isPatient || seenAfterTurns > RETRY_ROUNDS * open.length) done.push(shape);
      else if (performance.now() - seenMs < RETURN_MS) return true;
    }
    return open.some((start) => !done.some((shape) => shape.startsWith(start)));
  }
}
