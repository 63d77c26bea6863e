/**
 * summary.md: the first screen of the page as Markdown, for the page of a CI job. Text from a target is escaped, so it
 * can make no link, image or heading there.
 */
import { capitalized, plural, printable, printableLines } from '../harness/base/words.ts';
import { placeLines, placeWords } from '../harness/history/code-place.ts';
import { problemSentence } from '../harness/history/problem-kind.ts';
import { nodeOf, showKey } from '../harness/history/words.ts';
import type { Reporter, RunRecord } from '../harness/store/reporter.ts';
import { formatProblem } from '../harness/store/results.ts';
import { listRemarks, readSearch, type ShownSearch } from './races/search.ts';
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
} from './story.ts';
import { labelCall } from './scene.ts';
import { claimsInOrder, claimWords, cut, seconds, setupWords, targetWords, verdictWords } from './words.ts';
import { toShownRecord } from './shown-record.ts';

const ROWS_MAX = 8;
const FINDINGS_MAX = 50;
/** Length limit for each escaped text, because CI servers refuse a summary of more than a megabyte. */
const TEXT_MAX = 1000;
const DEBUG =
  '`npx splitbrain replay <run> --debug` opens the run in a debugger, and `--trace` draws every message.';

export const markdown: Reporter = {
  name: 'markdown',
  file: 'summary.md',
  render: (record) => render(toShownRecord(record)),
};

function render(record: RunRecord): string {
  const { plan, results } = record;
  const search = readSearch(record);
  const { command, caveats } = buildRepeatCommand(record);
  const blocks = [
    `## ${verdictWords(results.valid).word}: ${escaped(targetWords(plan))}`,
    ...(search === undefined ? testBlocks(record) : raceBlocks(search)),
    paragraph('Repeat it', [`${setupWords(plan, results)}.`, ...caveats]),
    codeBlock(command),
    isDebuggable(record) ? DEBUG : '',
  ];
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`;
}

function raceBlocks({
  found,
  tried,
  reason,
  findings,
  problems,
  doubts,
  noise,
  ignored,
  notes,
}: ShownSearch): string[] {
  const first = (texts: readonly string[]): readonly string[] =>
    texts.length <= ROWS_MAX
      ? texts
      : [...texts.slice(0, ROWS_MAX), `The report has ${texts.length - ROWS_MAX} more.`];
  const items = findings.slice(0, FINDINGS_MAX).flatMap((finding) => {
    const { fails, sentence, name, place, remedy } = finding;
    const facts = [
      place === undefined ? name : `${name} at ${placeWords(place)}`,
      ...first(listRemarks(finding)),
      `Usual remedy: ${remedy}`,
    ];
    return [
      `- **${fails ? 'FAIL' : 'WARNING'}** ${escaped(sentence)}`,
      ...facts.map((fact) => `  - ${escaped(fact)}`),
    ];
  });
  return [
    escaped(`${capitalized(found)}. ${tried && `Tried ${tried}.`} ${reason}`),
    items.join('\n'),
    findings.length > FINDINGS_MAX ? `The report has ${findings.length - FINDINGS_MAX} more.` : '',
    paragraph('Problems of the run', first(problems.map(formatProblem))),
    paragraph('Unknown', first(doubts.map(({ sentence }) => sentence))),
    paragraph(`Noise (${plural(noise.length, 'column')})`, noise.length === 0 ? [] : [noise.join(', ')]),
    paragraph('Ignored', ignored.length === 0 ? [] : [ignored.join(', ')]),
    paragraph('Notes', first(notes)),
  ];
}

function testBlocks(record: RunRecord): string[] {
  const { results } = record;
  const story = buildStory(record);
  const claims = claimsInOrder(results).map((claim) => {
    const { word, note } = claimWords(claim);
    return [word, claim.property, note];
  });
  const isShrunk = story?.run.original !== undefined;
  // The story stands for the first group of problems.
  const others = groupProblems(results)
    .filter(({ decides }) => decides)
    .slice(story === undefined ? 0 : 1)
    .map(({ foundBy, problems }) => `${foundBy}: ${problemSentence(problems[0])}`);
  return [
    escaped(results.valid === false && story !== undefined ? describeBrokenClaim(record) : results.summary),
    ...(story === undefined ? [] : storyBlocks(story)),
    paragraph(
      `Other problems${isShrunk ? ' of the original run' : ''}`,
      results.valid === true ? [] : others.slice(0, ROWS_MAX),
    ),
    paragraph(
      'Evidence',
      reasonsToBelieve(record, story).map(({ words }) => words),
    ),
    paragraph('Notes', results.notes ?? []),
    table(['Verdict', 'Claim', 'Note'], claims),
  ];
}

function storyBlocks(story: Story): string[] {
  const { sentence, mismatch, problem, scene, cause, also } = story;
  const { place, lead = '' } = findCode(story);
  const rows = scene.calls.slice(-ROWS_MAX).map((call) => {
    const { invoke, completion } = call;
    const times = [seconds(invoke.time), completion === undefined ? 'never' : seconds(completion.time)];
    const key = invoke.key === undefined ? '' : showKey(invoke.key);
    return [
      `${call === scene.culprit ? '✗ ' : ''}${labelCall(call, scene.labels)}`,
      key,
      nodeOf(call) ?? '',
      ...times,
    ];
  });
  return [
    `**${escaped(sentence)}** ${escaped(mismatch ?? problem.explanation)}`,
    table(['Operation', 'Key', 'Node', 'Began', 'Ended'], rows),
    escaped(lead),
    place === undefined ? '' : codeBlock(placeLines(place, TEXT_MAX, ROWS_MAX).join('\n')),
    paragraph(causeTitle(story), [...cause, ...describeDecidingEvent(story)]),
    also === undefined ? '' : `${also}.`,
  ];
}

function paragraph(label: string, sentences: readonly string[]): string {
  return sentences.length === 0 ? '' : `**${label}:** ${sentences.map(escaped).join(' ')}`;
}

function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '';
  const line = (cells: readonly string[]): string => `| ${cells.map(escaped).join(' | ')} |`;
  return [line(columns), `|${'---|'.repeat(columns.length)}`, ...rows.map(line)].join('\n');
}

/** The text on one line, with no character left that Markdown gives a meaning. */
export function escaped(text: string): string {
  return (
    cut(printable(text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim()), TEXT_MAX)
      .replaceAll(/[\\`*_[\]<>|~&#$]|^[-+=]|(?<=^\d+)[.)](?= )/g, '\\$&')
      // Addresses and mentions become links even when they are escaped. A word joiner keeps them text.
      .replaceAll(/@|:(?=\/\/)|www(?=\.)/gi, '$&\u2060')
  );
}

/** A fenced code block. The fence is longer than any run of backticks in the text. */
export function codeBlock(text: string): string {
  const longest = [...text.matchAll(/`+/g)].reduce((most, [run]) => Math.max(most, run.length), 2);
  const fence = '`'.repeat(longest + 1);
  return `${fence}\n${printableLines(text)}\n${fence}`;
}
