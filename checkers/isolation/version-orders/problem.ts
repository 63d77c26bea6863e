/**
 * The input and the result of the search for version orders (index.ts): transactions with the edges that are certain,
 * and for each key the writers whose order is unknown. Nothing here depends on values or on a format of histories.
 */

export { RW, WR, WW } from '../graph/graph.ts';
/** A further kind of edge: the order of a session, or real time. */
export const ORDER = 3;

/** Versions of one key. A transaction counts once, with its last write. */
export interface VersionedKey {
  /** The committed transactions that wrote the key. */
  readonly writers: Int32Array;
  /** For each writer, the other transactions that read its version. */
  readonly readers: readonly (readonly number[])[];
  /** The transactions that read the initial version. */
  readonly initial: readonly number[];
}

export interface VersionOrderProblem {
  /**
   * Transactions are the nodes from 0 to `transactions - 1`. The remaining nodes are junctions, which only carry ORDER
   * edges: they keep the number of real-time edges small.
   */
  readonly nodes: number;
  readonly transactions: number;
  /** Edges that hold in any case, as columns. There must be a WR edge to each reader of a version. */
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly kind: Uint8Array;
  readonly keys: readonly VersionedKey[];
  /** Which cycles are forbidden, as in `levels.ts`. */
  readonly forbids: 'all' | 'separate-rw' | 'prefix';
  /** For each transaction, its place in a likely order, from 0 on. It affects only the speed. */
  readonly likely: Int32Array;
  /** For each transaction, its earliest possible place, such as where it began. Default: the same as `likely`. */
  readonly earliest?: Int32Array;
}

export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
  /** Set if the edge follows from an order of this key's versions. */
  readonly key?: number;
}

/** One of two possible orders, and why it is impossible. */
export interface Case {
  /** The transaction whose version of the key comes first, and the one whose version comes later. */
  readonly earlier: number;
  readonly later: number;
  readonly refutation: Refutation;
}

/** Why the versions have no possible order. */
export type Refutation =
  /** A forbidden cycle. Each edge ends where the next one starts. */
  | { readonly cycle: readonly Dependency[] }
  /**
   * Either of two orders must hold, and both are impossible. Usually the cases name the same two transactions. But if a
   * transaction replaced a version that it had read, nothing comes between these two versions. The cases then name the
   * ends of such runs of versions.
   */
  | { readonly key: number; readonly cases: readonly [Case, Case] }
  /** The transactions that contradict each other, if there are too many cases or too little time to list them. */
  | { readonly among: readonly number[] };

export type VersionOrders =
  | {
      readonly valid: true;
      /** The writers of each key in a possible order. */
      readonly orders: readonly Int32Array[];
    }
  | { readonly valid: false; readonly refutation: Refutation }
  | { readonly valid: 'unknown'; readonly why: string };
