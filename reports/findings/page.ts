/**
 * The page that lists the findings of a search. It lies in `<results>/findings/` and links to the runs beside it, so
 * the results directory can be moved as a whole. Each search gets a file of its own: the path that an earlier search
 * has printed never shows the findings of a later one.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { writeRunFile } from '../../harness/base/files/run-file.ts';
import { fromHere } from '../../harness/base/shell.ts';
import { formatDuration } from '../../harness/base/time.ts';
import { version } from '../../harness/base/version.ts';
import { capitalized, formatCount, plural } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import type { ExplorationReport } from '../exploration.ts';
import { codeFrame } from '../html/code-frame.ts';
import { framedPage } from '../html/frame.ts';
import { markup, scrollingTable, section, type Child, type Markup } from '../html/markup.ts';
import { bundledScript } from '../html/script.ts';
import { verdictClass } from '../html/sections.ts';
import { STORY_STYLE } from '../html/styles/story-style.ts';
import { describeFailureRate } from '../recipe.ts';
import { factList } from '../suite/view.ts';
import { cut, targetWords, verdictWords } from '../words.ts';
import {
  type FoundFailure,
  type SearchFinding,
  type SearchSymptom,
  describeExample,
  describeNeeds,
  describeSize,
  describeEvidence,
  describeShare,
  formatKnownFlags,
  nameSimilar,
} from './finding.ts';

type ListedSearch = Pick<
  ExplorationReport,
  'valid' | 'targetName' | 'variant' | 'param' | 'runs' | 'seeds' | 'elapsedMs' | 'interrupted' | 'findings'
>;

const SENTENCE_MAX = 800;
const STYLE = `
main, h1, .verdict p, tbody :is(th, td) { overflow-wrap: anywhere; } tbody th { font-weight: 400; min-width: 220px; }
tbody td { min-width: 130px; } tbody .number { min-width: 0; } h2 { font-size: 17px; }
section:target { outline: 2px solid var(--doubt); } .facts button { font-size: 12px; padding: 0 8px; }
@media (max-width: 640px) { dl.facts { grid-template-columns: minmax(0, 1fr); } }`;

/** Writes the page of a search's findings into the results directory, and returns its relative path. */
export function writeFindingsPage(report: ListedSearch, directory: string): string {
  const pageDirectory = join(directory, 'findings');
  const stamp = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const name = `${stamp}-${randomBytes(3).toString('hex')}.html`;
  mkdirSync(pageDirectory, { recursive: true });
  writeRunFile(pageDirectory, name, renderPage(report, pageDirectory));
  return fromHere(join(pageDirectory, name));
}

function renderPage(report: ListedSearch, pageDirectory: string): string {
  const { valid, runs, seeds, elapsedMs, interrupted, findings = [] } = report;
  const headline = `${targetWords(report)}: ${plural(findings.length, 'finding')}`;
  const effort = `${plural(runs, 'run')} in ${formatDuration(elapsedMs)}, seeds ${seeds.first} to ${seeds.last}`;
  return framedPage({
    title: `${verdictWords(valid).word}: ${headline}`,
    about: 'the findings of a search',
    controls: markup`<button type="button" id="theme">Dark colours</button>`,
    banner: markup`<div class="verdict ${verdictClass(valid)}"><span class="word">${verdictWords(valid).word}</span>
      <h1>${headline}</h1><p>${effort}${interrupted ? ', interrupted' : ''}. Later runs mostly avoid the faults of
      earlier findings, so the counts do not compare how likely the bugs are.</p></div>`,
    main: [
      section('findings', 'Findings', drawIndex(findings, runs)),
      findings.map((finding, index) => drawFinding(finding, index + 1, report, pageDirectory)),
    ],
    style: STORY_STYLE + STYLE,
    footer: `Made by splitbrain ${version()}. Run the commands in the directory in which the search was started.`,
    script: { code: bundledScript(import.meta.url, '../html/static-page/main'), data: '' },
  });
}

function drawIndex(findings: readonly SearchFinding[], runCount: number): Markup {
  const drawRow = (
    finding: SearchFinding,
    number: number,
  ): Markup => markup`<tr><th scope="row"><a href="#finding-${number}">${number}. ${finding.name}</a></th>
      <td>${describeShare(finding, runCount)}</td><td class="number">${formatCount(finding.symptoms.length)}</td>
      <td>${describeNeeds(finding)}</td>
      <td>${finding.example === undefined ? 'not saved' : describeSize(finding.example)}</td></tr>`;
  const rows = findings.map((finding, index) => drawRow(finding, index + 1));
  return scrollingTable('All findings', ['Name', 'Seen in', '#Symptoms', 'Faults', 'Smallest repro'], rows);
}

function drawFinding(
  finding: SearchFinding,
  number: number,
  { runs, findings = [] }: ListedSearch,
  pageDirectory: string,
): Markup {
  const { name, afterMs, example, symptoms } = finding;
  const similar = nameSimilar(finding, findings);
  const id = `finding-${number}`;
  const facts = factList({
    'Seen in': `${describeShare(finding, runs)}, first after ${formatDuration(afterMs)}`,
    Faults: capitalized(describeNeeds(finding)),
    'May be the same bug as': similar && `${capitalized(similar)}; the evidence does not decide`,
    'Smallest repro': example === undefined ? 'No run was saved' : describeRepro(example),
    [example?.report === undefined ? 'Files' : 'Report']:
      example && drawLink(example.report ?? example.directory, pageDirectory),
    Repeat:
      example && drawCopyable(`${id}-command`, example.command, `Copy the command of finding ${number}`),
    'Search past it': drawCopyable(
      `${id}-flag`,
      formatKnownFlags(finding),
      `Copy the flags of finding ${number}`,
    ),
  });
  const sentence = example && markup`<p>${cut(describeExample(finding) ?? '', SENTENCE_MAX)}</p>`;
  return section(id, `${number}. ${name}`, [
    sentence,
    codeFrame(example?.place),
    facts,
    symptoms.length > 1 ? drawSymptoms(symptoms, number, pageDirectory) : '',
  ]);
}

function drawSymptoms(symptoms: readonly SearchSymptom[], number: number, pageDirectory: string): Markup {
  const rows = symptoms.map(({ name, runs, evidence, example }) => {
    const title = example?.report === undefined ? name : drawLink(example.report, pageDirectory, name);
    const reason = evidence === undefined ? 'Described above' : capitalized(describeEvidence(evidence));
    return markup`<tr><th scope="row">${title}</th><td class="number">${formatCount(runs)}</td><td>${reason}</td></tr>`;
  });
  const columns = ['Symptom', '#Runs', 'Why it belongs here'];
  return scrollingTable(`The symptoms of finding ${number}`, columns, rows);
}

function describeRepro(example: FoundFailure): string {
  const { shrunk, seed, unrepeatable } = example;
  return compact([
    `${capitalized(describeSize(example))}, from seed ${seed}`,
    ...(shrunk?.broken ?? []).slice(0, 3),
    shrunk?.fails && describeFailureRate(shrunk.fails),
    unrepeatable === true && 'it did not fail when it was repeated',
  ]).join('; ');
}

function drawLink(path: string, pageDirectory: string, text = path): Markup {
  const address = relative(pageDirectory, path).split(sep).map(encodeURIComponent).join('/');
  return markup`<a href="${address}">${text}</a>`;
}

function drawCopyable(id: string, text: string, label: string): Child {
  return markup`<code id="${id}">${text}</code>
    <button type="button" data-copy="${id}" aria-label="${label}">Copy</button>`;
}
