/**
 * Makes the first page of the API: the names that the guides and the templates of `init` rely on, and the entry points.
 * The descriptions are written here, because a comment in the source assumes a reader who has already chosen the name.
 */
import assert from 'node:assert/strict';
import { nameApiPage } from './api.ts';
import { formatTable } from './fields.ts';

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
      ['defineTarget', `${MAIN}#outsidetarget`, 'Defines a system with its client, workloads and claims.'],
      ['service', `${MAIN}#service`, 'Starts nodes from an image or a command.'],
      ['compose', `${MAIN}#compose`, 'Starts the services of a Compose file.'],
      ['app', `${MAIN}#app`, 'Starts instances of your application, with their databases.'],
      ['postgres', 'applications.md#database-versions-and-settings', 'Gives an application a PostgreSQL.'],
      ['mysql', 'applications.md#mysql-and-mariadb', 'Gives an application a MySQL or MariaDB.'],
      ['redis', 'applications.md#database-versions-and-settings', 'Gives an application a Redis.'],
      ['httpMock', 'applications.md#mocks', 'Replaces an HTTP service, and records its requests.'],
      ['parameters', '../guides/run-tests.md#parameters', 'Declares settings that `--param` can change.'],
    ],
  },
  {
    title: 'Write a client',
    entry: 'splitbrain',
    names: [
      ['Call', `${MAIN}#call`, "A client function's argument: `key`, `value`, `post`, `user` and more."],
      ['Refusal', `${SERVERS}#write-the-client`, 'The error for a request that certainly had no effect.'],
      ['hostAndPort', `${SERVERS}#write-the-client`, "Splits a node's address for a driver."],
    ],
  },
  {
    title: 'Choose a workload',
    entry: 'splitbrain/workloads',
    names: [
      ['readWrite', 'workloads.md#read-write', 'Reads and writes keys, and checks linearizability.'],
      ['register', 'workloads.md#register', 'Reads, writes and compare-and-sets keys.'],
      ['counter', 'workloads.md#counter', 'Adds to counters, and reads them.'],
      ['listAppend', 'workloads.md#list-append', 'Runs transactions, and checks their isolation level.'],
      ['queue', 'workloads.md#queue', 'Checks that messages are neither lost nor duplicated.'],
      ['backgroundJobs', '../applications.md#what-is-checked', 'Checks that every accepted job runs.'],
      ['oneHolder', '../applications.md#what-is-checked', 'Checks that a lock has one holder at a time.'],
      ['randomOperations', '../applications.md#what-is-checked', 'Calls your operations with random values.'],
    ],
  },
  {
    title: 'Write a node program or a workload',
    entry: 'splitbrain',
    names: [
      ['NodeProgram', `${MAIN}#nodeprogram`, 'The type of the code that runs on each node.'],
      ['always', '../guides/assertions.md#always', 'Fails the run if a condition is false.'],
      ['sometimes', '../guides/assertions.md#sometimes', 'Names a state that a search should reach.'],
      ['defineWorkload', '../guides/node-programs.md#workload', 'Defines operations and their checkers.'],
      ['fromFunction', '../guides/generators.md#operations', 'Generates operations by calling a function.'],
    ],
  },
  {
    title: 'Check a history',
    entry: 'splitbrain/checkers',
    names: [
      ['linearizable', '../concepts.md#linearizable', 'Makes a linearizability checker from a model.'],
      ['models', 'api/checkers.md#values', 'The built-in models, such as `register` and `counter`.'],
      ['defineModel', '../guides/check-a-history.md#write-a-model', 'Defines a model of your own.'],
    ],
  },
  {
    title: 'Gate merges',
    entry: 'splitbrain/suite',
    names: [
      ['defineSuite', '../guides/gate.md', 'Lists the tests that `splitbrain suite` runs.'],
      ['verifyTarget', '../guides/gate.md#in-your-test-runner', 'Tests a target inside any test runner.'],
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

Most projects need only these 30 names. The pages of the [entry points](#entry-points) list every export.`;

export function makeApiOverview(entries: readonly string[]): string {
  const groups = COMMON_NAMES.flatMap(({ title, entry, names }) => [
    `## ${title}`,
    formatTable(
      [`from \`${entry}\``, 'purpose'],
      names.map(([name, link, purpose]) => [`[\`${name}\`](${link})`, purpose]),
    ),
  ]);
  const rows = entries.map((entry) => {
    const contents = CONTENTS.get(entry);
    assert.ok(contents, `add ${entry} to CONTENTS in ${import.meta.filename}`);
    return [`[\`${entry}\`](api/${nameApiPage(entry)})`, contents];
  });
  const others = 'Signatures also use [other types](api/other-types.md), which cannot be imported by name.';
  const table = formatTable(['import from', 'contents'], rows);
  return `${[HEAD, ...groups, '## Entry points', table, others].join('\n\n')}\n`;
}
