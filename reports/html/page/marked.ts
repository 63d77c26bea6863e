/**
 * Makes room on the timeline for the calls that a problem names. True to scale, such a call can be thinner than a
 * pixel, lie under its neighbour, or be one of hundreds of rows. So marked calls get a minimum width and tall rows.
 */
import type { PlacedCall } from './call-table.ts';
import { clamp } from './view.ts';

/** Rows shrink if there are many, so that about 45 clients fit into the viewer. */
const LANE_HEIGHT = { max: 24, min: 7, shared: 320 } as const;
const UNMARKED_ROWS_HEIGHT_MIN = 60;
/** Minimum width of a marked call, with the gap to the next one. */
const MARKED_WIDTH = 9;
/** Room before and after the marked calls, as a share of their period. */
const PERIOD_MARGIN = 0.12;

/** The period that shows these calls. For a call that never returned, only its start counts. */
export function periodAround(calls: readonly PlacedCall[]): [from: number, to: number] {
  const from = calls.reduce((first, { start }) => Math.min(first, start), Infinity);
  const to = calls.reduce((last, { start, completion }) => Math.max(last, completion?.time ?? start), from);
  const margin = to === from ? 1e6 : (to - from) * PERIOD_MARGIN;
  return [from - margin, to + margin];
}

/** The height of each row. While calls are marked, all rows together fit on a screen. */
export function laneHeights(
  count: number,
  marked: readonly PlacedCall[],
  idle: ReadonlySet<number> = new Set(),
): number[] {
  const { max, min, shared } = LANE_HEIGHT;
  const tall = new Set(marked.map(({ lane }) => lane));
  const tallHeight = Math.min(max, (shared - UNMARKED_ROWS_HEIGHT_MIN) / tall.size);
  const rest = Math.min(max, (shared - tall.size * tallHeight) / (count - idle.size - tall.size));
  const otherHeight = tall.size === 0 ? Math.max(min, rest) : rest;
  return Array.from({ length: count }, (_, lane) => {
    if (idle.has(lane)) return 0;
    return tall.has(lane) ? tallHeight : otherHeight;
  });
}

interface Extent {
  readonly from: number;
  readonly to: number;
}

/** Widens the ordered extents of one row, and moves them until they lie side by side between `left` and `right`. */
export function spreadOut(extents: readonly Extent[], left: number, right: number): Extent[] {
  const least = Math.min(MARKED_WIDTH, (right - left) / extents.length);
  let free = left;
  return extents.map((extent, index) => {
    const limit = right - (extents.length - 1 - index) * least;
    const from = clamp(extent.from, free, limit - least);
    free = clamp(extent.to, from + least, limit);
    return { from, to: free };
  });
}
