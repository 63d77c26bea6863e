/**
 * The contract of a search algorithm: it takes the calls of one part, and finds an order or proves that there is none.
 * A search can be paused and resumed, so that several can work on one part in alternating time slices. The verdict
 * names the search that gave it.
 */
import type { StateMachine } from './state-machine.ts';

/** The linearizability algorithms for `--algorithm`. `auto` uses a monitor if one applies, or races the searches. */
export const algorithms = ['auto', 'monitor', 'frontier', 'stream', 'wgl'] as const;

/** The name of an algorithm for linearizability, such as `auto` or `wgl`. */
export type Algorithm = (typeof algorithms)[number];

/**
 * Ways in which the searches avoid work and stay exact. Tests switch them off one by one: the fuzz test
 * compares the verdicts with and without each.
 *
 * - `silent`: crashed operations that change nothing are left out.
 * - `eager`: operations that change nothing are placed as soon as they fit.
 * - `symmetry`: of several equal operations, the first to return is placed first.
 * - `crash-counts`: equal crashed operations are counted, not told apart.
 * - `hiding`: a write that another write overwrites unseen needs no place of its own.
 * - `dominance`: a configuration is dropped if another one can do everything that it can do.
 * - `relaxation`: in a first pass, crashed operations may be used any number of times.
 * - `refinement`: further relaxed passes count only the crashed operations that an earlier pass used too often.
 * - `commuting`: of two orders with the same effect, only one is tried.
 * - `look-ahead`: a value that is written once is not overwritten before all its readers have read it, and the
 *   calls that later calls need are tried first.
 * - `thrift`: unless the object holds one value, orders with few crashed operations are tried first.
 * - `bounds`: with `auto`, a read of an additive model fails at once if no crashed operations can make up its result.
 * - `additive`: with `auto`, the differences between reads tell which crashed operations of such a model took effect.
 */
export const REDUCTIONS = [
  'silent',
  'eager',
  'symmetry',
  'crash-counts',
  'hiding',
  'dominance',
  'relaxation',
  'refinement',
  'commuting',
  'look-ahead',
  'thrift',
  'bounds',
  'additive',
] as const;

/** The name of an optimization of the linearizability search, such as `symmetry`. */
export type Reduction = (typeof REDUCTIONS)[number];

/** The finding of a search. `undecided`: it has tried everything it can, and another search may know more. */
export type Decision = 'linearizable' | 'not-linearizable' | 'undecided';

/** A search at work on one part. Its methods throw a ModelError if the model is at fault. */
export interface Search {
  /** The search's name in verdicts. */
  readonly name: string;
  /** Continues until it has decided, or until `paused` returns true; then the result is undefined. */
  advance(paused: () => boolean): Decision | undefined;
  /** Number of configurations reached so far. A configuration is a set of calls that took effect, and a state. */
  readonly configurations: number;
  readonly bytes: number;
  /** Number of returns that some order gets past. Comparable only between searches of the same kind. */
  readonly position: number;
  /**
   * The longest order of calls among all that were tried. It is a witness if the search has found an order. Empty
   * if the search records none.
   */
  longest(): readonly number[];
  /**
   * If there is no order: the call whose return no order gets past, given the answers of all calls, including later
   * ones. Undefined if the search does not know.
   */
  readonly failedAt: number | undefined;
  /** True if it is known in advance that there is no order. The search then only finds out how far orders get. */
  readonly isKnownToFail?: boolean;
}

export interface SearchLimits {
  /** Milliseconds until the deadline. Called now and then. */
  readonly remainingMs: () => number;
  readonly memoryBytes: number;
  /** Largest number of steps (state-machine.ts). Default: no limit. */
  readonly steps?: number;
}

/** Steps between two calls of `paused`: some tenths of a millisecond at most. */
const PAUSE_CHECK_STEPS = 500;

/**
 * Wraps `paused`, so that a search can ask at every step. `paused` itself runs every PAUSE_CHECK_STEPS steps, and after
 * each step that the model computed, because that step may have been slow. The interval is a number of steps and not of
 * milliseconds, so that a search always gets equally far within a limit on steps.
 */
export function throttled(machine: StateMachine, paused: () => boolean): () => boolean {
  let lastComputed = machine.stepsAsked;
  let nextCheck = machine.stepsTaken;
  return () => {
    if (machine.stepsTaken < nextCheck && machine.stepsAsked === lastComputed) return false;
    lastComputed = machine.stepsAsked;
    nextCheck = machine.stepsTaken + PAUSE_CHECK_STEPS;
    return paused();
  };
}
