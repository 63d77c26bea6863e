/**
 * Makes the first page of the API: the names that the guides and the templates of `init` rely on, and the entry points.
 * The descriptions are written here, because a comment in the source assumes a reader who has already chosen the name.
 * The examples are the `@example` tags in the source, so that editors show them too.
 */
import assert from 'node:assert/strict';
import ts from 'typescript';
import { nameApiPage } from './api.ts';
import { listExports } from './exports.ts';
import { formatTable } from './fields.ts';
import { wrap } from './wrap.ts';

interface Group {
  readonly title: string;
  readonly entry: string;
  readonly names: readonly (readonly [name: string, link: string, purpose: string])[];
}

const MAIN = 'api/splitbrain.md';
const SERVERS = '../guides/external-systems.md';

export const COMMON_NAMES: readonly Group[] = [
  {
    title: 'Describe a system',
    entry: 'splitbrain',
    names: [
      ['defineTarget', `${MAIN}#outsidetarget`, 'describes a system, its client and its claims.'],
      ['service', `${MAIN}#service`, 'starts nodes from an image or a command.'],
      ['compose', `${MAIN}#compose`, 'starts the services of a Compose file.'],
      ['app', `${MAIN}#app`, 'starts instances of your application, with their databases.'],
      ['postgres', 'applications.md#database-versions-and-settings', 'starts a PostgreSQL server.'],
      ['mysql', 'applications.md#mysql-and-mariadb', 'starts a MySQL or MariaDB server.'],
      ['redis', 'applications.md#database-versions-and-settings', 'starts a Redis server.'],
      ['httpMock', 'applications.md#mocks', 'replaces an HTTP service, and records its requests.'],
      ['testcontainer', '../tasks/testcontainers.md', 'starts a service from a testcontainers container.'],
      ['parameters', '../guides/run-tests.md#parameters', 'declares settings that `--param` can change.'],
    ],
  },
  {
    title: 'Write a client',
    entry: 'splitbrain',
    names: [
      ['Call', `${MAIN}#call`, 'is the type of the argument that each client function gets.'],
      ['Refusal', `${SERVERS}#write-the-client`, 'is the error for a request that certainly had no effect.'],
      ['hostAndPort', `${SERVERS}#write-the-client`, "splits a node's address for a driver."],
    ],
  },
  {
    title: 'Choose a workload',
    entry: 'splitbrain/workloads',
    names: [
      ['readWrite', 'workloads.md#read-write', 'reads and writes keys, and checks linearizability.'],
      ['register', 'workloads.md#register', 'is like `readWrite`, and adds compare-and-set.'],
      ['counter', 'workloads.md#counter', 'checks that each addition counts exactly once.'],
      ['listAppend', 'workloads.md#list-append', 'runs transactions, and checks their isolation level.'],
      ['queue', 'workloads.md#queue', 'checks that messages are neither lost nor duplicated.'],
      ['backgroundJobs', '../applications.md#what-is-checked', 'checks that every accepted job runs.'],
      ['oneHolder', '../applications.md#what-is-checked', 'checks that a lock has one holder at a time.'],
      ['randomOperations', '../applications.md#what-is-checked', 'calls your operations with random values.'],
    ],
  },
  {
    title: 'Write a node program or a workload',
    entry: 'splitbrain',
    names: [
      ['NodeProgram', `${MAIN}#nodeprogram`, 'is the type of the code that runs on each node.'],
      ['always', '../guides/assertions.md#always', 'fails the run if a condition is false.'],
      ['sometimes', '../guides/assertions.md#sometimes', 'names a state that a search should reach.'],
      ['defineWorkload', '../guides/node-programs.md#workload', 'defines operations and their checkers.'],
      ['fromFunction', '../guides/generators.md#operations', 'generates operations by calling a function.'],
    ],
  },
  {
    title: 'Check a history',
    entry: 'splitbrain/checkers',
    names: [
      ['linearizable', '../concepts.md#linearizable', 'makes a linearizability checker from a model.'],
      ['models', 'api/checkers.md#values', 'holds the built-in models, such as `register` and `counter`.'],
      ['defineModel', '../guides/check-a-history.md#write-a-model', 'defines a model of your own.'],
    ],
  },
  {
    title: 'Gate merges',
    entry: 'splitbrain/suite',
    names: [
      ['defineSuite', '../guides/gate.md', 'lists the tests that `splitbrain suite` runs.'],
      ['verifyTarget', '../guides/gate.md#in-your-test-runner', 'tests a target inside any test runner.'],
    ],
  },
];

const CONTENTS = new Map([
  ['splitbrain', 'Targets, systems, clients, node programs and generators'],
  ['splitbrain/checkers', 'Checkers and models'],
  ['splitbrain/workloads', 'Built-in workloads; see also their [operations and options](workloads.md)'],
  ['splitbrain/computation', 'Batch jobs and the scheduler'],
  ['splitbrain/primitives', 'Hash rings, Raft, locks, files and sagas for your own programs'],
  ['splitbrain/maelstrom', "Maelstrom's workloads"],
  ['splitbrain/explore', 'Simulated clusters as fast-check properties'],
  ['splitbrain/reports', 'Reports'],
  ['splitbrain/nemesis', 'Fault types'],
  ['splitbrain/suite', 'Suites and their configuration'],
  ['splitbrain/mocha', 'Targets as tests in Mocha, Jest or Vitest'],
]);

const HEAD = `# API

<!-- Written by "npm run tool -- reference" from test/tools/reference/api-overview.ts. Do not edit. -->

Most projects need only the 31 names on this page. Each name has an example, and links to a page with its details.
The pages of the [entry points](#entry-points) list every export.

In the examples, \`'8080'\` selects a node's port by its number in the Compose file, and \`'http'\` selects a port
by its name.`;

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

export function makeApiOverview(program: ts.Program, entries: ReadonlyMap<string, string>): string {
  const readExample = (entry: string, wanted: string): string => {
    const found = listExports(program, entries.get(entry) ?? '').find(({ name }) => name === wanted);
    const tag = found && ts.getJSDocTags(found.declaration).find(({ tagName }) => tagName.text === 'example');
    assert.ok(tag, `${entry} must export ${wanted} with an @example in its comment`);
    return addImports(ts.getTextOfJSDocComment(tag.comment) ?? '');
  };
  const groups = COMMON_NAMES.flatMap(({ title, entry, names }) => [
    `## ${title}`,
    ...names.flatMap(([name, link, purpose]) => [
      `### ${name}`,
      wrap(`[\`${name}\`](${link}) ${purpose}`),
      `\`\`\`ts\n${readExample(entry, name)}\n\`\`\``,
    ]),
  ]);
  const rows = [...entries.keys()].map((entry) => {
    const contents = CONTENTS.get(entry);
    assert.ok(contents, `add ${entry} to CONTENTS in ${import.meta.filename}`);
    return [`[\`${entry}\`](api/${nameApiPage(entry)})`, contents];
  });
  const others = 'Signatures also use [other types](api/other-types.md), which cannot be imported by name.';
  const table = formatTable(['import from', 'contents'], rows);
  return `${[HEAD, ...groups, '## Entry points', table, others].join('\n\n')}\n`;
}
