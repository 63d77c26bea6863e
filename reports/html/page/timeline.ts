/**
 * Draws the timeline: a row for each client, a box for each call, and the faults above and behind them. Calls that
 * share a pixel are drawn as one, in the colour of the worst outcome. So the cost of drawing depends on the number of
 * pixels, even with a hundred thousand calls.
 *
 * From top to bottom: the time axis, the problems' numbers, the faults, the audit's bands, and the clients' lanes.
 */
import type { FaultRecord } from '../../../harness/store/results.ts';
import { drawBands, hitBands, measureBands, type Band } from './bands.ts';
import { OUTCOMES, type Outcome, type PlacedCall } from './call-table.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { callAt, callWords, type Lane, type RowFilter } from './calls.ts';
import { runningSums } from './columns.ts';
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

const PROBLEM_ROW_HEIGHT = 16;
/** Boxes below this width are merged by pixel. */
const NARROW_WIDTH = 3;
/** Height of a failed operation's box, as a share of a normal box. */
const FAIL_HEIGHT = 0.7;
const UNMARKED_ALPHA = 0.3;
const LABELLED_WIDTH_MIN = 44;
const TEXT_HEIGHT = 13;
const RING_WIDTH = 2;
const HIT_DISTANCE = 4;

interface Area {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

interface MarkedBox extends Area {
  readonly call: PlacedCall;
  readonly isCulprit: boolean;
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
  /** As last drawn: the top of each lane, and then the bottom of the last one. */
  #laneTops: number[] = [];
  /** As last drawn: the marked calls of each lane. They are wider than their times, so `hit` needs their boxes. */
  #markedBoxes: readonly (readonly MarkedBox[])[] = [];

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
    const lane = this.#laneTops.findIndex((top) => top > y) - 1;
    if (lane < 0 || x < MARGIN_LEFT) return undefined;
    const marked = this.#markedBoxes[lane].find((box) => box.x <= x && x <= box.x + box.width);
    const toleranceNs = (HIT_DISTANCE / this.surface.plotWidth) * this.#view.span;
    return marked?.call ?? callAt(this.#content.lanes[lane], this.surface.timeAt(x), toleranceNs);
  }

  get #bandsTop(): number {
    return this.#faultsTop + this.#faultRows.length * FAULT_ROW_HEIGHT;
  }

  get #faultsTop(): number {
    return AXIS_HEIGHT + (this.#content.problems.length > 0 ? PROBLEM_ROW_HEIGHT : 0);
  }

  draw(): void {
    const { surface } = this;
    const { lanes, faults, bands, problems, marked, selection, isCulprit } = this.#content;
    const faultsTop = this.#faultsTop;
    const hasMarked = marked.length > 0;
    const heights = laneHeights(lanes.length, marked, this.#idleLanes);
    this.#laneTops = runningSums([this.#bandsTop + measureBands(bands) + 4, ...heights]);
    surface.begin(Math.ceil(this.#laneTops[lanes.length] + 4));
    this.#markedBoxes = lanes.map(({ number }) => this.#placeMarked(number));
    surface.clipped(() => {
      // The rings of marked calls replace the outline of the problem's period.
      drawWindows(surface, faults, hasMarked ? [] : problems, faultsTop);
      drawTimeAxis(surface);
      if (selection !== undefined) drawMoment(surface, selection.at);
      drawFaultRows(surface, this.#faultRows, faultsTop, selection?.fault);
      this.#drawProblems(problems);
      surface.context.globalAlpha = hasMarked ? UNMARKED_ALPHA : 1;
      for (const lane of lanes) this.#drawLane(lane, hasMarked ? 'text' : 'label');
      surface.context.globalAlpha = 1;
      this.#drawMarked();
      this.#drawSelected();
    });
    drawBands(surface, bands, this.#bandsTop, { selected: selection, isCulprit });
    labelFaultRows(surface, this.#faultRows, faultsTop);
    this.#labelLanes();
    this.#explainIfFilteredOut();
  }

  #explainIfFilteredOut(): void {
    const { from, to } = this.#view;
    const hasCallInView = ({ table, rows, ends }: Lane): boolean => {
      const first = lowerBound(ends, from);
      return first < rows.length && table.starts[rows[first]] <= to;
    };
    const { lanes } = this.#content;
    const shownCount = lanes.reduce((count, { rows }) => count + rows.length, 0);
    const isFiltered = lanes.length > 0 && shownCount !== lanes[0].table.length;
    if (!isFiltered || lanes.some(hasCallInView)) return;
    const y = (this.#laneTops[0] + this.#laneTops[lanes.length]) / 2;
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
      const ink = decides ? 'text' : 'muted';
      this.surface.fill(ink, start, AXIS_HEIGHT + PROBLEM_ROW_HEIGHT - 2, this.surface.x(to) - start, 2);
      this.surface.fill(ink, x, AXIS_HEIGHT, width, PROBLEM_ROW_HEIGHT);
      this.surface.write('panel', String(number), x + 5, AXIS_HEIGHT + PROBLEM_ROW_HEIGHT / 2);
    }
  }

  #drawLane({ number, table, rows, ends }: Lane, textColour: ColourName): void {
    const { plotWidth } = this.surface;
    // For each pixel, the worst outcome of the narrow calls on it, as a position in OUTCOMES, or -1 for none.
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
        this.#drawBox(area, outcome);
        this.#writeInside(area, () => callWords(table.at(row)), textColour);
      }
    }
    const runs = [...listPixelRuns(pixels)].sort((a, b) => a.rank - b.rank);
    for (const { from, to, rank } of runs) {
      const { y, height } = this.#verticalExtent(number, OUTCOMES[rank]);
      this.surface.fill(OUTCOMES[rank], MARGIN_LEFT + from, y, to - from, height);
    }
  }

  /** A failed call has a lower box, so that the outcome shows without colour too. */
  #verticalExtent(lane: number, outcome: Outcome): Pick<Area, 'y' | 'height'> {
    const room = this.#laneTops[lane + 1] - this.#laneTops[lane];
    const full = (room * 5) / 6;
    const height = outcome === 'fail' ? full * FAIL_HEIGHT : full;
    return { y: Math.round(this.#laneTops[lane] + full - height), height: Math.max(1, Math.round(height)) };
  }

  #callArea(call: Pick<PlacedCall, 'lane' | 'outcome'>, from: number, to: number): Area {
    const { y, height } = this.#verticalExtent(call.lane, call.outcome);
    return { x: Math.round(from), y, width: Math.max(1, Math.round(to) - Math.round(from)), height };
  }

  #drawBox({ x, y, width, height }: Area, outcome: Outcome, ink: ColourName = outcome): void {
    const { context } = this.surface;
    this.surface.fill(ink, x, y, width, height);
    if (outcome !== 'info') return;
    // An open end, because the call may still take effect later.
    context.beginPath();
    context.moveTo(x + width, y);
    context.lineTo(x + width + 6, y + height / 2);
    context.lineTo(x + width, y + height);
    context.fill();
  }

  /** `words` is a function because most boxes are too small, and wording a call means unpacking it. */
  #writeInside({ x, y, width, height }: Area, words: () => string, ink?: ColourName): void {
    if (width < LABELLED_WIDTH_MIN || height < TEXT_HEIGHT - 2) return;
    const { context } = this.surface;
    const { globalAlpha } = context;
    context.globalAlpha = 1;
    const room = Math.min(width, MARGIN_LEFT + this.surface.plotWidth - x) - 8;
    fitWords(this.surface, words(), x + 4, y + height / 2, room, ink);
    context.globalAlpha = globalAlpha;
  }

