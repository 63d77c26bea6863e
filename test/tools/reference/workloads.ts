/** Makes the page of workloads: operations from the exported values, and options from the types of their `with`. */
import type ts from 'typescript';
import type { Workload } from '../../../harness/run/target/workload.ts';
import { listExports, loadValues } from './exports.ts';
import { formatTable, listFields } from './fields.ts';
import { toSentences, wrap } from './wrap.ts';

const HEAD = `# Workloads

<!-- Written by "npm run tool -- reference" from the workloads. Do not edit. -->

A workload defines the operations that clients send, and the checkers for their history. Your target's client must
have a function for each operation. The column *argument* shows the fields that this function gets. The
[API overview](api.md#choose-a-workload) has complete examples.

To set a workload's options, call its method \`with\`, as in \`listAppend.with({ consistency: 'serializable' })\`.

Several workloads share these terms:

- A *device* is an instance of an application that keeps its own copy of the data, such as an app on a phone.
- The *resource* is the data that a lock or a leader guards. An update adds its \`id\` to the resource's \`value\`.
  \`base\` is the version that the update read, and \`version\` is the version that it wrote. \`effects\` lists all
  updates that the resource has accepted.
- The *final reads* run at the end of a run, after all faults are healed.`;

/** The entry points with workloads, and the prefix that keeps their headings distinct. */
const PREFIXES = new Map([
  ['splitbrain/workloads', ''],
  ['splitbrain/maelstrom', 'Maelstrom '],
]);

export function workloadsPage(program: ts.Program, entries: ReadonlyMap<string, string>): string {
  const sections = [...entries]
    .filter(([entry]) => PREFIXES.has(entry))
    .flatMap(([entry, path]) => {
      const values = loadValues<Workload>(path);
      return listExports(program, path).flatMap(({ name, declaration }) => {
        const workload = values[name];
        if (workload?.operations === undefined) return [];
        const options = listOptions(program.getTypeChecker(), declaration);
        const checkers = workload.checkers.map((checker) => `\`${checker.name}\``).join(', ');
        return [
          `## ${PREFIXES.get(entry)}${workload.name}`,
          wrap(toSentences(`clients ${workload.summary}`)),
          wrap(`Import \`${name}\` from \`${entry}\`. Checkers: ${checkers || 'none'}.`),
          formatTable(
            ['operation', 'argument', 'description'],
            Object.entries(workload.operations).map(formatOperation),
          ),
          ...(options.length === 0 ? [] : [formatTable(['option', 'type', 'description'], options)]),
        ];
      });
    });
  return `${[HEAD, ...sections].join('\n\n')}\n`;
}

/** The description of an operation begins with its argument, if there is one: `{ key } returns the value`. */
function formatOperation([f, does]: [string, string]): string[] {
  const marked = does.replaceAll(/\[?\{(?:[^{}]|\{[^{}]*\})*\}(?:, …\])?/g, '`$&`');
  const [, argument = 'none', rest] = /^(?:(`\{[^`]*`) )?(.*)$/.exec(marked) ?? [];
  return [`\`${f}\``, argument, toSentences(rest)];
}

/** The options of all overloads of `with`. Each is optional, because the workload also works without `with`. */
function listOptions(checker: ts.TypeChecker, declaration: ts.Node): string[][] {
  const method = checker.getTypeAtLocation(declaration).getProperty('with');
  const rows = (method ? checker.getTypeOfSymbol(method).getCallSignatures() : [])
    .flatMap(({ parameters }) => listFields(checker, checker.getTypeOfSymbol(parameters[0])))
    .map(([name, ...rest]) => [name.replace('?', ''), ...rest]);
  return [...new Map(rows.map((row) => [row[0], row])).values()];
}
