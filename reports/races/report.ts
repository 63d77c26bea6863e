/** report.html for a search for races. Such a run has no operations and no faults, so findings take their place. */
import { capitalized, plural } from '../../harness/base/words.ts';
import { problemSentence } from '../../harness/history/problem-kind.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { codeFrame } from '../html/code-frame.ts';
import { repeatAnswer } from '../html/first-screen.ts';
import { framedPage } from '../html/frame.ts';
import { markup, type Child, type Markup } from '../html/markup.ts';
import { bundledScript } from '../html/script.ts';
import { verdictClass } from '../html/sections.ts';
import { STORY_STYLE } from '../html/styles/story-style.ts';
import { cut, setupWords, targetWords, verdictWords } from '../words.ts';
import { findingBadge, findingCard, withCode } from './finding.ts';
import { pairsGrid } from './grid.ts';
import type { ShownSearch } from './search.ts';
import { RACES_STYLE } from './style.ts';

const HEADLINE_MAX = 400;
const HOW_PAIRS_ARE_JUDGED = `Two requests that run at once must leave the data as they would one after the other,
  in either order, and succeed only as they do in that order. An interleaving holds one request before a statement
  while the other runs. Each finding has occurred again after a fresh start.`;
const HOW_FAULTS_ARE_JUDGED = `Each request also runs alone, with its connection broken at each write and commit.
  A lost reply or a kill must neither repeat its work nor lose its job.`;
const NOISE_HINT =
  'These columns differ between equal serial runs, so a race that shows only in them is not found.';
const IGNORED_HINT = "The target's ignore names this data, so a race that shows only in it is not found.";
const UNPAIRED_HINT =
  'These routes write the same table, but were not raced with each other. A test that sends both would pair them.';
const EXCUSED_HINT =
  'This data differed from every serial run, and a rule has accepted that. An invariant would check it.';

export function renderRacesPage(record: RunRecord, search: ShownSearch): string {
  const { plan, results } = record;
  const { findings, doubts: unknownReasons, noise, ignored, excused = [], unpaired = [], notes } = search;
  const problems = search.problems.map(
    (problem) =>
      markup`<h3>${problemSentence(problem)}</h3><pre>${problem.explanation}</pre>${codeFrame(problem.place)}`,
  );
  const unknownItems = unknownReasons.map(
    ({ sentence }, index) => markup`<li id="doubt-${index + 1}">${withCode(sentence)}</li>`,
  );
  const excuses = excused.map(
    ({ table, rule, reason }) => markup`<li><code>${table}</code>: ${rule}. ${reason}</li>`,
  );
  const unpairedItems = unpaired.map(
    ({ requests, table }) => markup`<li>${requests.join(' and ')}: <code>${table}</code></li>`,
  );
  const codeItem = (name: string): Markup => markup`<li><code>${name}</code></li>`;
  const candidates: [id: string, title: string, content: Child][] = [
    ['findings', 'Findings', findings.length === 0 ? undefined : findings.map(findingCard)],
    ['problems', 'Problems of the run', problems.length === 0 ? undefined : problems],
    ['pairs', 'Pairs', pairsGrid(search)],
    ['unpaired', 'Never paired', list(unpairedItems, UNPAIRED_HINT)],
    ['doubts', 'What is unknown', list(unknownItems)],
    ['noise', `Noise: ${plural(noise.length, 'column')}`, list(noise.map(codeItem), NOISE_HINT)],
    ['ignored', 'Ignored', list(ignored.map(codeItem), IGNORED_HINT)],
    ['excused', 'Excused', list(excuses, EXCUSED_HINT)],
    ['notes', 'Notes', list(notes.map((note) => markup`<li>${withCode(note)}</li>`))],
  ];
  const sections = candidates.filter(([, , content]) => content !== undefined);
  const links = sections.map(([id, title]) => markup`<li><a href="#${id}">${title}</a></li>`);
  return framedPage({
    title: `${verdictWords(results.valid).word}: ${plan.targetName}, races`,
    about: `run ${plan.runId}`,
    controls: markup`<button type="button" id="theme">Dark colours</button>`,
    banner: markup`${firstScreen(record, search)}<nav aria-label="On this page"><ul>${links}</ul></nav>`,
    main: sections.map(
      ([id, title, content]) =>
        markup`<section id="${id}" aria-labelledby="${id}-title">
          <h2 id="${id}-title">${title}</h2>${content}</section>`,
    ),
    style: STORY_STYLE + RACES_STYLE,
    footer: `Made by splitbrain ${plan.versions.splitbrain} from the files in the run's directory. Works offline.`,
    script: { code: bundledScript(import.meta.url, '../html/static-page/main'), data: '' },
  });
}

/** Returns undefined for an empty list, so that its section is left out. */
function list(items: readonly Markup[], hint = ''): Child {
  return items.length === 0
    ? undefined
    : markup`${hint && markup`<p class="hint">${hint}</p>`}<ul>${items}</ul>`;
}

function firstScreen(record: RunRecord, { findings, found, tried }: ShownSearch): Markup {
  const { plan, results } = record;
  const { word, meaning, exitCode } = verdictWords(results.valid);
  const hasFailures = findings.some(({ fails }) => fails);
  const headline = hasFailures || results.valid === true ? `${targetWords(plan)}: ${found}` : results.summary;
  const injectsFaults = plan.races?.tests === undefined;
  const rule = injectsFaults ? `${HOW_PAIRS_ARE_JUDGED} ${HOW_FAULTS_ARE_JUDGED}` : HOW_PAIRS_ARE_JUDGED;
  const index = findings.map(
    (finding) =>
      markup`<li>${findingBadge(finding)} <a href="#finding-${finding.number}">${withCode(finding.sentence)}</a></li>`,
  );
  return markup`
    <div class="first-screen ${verdictClass(results.valid)}">
      <div class="verdict" id="verdict" role="status">
        <span class="word">${word}</span><h1>${withCode(cut(headline, HEADLINE_MAX))}</h1>
        <p><strong>${results.valid === 'unknown' ? meaning : ''} ${tried && `Tried ${tried}.`}</strong>
          ${capitalized(setupWords(plan, results))}. Exit code ${exitCode}.</p>
      </div>
      ${index.length === 0 ? '' : markup`<ol class="index">${index}</ol>`}
      <div class="answers"><div><h2>How it judges</h2><p>${rule}</p></div>${repeatAnswer(record)}</div>
    </div>`;
}
