/**
 * What a client of an external system does when its requests are refused. A follower refuses every request, and only
 * another node helps. But a refusal may also be an ordinary response, such as a lock that is taken, and nothing tells
 * the two apart. So a few refusals change nothing, and a client reacts only while nothing succeeds.
 */
import { NANOS_PER_MS } from '../base/time.ts';

const REFUSALS_PER_NODE = 3;
/** A client stays this long at a node that has served it, because a lock or a session may end with the connection. */
const PATIENCE_MS = 1000;
const REFUSALS_WITHOUT_PAUSE = 6;
/** Short, because the contenders for a lock must still notice when it is free. */
const PAUSE_MS_MAX = 100;

export class Refusals {
  /** The refusals since the last success: at all nodes, and at the present node. */
  #inARow = 0;
  #atNode = 0;
  #firstAtNodeNs = 0;
  #wasServed = false;

  moved(): void {
    this.#atNode = 0;
    this.#wasServed = false;
  }

  served(): void {
    this.#inARow = 0;
    this.#atNode = 0;
    this.#wasServed = true;
  }

  refused(nowNs: number): { readonly leaves: boolean; readonly pauseMs: number } {
    if (this.#atNode === 0) this.#firstAtNodeNs = nowNs;
    this.#atNode++;
    this.#inARow++;
    const isPatient = this.#wasServed && nowNs - this.#firstAtNodeNs < PATIENCE_MS * NANOS_PER_MS;
    const excess = this.#inARow - REFUSALS_WITHOUT_PAUSE;
    return {
      leaves: this.#atNode >= REFUSALS_PER_NODE && !isPatient,
      pauseMs: excess > 0 ? Math.min(PAUSE_MS_MAX, 2 ** excess) : 0,
    };
  }
}
