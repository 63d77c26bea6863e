/**
 * An array of numbers with two operations in logarithmic time: add an amount to a range, and find the leftmost number
 * that is at most a limit. It is a segment tree with lazy additions. The children of node `n` are `2n` and `2n+1`.
 */

export class SegmentTree {
  /** A number above every limit. It stays above them after additions to it. */
  static readonly NEVER_SMALL = 2 ** 30;
  readonly #leaves: number;
  /** For each node, the minimum in its subtree, without the amounts that were added to its ancestors. */
  readonly #least: Int32Array;
  /** For each inner node, the amount that was added to its whole subtree. */
  readonly #added: Int32Array;

  constructor(values: Int32Array) {
    this.#leaves = 2 ** Math.ceil(Math.log2(Math.max(2, values.length)));
    this.#least = new Int32Array(2 * this.#leaves).fill(SegmentTree.NEVER_SMALL);
    this.#added = new Int32Array(this.#leaves);
    this.#least.set(values, this.#leaves);
    for (let node = this.#leaves - 1; node > 0; node--) this.#update(node);
  }

  #update(node: number): void {
    const left = this.#least[2 * node];
    const right = this.#least[2 * node + 1];
    this.#least[node] = (left < right ? left : right) + this.#added[node];
  }

  #addTo(node: number, amount: number): void {
    this.#least[node] += amount;
    if (node < this.#leaves) this.#added[node] += amount;
  }

  #updateAbove(leaf: number): void {
    for (let node = leaf >> 1; node > 0; node >>= 1) this.#update(node);
  }

  add(first: number, last: number, amount: number): void {
    if (first > last) return;
    let left = first + this.#leaves;
    let right = last + this.#leaves + 1;
    while (left < right) {
      if ((left & 1) === 1) this.#addTo(left++, amount);
      if ((right & 1) === 1) this.#addTo(--right, amount);
      left >>= 1;
      right >>= 1;
    }
    this.#updateAbove(first + this.#leaves);
    this.#updateAbove(last + this.#leaves);
  }

  /** Excludes the number at this index from all later searches. */
  remove(place: number): void {
    this.add(place, place, SegmentTree.NEVER_SMALL);
  }

  /** The index of the leftmost number that is at most `limit`; -1 if there is none. */
  leftmost(limit: number): number {
    return this.#least[1] > limit ? -1 : this.#leftmostBelow(1, limit);
  }

  /** Like `leftmost`, but only among indices from `from` on. */
  leftmostFrom(from: number, limit: number): number {
    if (from >= this.#leaves) return -1;
    let node = from + this.#leaves;
    let addedAbove = 0;
    for (let ancestor = node >> 1; ancestor > 0; ancestor >>= 1) addedAbove += this.#added[ancestor];
    while (this.#least[node] + addedAbove > limit) {
      // Moves to the next subtree on the right: climb while the node is a right child, then go to its sibling.
      while ((node & 1) === 1) {
        if (node === 1) return -1;
        node >>= 1;
        addedAbove -= this.#added[node];
      }
      node++;
    }
    return this.#leftmostBelow(node, limit - addedAbove);
  }

  /** The index of the leftmost number that is at most `limit`, in a subtree that has one. */
  #leftmostBelow(root: number, limit: number): number {
    let node = root;
    let relativeLimit = limit;
    while (node < this.#leaves) {
      relativeLimit -= this.#added[node];
      node *= 2;
      if (this.#least[node] > relativeLimit) node++;
    }
    return node - this.#leaves;
  }
}
