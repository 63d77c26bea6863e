/**
 * The charts of latency and throughput, which uPlot draws. They show the same period, at first the whole run. Buckets
 * begin at round times, so the lines do not shimmer while the view moves.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import uPlot from 'uplot';
import type { Address } from './address.ts';
import { OUTCOMES, type CallTable } from './call-table.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import type { Windows } from './data.ts';
import { element } from './dom.ts';
import { listenToKeys, listenToPointer } from './input.ts';
import { summarizeBucket, tabulate, type Bucket, type Completed } from './stats.ts';
import {
  AXIS_HEIGHT,
  colour,
  drawWindows,
  FONT,
  MARGIN_LEFT,
  MARGIN_RIGHT,
  createRedrawScheduler,
  Surface,
  TICK_ROOM,
  type ColourName,
} from './surface.ts';
import { formatMoment, formatNanos, niceStep, timeTicks, type TimeView } from './view.ts';

const HEIGHT = 190;
const TOP = 10;
const BUCKETS_MAX = 100;
const CACHED_BUCKETS_MAX = 10_000;
/** Up to this many visible calls, each one is also drawn as a dot. Beyond it, only those with an unknown outcome. */
const DOTS_MAX = 2000;
/** The latency chart shows powers of ten of nanoseconds, from 100 µs on. */
const POWER_MIN = 5;

const NO_CALLS: Completed = {
  ends: new Float64Array(),
  latencies: new Float64Array(),
  outcomes: new Uint8Array(),
};

interface Line {
  readonly name: string;
  readonly colour: ColourName;
  readonly dash: number[];
}

interface ChartKind {
  readonly id: string;
  readonly lines: readonly Line[];
  readonly scale: uPlot.Scale;
  readonly axis: uPlot.Axis;
  /** One value for each line. Undefined leaves a gap. */
  values(bucket: Bucket): readonly number[] | undefined;
}

const LATENCY: ChartKind = {
  id: 'latency-chart',
  // In the order of QUANTILES.
  lines: [
    { name: 'p50', colour: 'ok', dash: [] },
    { name: 'p95', colour: 'ok', dash: [6, 3] },
    { name: 'p99', colour: 'text', dash: [] },
    { name: 'max', colour: 'text', dash: [2, 3] },
  ],
  scale: { range: (_, __, most) => [POWER_MIN, Math.max(POWER_MIN + 1, most) + 0.1] },
  axis: { incrs: [1, 2], space: 16, values: (_, powers) => powers.map((power) => formatNanos(10 ** power)) },
  values: ({ latencies }) => latencies?.map(toPower),
};

const THROUGHPUT: ChartKind = {
  id: 'throughput-chart',
  lines: OUTCOMES.map((name) => ({ name, colour: name, dash: name === 'fail' ? [6, 3] : [] })),
  scale: { range: (_, __, most) => [0, Math.max(1, most) * 1.05] },
  axis: { values: (_, ticks) => ticks.map((rate) => `${Number(rate.toPrecision(6))}/s`) },
  values: ({ rates }) => OUTCOMES.map((outcome) => rates[outcome]),
};

/** Both charts in one class, because they share their buckets and their cursor. */
export class Charts {
  readonly #view: TimeView;
  readonly #run: Windows;
  readonly #frame = element('charts', HTMLElement);
  readonly #schedule = createRedrawScheduler(this.#frame, () => this.draw());
  /** Undefined until the charts are first visible. */
  #plotDrawers: readonly (() => void)[] | undefined;
  readonly #readout = element('readout', HTMLElement);
  readonly #hint = this.#readout.textContent;
  readonly #calls: CallTable;
  readonly #table = element('chart-table', HTMLDetailsElement);
  #completed: Completed = NO_CALLS;
  /** The calls that the table shows. It is filled only while it is open, because that sorts all latencies. */
  #tabulated: Completed | undefined;
  /** Panning reuses most buckets, and sorting their latencies is most of a frame's work. */
  readonly #bucketCache = new Map<string, Bucket>();
  #buckets: readonly Bucket[] = [];

