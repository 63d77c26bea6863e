/**
 * A chart of distributions over small whole numbers: one row each above a common axis, with an optional share at the
 * right. It needs no script. A bar shows its numbers when it has the keyboard focus or the pointer is on it.
 */
import { markup, type Markup } from './markup.ts';
import { sum } from '../../harness/base/collections.ts';

export interface Bar {
  readonly at: number;
  /** Share of the row's total, from 0 to 1. */
  readonly share: number;
  readonly words: string;
}

export interface Row {
  /** Class of the style sheet that sets the colour: `series-1` and so on. */
  readonly series: string;
  readonly label: string;
  readonly note: string;
  readonly bars: readonly Bar[];
  readonly beside?: { readonly share: number; readonly words: string };
}

/** The most columns on the axis. Larger numbers are added to the last column. */
const COLUMNS_MAX = 12;
const COLUMN_WIDTH = 40;
const LEFT_WIDTH = 280;
const RIGHT_WIDTH = 190;
const ROW_HEIGHT = 84;
const BAR_HEIGHT_MAX = 46;
const AXIS_HEIGHT = 40;

const columnLeft = (column: number): number => LEFT_WIDTH + column * COLUMN_WIDTH;

interface Axis {
  readonly first: number;
  readonly columns: number;
  /** True if the last column stands for all larger numbers too. */
  readonly cut: boolean;
}

/** `label` is for screen readers. `axisWords` says what the axis counts. */
export function distributionChart(rows: readonly Row[], label: string, axisWords: string): Markup {
  const axis = fitAxis(rows);
  const width = columnLeft(COLUMNS_MAX) + RIGHT_WIDTH;
  const height = rows.length * ROW_HEIGHT + AXIS_HEIGHT;
  const size = markup`viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  return markup`
    <div class="scroll" tabindex="0" role="region" aria-label="${label}">
      <svg class="distribution" ${size} role="group" aria-label="${label}">
        ${rows.map((row, index) => drawRow(row, index, axis))}
        ${drawAxis(axis, rows.length * ROW_HEIGHT, axisWords)}
      </svg>
    </div>`;
}

function fitAxis(rows: readonly Row[]): Axis {
  const values = rows.flatMap(({ bars }) => bars.map(({ at }) => at));
  const first = values.reduce((a, b) => Math.min(a, b), Infinity);
  const last = values.reduce((a, b) => Math.max(a, b), -Infinity);
  if (first > last) return { first: 0, columns: 1, cut: false };
  const columns = last - first + 1;
  return { first, columns: Math.min(columns, COLUMNS_MAX), cut: columns > COLUMNS_MAX };
}

function drawRow({ series, label, note, bars, beside }: Row, place: number, axis: Axis): Markup {
  const top = place * ROW_HEIGHT;
  const floor = top + ROW_HEIGHT - 14;
  const right = columnLeft(axis.columns);
  return markup`<g class="${series}">
    <text class="name" x="0" y="${top + 34}">${label}</text><text class="small" x="0" y="${top + 52}">${note}</text>
    <line class="floor" x1="${LEFT_WIDTH}" x2="${right}" y1="${floor}" y2="${floor}"></line>
    ${inColumns(bars, axis).map((columnBars, column) => drawBar(columnBars, columnLeft(column), floor, top + 12))}
    ${beside === undefined ? '' : drawBeside(beside, columnLeft(COLUMNS_MAX) + 24, top + 30)}
  </g>`;
}

function inColumns(bars: readonly Bar[], { first, columns }: Axis): Bar[][] {
  return Array.from({ length: columns }, (_, column) =>
    bars.filter(({ at }) => Math.min(at - first, columns - 1) === column),
  );
}

function drawBar(bars: readonly Bar[], left: number, floor: number, top: number): Markup {
  const share = sum(bars.map((bar) => bar.share));
  if (share === 0) return markup``;
  const words = bars.map((bar) => bar.words).join('; ');
  const height = Math.max(2, share * BAR_HEIGHT_MAX);
  return markup`<g class="bar" tabindex="0" role="img" aria-label="${words}">
    <rect x="${left + 5}" y="${floor - height}" width="${COLUMN_WIDTH - 10}" height="${height}"></rect>
    <text class="value" x="${left + COLUMN_WIDTH / 2}" y="${floor - height - 4}">${percent(share)}</text>
    <text class="more small" x="${LEFT_WIDTH}" y="${top}">${words}</text></g>`;
}

const BESIDE_WIDTH = 150;

function drawBeside({ share, words }: NonNullable<Row['beside']>, left: number, top: number): Markup {
  return markup`<g class="beside" role="img" aria-label="${words}">
    <rect class="whole" x="${left}" y="${top}" width="${BESIDE_WIDTH}" height="12"></rect>
    <rect class="part" x="${left}" y="${top}" width="${Math.min(1, share) * BESIDE_WIDTH}" height="12"></rect>
    <text class="small" x="${left}" y="${top + 28}">${words}</text></g>`;
}

function drawAxis({ first, columns, cut }: Axis, top: number, words: string): Markup {
  const labels = Array.from({ length: columns }, (_, column) => {
    const text = `${first + column}${cut && column === columns - 1 ? '+' : ''}`;
    return markup`<text class="value" x="${columnLeft(column) + COLUMN_WIDTH / 2}" y="${top + 2}">${text}</text>`;
  });
  return markup`<g class="small">${labels}<text x="${LEFT_WIDTH}" y="${top + 24}">${words}</text></g>`;
}

/** `<0.1%`, `2.3%`, `12%`. */
export function percent(share: number): string {
  const hundredths = 100 * share;
  if (hundredths > 0 && hundredths < 0.1) return '<0.1%';
  return `${hundredths > 0 && hundredths < 9.95 ? hundredths.toFixed(1) : hundredths.toFixed(0)}%`;
}
