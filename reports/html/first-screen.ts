/**
 * The first screen of the page, for a reader who did not write the test: the verdict, one sentence, its picture, the
 * cause, why to believe it, and how to repeat it. The rest of the page proves it.
 */
import { findClientBug } from '../../harness/history/external/misreports.ts';
import { problemSentence } from '../../harness/history/problem-kind.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { findRunTraits } from '../../harness/history/external/run-traits.ts';
import { describeFaultCount } from '../../harness/store/fault-count.ts';
import type { RunRecord, RunRepro } from '../../harness/store/reporter.ts';
import {
  describeBrokenClaim,
  causeTitle,
  describeDecidingEvent,
  isDebuggable,
  findCode,
  groupProblems,
  reasonsToBelieve,
  buildRepeatCommand,
  buildStory,
  type Story,
} from '../story.ts';
import { describeFailureRate, describeRecipe } from '../recipe.ts';
import { type ReportedRun, buildOriginalModel } from '../shrunk-run.ts';
import { cut, setupWords, verdictWords } from '../words.ts';
import { codeFrame } from './code-frame.ts';
import { drawFigure } from './figures.ts';
import { markup, type Child, type Markup } from './markup.ts';
import { alsoSeen, storyActions } from './problems.ts';
import { verdictClass } from './sections.ts';

export const PAGES = { main: 'report.html', original: 'original.html' } as const;

export const SENTENCE_MAX = 400;
const EXPLANATION_MAX = 800;
const SIGNS = { true: '✓', false: '!', unknown: '–' } as const;

export function firstScreen(record: ReportedRun): Markup {
  const { plan, results } = record;
  const { word, meaning, exitCode } = verdictWords(results.valid);
  const story = buildStory(record);
  const hasFailed = results.valid === false;
  const variant = plan.variant === undefined ? '' : `variant ${plan.variant}, `;
  const headline = hasFailed && story !== undefined ? story.sentence : results.summary;
  return markup`
    <div class="first-screen ${verdictClass(results.valid)}">
      <div class="verdict" id="verdict" role="status" aria-live="polite">
        <span class="word">${word}</span>
        <h1>${cut(headline, SENTENCE_MAX)}</h1>
        <p><strong>${hasFailed ? describeBrokenClaim(record) : meaning}</strong>
          ${capitalized(`${variant}${describeSetup(record)}`)}. Exit code ${exitCode}.
          ${linkToOtherRun(record)}</p>
      </div>
      ${clientHint(story)}${drawCaution(record)}
      ${story === undefined ? '' : [drawEvidence(story), drawCode(story)]}
      <div class="answers">${drawCause(story, record)}${drawReasons(story, record)}${repeatAnswer(record)}</div>
      <div class="elsewhere">${story === undefined ? '' : linkToOthers(story, record)}
        ${record.repro !== undefined && isDebuggable(record) ? debugHint(record) : ''}</div>
    </div>`;
}

/** The operations of a shrunk run are listed, so its time limit and its seed say little. */
function describeSetup({ plan, results, original }: ReportedRun): string {
  if (original === undefined) return setupWords(plan, results);
  const spares = plan.spares?.length ? ` and ${plural(plan.spares.length, 'spare')}` : '';
  return `workload ${plan.workload}, ${plural(plan.nodes.length, 'node')}${spares} on ${plan.runtime}`;
}

/** What the reader must know before trusting the rest: the run was cut short, or the page leaves something out. */
function drawCaution({ results, original }: ReportedRun): Child {
  const { valid, notes = [], harnessProblems } = original?.results ?? results;
  const harnessFailure = valid === false ? harnessProblems.slice(0, 1).map(problemSentence) : [];
  const words = [...harnessFailure, ...notes.slice(0, 1)].join(' ');
  const lead = original === undefined ? '' : 'In the original run: ';
  return words === '' ? '' : markup`<p class="caution">${lead}${cut(words, SENTENCE_MAX)}</p>`;
}

function clientHint(story: Story | undefined): Child {
  const { clientHint: hint, explanation } = story?.problem ?? {};
  // For a bug in the client, the headline has no room for the remedy, so the explanation is shown here.
  const words = story !== undefined && findClientBug({ problems: [story.problem] }) ? explanation : hint;
  return words && markup`<p class="caution" id="client-hint">${cut(words, EXPLANATION_MAX)}</p>`;
}

/** Says which of the two runs of a shrunk failure the page shows, and links to the other. */
function linkToOtherRun(run: ReportedRun): Child {
  const { original, isOriginal, isSketch } = run;
  if (isOriginal)
    return markup`<span id="other-run">This is the original run. <a href="${PAGES.main}">The shrunk run</a> is easier
      to read.</span>`;
  if (original === undefined) return '';
  const { seed, operations, faults } = buildOriginalModel(run);
  const size = `${plural(operations.all, 'operation')} and ${describeFaultCount(faults)}`;
  const gap = isSketch ? ', without its logs and perhaps some operations' : '';
  return markup`<span id="other-run">This page shows the shrunk run${gap}.
    <a href="${PAGES.original}">The original run</a> had ${size}, with seed ${seed}.</span>`;
}

