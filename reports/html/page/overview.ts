/**
 * The strip above the timeline. It shows the whole run (successful operations per second, faults, problems) and frames
 * the period that the timeline shows. Drag on it to select another period.
 */
import { OUTCOMES } from './call-table.ts';
import type { Windows } from './data.ts';
import type { Completed } from './stats.ts';
import { colour, drawWindows, MARGIN_LEFT, Surface } from './surface.ts';
import { TimeView } from './view.ts';

const HEIGHT = 24;
const BARS = 300;

export class Overview {
  readonly #surface: Surface;
  readonly #view: TimeView;
  readonly #run: Windows;
  readonly #bars = new Uint32Array(BARS);

  /** `view` is the timeline's period: the frame shows it, and dragging changes it. */
  constructor(canvas: HTMLCanvasElement, view: TimeView, run: Windows) {
    this.#surface = new Surface(canvas, new TimeView(view.max));
    this.#view = view;
    this.#run = run;
    this.#listen(canvas);
  }

  setCalls({ ends, outcomes }: Completed): void {
    this.#bars.fill(0);
    const ok = OUTCOMES.indexOf('ok');
    for (let index = 0; index < ends.length; index++) {
      if (outcomes[index] === ok) this.#bars[Math.floor((ends[index] / this.#view.max) * BARS)]++;
    }
  }

  draw(): void {
    const surface = this.#surface;
    surface.begin(HEIGHT);
    const { context } = surface;
    surface.marginLabel('whole run', HEIGHT / 2, 'muted');
    surface.clipped(() => {
      drawWindows(surface, this.#run.faults, this.#run.problems, 0);
      const most = Math.max(1, ...this.#bars);
      const width = surface.plotWidth / BARS;
      context.fillStyle = colour('ok');
      this.#bars.forEach((count, index) => {
        const height = (count / most) * (HEIGHT - 4);
        context.fillRect(MARGIN_LEFT + index * width, HEIGHT - height, width + 0.5, height);
      });
      const from = surface.x(this.#view.from);
      const to = surface.x(this.#view.to);
      context.fillStyle = colour('panel');
      context.globalAlpha = 0.6;
      context.fillRect(MARGIN_LEFT, 0, from - MARGIN_LEFT, HEIGHT);
      context.fillRect(to, 0, surface.width - to, HEIGHT);
      context.globalAlpha = 1;
      surface.outline('focus', 2, from + 1, 1, Math.max(2, to - from - 2), HEIGHT - 2);
    });
  }

  #listen(canvas: HTMLCanvasElement): void {
    let start: number | undefined;
    // A click moves the frame. Only a drag changes its length.
    const isDrag = (from: number, to: number): boolean => Math.abs(to - from) > this.#view.max / 200;
    canvas.addEventListener('pointerdown', (event) => {
      start = this.#surface.timeAt(event.offsetX);
      canvas.setPointerCapture(event.pointerId);
    });
    canvas.addEventListener('pointermove', (event) => {
      if (start === undefined) return;
      const now = this.#surface.timeAt(event.offsetX);
      if (isDrag(start, now)) this.#view.show(Math.min(start, now), Math.max(start, now));
    });
    canvas.addEventListener('pointerup', (event) => {
      const now = this.#surface.timeAt(event.offsetX);
      if (start !== undefined && !isDrag(start, now))
        this.#view.show(now - this.#view.span / 2, now + this.#view.span / 2);
      start = undefined;
    });
  }
}
