/**
 * The findings of a search in the terminal. A single finding is shown in full. If the list does not fit, it drops the
 * sentences, then the paths, and finally only counts the last findings.
 */
import { plural } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { labelled, plain, wrap } from '../terminal/layout.ts';
import { listFailures } from './failure-lines.ts';
import {
  type SearchFinding,
  describeExample,
  describeNeeds,
  describeShare,
  describeSize,
  nameSimilar,
} from './finding.ts';

export interface ListItem {
  readonly label: string;
  readonly name: string;
  readonly sentence: string | undefined;
  readonly facts: readonly string[];
  /** The names of its other symptoms. */
  readonly symptoms?: readonly string[];
  readonly path: string | undefined;
}

/** From the most detailed to the shortest. Each level includes the later ones. */
const DETAIL_LEVELS = ['sentence', 'path', 'facts'] as const;

export function listFindings(
  findings: readonly SearchFinding[],
  runCount: number,
  linesMax: number,
  room: number,
): string[] {
  const items = findings.map((finding, index): ListItem => {
    const { name, example, symptoms } = finding;
    const similar = nameSimilar(finding, findings);
    const size = example === undefined ? 'no run was saved' : `repro: ${describeSize(example)}`;
    return {
      label: `Finding ${index + 1}`,
      name,
      sentence: describeExample(finding),
      facts: compact([
        describeShare(finding, runCount),
        describeNeeds(finding),
        size,
        similar && `may be the same bug as ${similar}`,
      ]),
      symptoms: symptoms.slice(1).map((symptom) => symptom.name),
      path: example?.report ?? example?.directory,
    };
  });
  const [{ example }] = findings;
  if (findings.length > 1 || example === undefined) return fitList(items, linesMax, room);
  const head = formatItem(items[0], 'facts', room);
  return [...head, ...listFailures([{ ...example, names: undefined }], linesMax - head.length, room)];
}

export function fitList(items: readonly ListItem[], linesMax: number, room: number): string[] {
  const lists = DETAIL_LEVELS.map((detail) => items.map((item) => formatItem(item, detail, room)));
  const shown = lists.find((list) => list.flat().length <= linesMax) ?? lists[lists.length - 1];
  if (shown.length === 1 || shown.flat().length <= linesMax) return shown.flat();
  while (shown.length > 1 && shown.flat().length >= linesMax) shown.pop();
  return [...shown.flat(), ...labelled('', [`… and ${plural(items.length - shown.length, 'more finding')}`])];
}

/** The name and the path are never cut, so that they can be pasted. */
function formatItem(item: ListItem, detail: (typeof DETAIL_LEVELS)[number], room: number): string[] {
  const { label, name, sentence = '', facts, symptoms = [], path } = item;
  const others = symptoms.length === 1 ? 'Also shows as' : `Also shows in ${symptoms.length} other ways`;
  const hasSentence = detail === 'sentence';
  return labelled(label, [
    plain(name),
    ...(hasSentence ? wrap(sentence, room, 2) : []),
    ...wrap(facts.join('; '), room, 2),
    ...(symptoms.length > 0 ? wrap(`${others}: ${symptoms.join('; ')}`, room, hasSentence ? 2 : 1) : []),
    ...(detail !== 'facts' && path !== undefined ? [plain(path)] : []),
  ]);
}
