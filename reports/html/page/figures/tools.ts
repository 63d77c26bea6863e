/**
 * Adds tools to the figures of problems: fitting into the page, and saving as a file. The impossible step is usually at
 * a figure's right end, so a figure that is too wide is scaled down, or else gets a button that scrolls to the right.
 */
import { make } from '../dom.ts';
import { createRedrawScheduler } from '../surface.ts';
import { traceToSvg } from './svg.ts';

/** Below this scale, labels are hard to read. */
const SCALE_MIN = 0.75;
const NAME_MAX = 60;

export function equipFigures(): void {
  for (const figure of document.querySelectorAll<HTMLElement>('figure[data-title]')) {
    const saveButton = button('Save as SVG', () => save(figure));
    const tools = make('div', { className: 'tools' }, saveButton);
    figure.prepend(tools);
    const frame = figure.querySelector<HTMLElement>('.scroll');
    if (frame === null) continue;
    const further = button('More to the right →', () => frame.scrollBy(frame.clientWidth * SCALE_MIN, 0));
    tools.prepend(further);
    const adjust = (): void => {
      further.hidden = fit(frame);
    };
    createRedrawScheduler(figure, adjust);
    adjust();
  }
}

function button(words: string, act: () => void): HTMLButtonElement {
  const made = make('button', { className: 'link' }, words);
  made.addEventListener('click', act);
  return made;
}

/** Scales the content down if it then fits. Returns whether it fits. */
function fit(frame: HTMLElement): boolean {
  // Borders and letters do not shrink in proportion, so each scale is measured.
  for (let percent = 100; percent >= 100 * SCALE_MIN; percent -= 5) {
    frame.style.setProperty('--fit', `${percent}%`);
    if (frame.scrollWidth <= frame.clientWidth) return true;
  }
  frame.style.removeProperty('--fit');
  return false;
}

/** The file has the whole figure, however much of it the window shows. */
function save(figure: HTMLElement): void {
  const { title = '' } = figure.dataset;
  const whole = figure.cloneNode(true) as HTMLElement;
  whole.classList.add('saving');
  document.body.append(whole);
  const text = traceToSvg(whole, title, getComputedStyle(whole).getPropertyValue('--panel'));
  whole.remove();
  const words = title.toLowerCase().match(/[\p{L}\d]+/gu);
  const name = words?.join('-') ?? 'figure';
  const href = `data:image/svg+xml,${encodeURIComponent(text)}`;
  Object.assign(make('a'), { href, download: `${name.slice(0, NAME_MAX)}.svg` }).click();
}
