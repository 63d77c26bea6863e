/**
 * The table of which runtime can inject which fault. It is computed from the abilities that fault families need and
 * runtimes have, so it cannot get out of date.
 */
import type { Abilities, Ability, Way } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { requiredAbilities, findInjectionMethod, type FaultFamily } from '../../cluster/fault.ts';

const NAME_WIDTH_MAX = 60;
const CELL_WIDTH = 12;

export interface FaultRow {
  readonly family: string;
  /** The name of a kind, or the form of a fault that the user writes out. */
  readonly kind: string;
  readonly summary: string;
  readonly needs: readonly Ability[];
  /** How each runtime causes this fault, by runtime name; null if it cannot. */
  readonly ways: Readonly<Record<string, Way | null>>;
}

export type RuntimeAbilities = Pick<Runtime, 'name' | 'abilities'>;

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

/** Compares keys by value, so that a key can be a list or an object. */
export function groupBy<T>(items: readonly T[], getKey: (item: T) => unknown): T[][] {
  return [...Map.groupBy(items, (item) => JSON.stringify(getKey(item))).values()];
}

export const joinKinds = (rows: readonly FaultRow[]): string => rows.map(({ kind }) => kind).join(', ');

export const formatMeans = (way: Way | null | undefined): string => way?.means ?? 'impossible';

/** The table for a terminal. Below it, how each runtime brings about its faults. */
export function formatFaultsText(rows: readonly FaultRow[], runtimes: readonly RuntimeAbilities[]): string {
  const groups = groupBy(rows, ({ family, ways }) => [family, ways]).map((group) => ({
    name: `${group[0].family}: ${joinKinds(group)}`,
    ways: group[0].ways,
  }));
  const width = Math.min(NAME_WIDTH_MAX, Math.max(...groups.map(({ name }) => name.length)));
  const formatCells = (texts: readonly string[]): string =>
    texts
      .map((text) => text.padEnd(CELL_WIDTH))
      .join('')
      .trimEnd();
  const table = groups.flatMap(({ name, ways }) => {
    const [first, ...rest] = wrapAtCommas(name, width);
    const means = formatCells(runtimes.map((runtime) => formatMeans(ways[runtime.name])));
    return [`  ${first.padEnd(width)}  ${means}`, ...rest.map((line) => `      ${line}`)];
  });
  const how = runtimes.map(({ name, abilities }) =>
    [`How ${name} does it`, ...formatAbilities(abilities)].join('\n'),
  );
  const head = `  ${'fault'.padEnd(width)}  ${formatCells(runtimes.map(({ name }) => name))}`;
  return [[head, ...table].join('\n'), ...how].join('\n\n');
}

function formatAbilities(abilities: Abilities): string[] {
  const width = Math.max(0, ...[...abilities.keys()].map((ability) => ability.length));
  return [...abilities].map(
    ([ability, { means, how }]) => `  ${ability.padEnd(width)}  ${means.padEnd(8)}  ${how}`,
  );
}

export function wrapAtCommas(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const part of text.split(/(?<=,) /)) {
    const last = lines.at(-1);
    if (last !== undefined && `${last} ${part}`.length <= width) lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  return lines;
}
