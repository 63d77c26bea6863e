/**
 * The suite as Markdown, for the page of a CI job. That page cannot link into an artefact, so the summary names
 * directories. Like the page, it begins with the failures.
 */
import { placeWords } from '../../harness/history/code-place.ts';
import { ENTRY_STATES, type Gate } from '../../harness/suite/gate.ts';
import { escaped } from '../markdown-text.ts';
import { plural } from '../../harness/base/words.ts';
import { entryWords } from './gate-words.ts';
import { NOT_TESTED, SIGNS, byTarget, isExcused, tallyOf, under } from './runs.ts';
import { headlineOf, originWords, splitFamilies, type Suite } from './suite.ts';
import { SIGNATURE } from './view.ts';

/** How many failures, and how many runs without a verdict, the summary names. */
const NAMED_MAX = 20;

export function suiteSummary(suite: Suite): string {
  const { state, counts, found } = headlineOf(suite);
  const undecided = suite.runs
    .filter((run) => run.state === 'unknown')
    .map(
      ({ path, target, seed, sentence }) =>
        `- ${escaped(path || `${target}, seed ${seed ?? ''}`)}: ${escaped(sentence)}`,
    );
  const blocks = [
    `## ${state.toUpperCase()}: ${suite.gate === undefined ? counts : escaped(counts)}`,
    suite.gate === undefined ? found : escaped(found),
    ...list('Distinct failures', suite.failures.filter(({ isEarlier }) => !isEarlier).map(failureItem)),
    ...(suite.gate === undefined ? [] : gateLists(suite.gate)),
    ...list('Runs with an unknown verdict', undecided),
    ...matrix(suite),
    SIGNATURE,
  ];
  return `${blocks.join('\n\n')}\n`;
}

function gateLists({ problems, entries, notes }: Gate): string[] {
  const item = (text: string): string => `- ${escaped(text)}`;
  const told = entries.map(
    (entry) =>
      `- **${ENTRY_STATES[entry.state].word}** ${escaped(entry.name)}: ${escaped(entryWords(entry))}`,
  );
  return [...list('Shards', problems.map(item)), ...list('Entries', told), ...list('Notes', notes.map(item))];
}

function list(title: string, items: readonly string[]): string[] {
  if (items.length === 0) return [];
  const rest = items.length > NAMED_MAX ? [`index.html has ${items.length - NAMED_MAX} more.`] : [];
  return [`### ${title}`, items.slice(0, NAMED_MAX).join('\n'), ...rest];
}

function failureItem(failure: Suite['failures'][number]): string {
  const { name, needs, followers = [], count, first, example, novelty, place, command } = failure;
  const { claim, cause = [], event, size, status } = failure;
  const mark = isExcused(failure) ? ` (${status})` : '';
  const facts = [
    ...(claim === undefined ? [] : [claim]),
    ...(place === undefined ? [] : [`Code: ${placeWords(place)}`]),
    ...cause,
    ...(event === undefined ? [] : [event]),
    `${name}, in ${plural(count, 'run')}. First: ${originWords(first)}. New? ${novelty.replace(/\.$/, '')}.`,
    ...(failure.shares ?? []),
    ...followers,
    ...(needs === undefined ? [] : [`Faults: ${needs}`]),
    `Smallest repro: ${size}. Run: ${example.path || 'not stored'}`,
    ...(command === undefined ? [] : [`Repeat: ${command}`]),
  ];
  return [
    `- **${escaped(first.target)}**${mark}: ${escaped(failure.sentence)}`,
    ...facts.map((fact) => `  - ${escaped(fact)}`),
  ].join('\n');
}

function matrix(suite: Suite): string[] {
  const { runs } = suite;
  const { tested, untested } = splitFamilies(suite);
  const head = ['Target / variant', 'all runs', ...tested.map(escaped)];
  const rows = [...byTarget(runs)].map(([target, own]) => [
    escaped(target),
    ...[undefined, ...tested].map((family) => tallyOf(under(family, own)).signs),
  ]);
  return [
    '### Targets and faults',
    [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n'),
    `${SIGNS.fail} failed, ${SIGNS.unknown} unknown, ${SIGNS.pass} passed, ${SIGNS.running} running, ` +
      `${NOT_TESTED} not tested.`,
    ...(untested.length === 0 ? [] : [`Not tested in any run: ${escaped(untested.join(', '))}.`]),
  ];
}
