/**
 * The suite as Markdown, for the page of a CI job. That page cannot link into an artefact, so the summary names
 * directories. Like the page, it begins with the failures.
 */
import { placeWords } from '../../harness/history/code-place.ts';
import { ENTRY_STATES, type Gate } from '../../harness/suite/gate.ts';
import { escaped } from '../markdown-text.ts';
import { plural } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { entryWords } from './gate-words.ts';
import {
  NOT_TESTED,
  SIGNS,
  groupByTarget,
  isExcused,
  tallyRuns,
  filterByFamily,
  type SuiteRun,
} from './runs.ts';
import { buildHeadline } from './headline.ts';
import { originWords, splitFamilies, type Suite } from './suite.ts';
import { SIGNATURE } from './view.ts';

const LIST_ITEMS_MAX = 20;

export function suiteSummary(suite: Suite): string {
  const { state, counts, found } = buildHeadline(suite);
  const unknownRuns = suite.runs.filter((run) => run.state === 'unknown').map(unknownRunItem);
  const blocks = [
    `## ${state.toUpperCase()}: ${suite.gate === undefined ? counts : escaped(counts)}`,
    suite.gate === undefined ? found : escaped(found),
    ...list('Distinct failures', suite.failures.filter(({ isEarlier }) => !isEarlier).map(failureItem)),
    ...(suite.gate === undefined ? [] : gateLists(suite.gate)),
    ...list('Runs with an unknown verdict', unknownRuns),
    ...matrix(suite),
    SIGNATURE,
  ];
  return `${blocks.join('\n\n')}\n`;
}

function unknownRunItem({ path, target, seed = '', sentence }: SuiteRun): string {
  return `- ${escaped(path || `${target}, seed ${seed}`)}: ${escaped(sentence)}`;
}

function gateLists({ problems, entries, notes }: Gate): string[] {
  const item = (text: string): string => `- ${escaped(text)}`;
  const entryItems = entries.map(
    (entry) =>
      `- **${ENTRY_STATES[entry.state].word}** ${escaped(entry.name)}: ${escaped(entryWords(entry))}`,
  );
  return [
    ...list('Shards', problems.map(item)),
    ...list('Entries', entryItems),
    ...list('Notes', notes.map(item)),
  ];
}

function list(title: string, items: readonly string[]): string[] {
  if (items.length === 0) return [];
  const rest = items.length > LIST_ITEMS_MAX ? [`index.html has ${items.length - LIST_ITEMS_MAX} more.`] : [];
  return [`### ${title}`, items.slice(0, LIST_ITEMS_MAX).join('\n'), ...rest];
}

function failureItem(failure: Suite['failures'][number]): string {
  const { name, needs, followers = [], count, first, example, novelty, place, command } = failure;
  const { claim, cause = [], event, size, status } = failure;
  const mark = isExcused(failure) ? ` (${status})` : '';
  const facts = compact([
    claim,
    place && `Code: ${placeWords(place)}`,
    ...cause,
    event,
    `${name}, in ${plural(count, 'run')}. First: ${originWords(first)}. New? ${novelty.replace(/\.$/, '')}.`,
    ...(failure.shares ?? []),
    ...followers,
    needs && `Faults: ${needs}`,
    `Smallest repro: ${size}. Run: ${example.path || 'not stored'}`,
    command && `Repeat: ${command}`,
  ]);
  return [
    `- **${escaped(first.target)}**${mark}: ${escaped(failure.sentence)}`,
    ...facts.map((fact) => `  - ${escaped(fact)}`),
  ].join('\n');
}

function matrix(suite: Suite): string[] {
  const { runs } = suite;
  const { tested, untested } = splitFamilies(suite);
  const head = ['Target / variant', 'all runs', ...tested.map(escaped)];
  const rows = [...groupByTarget(runs)].map(([target, targetRuns]) => [
    escaped(target),
    ...[undefined, ...tested].map((family) => tallyRuns(filterByFamily(family, targetRuns)).signs),
  ]);
  return [
    '### Targets and faults',
    [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n'),
    `${SIGNS.fail} failed, ${SIGNS.unknown} unknown, ${SIGNS.pass} passed, ${SIGNS.running} running, ` +
      `${NOT_TESTED} not tested.`,
    ...(untested.length === 0 ? [] : [`Not tested in any run: ${escaped(untested.join(', '))}.`]),
  ];
}
