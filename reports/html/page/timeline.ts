/**
 * Draws the timeline: a row for each client, a box for each call, and the faults above and behind them. Calls that
 * share a pixel are drawn as one, in the colour of the worst outcome. So the cost of drawing depends on the number of
 * pixels, even with a hundred thousand calls.
 */
import type { FaultRecord } from '../../../harness/store/results.ts';
import { drawBands, hitBands, measureBands, type Band } from './bands.ts';
import { OUTCOMES, type Outcome, type PlacedCall } from './call-table.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { callAt, callWords, type Lane, type RowFilter } from './calls.ts';
import type { MarkedWindow } from './data.ts';
import {
  drawFaultRows,
  FAULT_ROW_HEIGHT,
  faultAt,
  faultRows,
  fitWords,
  labelFaultRows,
} from './fault-rows.ts';
import { laneHeights, spreadOut } from './marked.ts';
import { keepWorst, listPixelRuns } from './pixels.ts';
import {
  AXIS_HEIGHT,
  colour,
  drawMoment,
  drawTimeAxis,
  drawWindows,
  MARGIN_LEFT,
  Surface,
  type ColourName,
  type Point,
} from './surface.ts';
import type { TimeView } from './view.ts';
import { callSelection, faultSelection, type Selection } from './viewer/selection.ts';

const PROBLEM_ROW = 16;
/** Boxes below this width are merged by pixel. */
const NARROW_WIDTH = 3;
/** Height of a failed operation's box, as a share of a normal box. */
const FAIL_HEIGHT = 0.7;
const UNMARKED_ALPHA = 0.3;
const LABELLED_WIDTH_MIN = 44;
const WORDS_HEIGHT = 13;
const RING_WIDTH = 2;

interface Area {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

interface Box extends Area {
  readonly call: PlacedCall;
  readonly ink: ColourName;
}

export interface TimelineContent {
  /** The filter. `lanes` and `marked` have only the calls that pass it. */
  readonly isShown: RowFilter;
  readonly lanes: readonly Lane[];
  readonly faults: readonly FaultRecord[];
  readonly bands: readonly Band[];
  readonly problems: readonly MarkedWindow[];
  /** Calls of the problem that the reader looks at, in order of time. They get a ring, and the others fade. */
  readonly marked: readonly PlacedCall[];
  /** True for the marked calls whose results are impossible, and for the problem's outages. Nothing else is red. */
  readonly isCulprit: (selection: Selection) => boolean;
  readonly selection?: Selection | undefined;
}

export class Timeline {
  readonly surface: Surface;
  readonly #view: TimeView;
  readonly #faultRows: readonly FaultRecord[][];
  /** The clients without any operation, of which a shrunk run has many. They get no row. */
  readonly #idleLanes: ReadonlySet<number>;
  #content: TimelineContent;
  /** The top of each lane, and then the bottom of the last one. */
  #tops: number[] = [];
  #markedBoxes: readonly (readonly Box[])[] = [];

  constructor(canvas: HTMLCanvasElement, view: TimeView, content: TimelineContent) {
    this.surface = new Surface(canvas, view);
    this.#view = view;
    this.#content = content;
    this.#faultRows = faultRows(content.faults);
    this.#idleLanes = new Set(content.lanes.flatMap(({ number, rows }) => (rows.length === 0 ? number : [])));
  }

  /** Takes effect at the next `draw`. */
  set(change: Partial<TimelineContent>): void {
    this.#content = { ...this.#content, ...change };
  }

