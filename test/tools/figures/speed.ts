/** The tables of docs/figures.md: the few measurements of `npm run bench` that help a user to plan. */
import type { Measurement } from '../bench/benchmark.ts';
import { type Tables, describeVersions, formatTable } from './markdown.ts';
import { ResultFile } from './result-file.ts';
import { SERVERS } from '../mutants/yardstick/bugs.ts';

interface BenchResult {
  readonly name: string;
  readonly measurements: readonly Measurement[];
}

/** The words for the reader, the benchmark, and the name of its measurement. */
type Row = readonly [label: string, benchmark: string, measurement: RegExp];
type Columns = Readonly<Record<string, (measurement: Measurement) => string>>;

export const BENCH_RESULTS = new ResultFile<BenchResult>(new URL('../bench/results.json', import.meta.url));

/** Further digits would differ from run to run. */
const round = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en');
const time = ({ ms }: Measurement): string => (ms < 1000 ? `${round(ms)} ms` : `${round(ms / 1000)} s`);
const memory = ({ peakMiB }: Measurement): string => `${round(peakMiB)} MiB`;

const defineTable =
  (title: string, columns: Columns, ...rows: Row[]) =>
  (): string =>
    formatTable(
      [title, ...Object.keys(columns), 'benchmark'],
      rows.map(([label, benchmark, pattern]) => {
        const matches = BENCH_RESULTS.find(benchmark).measurements.filter(({ name }) => pattern.test(name));
        if (matches.length !== 1)
          throw new Error(`${benchmark}: ${matches.length} measurements match ${pattern}`);
        if (matches[0].wrong !== undefined) throw new Error(`${benchmark}: ${matches[0].wrong}`);
        return [label, ...Object.values(columns).map((format) => format(matches[0])), `\`${benchmark}\``];
      }),
    );

function describeShrinking(benchmark: string): string[] {
  const failures = BENCH_RESULTS.find(benchmark).measurements.filter(({ name }) => name.includes(', seed '));
  const times = failures
    .flatMap(({ values }) => (values.met === 1 ? values.metMs : []))
    .sort((a, b) => a - b);
  const seconds = (ms: number): string => `${round(ms / 1000)} s`;
  return [
    `${times.length} of ${failures.length}`,
    seconds(times[times.length >> 1]),
    seconds(times.at(-1)),
    `\`${benchmark}\``,
  ];
}

const VM_SERVERS = [
  ['a store on hashicorp/raft', 'go-store'],
  ['etcd', 'etcd'],
  ['ZooKeeper', 'zookeeper'],
];

export const SPEED_TABLES: Tables = {
  'speed-versions': () => describeVersions(BENCH_RESULTS.read()),
  simulator: defineTable(
    'system',
    { 'simulated time per real second': ({ values }) => `${round(values.speed)} s` },
    ['five Raft nodes under faults, with 100 requests a second', 'simulator', /five Raft nodes/],
    ['three nearly idle nodes of antietcd, an unmodified Node server', 'idle-cluster', /first run/],
    ['a second run of those nodes, whose modules are now compiled', 'idle-cluster', /second run/],
  ),
  requests: defineTable(
    'one request',
    { 'CPU time': ({ ms, operations }) => `${round(ms / operations)} ms` },
    [
      'a request to Express that runs six PostgreSQL statements, in local processes',
      'applications-speed',
      /: process$/,
    ],
    ['the same request in the simulator', 'applications-speed', /: sim$/],
  ),
  races: defineTable(
    'search',
    { time },
    ['a whole search of the library Better Auth, with 17 requests', 'races-better-auth', /^17 requests/],
    ['the time until that search reports its first finding', 'races-better-auth', /first finding/],
    ['one trial on a table of ten rows', 'races-large-table', /small table/],
    ['one trial on a table of a million rows', 'races-large-table', /million rows/],
  ),
  'vm-times': defineTable(
    'what',
    { time },
    ['starting a guest for three nodes, until the first program starts', 'vm-start', /guest/],
    ...VM_SERVERS.map(([label, name]): Row => [
      `a test of five seconds: ${label}`,
      'vm-repeats',
      new RegExp(`^${name}$`),
    ]),
  ),
  faults: defineTable(
    'fault',
    { '90th percentile': time },
    ['partitioning five nodes', 'faults', /applied, docker/],
    ['killing and restarting a node', 'faults', /started again, docker/],
  ),
  checkers: defineTable(
    'history',
    { time, memory },
    ['linearizability: 100,000 operations on 1,000 keys', 'linearizable-files', / 100,000$/],
    ['linearizability: a million operations', 'linearizable-files', / 1,000,000$/],
    [
      'linearizability: 2,000 operations on bank accounts, with 20% of them timing out',
      'linearizable-timeouts',
      /^bank, 20%.* 2,000 x 10, valid: command/,
    ],
    ['isolation, on one core: 100,000 list-append transactions', 'isolation', /list-append, 100,000$/],
    ['isolation, on one core: a million transactions', 'isolation', /list-append, 1,000,000$/],
    ['causal consistency: five million transactions', 'isolation-weak', /^causal, 5,000,000/],
  ),
  steps: defineTable(
    'server',
    {
      'CPU time of a step': ({ ms, operations }) => `${round(ms / operations)} ms`,
      operations: ({ values, operations }) => `${round(values.requests / operations)}`,
    },
    ...SERVERS.map((name): Row => [`\`${name}\``, 'steps-cost', new RegExp(`^${name}$`)]),
  ),
  shrinking: () =>
    formatTable(
      ['failures that reached the size', 'median CPU time', 'longest CPU time', 'benchmark'],
      ['shrinking', 'steps-shrinking'].map(describeShrinking),
    ),
  reports: defineTable(
    'opening a report in Chromium',
    { time },
    ['100,000 operations', 'report-page', /^100,000 operations: open/],
    ['a million operations', 'report-page', /^1,000,000 operations: open/],
  ),
};
