/**
 * The suite page. What makes the suite red comes first, and what needs no attention is folded. The table of targets by
 * families of faults and the runs follow. The runs travel as data, because a store may have thousands; page/ lists and
 * filters them. The rest is static HTML.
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
  NOT_TESTED,
  SIGNS,
  byTarget,
  cellAttributes,
  describeSeed,
  fileLink,
  reportLink,
  serverLink,
  startedWords,
  tallyOf,
  under,
  type SuiteRun,
} from './runs.ts';
import { headlineOf, originWords, reproWords, splitFamilies, type Suite } from './suite.ts';
import { banner, factList, type View } from './view.ts';

export function suiteView(suite: Suite, served: boolean): View {
  const { state, counts, found } = headlineOf(suite);
  // Without a "<", no text can end the element.
  const data = trusted(pageJson(suite.runs).replaceAll('<', '\\u003c'));
  return {
    title: 'all runs',
    regions: {
      verdict: banner(state, counts, found),
      failures: failuresSection(suite, served),
      ...(suite.gate === undefined ? {} : { entries: entriesSection(suite.gate, suite, served) }),
      running: runningSection(served ? suite.runs.filter((run) => run.state === 'running') : []),
      filters: filterForm(suite),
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

function entriesSection({ entries, problems, notes }: Gate, { failures }: Suite, served: boolean): Markup {
  const table = (label: string, own: typeof entries): Markup => {
    const rows = own.map((entry) => {
      const { word, valid } = ENTRY_STATES[entry.state];
      const style = valid === 'unknown' ? 'unknown' : valid ? 'pass' : 'fail';
      const command = entry.command === undefined ? '' : markup`<pre>${entry.command}</pre>`;
      return markup`<tr><td><span class="badge is-${style}">${word}</span></td><th scope="row">${entry.name}</th>
        <td>${entry.words}${command}${foldNotes(listEntryRemarks(entry))}</td></tr>`;
    });
    return scrollingTable(label, ['Verdict', 'Entry', 'Why'], rows);
  };
  const fine = entries.filter(({ state }) => state === 'caught' || state === 'passed');
  const others = entries.filter((entry) => !fine.includes(entry));
  const fineTable = fine.length === 0 ? '' : table('Entries with the expected result', fine);
  const excused = failures
    .filter(({ isExcused }) => isExcused)
    .map((failure) => failureItem(failure, served));
  return section('entries', 'Entries', [
    problems.map((problem) => markup`<p class="alert">${problem}</p>`),
    others.length === 0 ? '' : table('Entries that need attention', others),
    others.length === 0 || fine.length === 0
      ? fineTable
      : fold(`${plural(fine.length, 'entry', 'entries')} as expected`, fineTable),
    excused.length === 0 ? '' : fold(plural(excused.length, 'expected or tolerated failure'), excused),
    foldNotes(notes),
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

function filterForm(suite: Suite): Markup {
  const { runs } = suite;
  const choice = (label: string, name: string, values: readonly (string | undefined)[]): Markup => {
    const options = [...new Set(values)]
      .filter((value) => value !== undefined)
      .map((value) => markup`<option value="${value}">${value}</option>`);
    return markup`<label>${label} <select name="${name}"><option value="">all</option>${options}</select></label>`;
  };
  const field = (label: string, name: 'target' | 'state' | 'failure' | 'runtime' | 'commit'): Markup =>
    choice(label, name, runs.map((run) => run[name]).sort());
  return markup`<div id="filters" class="controls" role="search">
    ${field('Target', 'target')}${choice('Fault', 'family', splitFamilies(suite).tested)}${field('Verdict', 'state')}
    ${field('Failure', 'failure')}${field('Runtime', 'runtime')}${field('Commit', 'commit')}
    <label>Text <input type="search" name="text"></label><a href="?" id="clear" hidden>Clear filters</a></div>`;
}

function failuresSection(suite: Suite, served: boolean): Markup {
  const failures = suite.failures.filter(({ isExcused }) => !isExcused);
  if (failures.length === 0) return markup``;
  const content = markup`<p class="hint" id="failures-shown"></p>
    ${failures.map((failure) => failureItem(failure, served))}
    <button type="button" id="more-failures" hidden>Show all failures</button>`;
  return section('failures', 'Failures', content);
}

function failureItem(failure: Suite['failures'][number], served: boolean): Markup {
  const {
    name,
    count,
    first,
    example,
    isNew,
    novelty,
    claim,
    sentence,
    cause = [],
    event,
    command,
  } = failure;
  const filter = new URLSearchParams({ target: first.target, failure: name }).toString();
  const file = markup`<a href="${fileLink(example.path, 'repro.json', served)}">repro.json</a>`;
  const place = example.repro && [example.repro.stored ? file : 'in the report', ': '];
  const facts = factList({
    ...(failure.place && { Code: markup`<code>${placeWords(failure.place)}</code>` }),
    ...(failure.needs !== undefined && { Faults: failure.needs }),
    'Seen in': markup`<a href="?${filter}#runs">${plural(count, 'run')}</a>`,
    ...(failure.shares && { Share: failure.shares.join(' ') }),
    First: markup`<a href="${reportLink(first, served)}">${originWords(first)}</a>`,
    'Smallest repro': [place, reproWords(example)],
    New: novelty,
    ...(command === undefined ? {} : { Repeat: markup`<code>${command}</code>` }),
  });
  return markup`<article class="failure" data-target="${first.target}" data-failure="${name}"><div>
    <p class="hint">${isNew ? markup`<span class="badge is-fail">NEW</span>` : ''}
      <strong>${first.target}</strong>${first.mistake === undefined ? '' : ' (wrong on purpose)'} · ${name}</p>
    <h3><a href="${reportLink(example, served)}">${sentence}</a></h3>
    <p>${[claim, ...cause, event].filter(Boolean).join(' ')}</p>
    ${failure.followers?.map((line) => markup`<p>${line}</p>`)}</div>${facts}</article>`;
}

function matrixSection(suite: Suite, served: boolean): Markup {
  const { runs } = suite;
  const { tested: families, untested } = splitFamilies(suite);
  const cell = (row: readonly SuiteRun[], family?: string): Markup => {
    const own = under(family, row);
    const attributes = Object.entries(cellAttributes(own, family, new URLSearchParams(), served));
    const written = attributes.map(([name, value]) => markup` ${name}="${value}"`);
    return markup`<td><a${written}>${tallyOf(own).signs}</a></td>`;
  };
  const rows = [...byTarget(runs)].map(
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
      ${key('pass', SIGNS.pass, 'passed')}${key('running', SIGNS.running, 'running')}
      ${key('untested', NOT_TESTED, 'not tested')}</div>
    ${scrolling('Runs of each target under each fault type', table)}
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
