/**
 * The table of faults and runtimes. It follows only from the abilities that fault families need and runtimes have, so
 * it is always true.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Abilities, Ability, Runtime, Way } from '../../cluster/cluster.ts';
import { requiredAbilities, findInjectionMethod, type FaultFamily } from '../../cluster/fault.ts';
import { messageOf, UsageError } from '../../base/errors.ts';

export interface FaultRow {
  readonly family: string;
  /** The name of a kind, or the form of a fault that the user writes out. */
  readonly kind: string;
  readonly summary: string;
  readonly needs: readonly Ability[];
  /** How each runtime causes this fault, by runtime name; null if it cannot. */
  readonly ways: Readonly<Record<string, Way | null>>;
}

type RuntimeAbilities = Pick<Runtime, 'name' | 'abilities'>;

/** A row for each kind of each family, and one for each form of faults that the user writes out. */
export function faultRows(
  families: readonly FaultFamily[],
  runtimes: readonly RuntimeAbilities[],
): FaultRow[] {
  return families.flatMap((family) => {
    const named = Object.entries(family.kinds);
    const forms = family.explicit === undefined ? [] : [[family.explicit.form, 'written out'] as const];
    return [...named, ...forms].map(([kind, summary]) => ({
      family: family.name,
      kind,
      summary,
      needs: requiredAbilities(family, kind),
      ways: Object.fromEntries(
        runtimes.map(({ name, abilities }) => [name, findInjectionMethod(family, kind, abilities) ?? null]),
      ),
    }));
  });
}

function groupBy<T>(items: readonly T[], getKey: (item: T) => unknown): T[][] {
  return [...Map.groupBy(items, (item) => JSON.stringify(getKey(item))).values()];
}

const joinKinds = (rows: readonly FaultRow[]): string => rows.map(({ kind }) => kind).join(', ');

const formatMeans = (way: Way | null | undefined): string => way?.means ?? 'impossible';

/** The table for a terminal. Below it, how each runtime brings about its faults. */
export function formatFaultsText(rows: readonly FaultRow[], runtimes: readonly RuntimeAbilities[]): string {
  const groups = groupBy(rows, ({ family, ways }) => [family, ways]).map((group) => ({
    name: `${group[0].family}: ${joinKinds(group)}`,
    ways: group[0].ways,
  }));
  const width = Math.min(60, Math.max(...groups.map(({ name }) => name.length)));
  const cells = (texts: readonly string[]): string =>
    texts
      .map((text) => text.padEnd(12))
      .join('')
      .trimEnd();
  const table = groups.flatMap(({ name, ways }) => {
    const [first, ...rest] = wrapAtCommas(name, width);
    const means = cells(runtimes.map((runtime) => formatMeans(ways[runtime.name])));
    return [`  ${first.padEnd(width)}  ${means}`, ...rest.map((line) => `      ${line}`)];
  });
  const how = runtimes.map(({ name, abilities }) =>
    [`How ${name} does it`, ...abilityLines(abilities)].join('\n'),
  );
  const head = `  ${'fault'.padEnd(width)}  ${cells(runtimes.map(({ name }) => name))}`;
  return [[head, ...table].join('\n'), ...how].join('\n\n');
}

function abilityLines(abilities: Abilities): string[] {
  const width = Math.max(0, ...[...abilities.keys()].map((ability) => ability.length));
  return [...abilities].map(
    ([ability, { means, how }]) => `  ${ability.padEnd(width)}  ${means.padEnd(8)}  ${how}`,
  );
}

/** Breaks the text after commas, into lines of this width at most. */
function wrapAtCommas(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const part of text.split(/(?<=,) /)) {
    const last = lines.at(-1);
    if (last !== undefined && `${last} ${part}`.length <= width) lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  return lines;
}

/**
 * The table as Markdown. Many faults share a mechanism, and many families share their kinds. So a row names only the
 * abilities that a fault needs, and lists below the table give the kinds and the mechanisms once.
 */
export function formatFaultsMarkdown(
  rows: readonly FaultRow[],
  runtimes: readonly RuntimeAbilities[],
): string {
  const groups = groupBy(rows, ({ family, needs }) => [family, needs]);
  const wholeFamilies = groups.filter((group) =>
    rows.every((row) => row.family !== group[0].family || group.includes(row)),
  );
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const table = groups.map((group) => {
    const [{ family, needs, ways }] = group;
    return line([
      wholeFamilies.includes(group) ? family : `${family}: ${joinKinds(group)}`,
      needs.join(', ') || 'only the harness',
      ...runtimes.map(({ name }) => formatMeans(ways[name])),
    ]);
  });
  const head = line(['fault', 'needs', ...runtimes.map(({ name }) => name)]);
  const kinds = wholeFamilies.map((group) => [group[0].family, joinKinds(group)] as const);
  const needed = new Set(rows.flatMap(({ needs }) => needs));
  return [
    [head, `|${'---|'.repeat(runtimes.length + 2)}`, ...table].join('\n'),
    ...titledList('Kinds of the fault types that have a single row:', kinds),
    ...mechanismLists(runtimes, needed),
  ].join('\n\n');
}

/** Lists the mechanisms of faults, grouped by the runtimes that share them and by native or emulated. */
function mechanismLists(runtimes: readonly RuntimeAbilities[], needed: ReadonlySet<Ability>): string[] {
  const provided = runtimes.flatMap(({ name, abilities }) =>
    [...abilities].flatMap(([ability, way]) => (needed.has(ability) ? [{ name, ability, ...way }] : [])),
  );
  const mechanisms = groupBy(provided, ({ ability, means, how }) => [ability, means, how]).map((group) => {
    const [{ ability, means, how }] = group;
    const names = group.map(({ name }) => `**${name}**`).join(' and ');
    return { title: `Mechanisms of ${names}, ${means}:`, entry: [ability, how] as const };
  });
  return groupBy(mechanisms, ({ title }) => title).flatMap((group) => {
    const entries = group.map(({ entry }) => entry);
    return titledList(group[0].title, entries);
  });
}

const MARKDOWN_COLUMNS = 120;

/** A title and a list, or nothing if the list is empty. Names that have the same text share an item. */
function titledList(title: string, entries: readonly (readonly [name: string, text: string])[]): string[] {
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
