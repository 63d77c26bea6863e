/** The body of summary.md for a search for races. */
import { capitalized, plural } from '../../harness/base/words.ts';
import { placeWords } from '../../harness/history/code-place.ts';
import { listExcused } from '../../harness/history/external/races.ts';
import { formatProblem } from '../../harness/store/results.ts';
import { ROWS_MAX, escaped, paragraph } from '../markdown-text.ts';
import { type ShownSearch, listRemarks } from './search.ts';

const FINDINGS_MAX = 50;

export function listRaceBlocks(search: ShownSearch): string[] {
  const { found, tried, reason, findings, problems, doubts: unknownReasons, noise, ignored, notes } = search;
  const truncate = (texts: readonly string[]): readonly string[] =>
    texts.length <= ROWS_MAX
      ? texts
      : [...texts.slice(0, ROWS_MAX), `The report has ${texts.length - ROWS_MAX} more.`];
  const items = findings.slice(0, FINDINGS_MAX).flatMap((finding) => {
    const { fails, sentence, name, place } = finding;
    const facts = [
      place === undefined ? name : `${name} at ${placeWords(place)}`,
      ...listRemarks(finding, truncate),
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
    paragraph('Problems of the run', truncate(problems.map(formatProblem))),
    paragraph('Unknown', truncate(unknownReasons.map(({ sentence }) => sentence))),
    paragraph(`Noise (${plural(noise.length, 'column')})`, noise.length === 0 ? [] : [noise.join(', ')]),
    paragraph('Ignored', ignored.length === 0 ? [] : [ignored.join(', ')]),
    paragraph('Excused', truncate(listExcused(search))),
    paragraph('Notes', truncate(notes)),
  ];
}
