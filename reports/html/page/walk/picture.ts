/**
 * Draws some steps of a linearization: a row for each process, a line through the points of the order, and the states
 * above them. The picture is small, so it is made of elements: the browser then scrolls it, and keeps names and labels
 * in view.
 */
import type { Call } from '../../../../harness/history/operation.ts';
import { callWords } from '../../../../harness/history/words.ts';
import { shortened } from '../calls.ts';
import { make } from '../dom.ts';
import type { Point } from '../surface.ts';
import { layOutWalk, type WalkBar } from './layout.ts';
import type { Step } from './steps.ts';

/** In pixels. */
const CHARACTER_WIDTH = 7.3;
const ROW_HEIGHT = 32;
const BAR_HEIGHT = 22;
/** Most characters of a label. The words above the picture tell the current step in full. */
const LABEL_MAX = 28;
/** A long label keeps its end, because lists and texts grow there. */
const LABEL_TAIL = 16;

/** `others` become bars without a point. Each element of a step has the step's number in `data-step`. */
export function walkPicture(steps: readonly Step[], others: readonly Call[]): HTMLElement {
  const item = (call: Call) => ({ call, width: labelWidth(callWords(call)) });
  const items = [
    ...steps.map(({ call, possible, after }) => ({
      ...item(call),
      stateWidth: possible ? labelWidth(after) : 0,
    })),
    ...others.map(item),
  ];
  const bars = layOutWalk(items, labelWidth(steps[0].before));
  const processes = [...new Set(items.map(({ call }) => Number(call.invoke.process)))].sort((a, b) => a - b);
  const rows = items.map(({ call }) => 1 + processes.indexOf(Number(call.invoke.process)));
  const end = Math.max(...bars.map(({ to }) => to)) + 2;
  const calls = items.map(({ call }, index) => {
    const step = steps.at(index);
    const stepLook = step?.possible ? 'taken' : 'stuck';
    const look = step === undefined ? 'aside' : stepLook;
    const open = (call.completion?.type ?? 'info') === 'info' ? ' walk-open' : '';
    return tagWithStep(step, box(`walk-${look}${open}`, callWords(call), bars[index], rows[index]));
  });
  const points = steps.map((_, index) => ({
    x: bars[index].point * CHARACTER_WIDTH,
    y: rows[index] * ROW_HEIGHT + BAR_HEIGHT,
  }));
  const parts = [stateRow(steps, bars, end), ...calls, ...drawOrder(steps, points)];
  const plot = make('div', { className: 'walk-plot' }, ...parts);
  plot.style.width = `${end * CHARACTER_WIDTH}px`;
  const names = ['state', ...processes.map((process) => `process ${process}`)];
  const margin = make('div', { className: 'walk-names' }, ...names.map((name) => make('div', {}, name)));
  const picture = make('div', { className: 'walk-rows' }, margin, plot);
  picture.style.setProperty('--row', `${ROW_HEIGHT}px`);
  picture.style.setProperty('--bar', `${BAR_HEIGHT}px`);
  return picture;
}

function labelWidth(words: string): number {
  return Math.min(LABEL_MAX, words.length) + 2;
}

/** A box from each change of the state to the next one. */
function stateRow(steps: readonly Step[], bars: readonly WalkBar[], end: number): HTMLElement {
  const changes = steps.flatMap(({ possible, before, after }, index) =>
    possible && before !== after ? [{ from: bars[index].point, state: after }] : [],
  );
  const boxes = [{ from: 0, state: steps[0].before }, ...changes].map(({ from, state }, index) => {
    const to = changes.at(index)?.from ?? Math.max(end, from + labelWidth(state));
    return box('walk-state', state, { from, to }, 0);
  });
  return make('div', { className: 'walk-states' }, ...boxes);
}

/** A point for each step, and a line to it from the last possible step before it. */
function drawOrder(steps: readonly Step[], points: readonly Point[]): HTMLElement[] {
  let last: Point | undefined;
  return steps.flatMap((step, index) => {
    const point = points[index];
    const start = last ?? point;
    if (step.possible) last = point;
    const look = step.possible ? '' : ' walk-stuck';
    const line = moveTo(make('div', { className: `walk-line${look}` }), start);
    line.style.width = `${Math.hypot(point.x - start.x, point.y - start.y)}px`;
    line.style.rotate = `${Math.atan2(point.y - start.y, point.x - start.x)}rad`;
    return [line, tagWithStep(step, moveTo(make('div', { className: `walk-point${look}` }), point))];
  });
}

function box(look: string, words: string, { from, to }: Omit<WalkBar, 'point'>, row: number): HTMLElement {
  const label = make('span', {}, shortened(words, LABEL_MAX, LABEL_TAIL));
  const made = make('div', { className: `walk-bar ${look}`, title: words }, label);
  made.style.width = `${(to - from) * CHARACTER_WIDTH}px`;
  return moveTo(made, { x: from * CHARACTER_WIDTH, y: row * ROW_HEIGHT });
}

function moveTo(part: HTMLElement, { x, y }: Point): HTMLElement {
  Object.assign(part.style, { left: `${x}px`, top: `${y}px` });
  return part;
}

function tagWithStep(step: Step | undefined, part: HTMLElement): HTMLElement {
  if (step !== undefined) part.dataset.step = String(step.number);
  return part;
}
