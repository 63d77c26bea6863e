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

export function listRaceParts(search: ShownSearch, room: number): Part[] {
  const { findings, doubts, problems, noise, ignored, notes, tried, reason } = search;
  const failures = findings.filter(({ fails }) => fails).map((finding) => findingLines(finding, room));
  const warnings = findings.filter(({ fails }) => !fails).map((finding) => findingLines(finding, room));
  const excused = failures.length === 0 ? listExcused(search) : [];
  const sentences = (texts: readonly string[]): Item[] =>
    [...new Set(texts)].map((text) => [wrap(text, room, 1), wrap(text, room, 8)]);
  return [
    { label: '', lines: () => wrap(reason, room, 4), size: [4, 4] },
    listPart('Failure', failures, [Infinity, 6]),
    listPart('Warning', warnings, [Infinity, 3]),
    listPart('Problem', sentences(problems.map(formatProblem)), [6, 2]),
    listPart('Unknown', sentences(doubts.map(({ sentence }) => sentence)), [
      Infinity,
      failures.length > 0 ? 2 : 8,
    ]),
    { label: 'Tried', lines: () => wrap(tried, room, 2), size: [2, 2] },
    omittedPart('Ignored', `${plural(ignored.length, 'name')} in the target's ignore`, ignored, room),
    omittedPart('Excused', `differences in ${plural(excused.length, 'table')}`, excused, room),
    omittedPart('Noise', `${plural(noise.length, 'column')} not compared`, noise, room),
    listPart('Note', sentences(notes), [6, 1]),
  ];
}

/** One entry of a list in its forms: the first has one line, and each of the others says more. */
type Item = readonly (readonly string[])[];

/** Names and the line for the target are never cut, because people copy them. */
function findingLines(finding: ShownFinding, room: number): Item {
  const { name, sentence, place, exceptions, followers } = finding;
  const at = place === undefined ? [] : [`at ${printable(place.file)}:${place.line}`];
  const join = (start: string, ends: readonly string[], width: number): string[] => {
    const both = [start, ...ends].join(' ');
    return both.length <= width ? [both] : [start, ...ends];
  };
  const [first, ...rest] = join(plain(name), at, room);
  const indent = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);
  const offer =
    finding.ignore === undefined ? [] : join(IF_BOOKKEEPING, [plain(formatIgnore(finding))], room - 4);
  const title = (race: NamedRace): string => `${labelFollower(race)} ${plain(race.name)}`;
  const story = [
    ...wrap(sentence, room - 2, 3),
    ...rest,
    ...[...describeTest(finding), ...exceptions].flatMap((line) => wrap(line, room - 2, 2)),
  ];
  const told = (race: NamedRace): string[] => [title(race), ...indent(wrap(race.sentence, room - 4, 2))];
  const tables = new Set(
    followers.flatMap(({ table = finding.table }) => (table === finding.table ? [] : `\`${table}\``)),
  );
  const more =
    tables.size === 0
      ? plural(followers.length, 'more name') + ' in the report'
      : `Also affects ${formatList([...tables])}`;
  const summary = followers.length === 0 ? [] : wrap(more, room - 2, 2);
  const remedy = wrap(`Remedy: ${finding.remedy}`, room - 2, 3);
  return [
    [],
    [...story, ...summary],
    [...story, ...summary, ...remedy],
    [...story, ...followers.map(title), ...remedy, ...offer],
    [...story, ...followers.flatMap(told), ...remedy, ...offer],
  ].map((lines) => [first, ...indent(lines)]);
}

/** Each item gets a line. Then they grow in turns, the first ones first, as long as there is room. */
function listPart(label: string, items: readonly Item[], size: Part['size']): Part {
  const lines = (most: number): string[] => {
    const shown = items.map(([short]) => short);
    for (let form = 1; items.length <= most && items.some(({ length }) => form < length); form++)
      for (const [at, item] of items.entries()) {
        const longer = item.at(form) ?? shown[at];
        if (shown.with(at, longer).flat().length <= most) shown[at] = longer;
      }
    // Sentences that begin alike are equal once they are cut.
    const different = [...new Map(shown.map((item) => [item.join('\n'), item])).values()];
    if (different.length === items.length && items.length <= most) return shown.flat();
    const told = different.slice(0, most - 1);
    return [
      ...told.flat(),
      `${most === 1 ? items.length : `… and ${items.length - told.length} more`} in the report`,
    ];
  };
  return { label, lines, size };
}

/** The data that was not compared. */
function omittedPart(label: string, head: string, names: readonly string[], room: number): Part {
  const lines = (most: number): string[] => {
    const whole = names.length === 0 ? [] : wrap(`${head}: ${names.join(', ')}`, room, Infinity);
    return whole.length <= most
      ? whole
      : wrap(`${head}, listed in the report: ${names.join(', ')}`, room, most);
  };
  return { label, lines, size: [4, 1] };
}
