/**
 * The section "What failed and why": a card for each group of equal problems, with its explanation, figures and
 * operations. Only the first card is unfolded, and it leaves out what the first screen shows.
 */
import { UNCAUGHT_KIND } from '../../harness/history/external/background.ts';
import type { Call } from '../../harness/history/operation.ts';
import { showKey } from '../../harness/history/words.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { buildScene, type Scene } from '../scene.ts';
import { countProblems, problemSentence } from '../../harness/history/problem-kind.ts';
import { buildGroupStory, groupProblems, buildStory, type Story } from '../story.ts';
import { plural } from '../../harness/base/words.ts';
import { codeFrame } from './code-frame.ts';
import { drawFigure } from './figures.ts';
import { markup, section, type Child, type Markup } from './markup.ts';
import { failedCalls, operationsTable } from './operations-table.ts';
import { verdictClass } from './sections.ts';
import { linkToProblem, showButton } from './viewer/links.ts';

const CARDS_MAX = 20;
const EXPLANATION_MAX = 200;
const ALSO_MAX = 20;

export function problemsSection(record: RunRecord): Markup | undefined {
  const groups = groupProblems(record.results);
  if (groups.length === 0) return undefined;
  const failures = failedCalls(record.history);
  const cards = groups
    .slice(0, CARDS_MAX)
    .map((group, index) => card(buildGroupStory(group, record), index + 1, failures, record));
  const rest = groups.length - cards.length;
  const content = markup`
    ${cards}
    ${rest > 0 ? markup`<p>results.json has ${plural(rest, 'more kind')} of problem.</p>` : undefined}`;
  return section('problems', record.results.valid === true ? 'Findings' : 'What failed and why', content);
}

function card(story: Story, number: number, failures: readonly Call[], record: RunRecord): Markup {
  const { group, problem, scene, cause } = story;
  const isOnFirstScreen = number === 1 && buildStory(record)?.problem === problem;
  const summary = record.results.checks.find(({ checker }) => checker === group.foundBy)?.summary;
  const aside = group.decides ? '' : ', which does not affect the verdict';
  const texts = [problem.title, isOnFirstScreen ? '' : problem.sentence, problem.explanation, summary];
  const [, sentence, explanation, outcome] = withoutRepeats(texts);
  const table = operationsTable(scene, failures);
  const isStack = problem.kind === UNCAUGHT_KIND;
  const paragraph = isStack ? markup`<pre>${problem.explanation}</pre>` : markup`<p>${explanation}</p>`;
  // A long explanation lists the operations, which the table shows more clearly.
  const isFolded = table !== undefined && explanation.length > EXPLANATION_MAX;
  return markup`
    <details class="problem ${group.decides ? verdictClass(group.valid) : 'is-aside'}"${number === 1 ? ' open' : ''}>
      <summary><h3 id="problem-${number}">${number}. ${problem.title}</h3></summary>
      ${isOnFirstScreen ? '' : markup`<p><strong>${sentence}</strong> ${cause.join(' ')}</p>`}
      ${scene.figures.slice(isOnFirstScreen ? 1 : 0).map((figure) => drawFigure(figure, story, record))}
      ${isOnFirstScreen ? '' : codeFrame(problem.place)}
      ${table}
      ${isFolded ? markup`<details><summary>Full explanation</summary>${paragraph}</details>` : paragraph}
      <p class="hint">Found by ${group.foundBy}${aside}. ${outcome}</p>
      ${storyActions(story, number)}
      ${isOnFirstScreen ? '' : alsoSeen(story, record)}
    </details>`;
}

/** Each text without the sentences of the texts before it. A checker may give one sentence in all its fields. */
function withoutRepeats(texts: readonly (string | undefined)[]): string[] {
  const seen = new Set<string>();
  const bare = (sentence: string): string => sentence.replace(/\.$/, '');
  return texts.map((text = '') => {
    const unseen = text.split(/(?<=\.) /).filter((sentence) => !seen.has(bare(sentence)));
    for (const sentence of unseen) seen.add(bare(sentence));
    return unseen.join(' ');
  });
}

/** What was expected, and the buttons that lead to the proof. `number` counts the groups from 1. */
export function storyActions({ problem, scene, mismatch }: Story, number: number): Markup {
  const walk = markup`<button type="button" data-walk="${number}">Walk the linearization</button>`;
  const buttons = markup`${timelineButton(scene, problem.title, ` problem ${number}`)}
    ${problem.linearization === undefined ? '' : walk}`;
  return markup`<div class="actions">${mismatch === undefined ? '' : markup`<strong>${mismatch}</strong>`}
    ${buttons}</div>`;
}

/** The other problems of the story's group, folded. */
export function alsoSeen({ also, group }: Story, record: RunRecord): Child {
  if (also === undefined) return undefined;
  const items = group.problems.slice(1, 1 + ALSO_MAX).map((problem) => {
    const scene = buildScene(problem, record);
    const key = scene.key === undefined ? '' : `Key ${showKey(scene.key)}: `;
    return markup`<li>${key}${problemSentence(problem)} ${timelineButton(scene, problem.title, '')}</li>`;
  });
  const rest = countProblems(group.problems) - 1 - items.length;
  const more = rest === 0 ? '' : markup`<li>And ${plural(rest, 'more problem')} of this kind.</li>`;
  return markup`<details class="also"><summary>${also}</summary><ul>${items}${more}</ul></details>`;
}

function timelineButton(scene: Scene, title: string, hidden: string): Child {
  const link = linkToProblem(scene, title);
  return link && showButton(link, 'Show on the timeline', hidden);
}
