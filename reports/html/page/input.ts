/**
 * Pointer and keys on a picture: wheel, drag and keys move the view, and clicks and keys select. The wheel zooms only
 * while the picture has the focus or Ctrl is pressed, so that it can still scroll the page.
 */
import type { PlacedCall } from './call-table.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import type { Lane } from './calls.ts';
import type { Point, Surface } from './surface.ts';
import type { TimeView } from './view.ts';

const ZOOM_STEP = 1.5;
const PAN_STEP = 0.2;
const CLICK_TOLERANCE_PX = 3;

export interface InputHandlers {
  /** `place` is undefined when the pointer leaves the canvas. */
  hover(place: Point | undefined): void;
  click?(place: Point): void;
  /** Select the next (1) or previous (-1) operation in the same lane (`time`), or one in the next lane (`lane`). */
  step(direction: 1 | -1, where: 'time' | 'lane'): void;
  clear(): void;
}

/** `target` gets the events. It must have the position of the surface's canvas. */
export function listenToPointer(
  surface: Surface,
  handlers: Pick<InputHandlers, 'hover' | 'click'>,
  target: HTMLElement = surface.canvas,
): void {
  const { view } = surface;
  const pointOnCanvas = ({ clientX, clientY }: MouseEvent): Point => {
    const { left, top } = target.getBoundingClientRect();
    return { x: clientX - left, y: clientY - top };
  };
  let drag: { readonly x: number; last: number; moved: boolean } | undefined;
  target.addEventListener(
    'wheel',
    (event) => {
      const sideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
      if (!sideways && !event.ctrlKey && document.activeElement !== target) return;
      event.preventDefault();
      if (sideways) view.pan(event.deltaX / surface.plotWidth);
      else view.zoom(ZOOM_STEP ** (event.deltaY / 100), surface.timeAt(pointOnCanvas(event).x));
    },
    { passive: false },
  );
  target.addEventListener('pointerdown', (event) => {
    drag = { x: event.clientX, last: event.clientX, moved: false };
    target.setPointerCapture(event.pointerId);
  });
  target.addEventListener('pointermove', (event) => {
    if (drag === undefined) {
      handlers.hover(pointOnCanvas(event));
      return;
    }
    drag.moved ||= Math.abs(event.clientX - drag.x) > CLICK_TOLERANCE_PX;
    if (drag.moved) view.pan((drag.last - event.clientX) / surface.plotWidth);
    drag.last = event.clientX;
  });
  target.addEventListener('pointerup', (event) => {
    if (drag?.moved === false) handlers.click?.(pointOnCanvas(event));
    drag = undefined;
  });
  target.addEventListener('pointercancel', () => (drag = undefined));
  target.addEventListener('pointerleave', () => handlers.hover(undefined));
}

export function listenToKeys(
  target: HTMLElement,
  view: TimeView,
  { step, clear }: Partial<Pick<InputHandlers, 'step' | 'clear'>> = {},
): void {
  onKeys(target, {
    '+': () => view.zoom(1 / ZOOM_STEP),
    '=': () => view.zoom(1 / ZOOM_STEP),
    '-': () => view.zoom(ZOOM_STEP),
    '0': () => view.reset(),
    ArrowLeft: () => view.pan(-PAN_STEP),
    ArrowRight: () => view.pan(PAN_STEP),
    Home: () => view.show(view.min, view.min + view.span),
    End: () => view.show(view.max - view.span, view.max),
    ...(step && {
      n: () => step(1, 'time'),
      p: () => step(-1, 'time'),
      ArrowDown: () => step(1, 'lane'),
      ArrowUp: () => step(-1, 'lane'),
    }),
    Escape: clear,
  });
}

/** Leaves other keys, and all with a modifier, to the browser. */
export function onKeys(
  target: HTMLElement,
  actions: Readonly<Record<string, (() => void) | undefined>>,
): void {
  target.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const action = actions[event.key];
    if (action === undefined) return;
    event.preventDefault();
    action();
  });
}

/** The operation one step away from `selected`, or the first visible one if none is selected. */
export function stepFrom(
  lanes: readonly Lane[],
  selected: PlacedCall | undefined,
  view: TimeView,
  direction: 1 | -1,
  where: 'time' | 'lane',
): PlacedCall | undefined {
  const firstCallFrom = (lane: Lane, time: number): PlacedCall | undefined =>
    lane.table.at(lane.rows[Math.min(lowerBound(lane.ends, time), lane.rows.length - 1)]);
  const filled = lanes.filter((lane) => lane.rows.length > 0);
  if (selected === undefined) return filled[0] && firstCallFrom(filled[0], view.from);
  if (where === 'lane') {
    const candidates = filled.filter((lane) => Math.sign(lane.number - selected.lane) === direction);
    const lane = direction === 1 ? candidates[0] : candidates.at(-1);
    return lane && firstCallFrom(lane, selected.start);
  }
  const { table, rows } = lanes[selected.lane];
  const place = rows.indexOf(selected.row);
  const hasNext = place !== -1 && place + direction in rows;
  return hasNext ? table.at(rows[place + direction]) : undefined;
}