  #placeMarked(lane: number): MarkedBox[] {
    const { surface } = this;
    const view = this.#view;
    const calls = this.#content.marked.filter(
      (call) => call.lane === lane && call.start <= view.to && view.from <= call.end,
    );
    const extents = calls.map(({ start, end }) => ({ from: surface.x(start), to: surface.x(end) }));
    const spread = spreadOut(extents, MARGIN_LEFT + RING_WIDTH, MARGIN_LEFT + surface.plotWidth);
    return calls.map((call, index) => {
      const isCulprit = this.#content.isCulprit(callSelection(call));
      const area = this.#callArea(call, spread[index].from, spread[index].to - RING_WIDTH);
      return { call, isCulprit, ink: isCulprit ? 'bad' : call.outcome, ...area };
    });
  }

  /** All rings are drawn first, so that none covers a call. */
  #drawMarked(): void {
    const boxes = this.#markedBoxes.flat();
    for (const box of boxes) this.#drawRing(box, box.isCulprit ? 'bad' : 'muted');
    for (const box of boxes) this.#drawBox(box, box.call.outcome, box.ink);
    for (const laneBoxes of this.#markedBoxes) this.#labelMarked(laneBoxes);
    // A canvas has no elements to inspect. Browser tests compare this list with its pixels.
    Object.assign(this.surface.canvas, { markedBoxes: boxes });
  }

  #drawSelected(): void {
    const { surface } = this;
    const call = this.#content.selection?.call;
    if (call === undefined || !this.#content.isShown(call.row)) return;
    const marked = this.#markedBoxes.flat().find((box) => box.call.row === call.row);
    this.#drawRing(marked ?? this.#callArea(call, surface.x(call.start), surface.x(call.end)), 'focus');
  }

  /** A label that is wider than its box goes after the box, or else before it, if the neighbours leave the room. */
  #labelMarked(boxes: readonly MarkedBox[]): void {
    const { context, plotWidth } = this.surface;
    let freeFrom = MARGIN_LEFT;
    for (const [index, box] of boxes.entries()) {
      const words = `${box.isCulprit ? '✗ ' : ''}${callWords(box.call)}`;
      const width = context.measureText(words).width + 16;
      const freeTo = boxes.at(index + 1)?.x ?? MARGIN_LEFT + plotWidth;
      const boxEnd = box.x + box.width;
      const x = [boxEnd, box.x - width].find((left) => freeFrom <= left && left + width <= freeTo);
      const goesBeside = x !== undefined && width > box.width && box.height >= TEXT_HEIGHT;
      if (goesBeside) {
        context.clearRect(x + 6, box.y, width - 12, box.height);
        this.surface.write(box.isCulprit ? 'bad' : 'text', words, x + 8, box.y + box.height / 2);
      } else this.#writeInside(box, () => words);
      freeFrom = goesBeside ? Math.max(boxEnd, x + width) : boxEnd;
    }
  }

  #drawRing({ x, y, width, height }: Area, ink: ColourName): void {
    const half = RING_WIDTH / 2;
    this.surface.outline(ink, RING_WIDTH, x - half, y - half, width + RING_WIDTH, height + RING_WIDTH);
  }

  /** Names as many lanes as there is room for, those with marked calls first. */
  #labelLanes(): void {
    const marked = new Set(this.#content.marked.map(({ lane }) => lane));
    const taken: number[] = [];
    for (const lane of [...marked, ...this.#content.lanes.keys()]) {
      const y = (this.#laneTops[lane] + this.#laneTops[lane + 1]) / 2 - 1;
      if (this.#idleLanes.has(lane) || taken.some((other) => Math.abs(other - y) < TEXT_HEIGHT)) continue;
      taken.push(y);
      const name = this.#content.lanes[lane].table.nameLane(lane);
      this.surface.marginLabel(name, y, marked.has(lane) ? 'text' : 'muted');
    }
  }
}
