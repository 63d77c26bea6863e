/**
 * The page of a history file that another tool has recorded. It has the viewer and the evidence of a run's report. A
 * file has no plan, faults or logs, so the first screen and the tabs leave those out.
 */
import { basename } from 'node:path';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { version } from '../../harness/base/version.ts';
import { plural } from '../../harness/base/words.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import { mapMoments } from '../../harness/history/figure.ts';
import { type History, countOutcomes } from '../../harness/history/operation.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { toShownRecord } from '../shown-record.ts';
import { buildStory } from '../story.ts';
import { sumOperations } from '../../harness/store/run-model.ts';
import { cut, verdictWords } from '../words.ts';
import { SENTENCE_MAX, drawEvidence, linkToOthers } from './first-screen.ts';
import { chartsSection, walkSection } from './live-sections.ts';
import { type Markup, markup } from './markup.ts';
import { problemsSection } from './problems.ts';
import { assemblePage } from './report.ts';
import { verdictClass } from './sections.ts';
import { viewerSection } from './viewer/viewer.ts';

export interface CheckedFile {
  readonly path: string;
  /** Describes a history that passes, such as `linearizable`. */
  readonly adjective: string;
  readonly verdict: Verdict;
  readonly history: History;
  /** False if the positions of the entries stand for their times. */
  readonly isTimed: boolean;
}

/** The viewer needs a plan, which a history file does not have. */
const BLANK_PLAN = {
  runId: '',
  workload: '',
  seed: '',
  runtime: '',
  nemesis: 'none',
  command: '',
  nodes: [],
  concurrency: 0,
  timeLimitMs: 0,
  operationTimeoutMs: 0,
  intervalMs: 0,
};
const UNTIMED = 'this page draws the entries one millisecond apart, because the file has no times';

export function renderHistoryPage(file: CheckedFile): string {
  const record = toShownRecord(toRecord(file));
  const { valid } = record.results;
  return assemblePage(record, {
    title: `${verdictWords(valid).word}: ${basename(file.path)}`,
    about: file.path,
    banner: drawBanner(record, file),
    tabs: [
      ['viewer', 'Timeline', viewerSection(record, { shown: 0, omitted: 0 }, undefined)],
      ['problems', valid === false ? 'What failed' : 'Findings', problemsSection(record)],
      ['walk', 'Linearization', walkSection(record)],
      ['charts', 'Latency', file.isTimed ? chartsSection(record) : undefined],
    ],
    footer: `Made by splitbrain ${version()} from a history file. Works offline.`,
  });
}

function drawBanner(record: RunRecord, { path, adjective, verdict: { examined } }: CheckedFile): Markup {
  const { valid, summary, notes = [], counts } = record.results;
  const story = buildStory(record);
  const claim = {
    true: `is ${adjective}`,
    false: `is not ${adjective}`,
    unknown: `may or may not be ${adjective}`,
  };
  const checked = valid === true && examined !== undefined ? ` Checked: ${judgedWords(examined)}.` : '';
  return markup`
    <div class="first-screen ${verdictClass(valid)}">
      <div class="verdict" id="verdict" role="status" aria-live="polite">
        <span class="word">${verdictWords(valid).word}</span>
        <h1>${cut(valid === false && story !== undefined ? story.sentence : summary, SENTENCE_MAX)}</h1>
        <p><strong>${basename(path)} ${claim[`${valid}`]}.</strong>
          It has ${plural(sumOperations(counts).all, 'operation')}.${checked}</p>
      </div>
      ${notes.map((note) => markup`<p class="caution">Note: ${cut(note, SENTENCE_MAX)}</p>`)}
      ${story && [drawEvidence(story), markup`<div class="elsewhere">${linkToOthers(story, record)}</div>`]}
    </div>`;
}

/** The file as a run without nodes and faults, whose clock starts at its first entry. */
function toRecord({ path, adjective, verdict, history, isTimed }: CheckedFile): RunRecord {
  const first = history.reduce((earliest, { time }) => Math.min(earliest, time), Infinity);
  const convert = (time: number): number => (time - first) * (isTimed ? 1 : NANOS_PER_MS);
  const convertProblem = ({ window, figures, ...problem }: Problem): Problem => ({
    ...problem,
    ...(window && { window: [convert(window[0]), convert(window[1])] }),
    ...(figures && { figures: figures.map((figure) => mapMoments(figure, convert)) }),
  });
  const shown = history.map((entry) => ({ ...entry, time: convert(entry.time) }));
  const { valid, summary, notes = [] } = verdict;
  const problems = verdict.problems.map(convertProblem);
  return {
    isHistoryFile: true,
    plan: {
      ...BLANK_PLAN,
      target: path,
      targetName: path,
      started: new Date(0).toISOString(),
      versions: { splitbrain: version(), node: process.versions.node, engine: 0 },
    },
    results: {
      valid,
      summary,
      claims: [],
      faults: [],
      harnessProblems: [],
      checks: [{ ...verdict, checker: `the check "${adjective}"`, problems, tookMs: 0 }],
      counts: countOutcomes(history),
      durationNs: shown.at(-1)?.time ?? 0,
      notes: isTimed ? notes : [...notes, UNTIMED],
    },
    history: shown,
    logs: {},
  };
}
