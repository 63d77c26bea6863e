/** The table of the manual: the runtimes that support each fault, for each kind of system and on any machine. */
import { type Ability, type Platform, getAbilities, listAbilities } from '../../cluster/abilities.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { type FaultRow, type RuntimeAbilities, faultRows, groupBy } from './table.ts';

function createRuntime(
  name: string,
  platform: Platform,
  excluded: readonly Ability[] = [],
): RuntimeAbilities {
  const abilities = [...getAbilities(platform)].filter(([ability]) => !excluded.includes(ability));
  return { name, abilities: new Map(abilities) };
}

const SERVER_PLATFORMS: Readonly<Record<string, Platform>> = {
  docker: 'externalDocker',
  process: 'externalProcess',
  sim: 'externalSim',
  vm: 'vm',
  Maelstrom: 'maelstrom',
  Kubernetes: 'kubernetes',
  running: 'running',
};

/** Only a system that splitbrain starts from a `service(…)` can say how its members change. */
const WITHOUT_MEMBERSHIP = new Set(['Maelstrom', 'Kubernetes', 'running']);

function listColumns(): Record<string, RuntimeAbilities[]> {
  return {
    'Node programs': (['docker', 'process', 'sim'] as const).map((name) => createRuntime(name, name)),
    Servers: Object.entries(SERVER_PLATFORMS).map(([name, platform]) =>
      createRuntime(name, platform, listAbilities('application')),
    ),
    Applications: [
      createRuntime('docker', 'externalDocker'),
      createRuntime('process', 'externalProcess'),
      // A simulated application's databases are real servers, whose files lie outside the simulated disk.
      createRuntime('sim', 'externalSim', listAbilities('disk')),
    ],
  };
}

function formatRuntimes({ family, ways }: FaultRow): string {
  const names = Object.keys(ways);
  const supporting = names.filter(
    (name) => ways[name] !== null && !(family === 'membership' && WITHOUT_MEMBERSHIP.has(name)),
  );
  const lacking = names.filter((name) => !supporting.includes(name));
  if (supporting.length === 0) return 'none';
  if (lacking.length === 0) return 'all';
  // Naming the exceptions is shorter if there are few of them.
  return supporting.length > 2 * lacking.length ? `all but ${lacking.join(', ')}` : supporting.join(', ');
}

/** One row for each group of kinds with the same support. A row without kinds covers all that no other row names. */
function listFamilyRows(family: FaultFamily, columns: readonly RuntimeAbilities[][]): string[][] {
  const rowsByColumn = columns.map((runtimes) => faultRows([family], runtimes));
  const kinds = rowsByColumn[0].map(({ kind }, index) => ({
    kind,
    cells: rowsByColumn.map((rows) => formatRuntimes(rows[index])),
  }));
  const groups = groupBy(kinds, ({ cells }) => cells);
  // The row without kinds is the only group, or else the group with an explicit fault such as `partition:n1/n2`, which
  // has no name to list.
  const defaultGroup = groups.find(
    (group) => groups.length === 1 || group.some(({ kind }) => !(kind in family.kinds)),
  );
  const namedGroups = groups.filter((group) => group !== defaultGroup);
  return [
    ...(defaultGroup === undefined ? [] : [[`\`${family.name}\``, ...defaultGroup[0].cells]]),
    ...namedGroups.map((group) => [
      `\`${family.name}:${group.map(({ kind }) => kind).join('+')}\``,
      ...group[0].cells,
    ]),
  ];
}

export function formatAllSystemsMarkdown(families: readonly FaultFamily[]): string {
  const columns = listColumns();
  const head = ['Fault', ...Object.keys(columns)];
  const rows = families.flatMap((family) => listFamilyRows(family, Object.values(columns)));
  const [headLine, ...rowLines] = [head, ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  return [headLine, `|${'---|'.repeat(head.length)}`, ...rowLines].join('\n');
}
