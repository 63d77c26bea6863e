/** Describes the workloads: their operations from the exported values, and their options from the types of `with`. */
import type ts from 'typescript';
import type { Workload } from '../../../harness/run/target/workload.ts';
import { listExports, loadValues } from './exports.ts';
import { formatTable, listFields } from './fields.ts';
import { toSentences, wrap } from './wrap.ts';

/** The workloads for which users write clients, by section of the page. The others only get a line. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  data: [
    'read-write',
    'register',
    'append',
    'counter',
    'set',
    'cached',
    'list-append',
    'rw-register',
    'bank',
  ],
  idempotent: ['idempotent'],
  stream: ['stream'],
  queue: ['queue'],
  applications: ['background-jobs', 'one-holder', 'convergence', 'pub-sub'],
};
const DESCRIBED = new Set(Object.values(SECTIONS).flat());

export function findWorkloadAnchor(name = ''): string {
  return DESCRIBED.has(name) ? name : 'workloads-of-the-primitives';
}

interface ExportedWorkload {
  readonly name: string;
  readonly workload: Workload;
  readonly options: string[][];
}

function listWorkloads(program: ts.Program, path: string): ExportedWorkload[] {
  const values = loadValues<Workload>(path);
  return listExports(program, path).flatMap(({ name, declaration }) => {
    const workload = values[name];
    if (workload?.operations === undefined) return [];
    return { name, workload, options: listOptions(program.getTypeChecker(), declaration) };
  });
}

/** The generated sections of the page of workloads. */
export function describeWorkloads(
  program: ts.Program,
  entries: ReadonlyMap<string, string>,
): Record<string, string> {
  const general = listWorkloads(program, entries.get('splitbrain/workloads') ?? '');
  const maelstrom = listWorkloads(program, entries.get('splitbrain/maelstrom') ?? '');
  const sections = Object.entries(SECTIONS).map(([section, names]) => {
    const described = names.flatMap((name) => general.filter(({ workload }) => workload.name === name));
    return [section, described.flatMap(describeWorkload).join('\n\n')] as const;
  });
  const formatNames = (list: readonly ExportedWorkload[]): string =>
    wrap(`${list.map(({ workload }) => `\`${workload.name}\``).join(', ')}.`);
  return {
    ...Object.fromEntries(sections),
    primitives: formatNames(general.filter(({ workload }) => !DESCRIBED.has(workload.name))),
    maelstrom: formatNames(maelstrom),
  };
}

function describeWorkload({ name, workload, options }: ExportedWorkload): string[] {
  const checkers = workload.checkers.map((checker) => `\`${checker.name}\``).join(', ');
  const link = options.length === 0 ? '' : `[Options](api/workloads.md#${name.toLowerCase()}-options).`;
  return [
    `### ${workload.name}`,
    wrap(`${toSentences(`clients ${workload.summary}`)} Checkers: ${checkers}.`),
    Object.entries(workload.operations).map(formatOperation).join('\n'),
    link,
  ].filter(Boolean);
}

/** The description of an operation begins with its argument, if there is one: `{ key } returns the value`. */
function formatOperation([f, does]: [string, string]): string {
  const marked = does.replaceAll(/\[?\{(?:[^{}]|\{[^{}]*\})*\}(?:, …\])?/g, '`$&`');
  const [, argument, rest] = /^(?:`(\{[^`]*)` )?(.*)$/.exec(marked) ?? [];
  return wrap(`- \`${[f, argument].filter(Boolean).join(' ')}\`: ${toSentences(rest)}`, '  ');
}

/** The section of an entry point's page that has the options of its workloads. */
export function listOptionTables(program: ts.Program, path: string): string[] {
  const tables = listWorkloads(program, path).flatMap(({ name, options }) =>
    options.length === 0
      ? []
      : [`### ${name} options`, formatTable(['option', 'type', 'description'], options)],
  );
  return tables.length === 0
    ? []
    : ['## Options of workloads', "Pass these to the workload's method `with`.", ...tables];
}

/** The options of all overloads of `with`. Each is optional, because the workload also works without `with`. */
function listOptions(checker: ts.TypeChecker, declaration: ts.Node): string[][] {
  const method = checker.getTypeAtLocation(declaration).getProperty('with');
  const rows = (method ? checker.getTypeOfSymbol(method).getCallSignatures() : [])
    .flatMap(({ parameters }) => listFields(checker, checker.getTypeOfSymbol(parameters[0])))
    .map(([name, ...rest]) => [name.replace('?', ''), ...rest]);
  return [...new Map(rows.map((row) => [row[0], row])).values()];
}
