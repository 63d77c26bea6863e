/** A place in a target's code with the lines around it. Its line has a sign besides its colour. */
import { frameLines, placeWords, type CodePlace, type FrameLine } from '../../harness/history/code-place.ts';
import { markup, scrolling, type Child, type Markup } from './markup.ts';

export function codeFrame(place: CodePlace | undefined, linesMax?: number, note = ''): Child {
  if (place === undefined) return undefined;
  const lines = frameLines(place, linesMax).map(drawLine);
  const frame =
    lines.length === 0 ? '' : scrolling(`The code at ${placeWords(place)}`, markup`<pre>${lines}</pre>`);
  return markup`<figure class="code-frame">
    <figcaption>${placeWords(place)} <span class="hint">${note}</span></figcaption>${frame}</figure>`;
}

function drawLine({ gutter, code, isMarked, pointer = code.length }: FrameLine): Markup {
  const number = markup`<span class="gutter">${gutter}</span>`;
  if (!isMarked) return markup`<span>${number}${code}</span>`;
  const word = /^(?:[\w$#]+|.)/u.exec(code.slice(pointer))?.[0] ?? '';
  return markup`<mark>${number}${code.slice(0, pointer)}<u>${word}</u>${code.slice(pointer + word.length)}</mark>`;
}
