/** The data and the messages on which the nodes of the sharded store agree. */

export const SHARD_COUNT = 6;
/** Keys may be negative. */
export const findShard = (key: number): number => Math.abs(key) % SHARD_COUNT;

/** A read has null in a request, and its list in a result. */
export type Step = readonly ['r', number, readonly number[] | null] | readonly ['append', number, number];
export type Lists = readonly (readonly [key: number, list: readonly number[]])[];

/** Each move of a shard raises its epoch. */
export interface Placement {
  readonly shard: number;
  readonly owner: number;
  readonly epoch: number;
}

/** The last step of a move: the new placement, and the lists that have changed since the copy. */
export interface Handover {
  readonly placement: Placement;
  readonly lists: Lists;
}

interface Bodies {
  prepare: { id: string; steps: readonly Step[] };
  prepared: { id: string; results: readonly Step[] };
  rejected: { id: string; reason: string };
  commit: { id: string };
  committed: { id: string };
  abort: { id: string };
  inquire: { id: string };
  copy: { id: string; placement: Placement; lists: Lists };
  copied: { id: string };
  'hand-over': Handover;
  'taken-over': { placement: Placement };
  announce: { placements: readonly Placement[] };
}

export type Message<Type extends keyof Bodies = keyof Bodies> = {
  [Name in Type]: { type: Name } & Bodies[Name];
}[Type];

export type Send = (to: number, message: Message) => void;
