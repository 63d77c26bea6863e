/** The table of faults as Markdown, for one target, and its place in a file. */
import { readFileSync, writeFileSync } from 'node:fs';
import { messageOf, UsageError } from '../../base/errors.ts';
import { capitalized, formatList } from '../../base/words.ts';
import {
  type FaultRow,
  type RuntimeAbilities,
  formatMeans,
  groupBy,
  joinKinds,
  wrapAtCommas,
} from './table.ts';

/**
 * The table as Markdown. Many faults share a mechanism, and many families share their kinds. So a row names only the
 * abilities that a fault needs, and lists below the table give the kinds and the mechanisms once.
 */
export function formatFaultsMarkdown(
  rows: readonly FaultRow[],
  runtimes: readonly RuntimeAbilities[],
): string {
  return [formatTable(rows, runtimes), ...listKinds(rows), ...listMechanisms(runtimes, rows)].join('\n\n');
}

const groupByNeeds = (rows: readonly FaultRow[]): FaultRow[][] =>
  groupBy(rows, ({ family, needs }) => [family, needs]);

const isWholeFamily = (group: readonly FaultRow[], rows: readonly FaultRow[]): boolean =>
  rows.every((row) => row.family !== group[0].family || group.includes(row));

function formatTable(rows: readonly FaultRow[], runtimes: readonly RuntimeAbilities[]): string {
  const formatLine = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const lines = groupByNeeds(rows).map((group) => {
    const [{ family, needs, ways }] = group;
    return formatLine([
      isWholeFamily(group, rows) ? family : `${family}: ${joinKinds(group)}`,
      needs.join(', ') || 'nothing',
      ...runtimes.map(({ name }) => formatMeans(ways[name])),
    ]);
  });
  const head = formatLine(['fault', 'needs', ...runtimes.map(({ name }) => name)]);
  return [head, `|${'---|'.repeat(runtimes.length + 2)}`, ...lines].join('\n');
}

const KINDS_TITLE =
  'The rows of these fault types name no kinds. Select a kind with a colon, as in `kill:leader`.';

function listKinds(rows: readonly FaultRow[]): string[] {
  const wholeFamilies = groupByNeeds(rows).filter((group) => isWholeFamily(group, rows));
  const kinds = wholeFamilies.map((group) => [group[0].family, joinKinds(group)] as const);
  return formatTitledList(KINDS_TITLE, kinds);
}

/** Lists the mechanisms of faults, grouped by the runtimes that share them and by native or emulated. */
function listMechanisms(runtimes: readonly RuntimeAbilities[], rows: readonly FaultRow[]): string[] {
  const needed = new Set(rows.flatMap(({ needs }) => needs));
  const provided = runtimes.flatMap(({ name, abilities }) =>
    [...abilities].flatMap(([ability, way]) => (needed.has(ability) ? [{ name, ability, ...way }] : [])),
  );
  const mechanisms = groupBy(provided, ({ ability, means, how }) => [ability, means, how]).map((group) => {
    const [{ ability, means, how }] = group;
    const names = formatList(group.map(({ name }) => `**${name}**`));
    return { title: `${capitalized(means)} on ${names}:`, entry: [ability, how] as const };
  });
  return groupBy(mechanisms, ({ title }) => title).flatMap((group) => {
    const entries = group.map(({ entry }) => entry);
    return formatTitledList(group[0].title, entries);
  });
}

const MARKDOWN_COLUMNS = 120;

/** A title and a list, or nothing if the list is empty. Names that have the same text share an item. */
function formatTitledList(
  title: string,
  entries: readonly (readonly [name: string, text: string])[],
): string[] {
  const items = groupBy(entries, ([, text]) => text).map((group) => {
    const item = `${group.map(([name]) => `\`${name}\``).join(', ')}: ${group[0][1]}`;
    return `- ${wrapAtCommas(item, MARKDOWN_COLUMNS - '- '.length).join('\n  ')}`;
  });
  return items.length === 0 ? [] : [title, items.join('\n')];
}

const BEGIN = '<!-- faults: what `splitbrain faults --markdown <this file>` writes -->';
const END = '<!-- faults: end -->';

/** Replaces the part between the two marks. Undefined if the text has no marks. */
export function replaceSection(text: string, section: string): string | undefined {
  const begin = text.indexOf(BEGIN);
  const end = text.indexOf(END);
  if (begin === -1 || end < begin) return undefined;
  return `${text.slice(0, begin + BEGIN.length)}\n\n${section}\n\n${text.slice(end)}`;
}

export const SECTION_MARKS: readonly string[] = [BEGIN, END];

export function writeSection(file: string, section: string): void {
  let text: string | undefined;
  try {
    text = replaceSection(readFileSync(file, 'utf8'), section);
  } catch (error) {
    throw new UsageError(`--markdown: cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
  if (text === undefined)
    throw new UsageError(`--markdown: ${file} has no lines ${SECTION_MARKS.join(' and ')} to write between`);
  writeFileSync(file, text);
}
