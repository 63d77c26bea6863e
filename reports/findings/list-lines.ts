/**
 * The findings of a search in the terminal. A single one is shown in full. The more there are, the less is said about
 * each: first the sentence goes, then the path of the report, and then the last ones are only counted.
 */
import { plural } from '../../harness/base/words.ts';
import { labelled, plain, wrap } from '../terminal/layout.ts';
import { listFailures } from './failure-lines.ts';
import { type SearchFinding, describeNeeds, describeSize } from './finding.ts';

const DETAILS = ['sentence', 'report', 'facts'] as const;

export function listFindings(findings: readonly SearchFinding[], linesMax: number, room: number): string[] {
  const [only] = findings;
  if (findings.length === 1 && only.example !== undefined) {
    const head = labelled('Finding', [plain(only.name), ...wrap(describeRuns(only), room, 2)]);
    return [...head, ...listFailures([{ ...only.example, names: undefined }], linesMax - head.length, room)];
  }
  const lists = DETAILS.map((detail) =>
    findings.map((finding, at) => describeFinding(finding, at, detail, room)),
  );
  const fitting = lists.find((list) => list.flat().length <= linesMax);
  if (fitting !== undefined) return fitting.flat();
  const shown = lists[lists.length - 1];
  while (shown.length > 1 && shown.flat().length >= linesMax) shown.pop();
  return [
    ...shown.flat(),
    ...labelled('', [`… and ${plural(findings.length - shown.length, 'more finding')}`]),
  ];
}

/** The name and the path are never cut, so that they can be pasted. */
function describeFinding(
  finding: SearchFinding,
  at: number,
  detail: (typeof DETAILS)[number],
  room: number,
): string[] {
  const { name, example } = finding;
  const size = example === undefined ? 'no run was saved' : `repro: ${describeSize(example)}`;
  return labelled(`Finding ${at + 1}`, [
    plain(name),
    ...(example && detail === 'sentence' ? wrap(example.sentence ?? example.summary, room, 2) : []),
    ...wrap(`${describeRuns(finding)}; ${size}`, room, 2),
    ...(example && detail !== 'facts' ? [plain(example.report ?? example.directory)] : []),
  ]);
}

function describeRuns(finding: SearchFinding): string {
  return `${plural(finding.runs, 'run')}; ${describeNeeds(finding)}`;
}
