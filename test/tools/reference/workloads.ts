/** Makes the page of workloads: operations from the exported values, and options from the types of their `with`. */
import { createRequire } from 'node:module';
import type ts from 'typescript';
import type { Workload } from '../../../harness/run/workload.ts';
import { listExports } from './exports.ts';
import { formatTable, listFields } from './fields.ts';
import { wrap } from './wrap.ts';

const HEAD = `# Workloads

<!-- Written by "npm run tool -- reference" from the workloads. Do not edit. -->

A workload defines the operations that clients send, and the checkers for their history. Your target's client must
implement each operation. Set options with \`with\`, as in \`listAppend.with({ consistency: 'serializable' })\`.`;

/** The entry points with workloads, and the prefix that keeps their headings distinct. */
const PREFIXES = new Map([
  ['splitbrain/workloads', ''],
  ['splitbrain/maelstrom', 'Maelstrom '],
]);

export function workloadsPage(program: ts.Program, entries: ReadonlyMap<string, string>): string {
  const sections = [...entries]
    .filter(([entry]) => PREFIXES.has(entry))
    .flatMap(([entry, path]) => {
      const values = createRequire(import.meta.url)(path) as Record<string, Workload | undefined>;
      return listExports(program, path).flatMap(({ name, declaration }) => {
        const workload = values[name];
        if (workload?.operations === undefined) return [];
        const options = listOptions(program.getTypeChecker(), declaration);
        const checkers = workload.checkers.map((checker) => `\`${checker.name}\``).join(', ');
        return [
          `## ${PREFIXES.get(entry)}${workload.name}`,
          wrap(`\`${name}\` from \`${entry}\`: ${workload.summary}. Checkers: ${checkers || 'none'}.`),
          formatTable(
            ['operation', 'description'],
            Object.entries(workload.operations).map(([f, does]) => [`\`${f}\``, does]),
          ),
          ...(options.length === 0 ? [] : [formatTable(['option', 'type', 'description'], options)]),
        ];
      });
    });
  return `${[HEAD, ...sections].join('\n\n')}\n`;
}

/** The options of all overloads of `with`. Each is optional, because the workload also works without `with`. */
function listOptions(checker: ts.TypeChecker, declaration: ts.Node): string[][] {
  const method = checker.getTypeAtLocation(declaration).getProperty('with');
  const rows = (method ? checker.getTypeOfSymbol(method).getCallSignatures() : [])
    .flatMap(({ parameters }) => listFields(checker, checker.getTypeOfSymbol(parameters[0])))
    .map(([name, ...rest]) => [name.replace('?', ''), ...rest]);
  return [...new Map(rows.map((row) => [row[0], row])).values()];
}
