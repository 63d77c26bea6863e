/**
 * The suite page. What fails the suite comes first, and what needs no attention is folded. A store may have thousands
 * of runs, so they are embedded as data, which the script in page/ lists and filters. The rest is static HTML.
 */
import { placeWords } from '../../harness/history/code-place.ts';
import { ENTRY_STATES, type Gate } from '../../harness/suite/gate.ts';
import {
  markup,
  section,
  pageJson,
  scrolling,
  tableHead,
  trusted,
  scrollingTable,
  type Child,
  type Markup,
} from '../html/markup.ts';
import { plural } from '../../harness/base/words.ts';
import { listEntryRemarks } from './gate-words.ts';
import {
  FILTERS,
  NOT_TESTED,
  NO_SUITE,
  SIGNS,
  groupByTarget,
  cellAttributes,
  describeSeed,
  fileLink,
  filterLink,
  isExcused,
  isExcusedRun,
  packRuns,
  searchLink,
  suiteLink,
  reportLink,
  serverLink,
  startedWords,
  tallyRuns,
  filterByFamily,
  type SuiteRun,
} from './runs.ts';
import { buildHeadline } from './headline.ts';
import { originWords, splitFamilies, toState, type Suite } from './suite.ts';
import { banner, factList, type View } from './view.ts';

const FIRST_PAGES = 6;

export function suiteView(suite: Suite, served: boolean): View {
  const { state, counts, found } = buildHeadline(suite);
  // Without a "<", no text can end the element.
  const data = trusted(pageJson(packRuns(suite.runs)).replaceAll('<', '\\u003c'));
  return {
    title: suite.suites === undefined ? 'a suite' : 'all runs',
    regions: {
      verdict: banner(state, counts, found),
      failures: failuresSection(suite, served),
      entries: markup`${suite.gate && entriesSection(suite.gate)}`,
      pages: pagesSection(suite, served),
      running: runningSection(served ? suite.runs.filter((run) => run.state === 'running') : []),
      filters: filterForm(),
      matrix: matrixSection(suite, served),
      runs: runsSection(served),
      data: markup`<script type="application/json" id="suite-data">${data}</script>`,
    },
  };
}

function fold(summary: string, content: Child): Markup {
  return markup`<details><summary>${summary}</summary>${content}</details>`;
}

function foldNotes(notes: readonly string[]): Child {
  const items = notes.map((note) => markup`<li>${note}</li>`);
  return notes.length === 0 ? '' : fold(plural(notes.length, 'note'), markup`<ul class="hint">${items}</ul>`);
}

function entriesSection({ entries, problems, notes }: Gate): Markup {
  const table = (label: string, listed: typeof entries): Markup => {
    const rows = listed.map((entry) => {
      const { word, valid } = ENTRY_STATES[entry.state];
      const command = entry.command === undefined ? '' : markup`<pre>${entry.command}</pre>`;
      return markup`<tr><td><span class="badge is-${toState(valid)}">${word}</span></td>
        <th scope="row">${entry.name}</th><td>${entry.words}${command}${foldNotes(listEntryRemarks(entry))}</td></tr>`;
    });
    return scrollingTable(label, ['Verdict', 'Entry', 'Why'], rows);
  };
  const asExpected = entries.filter(({ state }) => state === 'caught' || state === 'passed');
  const others = entries.filter((entry) => !asExpected.includes(entry));
  const expectedTable = asExpected.length === 0 ? '' : table('Entries with the expected result', asExpected);
  return section('entries', 'Entries', [
    problems.map((problem) => markup`<p class="alert">${problem}</p>`),
    others.length === 0 ? '' : table('Entries that need attention', others),
    others.length === 0 || asExpected.length === 0
      ? expectedTable
      : fold(`${plural(asExpected.length, 'entry', 'entries')} as expected`, expectedTable),
    foldNotes(notes),
  ]);
}

