/** The parts of the terminal summary for a search for races. If space is short, sentences are dropped before names. */
import { plural, printable } from '../../harness/base/words.ts';
import { formatProblem } from '../../harness/store/results.ts';
import { plain, wrap } from '../terminal/layout.ts';
import type { Part } from '../terminal/parts.ts';
import type { ShownFinding, ShownSearch } from './search.ts';

export const RACES_SHORTENED_FIRST = ['Noise', 'Note', 'Warning', 'Unknown', 'Problem', 'Failure'];

export function listRaceParts(search: ShownSearch, room: number): Part[] {
  const { findings, doubts, problems, noise, notes, tried, reason } = search;
  const failures = findings.filter(({ fails }) => fails).map((finding) => findingLines(finding, room));
  const warnings = findings.filter(({ fails }) => !fails).map((finding) => findingLines(finding, room));
  const sentences = (texts: readonly string[]): Item[] =>
    texts.map((text) => ({ short: wrap(text, room, 1), long: wrap(text, room, 4) }));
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
    { label: 'Noise', lines: (most) => noiseLines(noise, room, most), size: [4, 1] },
    listPart('Note', sentences(notes), [6, 1]),
  ];
}

/** One entry of a list: on one line, and in full. */
interface Item {
  readonly short: readonly string[];
  readonly long: readonly string[];
}

/** A name is never cut, because people copy it. */
function findingLines({ name, sentence, place }: ShownFinding, room: number): Item {
  const at = place === undefined ? [] : [`at ${printable(place.file)}:${place.line}`];
  const both = [plain(name), ...at].join(' ');
  const [first, ...rest] = both.length <= room ? [both] : [plain(name), ...at];
  return {
    short: [first],
    long: [first, ...[...wrap(sentence, room - 2, 3), ...rest].map((line) => `  ${line}`)],
  };
}

/** Each item gets a line, and the first ones get what room is left. */
function listPart(label: string, items: readonly Item[], size: Part['size']): Part {
  const lines = (most: number): string[] => {
    if (items.length > most) {
      const told = items.slice(0, most - 1).flatMap(({ short }) => short);
      return [
        ...told,
        `${most === 1 ? items.length : `… and ${items.length - told.length} more`} in the report`,
      ];
    }
    let spare = most - items.length;
    return items.flatMap(({ short, long }) => ((spare -= long.length - 1) >= 0 ? long : short));
  };
  return { label, lines, size };
}

function noiseLines(noise: readonly string[], room: number, linesMax: number): string[] {
  if (noise.length === 0) return [];
  const head = `${plural(noise.length, 'column')} not compared`;
  const all = wrap(`${head}: ${noise.join(', ')}`, room, Infinity);
  return all.length <= linesMax
    ? all
    : wrap(`${head}, listed in the report: ${noise.join(', ')}`, room, linesMax);
}
