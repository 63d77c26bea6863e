/** summary.md: the first screen of the page as Markdown, for the page of a CI job. */
import { printableLines } from '../harness/base/words.ts';
import { placeLines } from '../harness/history/code-place.ts';
import { problemSentence } from '../harness/history/problem-kind.ts';
import type { Reporter, RunRecord } from '../harness/store/reporter.ts';
import { type RunModel, buildRunModel, describeRunSize } from '../harness/store/run-model.ts';
import { compact } from './compact.ts';
import { ROWS_MAX, TEXT_MAX, escaped, paragraph } from './markdown-text.ts';
import { describeRun } from './run-kinds.ts';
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
import { formatExchanges } from './terminal/exchange-lines.ts';
import { labelCall, labelKeys, labelNode } from './scene.ts';
import {
  claimsInOrder,
  claimWords,
  describeCounts,
  describeSource,
  seconds,
  setupWords,
  targetWords,
  verdictWords,
} from './words.ts';
import { toShownRecord } from './shown-record.ts';

const DEBUG =
  '`npx splitbrain replay <run> --debug` opens the run in a debugger, and `--trace` draws every message.';

export const markdown: Reporter = {
  name: 'markdown',
  file: 'summary.md',
  render: (record) => render(toShownRecord(record)),
};

function render(record: RunRecord): string {
  const { plan, results } = record;
  const description = describeRun(record);
  const { command, caveats } = buildRepeatCommand(record);
  const blocks = [
    `## ${verdictWords(results.valid).word}: ${escaped(targetWords(plan))}`,
    ...(description?.listMarkdownBlocks() ?? testBlocks(record)),
    paragraph('Repeat it', [`${setupWords(plan, results)}.`, ...caveats]),
    codeBlock(command),
    isDebuggable(record) ? DEBUG : '',
  ];
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`;
}

function testBlocks(record: RunRecord): string[] {
  const { results } = record;
  const story = buildStory(record);
  const model = buildRunModel(record);
  const claims = claimsInOrder(results).map((claim) => {
    const { word, note } = claimWords(claim);
    return [word, claim.property, note];
  });
  const isShrunk = story?.run.original !== undefined;
  const reasons = reasonsToBelieve(record, story).map(({ words }) => words);
  // The story already describes the first group of problems.
  const others = groupProblems(results)
    .filter(({ decides }) => decides)
    .slice(story === undefined ? 0 : 1)
    .map(({ foundBy, problems }) => `${foundBy}: ${problemSentence(problems[0])}`);
  return [
    escaped(results.valid === false && story !== undefined ? describeBrokenClaim(record) : results.summary),
    ...(story === undefined ? [] : storyBlocks(story, model)),
    paragraph(
      `Other problems${isShrunk ? ' of the original run' : ''}`,
      results.valid === true ? [] : others.slice(0, ROWS_MAX),
    ),
    paragraph('Evidence', reasons),
    paragraph('Name of the failure', compact([model.failure])),
    paragraph(model.shrunk === undefined ? 'The run' : 'The original run', [`${describeCounts(model)}.`]),
    paragraph('The shrunk run', model.shrunk === undefined ? [] : [`${describeRunSize(model.shrunk)}.`]),
    paragraph('Notes', results.notes ?? []),
    table(['Verdict', 'Claim', 'Note'], claims),
  ];
}

function storyBlocks(story: Story, model: RunModel): string[] {
  const { sentence, mismatch, problem, scene, cause, also } = story;
  const { place, lead = '' } = findCode(story);
  const rows = scene.calls.slice(-ROWS_MAX).map((call) => {
    const { invoke, completion } = call;
    const times = [seconds(invoke.time), completion === undefined ? 'never' : seconds(completion.time)];
    return [
      `${call === scene.culprit ? '✗ ' : ''}${labelCall(call, scene.labels)}`,
      labelKeys(call),
      labelNode(call, scene),
      ...times,
    ];
  });
  const exchanges = formatExchanges(scene.exchanges, TEXT_MAX, ROWS_MAX);
  return [
    `${describeSource(model)}**${escaped(sentence)}** ${escaped(mismatch ?? problem.explanation)}`,
    escaped(problem.clientHint ?? ''),
    table(['Operation', 'Key', 'Node', 'Began', 'Ended'], rows),
    exchanges.length === 0 ? '' : `Requests of the operation marked ✗:\n\n${codeBlock(exchanges.join('\n'))}`,
    escaped(lead),
    place === undefined ? '' : codeBlock(placeLines(place, TEXT_MAX, ROWS_MAX).join('\n')),
    paragraph(causeTitle(story), [...cause, ...describeDecidingEvent(story)]),
    also === undefined ? '' : `${also}.`,
  ];
}

function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '';
  const line = (cells: readonly string[]): string => `| ${cells.map(escaped).join(' | ')} |`;
  return [line(columns), `|${'---|'.repeat(columns.length)}`, ...rows.map(line)].join('\n');
}

/** The fence is longer than any run of backticks in the text, so the text cannot end the block. */
export function codeBlock(text: string): string {
  const longest = [...text.matchAll(/`+/g)].reduce((most, [run]) => Math.max(most, run.length), 2);
  const fence = '`'.repeat(longest + 1);
  return `${fence}\n${printableLines(text)}\n${fence}`;
}
