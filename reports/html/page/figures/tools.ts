/**
 * What the script adds to the figures of problems: it fits a wide one into the page, and saves one as a file.
 *
 * A figure opens at its beginning, but its impossible step is usually at its end. So a figure that is a little too wide
 * is drawn smaller, and one that is much too wide says so.
 */
import { make } from '../dom.ts';
import { redraws } from '../surface.ts';
import { svgOf } from './svg.ts';

/** Below this scale, labels are hard to read. */
const SCALE_MIN = 0.75;
const NAME_MAX = 60;

export function equipFigures(): void {
  for (const figure of document.querySelectorAll<HTMLElement>('figure[data-title]')) {
    const tools = make(
      'div',
      { className: 'tools' },
      button('Save as SVG', () => save(figure)),
    );
    figure.prepend(tools);
    const frame = figure.querySelector<HTMLElement>('.scroll');
    if (frame === null) continue;
    const further = button('More to the right →', () => frame.scrollBy(frame.clientWidth * SCALE_MIN, 0));
    tools.prepend(further);
    const adjust = (): void => {
      further.hidden = fit(frame);
    };
    redraws(figure, adjust);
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
  const text = svgOf(whole, title, getComputedStyle(whole).getPropertyValue('--panel'));
  whole.remove();
  const name =
    title
      .toLowerCase()
      .match(/[\p{L}\d]+/gu)
      ?.join('-') ?? 'figure';
  const href = `data:image/svg+xml,${encodeURIComponent(text)}`;
  Object.assign(make('a'), { href, download: `${name.slice(0, NAME_MAX)}.svg` }).click();
}
