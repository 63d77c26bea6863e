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
  const able = names.filter(
    (name) => ways[name] !== null && !(family === 'membership' && WITHOUT_MEMBERSHIP.has(name)),
  );
  const unable = names.filter((name) => !able.includes(name));
  if (able.length === 0) return 'none';
  if (unable.length === 0) return 'all';
  return able.length > 2 * unable.length ? `all but ${unable.join(', ')}` : able.join(', ');
}

/** One row for each group of kinds with the same support. A row without kinds covers all that no other row names. */
function listFamilyRows(family: FaultFamily, columns: readonly RuntimeAbilities[][]): string[][] {
  const rowsByColumn = columns.map((runtimes) => faultRows([family], runtimes));
  const kinds = rowsByColumn[0].map(({ kind }, index) => ({
    kind,
    cells: rowsByColumn.map((rows) => formatRuntimes(rows[index])),
  }));
  const groups = groupBy(kinds, ({ cells }) => cells);
  // A form that the user writes out, such as a list of nodes, has no name that a row could list.
  const plain = groups.find(
    (group) => groups.length === 1 || group.some(({ kind }) => !(kind in family.kinds)),
  );
  const named = groups.filter((group) => group !== plain);
  return [
    ...(plain === undefined ? [] : [[`\`${family.name}\``, ...plain[0].cells]]),
    ...named.map((group) => [
      `\`${family.name}:${group.map(({ kind }) => kind).join('+')}\``,
      ...group[0].cells,
    ]),
  ];
}

export function formatAllSystemsMarkdown(families: readonly FaultFamily[]): string {
  const columns = listColumns();
  const head = ['Fault', ...Object.keys(columns)];
  const rows = families.flatMap((family) => listFamilyRows(family, Object.values(columns)));
  const [first, ...others] = [head, ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  return [first, `|${'---|'.repeat(head.length)}`, ...others].join('\n');
}
