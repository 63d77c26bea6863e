/** Draws the figures of a problem (harness/history/figure.ts) with their captions. None of them needs a script. */
import {
  listFigureMoments,
  type Cell,
  type Figure,
  type RingFigure,
  type TableFigure,
} from '../../harness/history/figure.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { toTestTime } from '../scene.ts';
import type { Story } from '../story.ts';
import { formatCount } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { cut, seconds } from '../words.ts';
import { lanesPicture } from './lanes.ts';
import { markup, scrolling, type Child, type Markup } from './markup.ts';
import { findMemberCall, linkTo } from './viewer/links.ts';

/** The most members that a ring shows side by side. Longer rings, and all rings on a phone, are drawn vertically. */
const RING_ACROSS_MAX = 4;
const TEXT_MAX = 300;

export function drawFigure(figure: Figure, story: Story, record: RunRecord): Markup {
  const usesLogTimes = listFigureMoments(figure).some((moment) => typeof moment !== 'number');
  const notes = compact([
    figure.shape === 'lanes' && 'Time runs left to right, not to scale.',
    usesLogTimes && clockWords(record),
  ]);
  return markup`
    <figure class="figure-${figure.shape}" data-title="${figure.title}">
      <figcaption>${figure.title} <span class="hint">${notes.join(' ')}</span></figcaption>
      ${drawPicture(figure, story, record)}
    </figure>`;
}

function clockWords({ results }: RunRecord): string {
  const isSkewed = results.faults.some(({ family }) => family === 'clock');
  return `Times from logs come from the nodes' own clocks${isSkewed ? ', which a fault may have skewed' : ''}.`;
}

function drawPicture(figure: Figure, story: Story, record: RunRecord): Markup {
  switch (figure.shape) {
    case 'lanes':
      return lanesPicture(figure, story, record);
    case 'ring':
      return drawRing(figure, story);
    case 'table':
      return drawTable(figure, record);
  }
}

/** The members in a row with arrows between them. The last arrow leads back to the first member. */
function drawRing({ members }: RingFigure, { scene }: Story): Markup {
  const parts = members.map(({ name, lines, arrow, reason }, place) => {
    const next = (place + 1) % members.length;
    const call = findMemberCall(name, scene);
    return markup`
      <div class="member"${call && linkTo({ operation: call.invoke.index })}>
        <b>${name}</b>${lines.map((line) => markup`<code>${cut(line, TEXT_MAX)}</code>`)}</div>
      <div class="arrow ${next === 0 ? 'back' : 'on'}">
        <b>${name} before ${members[next].name} (${arrow})</b>${cut(reason, TEXT_MAX)}</div>`;
  });
  return markup`<div class="ring ${members.length > RING_ACROSS_MAX ? 'down' : 'across'}">${parts}</div>`;
}

function drawTable({ title, columns, rows }: TableFigure, record: RunRecord): Markup {
  const content = (cell: Cell): Child => {
    if (typeof cell !== 'object') return typeof cell === 'number' ? formatCount(cell) : cut(cell, TEXT_MAX);
    if ('wrong' in cell) return markup`<span class="mark wrong">✗ ${content(cell.wrong)}</span>`;
    const time = toTestTime(cell.at, record);
    return markup`<span class="moment"${linkTo({ from: time, to: time, words: title })}>${seconds(time)}</span>`;
  };
  const head = columns.map((name) => (name === '' ? markup`<td></td>` : markup`<th>${name}</th>`));
  const body = rows.map(
    ([name = '', ...cells]) =>
      markup`<tr><th scope="row">${content(name)}</th>${cells.map((cell) => markup`<td>${content(cell)}</td>`)}</tr>`,
  );
  return scrolling(title, markup`<table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table>`);
}
