/**
 * A canvas that is sharp on every screen. All canvases have a margin of the same width for labels, so a moment has the
 * same horizontal position in every picture of the page.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import type { FaultRecord } from '../../../harness/store/results.ts';
import type { MarkedWindow } from './data.ts';
import { formatMoment, timeTicks, type TimeView, clamp } from './view.ts';

// Lengths are in CSS pixels. The left margin has the labels.
export const MARGIN_LEFT = 92;
export const MARGIN_RIGHT = 14;
export const AXIS_HEIGHT = 20;
/** The least distance between two labels of the time axis. */
export const TICK_ROOM = 80;
export const FONT = '12px system-ui, sans-serif';

/** Names of the CSS custom properties for colours. */
export type ColourName = OutcomeColour | VerdictColour | PageColour | 'fault' | 'fault-band';
type OutcomeColour = 'ok' | 'fail' | 'info';
type VerdictColour = 'good' | 'bad' | 'doubt';
type PageColour = 'text' | 'muted' | 'line' | 'panel' | 'focus' | 'accent' | 'label';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Segment {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
}

export class Surface {
  readonly canvas: HTMLCanvasElement;
  readonly context: CanvasRenderingContext2D;
  readonly view: TimeView;
  width = 0;
  height = 0;

  constructor(canvas: HTMLCanvasElement, view: TimeView) {
    const context = canvas.getContext('2d', { alpha: true });
    if (context === null) throw new Error('this browser cannot draw on a canvas');
    this.canvas = canvas;
    this.context = context;
    this.view = view;
  }

  /** Clears the canvas and adapts its resolution to its size on the page. */
  begin(height: number): void {
    const ratio = window.devicePixelRatio;
    this.width = this.canvas.clientWidth;
    this.height = height;
    const deviceWidth = Math.round(this.width * ratio);
    const deviceHeight = Math.round(height * ratio);
    if (this.canvas.width !== deviceWidth || this.canvas.height !== deviceHeight) {
      this.canvas.width = deviceWidth;
      this.canvas.height = deviceHeight;
      this.canvas.style.height = `${height}px`;
    }
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
    this.context.clearRect(0, 0, this.width, height);
    this.context.font = FONT;
    this.context.textBaseline = 'middle';
  }

  get plotWidth(): number {
    return Math.max(1, this.width - MARGIN_LEFT - MARGIN_RIGHT);
  }

  x(time: number): number {
    return MARGIN_LEFT + ((time - this.view.from) / this.view.span) * this.plotWidth;
  }

  timeAt(x: number): number {
    return this.view.from + (Math.max(0, x - MARGIN_LEFT) / this.plotWidth) * this.view.span;
  }

  clipped(draw: () => void): void {
    this.context.save();
    this.context.beginPath();
    this.context.rect(MARGIN_LEFT, 0, this.plotWidth, this.height);
    this.context.clip();
    draw();
    this.context.restore();
  }

  fill(name: ColourName, x: number, y: number, width: number, height: number): void {
    this.context.fillStyle = colour(name);
    this.context.fillRect(x, y, width, height);
  }

  outline(name: ColourName, thickness: number, x: number, y: number, width: number, height: number): void {
    this.context.strokeStyle = colour(name);
    this.context.lineWidth = thickness;
    this.context.strokeRect(x, y, width, height);
  }

  line({ x1, y1, x2, y2 }: Segment, name: ColourName, thickness: number, dash: number[] = []): void {
    const { context } = this;
    context.strokeStyle = colour(name);
    context.lineWidth = thickness;
    context.setLineDash(dash);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    context.stroke();
    context.setLineDash([]);
  }

  write(name: ColourName, text: string, x: number, y: number, room?: number): void {
    this.context.fillStyle = colour(name);
    this.context.fillText(text, x, y, room);
  }

  marginLabel(text: string, y: number, name: ColourName): void {
    this.context.textAlign = 'right';
    this.write(name, text, MARGIN_LEFT - 8, y, MARGIN_LEFT - 10);
    this.context.textAlign = 'left';
  }
}

/**
 * Returns a function that calls `draw` at the next frame, once for all calls before it. Also draws when the picture
 * gets another width, as it does when its tab opens.
 */
export function createRedrawScheduler(picture: HTMLElement, draw: () => void): () => void {
  let width = picture.clientWidth;
  let scheduled = false;
  const schedule = (): void => {
    if (scheduled) return;
    scheduled = true;
    requestAnimationFrame(() => {
      scheduled = false;
      draw();
    });
  };
  new ResizeObserver(() => {
    if (picture.clientWidth !== width) schedule();
    width = picture.clientWidth;
  }).observe(picture);
  return schedule;
}

export function showTip(
  tip: HTMLElement,
  surface: Surface,
  place: Point | undefined,
  words: string | undefined,
): void {
  tip.hidden = place === undefined || words === undefined;
  if (place === undefined || words === undefined) return;
  tip.textContent = words;
  const right = surface.width - tip.offsetWidth - 4;
  tip.style.left = `${Math.max(0, Math.min(place.x + 12, right))}px`;
  const fitsBelow = place.y + 16 + tip.offsetHeight <= surface.height;
  tip.style.top = `${fitsBelow ? place.y + 16 : place.y - 8 - tip.offsetHeight}px`;
}

const colours = new Map<ColourName, string>();

export function colour(name: ColourName): string {
  return getOrInsert(colours, name, () =>
    getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim(),
  );
}

/** Call it after each change of the theme. */
export function forgetColours(): void {
  colours.clear();
}

export function drawTimeAxis(surface: Surface): void {
  const { context, view } = surface;
  for (const tick of timeTicks(view.from, view.to, surface.plotWidth / TICK_ROOM)) {
    const x = Math.round(surface.x(tick)) + 0.5;
    surface.line({ x1: x, y1: AXIS_HEIGHT, x2: x, y2: surface.height }, 'line', 1);
    const words = formatMoment(tick, view.span);
    const half = context.measureText(words).width / 2;
    // Moves labels at the edges inwards, so that none is cut off.
    const centre = clamp(x, MARGIN_LEFT + half, MARGIN_LEFT + surface.plotWidth - half);
    surface.write('muted', words, centre - half, AXIS_HEIGHT / 2);
  }
}

export function drawMoment(surface: Surface, time: number): void {
  const x = Math.round(surface.x(time));
  surface.line({ x1: x, y1: AXIS_HEIGHT, x2: x, y2: surface.height }, 'accent', 2);
}

/** Shades the periods of the faults and outlines that of the first problem. More outlines would hide the data. */
export function drawWindows(
  surface: Surface,
  faults: readonly FaultRecord[],
  problems: readonly MarkedWindow[],
  top: number,
  bottom = surface.height,
): void {
  const { context, view } = surface;
  for (const fault of faults) {
    const x = surface.x(fault.start);
    surface.fill('fault-band', x, top, Math.max(1, surface.x(fault.end ?? view.max) - x), bottom - top);
  }
  const problem = problems.at(0);
  if (problem === undefined) return;
  // Dashes cost time even outside the canvas, and a deep zoom makes the outline millions of pixels long.
  const left = clamp(surface.x(problem.from), 0, surface.width);
  const right = clamp(surface.x(problem.to), 0, surface.width);
  context.setLineDash([5, 3]);
  surface.outline('muted', 1, left, top + 1, Math.max(3, right - left), bottom - top - 2);
  context.setLineDash([]);
}