function pagesSection({ suites = [], searches = [] }: Suite, served: boolean): Markup {
  const row = (page: { readonly started: string }, href: string, name: string, result: Child): Markup =>
    markup`<tr><th scope="row"><a href="${href}">${name}</a></th><td>${startedWords(page)}</td><td>${result}</td></tr>`;
  const rows = [
    ...suites.map((suite) => {
      const state = toState(suite.gate.valid);
      const result = markup`<span class="badge is-${suite.isEarlier ? 'other' : state}">${state.toUpperCase()}</span>
        ${suite.gate.headline}${suite.isEarlier ? ' It has run again since.' : ''}`;
      return row(suite, suiteLink(suite.id, served), suite.name, result);
    }),
    ...searches.map((search) =>
      row(search, searchLink(search.path, served), 'Findings of a search', search.title),
    ),
  ];
  if (rows.length === 0) return markup``;
  const table = (label: string, pageRows: Child): Markup =>
    scrollingTable(label, ['Page', 'Time', 'Result'], pageRows);
  const rest = rows.slice(FIRST_PAGES);
  return section('pages', 'Suites and searches', [
    table('Pages of suites and searches', rows.slice(0, FIRST_PAGES)),
    rest.length === 0 ? '' : fold(plural(rest.length, 'more page'), table('More pages', rest)),
  ]);
}

function runningSection(runs: readonly SuiteRun[]): Markup {
  if (runs.length === 0) return markup``;
  const lines = runs.map(
    (run) => markup`<p><a href="${serverLink('run', run.path)}">Watch ${run.target}</a>
      <span class="hint">${describeSeed(run)} on ${run.runtime}, since ${startedWords(run)}</span></p>`,
  );
  return section('running', 'Running now', lines);
}

/** The script adds the options. So the server never replaces a control, in which the reader may be typing. */
function filterForm(): Markup {
  const controls = Object.entries(FILTERS).map(([name, label]) => {
    const control =
      name === 'text' || name === 'seed'
        ? markup`<input type="search" name="${name}" autocomplete="off">`
        : markup`<select name="${name}" autocomplete="off"><option value="">all</option></select>`;
    return markup`<label>${label} ${control}</label>`;
  });
  return markup`<div id="filters" class="controls" role="search">${controls}
    <a href="?" id="clear" hidden>Clear filters</a></div>`;
}

function failuresSection(suite: Suite, served: boolean): Markup {
  const { failures } = suite;
  if (failures.length === 0) return markup``;
  const current = failures.filter(({ isEarlier }) => !isEarlier);
  const open = current.filter((failure) => !isExcused(failure));
  const excused = current.filter(isExcused);
  const earlier = failures.filter(({ isEarlier }) => isEarlier);
  const draw = (group: Suite['failures']): Child =>
    group.map((failure) => failureItem(failure, suite, served));
  const folded = (group: Suite['failures'], noun: string): Child =>
    group.length === 0 ? '' : fold(plural(group.length, noun), draw(group));
  const content = markup`<p class="hint" id="failures-shown"></p>${draw(open)}
    <button type="button" id="more-failures" hidden>Show all failures</button>
    ${folded(excused, 'expected or tolerated failure')}${folded(earlier, 'earlier failure')}`;
  return section('failures', 'Failures', content);
}

