/** The grid of all pairs. Each column is headed by the number of a row, and not by its name, so that long names fit. */
import { plural } from '../../harness/base/words.ts';
import type { PairResult } from '../../harness/history/external/races.ts';
import { markup, scrolling, type Child, type Markup } from '../html/markup.ts';
import { describePair, type ShownSearch } from './search.ts';

/** A recording can have hundreds of requests, and the number of cells is the square of theirs. */
const REQUESTS_MAX = 80;
/** The worst state first. */
const SIGNS = { failed: '✗', unknown: '?', warned: '!', passed: '✓', independent: '○' };
const STATES = Object.keys(SIGNS);
const LEGEND = `✗ failed, ! warned, ? unknown, ✓ passed, ○ independent (their statements do not conflict).
  A pair without a sign was not tried. A number after a sign is that of a finding. "Alone" has the results of a
  single request.`;

const toKey = (names: readonly string[]): string => JSON.stringify(names.toSorted());
const compareWorstFirst = (a: PairResult, b: PairResult): number =>
  STATES.indexOf(a.state) - STATES.indexOf(b.state);

export function pairsGrid(search: ShownSearch): Child {
  const { names, omitted } = chooseRequests(search);
  if (names.length === 0) return undefined;
  // A recording may try a pair from several starting states.
  const results = Map.groupBy(search.pairs, ({ requests }) => toKey(requests));
  const cell = (...pair: string[]): Markup => pairCell(pair, results.get(toKey(pair)) ?? [], search);
  const heads = names.map((name, index) => markup`<th scope="col" title="${name}">${index + 1}</th>`);
  const rows = names.map(
    (name, index) => markup`<tr><th scope="row"><span>${index + 1}</span> ${name}</th>
      ${cell(name)}${names.map((other) => cell(name, other))}</tr>`,
  );
  const table = markup`<table class="pairs">
    <thead><tr><th scope="col">Request</th><th scope="col">Alone</th>${heads}</tr></thead>
    <tbody>${rows}</tbody></table>`;
  const omittedNote =
    omitted === 0 ? '' : ` Not shown: ${plural(omitted, 'request')}; history.jsonl has all pairs.`;
  return markup`<p class="hint">${LEGEND}${omittedNote}</p>${scrolling('Grid of pairs', table)}`;
}

/** Returns the tried requests in their original order. If there are too many, those with the best results go. */
function chooseRequests({ requests, pairs, findings }: ShownSearch): { names: string[]; omitted: number } {
  const worstFirst = pairs.toSorted(compareWorstFirst);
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

/** A cell links to the pair's findings and to the reason why it is unknown. Otherwise it shows its worst state. */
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
  let reasonIndex = doubts.findIndex(({ requests }) => toKey(requests) === key);
  // Without a reason of its own, a pair is unknown because of one of its requests, or of the whole search.
  if (reasonIndex === -1 && results.some(({ state }) => state === 'unknown'))
    reasonIndex = doubts.findIndex(({ requests }) => requests.every((name) => pair.includes(name)));
  if (reasonIndex !== -1) links.push(link('unknown', `doubt-${reasonIndex + 1}`));
  const worst = results.toSorted(compareWorstFirst).at(0)?.state;
  if (links.length > 0 || worst === undefined) return markup`<td>${links}</td>`;
  return markup`<td class="${worst}" title="${title(worst)}">${SIGNS[worst]}</td>`;
}
