/**
 * Figures: evidence that a checker wants drawn, as data. The checker knows what matters, and a report knows how to
 * draw. Three shapes serve every checker, so reports know no checker by name, and a user's checker is drawn like ours.
 */
import type { Call } from './operation.ts';
import { callWords, nodeOf } from './words.ts';

/** A point in time: nanoseconds since the start of the test, or the `time` of a log entry on its node's own clock. */
export type Moment = number | { readonly logged: number };

/** A bar on a timeline, or a single event if `to` is absent. */
export interface Mark {
  /** The start of the bar, or the time of the event. */
  readonly from: Moment;
  /** The end of the bar, or `open` if the end is unknown. */
  readonly to?: Moment | 'open';
  /** A few words, such as `write 5` or `prepared`. */
  readonly label: string;
  /**
   * The style of the mark. `wrong` marks a part of the violation, and `unsure` an action with an unknown outcome.
   * `refused` marks an action without effect, and `state` a state instead of an action. Default: an action that took
   * effect.
   */
  readonly look?: 'wrong' | 'unsure' | 'refused' | 'state';
}

/** One row of a timeline, which shows what a client, node or object did. */
export interface Lane {
  /** The label of the row. */
  readonly name: string;
  /** The node that the row represents. Reports draw that node's crashes and other faults in the row. */
  readonly node?: string;
  /** The bars and events in the row. */
  readonly marks: readonly Mark[];
}

/** A timeline with several rows. It keeps the order of moments, but not their distances. A dozen marks fit. */
export interface LanesFigure {
  /** Identifies the figure as a timeline. */
  readonly shape: 'lanes';
  /** The caption above the timeline. */
  readonly title: string;
  /** The rows of the timeline, from top to bottom. */
  readonly lanes: readonly Lane[];
  /** A period that violates the property. It is drawn across all rows, with a label such as `both hold the lock`. */
  readonly overlap?: { readonly from: Moment; readonly to: Moment; readonly label: string };
}

/** A cycle, in which each member must come before the next member. */
export interface RingFigure {
  /** Identifies the figure as a cycle. */
  readonly shape: 'ring';
  /** The caption above the cycle. */
  readonly title: string;
  /** The members in order. `lines` says what a member did. `arrow` and `reason` label its arrow to the next member. */
  readonly members: readonly {
    readonly name: string;
    /** What it did, in short lines. */
    readonly lines: readonly string[];
    /** The arrow to the next member: its name, such as `rw`, and its reason. */
    readonly arrow: string;
    readonly reason: string;
  }[];
}

/** A cell of a `TableFigure`: a plain value, a value that is marked as `wrong`, or a time. */
export type Cell = string | number | { readonly wrong: string | number } | { readonly at: Moment };

/** A table of values or counts. The first cell of a row names it. */
export interface TableFigure {
  /** Identifies the figure as a table. */
  readonly shape: 'table';
  /** The caption above the table. */
  readonly title: string;
  /** The headings of the columns. */
  readonly columns: readonly string[];
  /** The rows. The first cell of each row is its name. */
  readonly rows: readonly (readonly Cell[])[];
}

/** A diagram that explains a problem in the report: a timeline, a cycle or a table. */
export type Figure = LanesFigure | RingFigure | TableFigure;

/** An order of operations that the model allows, up to the step that is impossible. */
export interface Linearization {
  /** The operations in this order, as the indices of their invocations. */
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
  return [...Map.groupBy(sorted, ({ invoke }) => invoke.process)].map(([process, processCalls]) => ({
    name: nameProcessLane(process),
    marks: processCalls.map((call) => markOf(call)),
  }));
}

export function listFigureMoments(figure: Figure): Moment[] {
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

/** The figure on another clock. Times from logs stay as they are. */
export function mapMoments(figure: Figure, convert: (time: number) => number): Figure {
  const revive = (field: string, value: unknown): unknown =>
    typeof value === 'number' && ['from', 'to', 'at'].includes(field) ? convert(value) : value;
  return JSON.parse(JSON.stringify(figure), revive) as Figure;
}
