/**
 * A template tag that escapes every value that is not markup itself, and the elements that several sections need. All
 * text from a target, a node or a user must go through it.
 */
import { createHash } from 'node:crypto';
import { printableLines } from '../../harness/base/words.ts';

/** HTML that is already escaped. */
export interface Markup {
  readonly html: string;
}

/** A value in a template. Text is escaped, markup is not. */
export type Child = string | number | undefined | Markup | readonly Child[];

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** Template tag: `markup\`<p>${text}</p>\``. Values may also stand inside quoted attributes. */
export function markup(strings: TemplateStringsArray, ...children: readonly Child[]): Markup {
  return { html: String.raw({ raw: strings }, ...children.map(toHtml)) };
}

/** Marks text that we wrote ourselves as HTML, CSS or script, so that it is not escaped. */
export function trusted(html: string): Markup {
  return { html };
}

/** JSON for a page's script. Control characters become visible escapes, as they do in `markup`. */
export function pageJson(data: unknown): string {
  // JSON itself escapes the control characters below the space, and these do no harm on a page.
  return JSON.stringify(data).replaceAll(
    /[\u007f-\u009f\p{Bidi_Control}]/gu,
    (character) => `\\${printableLines(character)}`,
  );
}

/** The hash with which a Content Security Policy allows exactly this style or script. */
export function hashOf(text: string): string {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}

export function section(id: string, title: string, content: Child): Markup {
  return markup`<section id="${id}" aria-labelledby="${id}-title"><h2 id="${id}-title">${title}</h2>
    ${content}</section>`;
}

/** The head of a table. `#` marks a column of numbers: `tableHead('#Seconds', 'Node')`. */
export function tableHead(...names: readonly string[]): Markup {
  const heads = names.map((name) =>
    name.startsWith('#') ? markup`<th class="number">${name.slice(1)}</th>` : markup`<th>${name}</th>`,
  );
  return markup`<thead><tr>${heads}</tr></thead>`;
}

export function numberCells(...values: readonly (string | number)[]): Markup {
  return markup`${values.map((value) => markup`<td class="number">${value}</td>`)}`;
}

/** Lets wide content scroll sideways, also by keyboard. `label` is for screen readers. */
export function scrolling(label: string, content: Child): Markup {
  return markup`<div class="scroll" tabindex="0" role="group" aria-label="${label}">${content}</div>`;
}

export function scrollingTable(label: string, columns: readonly string[], rows: Child, caption = ''): Markup {
  const head = [caption && markup`<caption>${caption}</caption>`, tableHead(...columns)];
  return scrolling(label, markup`<table>${head}<tbody>${rows}</tbody></table>`);
}

/** A canvas that the keyboard can reach. `label` is for screen readers; `help` is the id of a longer text for them. */
export function canvas(id: string, label: string, help: string): Markup {
  return markup`<canvas id="${id}" tabindex="0" role="application" aria-label="${label}"
    aria-describedby="${help}"></canvas>`;
}

function toHtml(child: Child): string {
  if (child === undefined) return '';
  if (typeof child === 'number') return String(child);
  if (typeof child === 'string')
    return printableLines(child).replaceAll(/[&<>"']/g, (character) => ENTITIES[character]);
  return 'html' in child ? child.html : child.map(toHtml).join('');
}