  constructor(view: TimeView, run: Windows, calls: CallTable, address: Address) {
    this.#view = view;
    this.#run = run;
    this.#calls = calls;
    view.onChange(this.#schedule);
    view.onChange(() => address.set({ 'charts-zoom': view.field }));
    address.follow(() => {
      view.reset();
      view.showField(address.get('charts-zoom'));
    });
    this.#table.addEventListener('toggle', () => this.#fillTable());
  }

  setCalls(completed: Completed): void {
    this.#completed = completed;
    this.#bucketCache.clear();
    this.#schedule();
  }

  draw(): void {
    if (this.#frame.clientWidth === 0) return;
    this.#plotDrawers ??= [LATENCY, THROUGHPUT].map((kind) => this.#createPlot(kind));
    const length = niceStep(this.#view.span / BUCKETS_MAX);
    const from = Math.floor(this.#view.from / length) * length;
    const count = Math.ceil((this.#view.to - from) / length);
    if (this.#bucketCache.size > CACHED_BUCKETS_MAX) this.#bucketCache.clear();
    this.#buckets = Array.from({ length: count }, (_, index) => {
      const start = from + index * length;
      const summarize = (): Bucket => summarizeBucket(this.#completed, start, start + length);
      return getOrInsert(this.#bucketCache, `${start}+${length}`, summarize);
    });
    for (const redraw of this.#plotDrawers) redraw();
    this.#fillTable();
  }

  #fillTable(): void {
    if (!this.#table.open || this.#tabulated === this.#completed) return;
    this.#tabulated = this.#completed;
    const texts = tabulate(this.#calls, this.#completed).flat();
    const cells = this.#table.querySelectorAll('tbody :is(th, td)');
    cells.forEach((cell, index) => (cell.textContent = texts[index]));
  }

  /** Returns the function that draws the chart from the current buckets. */
  #createPlot(kind: ChartKind): () => void {
    const frame = element(kind.id, HTMLElement);
    const plot = new uPlot(plotOptions(kind, this.#view, frame.clientWidth), [], frame);
    const surface = new Surface(plot.ctx.canvas, this.#view);
    surface.height = HEIGHT;
    plot.hooks.drawAxes = [() => this.#drawBehindLines(kind, plot, surface)];
    listenToPointer(surface, { hover: (place) => this.#readOut(place && surface.timeAt(place.x)) }, frame);
    listenToKeys(frame, this.#view);
    return () => {
      surface.width = frame.clientWidth;
      const middles = this.#buckets.map(({ from, to }) => (from + to) / 2);
      const rows = this.#buckets.map((bucket) => kind.values(bucket));
      plot.batch(() => {
        if (plot.width !== surface.width) plot.setSize({ width: surface.width, height: HEIGHT });
        plot.setData([middles, ...kind.lines.map((_, line) => rows.map((row) => row?.[line] ?? null))]);
      });
    };
  }

  #drawBehindLines(kind: ChartKind, plot: uPlot, surface: Surface): void {
    const { context } = surface;
    context.save();
    context.scale(uPlot.pxRatio, uPlot.pxRatio);
    surface.clipped(() => {
      drawWindows(surface, this.#run.faults, this.#run.problems, TOP, HEIGHT - AXIS_HEIGHT);
      if (kind === LATENCY) this.#drawDots(plot, surface);
    });
    context.restore();
  }

  /** A call that is slower than the scale, such as a time-out, sits on the upper edge. */
  #drawDots(plot: uPlot, surface: Surface): void {
    const { context } = surface;
    const { ends, latencies, outcomes } = this.#completed;
    const first = lowerBound(ends, this.#view.from);
    const last = lowerBound(ends, this.#view.to);
    OUTCOMES.forEach((outcome, rank) => {
      if (outcome !== 'info' && last - first > DOTS_MAX) return;
      context.fillStyle = colour(outcome);
      context.globalAlpha = outcome === 'ok' ? 0.5 : 0.9;
      const size = outcome === 'info' ? 4 : 2;
      const drawn = new Set<number>();
      for (let index = first; index < last; index++) {
        if (outcomes[index] !== rank) continue;
        const x = Math.round(surface.x(ends[index]));
        const y = TOP + Math.max(0, Math.round(plot.valToPos(toPower(latencies[index]), 'y')));
        // Many calls share a pixel, and drawing it once is enough.
        const pixel = x * HEIGHT + y;
        if (!drawn.has(pixel)) context.fillRect(x - size / 2, y - size / 2, size, size);
        drawn.add(pixel);
      }
    });
  }

  #readOut(time: number | undefined): void {
    const bucket = this.#buckets.find(({ from, to }) => time !== undefined && from <= time && time < to);
    this.#readout.textContent = bucket === undefined ? this.#hint : bucketWords(bucket, this.#view.span);
  }
}

/** Colours are functions, so that uPlot asks again after a change of the theme. */
function plotOptions(kind: ChartKind, view: TimeView, width: number): uPlot.Options {
  const axis: uPlot.Axis = {
    font: FONT,
    stroke: () => colour('muted'),
    grid: { stroke: () => colour('line'), width: 1 },
    ticks: { show: false },
  };
  const time: uPlot.Axis = {
    splits: (plot) => timeTicks(view.from, view.to, (plot.width - MARGIN_LEFT - MARGIN_RIGHT) / TICK_ROOM),
    values: (_, ticks) => ticks.map((tick) => formatMoment(tick, view.span)),
  };
  const lines = kind.lines.map((line): uPlot.Series => ({
    stroke: () => colour(line.colour),
    dash: line.dash.map((length) => length * uPlot.pxRatio),
    width: 1.6,
    points: { show: false },
  }));
  return {
    width,
    height: HEIGHT,
    padding: [TOP, MARGIN_RIGHT, 0, 0],
    legend: { show: false },
    // Dragging moves the shared view (input.ts), so uPlot must not zoom by itself.
    cursor: { y: false, drag: { x: false, setScale: false }, points: { show: false }, sync: { key: 'time' } },
    scales: { x: { time: false, range: () => [view.from, view.to] }, y: kind.scale },
    axes: [
      { ...axis, ...time, size: AXIS_HEIGHT },
      { ...axis, ...kind.axis, size: MARGIN_LEFT },
    ],
    series: [{}, ...lines],
  };
}

function toPower(nanos: number): number {
  return Math.log10(Math.max(10 ** POWER_MIN, nanos));
}

function bucketWords({ from, to, rates, latencies }: Bucket, span: number): string {
  const counts = OUTCOMES.map((outcome) => `${Math.round(rates[outcome])} ${outcome}/s`).join(', ');
  const times = latencies?.map((nanos, line) => `${LATENCY.lines[line].name} ${formatNanos(nanos)}`);
  const when = `${formatMoment(from, span)} to ${formatMoment(to, span)}`;
  return `${when}: ${counts}; latency of ok operations ${times?.join(', ') ?? 'none'}`;
}
