/** The parts of the terminal summary for a search for races. If space is short, sentences are dropped before names. */
import { formatList, plural, printable } from '../../harness/base/words.ts';
import { listExcused } from '../../harness/history/external/races.ts';
import { formatProblem } from '../../harness/store/results.ts';
import { plain, wrap } from '../terminal/layout.ts';
import type { Part } from '../terminal/parts.ts';
import {
  IF_BOOKKEEPING,
  type NamedRace,
  type ShownFinding,
  type ShownSearch,
  describeTest,
  formatIgnore,
  labelFollower,
} from './search.ts';

/** The labels of the parts, in the order in which they are shortened if the summary is too long. */
export const RACES_SHORTENED_FIRST = [
  'Noise',
  'Ignored',
  'Excused',
  'Note',
  'Warning',
  'Unknown',
  'Problem',
  'Failure',
];

/** @param width the number of columns for the text of a part */
export function listRaceParts(search: ShownSearch, width: number): Part[] {
  const { findings, doubts: unknownReasons, problems, noise, ignored, notes, tried, reason } = search;
  const failures = findings.filter(({ fails }) => fails).map((finding) => findingLines(finding, width));
  const warnings = findings.filter(({ fails }) => !fails).map((finding) => findingLines(finding, width));
  const excused = failures.length === 0 ? listExcused(search) : [];
  const toItems = (texts: readonly string[]): Item[] =>
    [...new Set(texts)].map((text) => [wrap(text, width, 1), wrap(text, width, 8)]);
  const unknownSize = { most: Infinity, least: failures.length > 0 ? 2 : 8 };
  return [
    { label: '', lines: () => wrap(reason, width, 4), size: { most: 4, least: 4 } },
    listPart('Failure', failures, { most: Infinity, least: 6 }),
    listPart('Warning', warnings, { most: Infinity, least: 3 }),
    listPart('Problem', toItems(problems.map(formatProblem)), { most: 6, least: 2 }),
    listPart('Unknown', toItems(unknownReasons.map(({ sentence }) => sentence)), unknownSize),
    { label: 'Tried', lines: () => wrap(tried, width, 2), size: { most: 2, least: 2 } },
    omittedPart('Ignored', `${plural(ignored.length, 'name')} in the target's ignore`, ignored, width),
    omittedPart('Excused', `differences in ${plural(excused.length, 'table')}`, excused, width),
    omittedPart('Noise', `${plural(noise.length, 'column')} not compared`, noise, width),
    listPart('Note', toItems(notes), { most: 6, least: 1 }),
  ];
}

/** The alternative forms of one entry, as lists of lines. The first has one line, and each further one says more. */
type Item = readonly (readonly string[])[];

const indent = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

/** Puts the texts on one line if they fit there, and otherwise each on its own line. */
function joinIfFits(texts: readonly string[], width: number): readonly string[] {
  const line = texts.join(' ');
  return line.length <= width ? [line] : texts;
}

/** Names and the suggested `ignore` are never cut, because people copy them. */
function findingLines(finding: ShownFinding, width: number): Item {
  const { name, sentence, place, exceptions, followers } = finding;
  const location = place === undefined ? [] : [`at ${printable(place.file)}:${place.line}`];
  const [heading, ...wrappedLocation] = joinIfFits([plain(name), ...location], width);
  const details = [
    ...wrap(sentence, width - 2, 3),
    ...wrappedLocation,
    ...[...describeTest(finding), ...exceptions].flatMap((line) => wrap(line, width - 2, 2)),
  ];
  const nameFollower = (race: NamedRace): string => `${labelFollower(race)} ${plain(race.name)}`;
  const describeFollower = (race: NamedRace): string[] => [
    nameFollower(race),
    ...indent(wrap(race.sentence, width - 4, 2)),
  ];
  const followerSummary = followers.length === 0 ? [] : wrap(summarizeFollowers(finding), width - 2, 2);
  const remedy = wrap(`Remedy: ${finding.remedy}`, width - 2, 3);
  const ignoreHint =
    finding.ignore === undefined ? [] : joinIfFits([IF_BOOKKEEPING, plain(formatIgnore(finding))], width - 4);
  return [
    [],
    [...details, ...followerSummary],
    [...details, ...followerSummary, ...remedy],
    [...details, ...followers.map(nameFollower), ...remedy, ...ignoreHint],
    [...details, ...followers.flatMap(describeFollower), ...remedy, ...ignoreHint],
  ].map((lines) => [heading, ...indent(lines)]);
}

function summarizeFollowers({ table: causeTable, followers }: ShownFinding): string {
  const otherTables = new Set(
    followers.flatMap(({ table }) => (table === undefined || table === causeTable ? [] : `\`${table}\``)),
  );
  if (otherTables.size === 0) return `${plural(followers.length, 'more name')} in the report`;
  return `Also affects ${formatList([...otherTables])}`;
}

function listPart(label: string, items: readonly Item[], size: Part['size']): Part {
  const lines = (linesMax: number): string[] => {
    const forms = pickForms(items, linesMax);
    // Sentences that begin alike are equal once they are cut, and are then shown once.
    const distinctForms = [...new Map(forms.map((form) => [form.join('\n'), form])).values()];
    if (distinctForms.length === items.length && items.length <= linesMax) return forms.flat();
    const shown = distinctForms.slice(0, linesMax - 1);
    const omitted = linesMax === 1 ? items.length : `… and ${items.length - shown.length} more`;
    return [...shown.flat(), `${omitted} in the report`];
  };
  return { label, lines, size };
}

/** Begins with each item's shortest form. In each round, every item gets its next form if the lines still fit. */
function pickForms(items: readonly Item[], linesMax: number): (readonly string[])[] {
  const forms = items.map(([shortest]) => shortest);
  if (items.length > linesMax) return forms;
  for (let round = 1; items.some(({ length }) => round < length); round++)
    for (const [index, item] of items.entries()) {
      const longer = item.at(round) ?? forms[index];
      if (forms.with(index, longer).flat().length <= linesMax) forms[index] = longer;
    }
  return forms;
}

/** Lists data that was not compared. If the list must be cut, the part refers to the report. */
function omittedPart(label: string, head: string, names: readonly string[], width: number): Part {
  const lines = (linesMax: number): string[] => {
    const whole = names.length === 0 ? [] : wrap(`${head}: ${names.join(', ')}`, width, Infinity);
    return whole.length <= linesMax
      ? whole
      : wrap(`${head}, listed in the report: ${names.join(', ')}`, width, linesMax);
  };
  return { label, lines, size: { most: 4, least: 1 } };
}
