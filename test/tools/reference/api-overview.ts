/**
 * Makes the overview of the API: the names that the guides and the templates of `init` rely on, and the entry points.
 * The descriptions are written here, because a comment in the source assumes a reader who has already chosen the name.
 * Each name's example, on the page of its entry point, is the `@example` tag in the source, which editors show too.
 */
import assert from 'node:assert/strict';
import ts from 'typescript';
import { nameApiPage } from './api.ts';
import { listExports } from './exports.ts';
import { wrap } from './wrap.ts';

interface Group {
  readonly title: string;
  readonly entry: string;
  readonly names: readonly (readonly [name: string, purpose: string])[];
}

export const COMMON_NAMES: readonly Group[] = [
  {
    title: 'Describe a system',
    entry: 'splitbrain',
    names: [
      ['defineTarget', 'describes a system, its client and its claims.'],
      ['service', 'starts nodes from an image or a command.'],
      ['compose', 'starts the services of a Compose file.'],
      ['app', 'starts instances of your application, with their databases.'],
      ['postgres', 'starts a PostgreSQL server.'],
      ['mysql', 'starts a MySQL or MariaDB server.'],
      ['redis', 'starts a Redis server.'],
      ['httpMock', 'replaces an HTTP service, and records its requests.'],
      ['testcontainer', 'starts a service from a testcontainers container.'],
      ['parameters', 'declares settings that `--param` can change.'],
    ],
  },
  {
    title: 'Write a client',
    entry: 'splitbrain',
    names: [
      ['Call', 'is the type of the argument that each client function gets.'],
      ['Refusal', 'is the error for a request that certainly had no effect.'],
      ['hostAndPort', "splits a node's address for a driver."],
    ],
  },
  {
    title: 'Choose a workload',
    entry: 'splitbrain/workloads',
    names: [
      ['readWrite', 'reads and writes keys, and checks linearizability.'],
      ['register', 'is like `readWrite`, and adds compare-and-set.'],
      ['counter', 'checks that each addition counts exactly once.'],
      ['listAppend', 'runs transactions, and checks their isolation level.'],
      ['queue', 'checks that messages are neither lost nor duplicated.'],
      ['backgroundJobs', 'checks that every accepted job runs.'],
      ['oneHolder', 'checks that a lock has one holder at a time.'],
      ['randomOperations', 'calls your operations with random values.'],
    ],
  },
  {
    title: 'Write a node program or a workload',
    entry: 'splitbrain',
    names: [
      ['NodeProgram', 'is the type of the code that runs on each node.'],
      ['always', 'fails the run if a condition is false.'],
      ['sometimes', 'names a state that a search should reach.'],
      ['defineWorkload', 'defines operations and their checkers.'],
      ['fromFunction', 'generates operations by calling a function.'],
    ],
  },
  {
    title: 'Check a history',
    entry: 'splitbrain/checkers',
    names: [
      ['linearizable', 'makes a linearizability checker from a model.'],
      ['models', 'holds the built-in models, such as `register` and `counter`.'],
      ['defineModel', 'defines a model of your own.'],
    ],
  },
  {
    title: 'Gate merges',
    entry: 'splitbrain/suite',
    names: [
      ['defineSuite', 'lists the tests that `splitbrain suite` runs.'],
      ['verifyTarget', 'tests a target inside any test runner.'],
    ],
  },
];

const CONTENTS = new Map([
  ['splitbrain', 'Targets, systems, clients, node programs and generators'],
  ['splitbrain/checkers', 'Checkers and models'],
  ['splitbrain/workloads', '[Built-in workloads](workloads.md)'],
  ['splitbrain/computation', 'Batch jobs and the scheduler'],
  ['splitbrain/primitives', 'Hash rings, Raft, locks, files and sagas for your own programs'],
  ['splitbrain/maelstrom', "Maelstrom's workloads"],
  ['splitbrain/explore', 'Simulated clusters as fast-check properties'],
  ['splitbrain/reports', 'Reports'],
  ['splitbrain/nemesis', 'Fault types'],
  ['splitbrain/suite', 'Suites and their configuration'],
  ['splitbrain/mocha', 'Targets as tests in Mocha, Jest or Vitest'],
]);

/** Comments leave out the imports of the main names, which would make each example half as long again. */
function addImports(example: string): string {
  const words = new Set(example.replaceAll(/'[^'\n]*'|\/\/.*/g, '').match(/(?<![.\w])\w+\b(?!:)/g));
  const imports = [...Map.groupBy(COMMON_NAMES, ({ entry }) => entry)].flatMap(([entry, groups]) => {
    const used = groups.flatMap(({ names }) => names.map(([name]) => name)).filter((name) => words.has(name));
    const list = used
      .map((name) => (['Call', 'NodeProgram'].includes(name) ? `type ${name}` : name))
      .join(', ');
    return list === '' || example.includes(`from '${entry}'`) ? [] : `import { ${list} } from '${entry}';\n`;
  });
  return imports.join('') + example.replace(/^(?:import .*\n)*/, '$&\n');
}

/** The section of an entry point's page that has the examples of its common names. */
export function listExamples(program: ts.Program, entry: string, path: string): string[] {
  const names = COMMON_NAMES.filter((group) => group.entry === entry).flatMap((group) => group.names);
  const exported = listExports(program, path);
  const examples = names.flatMap(([wanted]) => {
    const found = exported.find(({ name }) => name === wanted);
    const tag = found && ts.getJSDocTags(found.declaration).find(({ tagName }) => tagName.text === 'example');
    assert.ok(tag, `${entry} must export ${wanted} with an @example in its comment`);
    return [
      `### ${wanted} example`,
      `\`\`\`ts\n${addImports(ts.getTextOfJSDocComment(tag.comment) ?? '')}\n\`\`\``,
    ];
  });
  return examples.length === 0 ? [] : ['## Examples', ...examples];
}

export function formatCommonNames(): string {
  const groups = COMMON_NAMES.flatMap(({ title, entry, names }) => {
    const link = (name: string): string => `api/${nameApiPage(entry)}#${name.toLowerCase()}-example`;
    const items = names.map(([name, purpose]) => wrap(`- [\`${name}\`](${link(name)}) ${purpose}`, '  '));
    return [`## ${title}`, `From \`${entry}\`:`, items.join('\n')];
  });
  return groups.join('\n\n');
}

export function formatEntryPoints(entries: ReadonlyMap<string, string>): string {
  const items = [...entries.keys()].map((entry) => {
    const contents = CONTENTS.get(entry);
    assert.ok(contents, `add ${entry} to CONTENTS in ${import.meta.filename}`);
    return wrap(`- [\`${entry}\`](api/${nameApiPage(entry)}): ${contents}.`, '  ');
  });
  return items.join('\n');
}
