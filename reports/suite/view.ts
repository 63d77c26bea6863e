/**
 * The frame and the style of the suite page and of the server's pages. A page is a list of named regions. The server
 * keeps an open page up to date by sending the regions that changed, so one function draws both the first state and
 * every later one.
 */
import { framedPage } from '../html/frame.ts';
import { hashOf, markup, type Child, type Markup } from '../html/markup.ts';
import { bundledScript } from '../html/script.ts';
import type { RunState } from './runs.ts';
import { defined } from '../../harness/base/json.ts';

export interface View {
  readonly title: string;
  /** From top to bottom. */
  readonly regions: Readonly<Record<string, Markup>>;
}

/** The footer of the page and the summary. A file without this text is the user's own, and is not overwritten. */
export const SIGNATURE = 'Made by splitbrain from the runs in the results directory.';

/** Renders a view as a page. A `live` page is served, and gets its changes as server-sent events from its own URL. */
export function viewPage({ title, regions }: View, mode: 'file' | 'served' | 'live'): string {
  const served = mode !== 'file';
  const parts = Object.entries(regions).map(
    ([name, part]) => markup`<div id="region-${name}" data-hash="${hashOf(part.html)}">${part}</div>`,
  );
  return framedPage({
    title,
    about: title,
    controls: markup`<span class="links">${served ? markup`<a href="/">All runs</a>` : ''}
      <button type="button" id="theme">Dark colours</button></span>`,
    banner: markup`<p class="alert" id="lost" role="alert" hidden>The server is not responding, so this page may be out
      of date.</p>`,
    main: markup`<div id="view" data-mode="${mode}">${parts}</div>`,
    footer: `${SIGNATURE} Times are in UTC.`,
    style: STYLE,
    script: { code: bundledScript(import.meta.url, './page/main'), data: '' },
    served,
  });
}

export function errorView(message: string): View {
  const error = markup`<section><h1>The request failed</h1><p>${message}</p></section>`;
  return { title: 'error', regions: { error } };
}

export function banner(state: RunState, headline: string, detail: Child): Markup {
  return markup`<div class="verdict is-${state}"><span class="word">${state.toUpperCase()}</span>
    <h1>${headline}</h1><p>${detail}</p></div>`;
}

/** Leaves out the facts that are undefined. */
export function factList(facts: Readonly<Record<string, Child>>): Markup {
  const rows = Object.entries(defined(facts)).map(
    ([name, value]) => markup`<dt>${name}</dt><dd>${value}</dd>`,
  );
  return markup`<dl class="facts">${rows}</dl>`;
}

const STYLE = `
#view [hidden] { display: none; } #view :is(h1, h3, p, li), .top { overflow-wrap: anywhere; }
.is-running { --edge: var(--accent); } .is-other, .is-untested, .is-excused { --edge: var(--muted); }
.links { display: flex; gap: 8px 18px; align-items: center; white-space: nowrap; }
main .links { flex-wrap: wrap; margin: 0 0 16px; } button.danger { color: var(--bad); border-color: var(--bad); }
#filters { display: grid; grid-template-columns: repeat(auto-fit, minmax(150px, 1fr)); gap: 6px 10px; align-items: end;
  margin: 0 0 16px; } #filters label { display: block; color: var(--muted); font-size: 13px; }
#filters [name] { width: 100%; min-width: 0; height: 30px; } #clear { line-height: 30px; }
#filters .is-active { color: var(--text); font-weight: 700; }
#filters .is-active > * { border: 2px solid var(--accent); }
.failure { display: grid; grid-template-columns: minmax(0, 4fr) minmax(0, 3fr); gap: 4px 32px; padding: 12px 0;
  border-top: 1px solid var(--line); align-items: start; }
.failure p, .failure h3 { margin: 0 0 3px; } .failure dl { font-size: 13px; } .failure .badge { min-width: 0; }
.failure h3 a { color: var(--text); text-decoration-color: var(--muted); text-underline-offset: 3px; }
#entries :is(pre, td:last-child), .failure code { white-space: pre-wrap; overflow-wrap: anywhere; }
#view details { margin-top: 6px; } #view details ul { margin: 4px 0; padding-left: 20px; }
#entries td:last-child { white-space: normal; width: 55%; } #entries .badge { white-space: nowrap; }
#matrix .scroll { max-height: 85vh; } #matrix table { width: auto; border-collapse: separate; border-spacing: 0; }
#matrix :is(th, td) { padding: 2px; vertical-align: middle; text-align: center; }
#matrix th { position: sticky; background: var(--panel); }
#matrix thead th { top: 0; z-index: 1; vertical-align: bottom; padding-bottom: 6px; }
#matrix thead span { writing-mode: vertical-rl; rotate: 180deg; }
#matrix tr > :first-child { left: 0; text-align: left; min-width: 120px; padding-right: 8px; font-size: 13px; }
#matrix thead tr > :first-child { z-index: 2; }
#matrix tr > :nth-child(2) { border-right: 1px solid var(--line); padding-right: 5px; }
.cell { display: inline-block; width: min-content; min-width: 34px; padding: 4px 3px; border-radius: 5px;
  font-size: 12px; line-height: 16px; font-weight: 700; text-align: center; text-decoration: none; color: var(--edge);
  background: color-mix(in srgb, var(--edge) 12%, var(--panel)); }
.cell.is-fail { color: var(--panel); background: var(--edge); } .cell.is-untested { background: none; }
.cell:is(.is-unknown, .is-excused) { box-shadow: inset 0 0 0 1px var(--edge); }
.cell[href]:hover { outline: 2px solid var(--text); }
#runs td:last-child { width: 45%; overflow-wrap: anywhere; } #runs td .hint { display: block; font-size: 13px; }
#runs input { width: 18px; height: 18px; margin: 0 10px 0 0; vertical-align: middle; }
#runs td:first-child { white-space: nowrap; } #runs code { display: block; white-space: pre-wrap; user-select: all; }
#pages tbody th { font-weight: 400; overflow-wrap: anywhere; min-width: 140px; } #pages td { white-space: normal; }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(90px, 1fr)); gap: 12px; margin: 12px 0; }
.tiles dt { color: var(--muted); font-size: 13px; }
.tiles dd { margin: 0; font-size: 24px; font-weight: 600; font-variant-numeric: tabular-nums; }
.rates { display: block; width: 100%; height: 90px; border-bottom: 1px solid var(--line); margin-bottom: 4px; }
.rates .all { fill: var(--info); opacity: .5; } .rates .ok { fill: var(--ok); }
#latest td:last-child { overflow-wrap: anywhere; } #latest .number { padding-right: 10px; }
.files { columns: 300px; list-style: none; padding: 0; margin: 0; line-height: 26px; font-size: 14px; }
.pair { table-layout: fixed; overflow-wrap: anywhere; } .pair th:first-child { width: 22%; padding-left: 8px; }
.pair tbody th { font-weight: 400; } .pair .differs { background: var(--fault-band); }
@media (max-width: 760px) {
  .failure { grid-template-columns: minmax(0, 1fr); } #runs thead, .pair thead th:first-child { display: none; }
  #runs tbody tr, .pair tr { display: grid; grid-template-columns: auto 1fr; border-top: 1px solid var(--line); }
  .pair tr { grid-template-columns: 1fr 1fr; } #runs td, .pair :is(td, th) { border: 0; padding: 3px 6px; }
  #runs td:nth-child(n + 3), .pair tbody th:first-child { grid-column: span 2; width: auto; padding-left: 6px; }
  .pair tbody th { font-weight: 600; }
}`;