  /** What is at this point of the canvas, or nearest within a few pixels. */
  hit(point: Point): Selection | undefined {
    const call = this.#hitCall(point);
    if (call !== undefined) return callSelection(call);
    const fault = faultAt(this.surface, this.#faultRows, this.#faultsTop, point);
    return fault ? faultSelection(fault) : hitBands(this.surface, this.#content.bands, this.#bandsTop, point);
  }

  #hitCall({ x, y }: Point): PlacedCall | undefined {
    const place = this.#tops.findIndex((top) => top > y) - 1;
    if (place < 0 || x < MARGIN_LEFT) return undefined;
    const marked = this.#markedBoxes[place].find((box) => box.x <= x && x <= box.x + box.width);
    const tolerance = (4 / this.surface.plotWidth) * this.#view.span;
    return marked?.call ?? callAt(this.#content.lanes[place], this.surface.timeAt(x), tolerance);
  }

  get #bandsTop(): number {
    return this.#faultsTop + this.#faultRows.length * FAULT_ROW_HEIGHT;
  }

  get #faultsTop(): number {
    return AXIS_HEIGHT + (this.#content.problems.length > 0 ? PROBLEM_ROW : 0);
  }

  draw(): void {
    const { surface } = this;
    const { lanes, faults, bands, problems, marked, selection, isCulprit } = this.#content;
    const faultsTop = this.#faultsTop;
    let bottom = this.#bandsTop + measureBands(bands) + 4;
    this.#tops = [bottom];
    for (const height of laneHeights(lanes.length, marked, this.#idleLanes)) {
      bottom += height;
      this.#tops.push(bottom);
    }
    surface.begin(Math.ceil(bottom + 4));
    surface.clipped(() => {
      drawWindows(surface, faults, marked.length > 0 ? [] : problems, faultsTop);
      drawTimeAxis(surface);
      if (selection !== undefined) drawMoment(surface, selection.at);
      drawFaultRows(surface, this.#faultRows, faultsTop, selection?.fault);
      this.#drawProblems(problems);
      surface.context.globalAlpha = marked.length > 0 ? UNMARKED_ALPHA : 1;
      for (const lane of lanes) this.#drawLane(lane);
      surface.context.globalAlpha = 1;
      this.#drawMarked();
    });
    drawBands(surface, bands, this.#bandsTop, { selected: selection, isCulprit });
    labelFaultRows(surface, this.#faultRows, faultsTop);
    this.#labelLanes();
    this.#explainEmpty();
  }

  /** The calls that pass the filters may all lie outside the period in view. */
  #explainEmpty(): void {
    const { from, to } = this.#view;
    const hasCall = ({ table, rows, ends }: Lane): boolean => {
      const first = lowerBound(ends, from);
      return first < rows.length && table.starts[rows[first]] <= to;
    };
    const { lanes } = this.#content;
    const shown = lanes.reduce((count, { rows }) => count + rows.length, 0);
    if (lanes.length === 0 || shown === lanes[0].table.length || lanes.some(hasCall)) return;
    const y = (this.#tops[0] + this.#tops[lanes.length]) / 2;
    const words = 'No operation of this period matches the filters.';
    this.surface.write('text', words, MARGIN_LEFT + 8, y, this.surface.plotWidth - 8);
  }

  /** Underlines each problem's period and numbers it. Where numbers would overlap, only the earlier one is drawn. */
  #drawProblems(problems: readonly MarkedWindow[]): void {
    const { context, plotWidth } = this.surface;
    const taken: { x: number; width: number }[] = [];
    for (const { number, decides, from, to } of problems) {
      if (to < this.#view.from || from > this.#view.to) continue;
      const width = context.measureText(String(number)).width + 10;
      const start = Math.max(MARGIN_LEFT, this.surface.x(from));
      const x = Math.min(start, MARGIN_LEFT + plotWidth - width);
      if (taken.some((other) => x <= other.x + other.width && other.x <= x + width)) continue;
      taken.push({ x, width });
      context.fillStyle = colour(decides ? 'text' : 'muted');
      context.fillRect(start, AXIS_HEIGHT + PROBLEM_ROW - 2, this.surface.x(to) - start, 2);
      context.fillRect(x, AXIS_HEIGHT, width, PROBLEM_ROW);
      this.surface.write('panel', String(number), x + 5, AXIS_HEIGHT + PROBLEM_ROW / 2);
    }
  }

  #drawLane({ number, table, rows, ends }: Lane): void {
    const { context, plotWidth } = this.surface;
    const pixels = new Int8Array(Math.ceil(plotWidth) + 1).fill(-1);
    const viewStart = this.#view.from;
    const scale = plotWidth / this.#view.span;
    for (let index = lowerBound(ends, viewStart); index < rows.length; index++) {
      const row = rows[index];
      const from = Math.max(0, (table.starts[row] - viewStart) * scale);
      const to = (ends[index] - viewStart) * scale;
      if (from > plotWidth) break;
      if (to - from < NARROW_WIDTH) keepWorst(pixels, from, to, table.outcomes[row]);
      else {
        const outcome = OUTCOMES[table.outcomes[row]];
        const area = this.#callArea({ lane: number, outcome }, MARGIN_LEFT + from, MARGIN_LEFT + to - 1);
        this.#fill(area, outcome);
        const ink = this.#content.marked.length === 0 ? 'label' : 'text';
        this.#writeInside(area, () => callWords(table.at(row)), ink);
      }
    }
    const runs = [...listPixelRuns(pixels)];
    OUTCOMES.forEach((outcome, rank) => {
      const { y, height } = this.#verticalExtent(number, outcome);
      context.fillStyle = colour(outcome);
      for (const run of runs) {
        if (run.rank === rank) context.fillRect(MARGIN_LEFT + run.from, y, run.to - run.from, height);
      }
    });
  }

  /** A failed call has a lower box, so that the outcome shows without colour too. */
  #verticalExtent(lane: number, outcome: Outcome): Pick<Area, 'y' | 'height'> {
    const room = this.#tops[lane + 1] - this.#tops[lane];
    const full = (room * 5) / 6;
    const height = outcome === 'fail' ? full * FAIL_HEIGHT : full;
    return { y: Math.round(this.#tops[lane] + full - height), height: Math.max(1, Math.round(height)) };
  }

  #callArea(call: Pick<PlacedCall, 'lane' | 'outcome'>, from: number, to: number): Area {
    const { y, height } = this.#verticalExtent(call.lane, call.outcome);
    return { x: Math.round(from), y, width: Math.max(1, Math.round(to) - Math.round(from)), height };
  }

  #fill({ x, y, width, height }: Area, outcome: Outcome, ink: ColourName = outcome): void {
    const { context } = this.surface;
    context.fillStyle = colour(ink);
    context.fillRect(x, y, width, height);
    if (outcome !== 'info') return;
    // An open end, because the call may still take effect later.
    context.beginPath();
    context.moveTo(x + width, y);
    context.lineTo(x + width + 6, y + height / 2);
    context.lineTo(x + width, y + height);
    context.fill();
  }

  #writeInside({ x, y, width, height }: Area, words: () => string, ink?: ColourName): void {
    if (width < LABELLED_WIDTH_MIN || height < WORDS_HEIGHT - 2) return;
    const { context } = this.surface;
    const { globalAlpha } = context;
    context.globalAlpha = 1;
    const room = Math.min(width, MARGIN_LEFT + this.surface.plotWidth - x) - 8;
    fitWords(this.surface, words(), x + 4, y + height / 2, room, ink);
    context.globalAlpha = globalAlpha;
  }

  /** Draws the marked calls and the selection on top of the lanes. All rings come first, so that none covers a call. */
  #drawMarked(): void {
    const { surface } = this;
    const { lanes, marked, isCulprit, selection, isShown } = this.#content;
    const selected = selection?.call;
    const inView = marked.filter(({ start, end }) => start <= this.#view.to && this.#view.from <= end);
    this.#markedBoxes = lanes.map(({ number }) => {
      const calls = inView.filter(({ lane }) => lane === number);
      const extents = calls.map(({ start, end }) => ({ from: surface.x(start), to: surface.x(end) }));
      return spreadOut(extents, MARGIN_LEFT + RING_WIDTH, MARGIN_LEFT + surface.plotWidth).map(
        ({ from, to }, index) => ({
          call: calls[index],
          ink: isCulprit(callSelection(calls[index])) ? 'bad' : calls[index].outcome,
          ...this.#callArea(calls[index], from, to - RING_WIDTH),
        }),
      );
    });
    const boxes = this.#markedBoxes.flat();
    for (const box of boxes) this.#drawRing(box, box.ink === 'bad' ? 'bad' : 'muted');
    for (const box of boxes) this.#fill(box, box.call.outcome, box.ink);
    for (const row of this.#markedBoxes) this.#labelMarked(row);
    // A canvas has no elements to inspect. Browser tests compare this list with its pixels.
    Object.assign(surface.canvas, { markedBoxes: boxes });
    if (selected === undefined || !isShown(selected.row)) return;
    const box = boxes.find(({ call }) => call.row === selected.row);
    const area = box ?? this.#callArea(selected, surface.x(selected.start), surface.x(selected.end));
    this.#drawRing(area, 'focus');
  }

  /** Writes the words of a short call after or before it, if its neighbours leave the room. */
  #labelMarked(row: readonly Box[]): void {
    const { context, plotWidth } = this.surface;
    let free = MARGIN_LEFT;
    row.forEach((box, index) => {
      const words = `${box.ink === 'bad' ? '✗ ' : ''}${callWords(box.call)}`;
      const needed = context.measureText(words).width + 16;
      const next = row.at(index + 1)?.x ?? MARGIN_LEFT + plotWidth;
      const x = [box.x + box.width, box.x - needed].find((left) => free <= left && left + needed <= next);
      free = box.x + box.width;
      if (x === undefined || needed <= box.width || box.height < WORDS_HEIGHT)
        this.#writeInside(box, () => words);
      else {
        context.clearRect(x + 6, box.y, needed - 12, box.height);
        this.surface.write(box.ink === 'bad' ? 'bad' : 'text', words, x + 8, box.y + box.height / 2);
        free = Math.max(free, x + needed);
      }
    });
  }

  #drawRing({ x, y, width, height }: Area, name: ColourName): void {
    this.surface.outline(
      name,
      RING_WIDTH,
      x - RING_WIDTH / 2,
      y - RING_WIDTH / 2,
      width + RING_WIDTH,
      height + RING_WIDTH,
    );
  }

  /** Names as many lanes as there is room for, those with marked calls first. */
  #labelLanes(): void {
    const marked = new Set(this.#content.marked.map(({ lane }) => lane));
    const taken: number[] = [];
    for (const lane of [...marked, ...this.#content.lanes.keys()]) {
      const y = (this.#tops[lane] + this.#tops[lane + 1]) / 2 - 1;
      if (this.#idleLanes.has(lane) || taken.some((other) => Math.abs(other - y) < WORDS_HEIGHT)) continue;
      taken.push(y);
      const name = this.#content.lanes[lane].table.nameLane(lane);
      this.surface.marginLabel(name, y, marked.has(lane) ? 'text' : 'muted');
    }
  }
}
