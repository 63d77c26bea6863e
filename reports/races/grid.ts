/** The grid of all pairs. Its columns have only the numbers of its rows, so that long names fit. */
import { plural } from '../../harness/base/words.ts';
import type { PairResult } from '../../harness/history/external/races.ts';
import { markup, scrolling, type Child, type Markup } from '../html/markup.ts';
import { describePair, type ShownSearch } from './search.ts';

/** A recording can have hundreds of requests, and the cells grow with the square. */
const REQUESTS_MAX = 80;
/** The worst state first. */
const SIGNS = { failed: '✗', unknown: '?', warned: '!', passed: '✓', independent: '○' };
const STATES = Object.keys(SIGNS);
const LEGEND = `✗ failed, ! warned, ? unknown, ✓ passed, ○ independent (their statements do not conflict).
  A pair without a sign was not tried. A number after a sign is that of a finding. "Alone" has the results of a
  single request.`;

const toKey = (names: readonly string[]): string => JSON.stringify(names.toSorted());

export function pairsGrid(search: ShownSearch): Child {
  const { names, omitted } = chooseRequests(search);
  if (names.length === 0) return undefined;
  // A recording may try a pair from several starting states.
  const results = Map.groupBy(search.pairs, ({ requests }) => toKey(requests));
  const cell = (...pair: string[]): Markup => pairCell(pair, results.get(toKey(pair)) ?? [], search);
  const heads = names.map((name, at) => markup`<th scope="col" title="${name}">${at + 1}</th>`);
  const rows = names.map(
    (name, at) => markup`<tr><th scope="row"><span>${at + 1}</span> ${name}</th>
      ${cell(name)}${names.map((other) => cell(name, other))}</tr>`,
  );
  const table = markup`<table class="pairs">
    <thead><tr><th scope="col">Request</th><th scope="col">Alone</th>${heads}</tr></thead>
    <tbody>${rows}</tbody></table>`;
  const rest = omitted === 0 ? '' : ` Not shown: ${plural(omitted, 'request')}; history.jsonl has all pairs.`;
  return markup`<p class="hint">${LEGEND}${rest}</p>${scrolling('Grid of pairs', table)}`;
}

/** The requests that were tried, in their own order. Of too many, those with the best results are left out. */
function chooseRequests({ requests, pairs, findings }: ShownSearch): { names: string[]; omitted: number } {
  const worstFirst = pairs.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const tried = new Set([
    ...findings.flatMap((finding) => finding.pairs.flat()),
    ...worstFirst.flatMap((pair) => pair.requests),
  ]);
  const shown = new Set([...tried].slice(0, REQUESTS_MAX));
  return {
    names: [...new Set([...requests, ...shown])].filter((name) => shown.has(name)),
    omitted: tried.size - shown.size,
  };
}

function pairCell(
  pair: readonly string[],
  results: readonly PairResult[],
  { findings, doubts }: ShownSearch,
): Markup {
  if (pair.length === 2 && results.length === 0) return markup`<td></td>`;
  const key = toKey(pair);
  const schedules = results.reduce((sum, result) => sum + result.schedules, 0);
  const title = (state: string): string =>
    `${describePair(pair)}: ${state}${pair.length === 1 ? '' : `, ${plural(schedules, 'interleaving')}`}`;
  const link = (state: PairResult['state'], id: string, number?: number): Markup =>
    markup`<a class="${state}" href="#${id}" title="${title(state)}">${SIGNS[state]}${number}</a>`;
  const links = findings
    .filter(({ pairs }) => pairs.some((requests) => toKey(requests) === key))
    .map(({ fails, number }) => link(fails ? 'failed' : 'warned', `finding-${number}`, number));
  const ofPair = doubts.findIndex(({ requests }) => toKey(requests) === key);
  // Without a reason of its own, a pair is unknown because of one of its requests, or of the whole search.
  const wider = doubts.findIndex(({ requests }) => requests.every((name) => pair.includes(name)));
  const reason = ofPair === -1 && results.some(({ state }) => state === 'unknown') ? wider : ofPair;
  if (reason !== -1) links.push(link('unknown', `doubt-${reason + 1}`));
  const worst = results
    .map(({ state }) => state)
    .sort((a, b) => STATES.indexOf(a) - STATES.indexOf(b))
    .at(0);
  if (links.length > 0 || worst === undefined) return markup`<td>${links}</td>`;
  return markup`<td class="${worst}" title="${title(worst)}">${SIGNS[worst]}</td>`;
}
