/**
 * Lays out a part of a linearization: a bar for each call, a point where it takes effect, and the state between the
 * points. Positions keep the order of the history's entries and ignore their times. So every bar can be as wide as its
 * words, whether the call took a microsecond or a minute. Lengths are in characters.
 */
import type { Call } from '../../../../harness/history/operation.ts';

/** Least distance between two successive starts, points or ends. */
const GAP = 2;

export interface WalkItem {
  readonly call: Call;
  readonly width: number;
  /** Least distance from the call's point to the next one. Absent if the call has no point. */
  readonly stateWidth?: number;
}

export interface WalkBar {
  from: number;
  /** Equal to `from` if the call has no point. */
  point: number;
  to: number;
}

/**
 * One bar for each item. Items with points must come in the order of the linearization. Each point lies as early as it
 * can: after the start of its call, after the point before it, and not before `firstPoint`.
 */
export function layOutWalk(items: readonly WalkItem[], firstPoint: number): WalkBar[] {
  const bars = items.map(() => ({ from: 0, point: 0, to: 0 }));
  let x = 0;
  let nextPoint = firstPoint;
  for (const { place, edge } of listEdges(items)) {
    const bar = bars[place];
    const { width, stateWidth = 0 } = items[place];
    x = Math.max(x + GAP, { from: 0, point: nextPoint, to: bar.from + width }[edge]);
    bar[edge] = x;
    if (edge === 'from') bar.point = x;
    if (edge === 'point') nextPoint = x + stateWidth;
  }
  return bars;
}

/** All starts, points and ends from left to right. Fractions put a point between two entries of the history. */
function listEdges(items: readonly WalkItem[]): { place: number; edge: keyof WalkBar }[] {
  const edges: { place: number; edge: keyof WalkBar; index: number }[] = [];
  let point = 0;
  items.forEach(({ call: { invoke, completion }, stateWidth }, place) => {
    // A call with an unknown outcome may take effect at any later time.
    const end =
      completion?.type === 'ok' || completion?.type === 'fail' ? completion.index : Number.MAX_VALUE;
    edges.push({ place, edge: 'from', index: invoke.index }, { place, edge: 'to', index: end });
    if (stateWidth === undefined) return;
    point = Math.max(point, invoke.index + 0.5);
    edges.push({ place, edge: 'point', index: Math.min(point, end - 0.5) });
  });
  return edges.sort((a, b) => a.index - b.index);
}
