/**
 * The table of faults and runtimes. It follows only from the abilities that fault families need and runtimes have, so
 * it is always true.
 */
import type { Abilities, Ability, Way } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { requiredAbilities, findInjectionMethod, type FaultFamily } from '../../cluster/fault.ts';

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
export function wrapAtCommas(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const part of text.split(/(?<=,) /)) {
    const last = lines.at(-1);
    if (last !== undefined && `${last} ${part}`.length <= width) lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  return lines;
}
