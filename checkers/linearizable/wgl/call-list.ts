/**
 * Invocations and returns in order of time, as a doubly linked list (Wing and Gong 1993, section 4). The search
 * takes a call out of the list when it places the call in the order, and puts the call back when it backtracks.
 *
 * A node that is taken out keeps its links, so putting it back restores the list. That works only if calls are put
 * back in reverse order.
 */
import { type Calls, NEVER } from '../calls.ts';
import { orderBy } from '../monitors/order.ts';

const HEAD = 0;

/** Nodes are numbered from 1. Node 0 is both before the first and after the last. */
export class CallList {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** For an invocation, its call. For a return, the call's bitwise complement. */
  readonly #label: Int32Array;
  readonly #invocation: Int32Array;
  /** 0 for a crashed call, which has no return. */
  readonly #return: Int32Array;

  constructor(calls: Calls) {
    const { invoked, returned } = calls.columns;
    const completed = calls.completed;
    const positions = new Int32Array(calls.length + completed);
    const labels = new Int32Array(calls.length + completed);
    positions.set(invoked);
    let events = calls.length;
    for (let call = 0; call < calls.length; call++) {
      labels[call] = call;
      if (returned[call] === NEVER) continue;
      positions[events] = returned[call];
      labels[events++] = ~call;
    }
    const nodes = events + 1;
    this.#next = new Int32Array(nodes);
    this.#previous = new Int32Array(nodes);
    for (let node = 0; node < nodes; node++) {
      this.#next[node] = (node + 1) % nodes;
      this.#previous[node] = (node + nodes - 1) % nodes;
    }
    this.#label = new Int32Array(nodes);
    this.#invocation = new Int32Array(calls.length);
    this.#return = new Int32Array(calls.length);
    for (const [place, event] of orderBy(positions).entries()) {
      const label = labels[event];
      this.#label[place + 1] = label;
      if (label < 0) this.#return[~label] = place + 1;
      else this.#invocation[label] = place + 1;
    }
  }

  first(): number {
    return this.#next[HEAD];
  }

  after(node: number): number {
    return this.#next[node];
  }

  /** The call that is invoked at this node, or a negative number if the node is a return. */
  invokedAt(node: number): number {
    return this.#label[node];
  }

  lift(call: number): void {
    this.#remove(this.#invocation[call]);
    this.#remove(this.#return[call]);
  }

  /** Puts back the call that was taken out last, and returns the node of its invocation. */
  unlift(call: number): number {
    const invocation = this.#invocation[call];
    this.#restore(this.#return[call]);
    this.#restore(invocation);
    return invocation;
  }

  #remove(node: number): void {
    if (node === HEAD) return;
    const previous = this.#previous[node];
    const next = this.#next[node];
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #restore(node: number): void {
    if (node === HEAD) return;
    this.#next[this.#previous[node]] = node;
    this.#previous[this.#next[node]] = node;
  }
}
