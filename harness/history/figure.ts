/**
 * Figures: evidence that a checker wants drawn, as data. The checker knows what matters, and a report knows how to
 * draw. Three shapes serve every checker, so reports know no checker by name, and a user's checker is drawn like ours.
 */
import type { Call } from './operation.ts';
import { callWords, nodeOf } from './words.ts';

/** A point in time: nanoseconds since the start of the test, or the `time` of a log entry on its node's own clock. */
export type Moment = number | { readonly logged: number };

/** A bar on a timeline, or a single event if it has no `to`. */
export interface Mark {
  /** The start of the bar, or the time of the event. */
  readonly from: Moment;
  /** The end of the bar, or `open` if the end is unknown. */
  readonly to?: Moment | 'open';
  /** A few words: `write 5`, `holds, token 7`, `prepared`. */
  readonly label: string;
  /**
   * The style of the mark. `wrong`: part of the violation. `unsure`: the outcome is unknown. `refused`: it had no
   * effect. `state`: a state instead of an action. Default: an action that took effect.
   */
  readonly look?: 'wrong' | 'unsure' | 'refused' | 'state';
}

/** One row of a timeline, which shows what a client, node or object did. */
export interface Lane {
  /** The label of the row. */
  readonly name: string;
  /** The node that the lane stands for. Reports mark its crashes and other faults. */
  readonly node?: string;
  /** The bars and events in the row. */
  readonly marks: readonly Mark[];
}

/** Lanes over time. The order of moments is drawn exactly, and distances are not. A dozen marks fit on a screen. */
export interface LanesFigure {
  readonly shape: 'lanes';
  readonly title: string;
  readonly lanes: readonly Lane[];
  /** A period that must not exist, drawn across all lanes: `both hold the lock for 12 ms`. */
  readonly overlap?: { readonly from: Moment; readonly to: Moment; readonly label: string };
}

/** A cycle: each member must come before the next, and the last before the first. */
export interface RingFigure {
  readonly shape: 'ring';
  readonly title: string;
  readonly members: readonly {
    readonly name: string;
    /** What it did, in short lines. */
    readonly lines: readonly string[];
    /** The arrow to the next member: its name, such as `rw`, and its reason. */
    readonly arrow: string;
    readonly reason: string;
  }[];
}

export type Cell = string | number | { readonly wrong: string | number } | { readonly at: Moment };

/** Values side by side, or counts. The first cell of a row names it. */
export interface TableFigure {
  readonly shape: 'table';
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

/** A diagram that explains a problem in the report: a timeline, a cycle or a table. */
export type Figure = LanesFigure | RingFigure | TableFigure;

/** An order that the model allows, up to the impossible step. Operations are indices of invocations. */
export interface Linearization {
  readonly order: readonly number[];
  /** In words: the initial state, then the state after each operation of `order`. */
  readonly states: readonly string[];
  /** The candidates for the next step, each with the reason why the model rejects it. */
  readonly stuck: readonly { readonly operation: number; readonly why: string }[];
}

/** A call as a bar, such as `read → 3 on n5`. */
export function callMark(call: Call, isWrong = false, words: string = callWords(call)): Mark {
  const { invoke, completion } = call;
  const node = nodeOf(call);
  const bar = { from: invoke.time, label: node === undefined ? words : `${words} on ${node}` };
  if (completion === undefined || completion.type === 'info')
    return { ...bar, to: 'open', look: isWrong ? 'wrong' : 'unsure' };
  if (isWrong) return { ...bar, to: completion.time, look: 'wrong' };
  return { ...bar, to: completion.time, ...(completion.type === 'fail' ? { look: 'refused' } : {}) };
}

export const nameProcessLane = (process: number | string): string => `process ${process}`;

/** A lane for each process, in the order of their first calls. */
export function processLanes(calls: readonly Call[], markOf: (call: Call) => Mark): Lane[] {
  const sorted = calls.toSorted((left, right) => left.invoke.index - right.invoke.index);
  return [...Map.groupBy(sorted, ({ invoke }) => invoke.process)].map(([process, own]) => ({
    name: nameProcessLane(process),
    marks: own.map((call) => markOf(call)),
  }));
}

export function momentsIn(figure: Figure): Moment[] {
  switch (figure.shape) {
    case 'lanes':
      return figure.lanes
        .flatMap(({ marks }) => marks)
        .flatMap(({ from, to }) => (to === undefined || to === 'open' ? [from] : [from, to]));
    case 'table':
      return figure.rows
        .flat()
        .flatMap((cell) => (typeof cell === 'object' && 'at' in cell ? [cell.at] : []));
    case 'ring':
      return [];
  }
}
