/**
 * Options of the frontier searches: how to account for crashed calls, and which reductions to use.
 */
import type { Reduction } from '../search.ts';
import type { StateMachine } from '../state-machine.ts';
import type { MoveOptions } from './moves.ts';
import type { TimelineOptions } from './timeline.ts';

export interface FrontierOptions {
  /** Crashed calls may be used any number of times: a first pass that may end `undecided`. */
  readonly relaxed: boolean;
  /** Classes of crashed calls that a relaxed pass counts exactly, by their indices. Default: none. */
  readonly scarce?: readonly number[];
  /** The depth-first search prefers configurations that have used few crashed calls. Default false. */
  readonly thrifty?: boolean;
  readonly without: ReadonlySet<Reduction>;
}

export function timelineOptions({ without }: FrontierOptions): TimelineOptions {
  return {
    eager: !without.has('eager'),
    hiding: !without.has('hiding'),
    crashCounts: !without.has('crash-counts'),
    // The look-ahead assumes that reads take effect as soon as they can.
    lookAhead: !without.has('look-ahead') && !without.has('eager'),
  };
}

export function moveOptions({ without }: FrontierOptions, machine: StateMachine): MoveOptions {
  return {
    symmetry: !without.has('symmetry'),
    commuting: !without.has('commuting') && machine.model.commutes !== undefined,
  };
}
