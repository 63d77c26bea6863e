/**
 * Draws the rows of the timeline that show a lasting state, such as the audit or an outage. A row has a bar with the
 * state's name, and below it a tick for each failed attempt.
 */
import { OUTCOMES, type Outcome } from './call-table.ts';
import { fitWords } from './fault-rows.ts';
import { keepWorst, listPixelRuns } from './pixels.ts';
import { MARGIN_LEFT, type Point, type Surface } from './surface.ts';
import { clamp } from './view.ts';
import type { Selection } from './viewer/selection.ts';

const BAR_HEIGHT = 17;
const TICKS_HEIGHT = 10;
const HIT_DISTANCE = 4;

export interface Tick {
  readonly from: number;
  readonly to: number;
  readonly outcome: Outcome;
  select(): Selection;
}

export interface Band {
  readonly label: string;
  readonly selection: Selection;
  /** Absent if the row has no room for ticks. */
  readonly ticks?: readonly Tick[];
}

export interface BandLook {
  readonly selected: Selection | undefined;
  isCulprit(selection: Selection): boolean;
}

export function measureBands(bands: readonly Band[]): number {
  return bands.reduce(
    (height, { ticks }) => height + BAR_HEIGHT + (ticks === undefined ? 0 : TICKS_HEIGHT),
    0,
  );
}

export function drawBands(surface: Surface, bands: readonly Band[], top: number, look: BandLook): void {
  const right = MARGIN_LEFT + surface.plotWidth;
  bands.forEach(({ label, selection, ticks }, index) => {
    const y = top + measureBands(bands.slice(0, index));
    const ink = look.isCulprit(selection) ? 'bad' : 'muted';
    surface.marginLabel(label, y + BAR_HEIGHT / 2, ink);
    if (selection.to < surface.view.from || selection.from > surface.view.to) return;
    const from = clamp(surface.x(selection.from), MARGIN_LEFT, right - 2);
    const width = Math.max(2, Math.min(right, surface.x(selection.to)) - from);
    surface.clipped(() => {
      surface.fill(ink, from, y + 2, width, BAR_HEIGHT - 3);
      const title = `${ink === 'bad' ? '✗ ' : ''}${selection.title}`;
      fitWords(surface, title, from + 3, y + BAR_HEIGHT / 2, width - 6);
      if (selection === look.selected)
        surface.outline('focus', 2, from - 1, y + 1, width + 2, BAR_HEIGHT - 1);
      if (ticks !== undefined) drawTicks(surface, ticks, y + BAR_HEIGHT, look.selected);
    });
  });
}

function drawTicks(
  surface: Surface,
  ticks: readonly Tick[],
  y: number,
  selected: Selection | undefined,
): void {
  const pixels = new Int8Array(Math.ceil(surface.plotWidth) + 1).fill(-1);
  for (const { from, to, outcome } of ticks) {
    if (to < surface.view.from || from > surface.view.to) continue;
    const left = surface.x(from);
    const right = surface.x(to);
    keepWorst(pixels, left - MARGIN_LEFT, right - MARGIN_LEFT, OUTCOMES.indexOf(outcome));
    if (from === selected?.from && to === selected.to)
      surface.outline('focus', 2, left - 2, y, right - left + 5, TICKS_HEIGHT - 1);
  }
  for (const { from, to, rank } of listPixelRuns(pixels)) {
    // As in the lanes, a failure is lower, so that the outcome shows without colour too.
    const gap = OUTCOMES[rank] === 'fail' ? 3 : 0;
    surface.fill(OUTCOMES[rank], MARGIN_LEFT + from, y + gap, to - from, TICKS_HEIGHT - 1 - gap);
  }
}

/** What is at this point: the nearest tick, or else the bar. */
export function hitBands(
  surface: Surface,
  bands: readonly Band[],
  top: number,
  { x, y }: Point,
): Selection | undefined {
  const index = bands.findIndex((_, last) => y < top + measureBands(bands.slice(0, last + 1)));
  if (y < top || x < MARGIN_LEFT || index === -1) return undefined;
  const { selection, ticks = [] } = bands[index];
  const distance = ({ from, to }: Tick | Selection): number =>
    Math.max(surface.x(from) - x, x - surface.x(to), 0);
  const isOnTicks = y >= top + measureBands(bands.slice(0, index)) + BAR_HEIGHT;
  const near = isOnTicks ? ticks.filter((tick) => distance(tick) <= HIT_DISTANCE) : [];
  const tick = near.sort((a, b) => distance(a) - distance(b)).at(0);
  return tick?.select() ?? (distance(selection) <= HIT_DISTANCE ? selection : undefined);
}