function debugHint({ trace }: RunRecord): Markup {
  const more = trace === undefined ? markup`, and <code>--trace</code> draws every message` : '';
  return markup`<p class="hint" id="debug"><code>npx splitbrain replay repro.json --debug</code> opens a
    debugger${more}.</p>`;
}

export function drawEvidence(story: Story): Markup {
  const figure = story.scene.figures.at(0);
  const words = markup`<p>${cut(story.problem.explanation, EXPLANATION_MAX)}</p>`;
  return markup`${figure === undefined ? words : drawFigure(figure, story, story.run)}${storyActions(story, 1)}`;
}

/** Code that belongs to another problem than the story's gets that problem's sentence, and fewer lines. */
function drawCode(story: Story): Child {
  const { place, lead } = findCode(story);
  if (lead === undefined || place === undefined) return codeFrame(place);
  const lines = place.source?.lines.slice(place.line - place.source.firstLine) ?? [];
  // A line that only opens a call says little, so the next line is shown too.
  const linesMax = lines.at(0)?.endsWith('(') ? 2 : 1;
  return codeFrame({ ...place, source: { firstLine: place.line, lines } }, linesMax, cut(lead, SENTENCE_MAX));
}

function drawCause(story: Story | undefined, { plan, results }: RunRecord): Child {
  const sentences = story?.cause ?? [];
  const mistake = results.valid === false ? plan.mistake : undefined;
  if (sentences.length === 0 && mistake === undefined) return '';
  const title = story === undefined || sentences.length === 0 ? 'The variant' : causeTitle(story);
  const lines = sentences.map((sentence) => markup`<span>${sentence}</span> `);
  return markup`<div id="cause"><h2>${title}</h2><p>${lines}</p>
    ${describeDecidingEvent(story).map((words) => markup`<p><a href="#small-run">${words}</a></p>`)}
    ${mistake === undefined ? '' : markup`<p class="hint">This variant is broken on purpose: ${mistake}</p>`}</div>`;
}

function drawReasons(story: Story | undefined, record: RunRecord): Child {
  if (record.results.valid === 'unknown') return '';
  const items = reasonsToBelieve(record, story).map(
    ({ holds, words }) => markup`<li class="${holds === 'unknown' ? 'is-aside' : verdictClass(holds)}"
      ><span aria-hidden="true">${SIGNS[`${holds}`]}</span>${words}</li>`,
  );
  return markup`<div id="belief"><h2>Evidence for the verdict</h2><ul>${items}</ul></div>`;
}

export function repeatAnswer(record: RunRecord): Markup {
  const { command, needsRepro, caveats } = buildRepeatCommand(record);
  const size = findRunTraits(record.plan).search?.words.repro;
  // The spans keep the browser from breaking a line at the hyphens of an option.
  const words = command
    .split(/( )/)
    .map((word) => (word.includes('-') ? markup`<span>${word}</span>` : word));
  return markup`<div id="repeat"><h2>Repeat it</h2>
    <pre id="command">${words}</pre>
    <p class="hint"><button type="button" data-copy="command">Copy the command</button> ${caveats.join(' ')}</p>
    ${record.repro === undefined ? '' : drawDownloadLink(record.repro, needsRepro, size)}</div>`;
}

/** A link to download repro.json. The link embeds the file, so the page alone is enough to repeat the failure. */
function drawDownloadLink(repro: RunRepro, isCommandShown: boolean, size = describeRepro(repro)): Markup {
  const { text, command } = repro;
  if (repro.hasSecrets)
    return markup`<p class="hint">This page omits repro.json, because it has secrets.</p>`;
  const address = `data:application/json;base64,${Buffer.from(text).toString('base64')}`;
  const use = isCommandShown ? '' : markup` for <code>${command}</code>`;
  return markup`<p class="hint"><a download="repro.json" href="${address}">Download repro.json</a> (${size})${use}</p>`;
}

function describeRepro({ shrunk, fails }: RunRepro): string {
  if (shrunk?.recipe !== undefined)
    return `a recipe that generates load: ${describeRecipe(shrunk.recipe)}; ${describeFailureRate(fails)}`;
  const size =
    shrunk === undefined || shrunk.unchanged
      ? 'not shrunk'
      : `shrunk to ${plural(shrunk.operations, 'operation')} on ${plural(shrunk.nodes, 'node')}`;
  return fails === undefined ? size : `${size}; ${describeFailureRate(fails)}`;
}

export function linkToOthers(story: Story, record: RunRecord): Markup {
  const others = groupProblems(record.results).filter(({ decides }) => decides).length - 1;
  const more = others === 0 ? '' : `, and ${plural(others, 'other kind')} of problem`;
  return markup`${alsoSeen(story, record)}
    <a href="#problems">The full evidence${more}</a>`;
}