function failureItem(failure: Suite['failures'][number], { suites = [] }: Suite, served: boolean): Markup {
  const { name, count, first, example, isNew, status, size, novelty, command } = failure;
  const { claim, sentence, cause = [], event } = failure;
  const suite = suites.length > 0 ? (first.suite ?? NO_SUITE) : undefined;
  const runs = filterLink({ target: first.target, failure: name, status, suite });
  const style = isExcused(failure) ? 'excused' : 'fail';
  const newMark = isNew ? 'new' : undefined;
  const mark = isExcused(failure) ? status : newMark;
  const file = markup`<a href="${fileLink(example.path, 'repro.json', served)}">repro.json</a>`;
  const reproPlace = example.repro && [example.repro.stored ? file : 'in the report', ': '];
  const facts = factList({
    Code: failure.place && markup`<code>${placeWords(failure.place)}</code>`,
    Faults: failure.needs,
    'Seen in': markup`<a href="${runs}">${plural(count, 'run')}</a>`,
    Share: failure.shares?.join(' '),
    First: markup`<a href="${reportLink(first, served)}">${originWords(first)}</a>`,
    'Smallest repro': [reproPlace, size],
    New: novelty,
    Repeat: command && markup`<code>${command}</code>`,
  });
  return markup`<article class="failure" data-runs="${runs}"><div>
    <p class="hint">${mark && markup`<span class="badge is-${style}">${mark.toUpperCase()}</span>`}
      <strong>${first.target}</strong>${first.mistake === undefined ? '' : ' (wrong on purpose)'} · ${name}</p>
    <h3><a href="${reportLink(example, served)}">${sentence}</a></h3>
    <p>${[claim, ...cause, event].filter(Boolean).join(' ')}</p>
    ${failure.followers?.map((line) => markup`<p>${line}</p>`)}</div>${facts}</article>`;
}

function matrixSection(suite: Suite, served: boolean): Markup {
  const { runs } = suite;
  const { tested: families, untested } = splitFamilies(suite);
  const cell = (row: readonly SuiteRun[], family?: string): Markup => {
    const cellRuns = filterByFamily(family, row);
    const attributes = Object.entries(cellAttributes(cellRuns, family, {}, served));
    const written = attributes.map(([name, value]) => markup` ${name}="${value}"`);
    return markup`<td><a${written}>${tallyRuns(cellRuns).signs}</a></td>`;
  };
  const rows = [...groupByTarget(runs)].map(
    ([target, row]) =>
      markup`<tr><th scope="row">${target}</th>${cell(row)}${families.map((family) => cell(row, family))}</tr>`,
  );
  const heads = families.map((family) => markup`<th data-family="${family}"><span>${family}</span></th>`);
  const table = markup`<table><thead><tr><th>Target / variant</th><th><span>all runs</span></th>${heads}</tr></thead>
    <tbody>${rows}</tbody></table>`;
  const absent = markup`<p class="hint">${untested.join(', ')}</p>`;
  const key = (state: string, sign: string, words: string): Markup =>
    markup`<span><span class="cell is-${state}">${sign}</span> ${words}</span>`;
  const content = markup`
    <p class="hint">A run counts under each fault type that was confirmed in it. That fault need not be the
      cause of its failure.</p>
    <div class="controls">${key('fail', SIGNS.fail, 'failed')}${key('unknown', SIGNS.unknown, 'unknown')}
      ${runs.some(isExcusedRun) ? key('excused', SIGNS.fail, 'failed, but expected or tolerated') : ''}
      ${key('pass', SIGNS.pass, 'passed')}${key('running', SIGNS.running, 'running')}
      ${key('untested', NOT_TESTED, 'not tested')}</div>
    ${scrolling('Runs of each target under each fault type', table)}
    <p class="hint" id="matrix-shown"></p>
    ${untested.length === 0 ? '' : fold(`${plural(untested.length, 'fault type')} that no run had`, absent)}`;
  return section('matrix', 'Targets and faults', content);
}

function runsSection(served: boolean): Markup {
  const content = markup`<noscript><p>The list of runs and the filters need JavaScript.</p></noscript>
    <div class="controls"><span class="hint" id="runs-shown" role="status"></span>
      ${served ? markup`<button type="button" id="compare" disabled>Compare two selected runs</button>` : ''}</div>
    <table>${tableHead('Verdict', 'Run', 'Started', 'What happened')}<tbody id="run-rows"></tbody></table>
    <button type="button" id="more-runs" hidden>Show more runs</button>`;
  return section('runs', 'Runs', content);
}
