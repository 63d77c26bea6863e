/** What `npm run tool -- real-search` searches: three servers with selectable bugs, and two stock targets. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, messageOf } from '../../../../../harness/base/errors.ts';
import { ResultFile } from '../../../figures/result-file.ts';
import { PROJECT } from '../../command.ts';

const GO_SERVERS = ['hashicorp-raft', 'etcd-raft'];
const GO_PACKAGES =
  'golang-go golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev golang-etcd-server-dev';
const CPP_SERVER = 'viewstamped';
const CPP_BUILD = ['-std=c++20', '-O1', '-pthread', '-static', '-o', 'server', 'main.cpp'];

export interface Subject {
  /** A folder beside this file, or a file in targets/external. */
  readonly server: string;
  readonly name: string;
  readonly param: string;
  readonly isCorrect?: boolean;
  /** The flags of a `splitbrain test` that can show the bug. */
  readonly witness?: readonly string[];
}

export interface Search {
  readonly valid: boolean | 'unknown';
  readonly seconds: number;
  /** In the runs that counted. */
  readonly leaderChanges: number;
  /** The time from each confirmed fault to the first success after its end. Overlaps count once. */
  readonly faultSeconds?: number;
  readonly failure?: string;
  readonly shrunk?: {
    readonly faultsBefore: number;
    readonly faults: number;
    readonly fails?: { times: number; of: number };
  };
}

export const REAL_RESULTS = new ResultFile<{ name: string; searches: readonly Search[] }>(
  new URL('./results.json', import.meta.url),
);

/** @param column without it, the row is that of today's search in containers */
export function nameRow({ server, name }: Subject, column?: 'baseline' | 'vm'): string {
  return `${column === undefined ? '' : `${column} `}${server}/${name}`;
}

function listCppSubjects(): Subject[] {
  const server = CPP_SERVER;
  const [, ...lines] = readFileSync(join(import.meta.dirname, server, 'bugs.tsv'), 'utf8')
    .trim()
    .split('\n');
  return [
    ...lines.map((line) => line.split('\t')).map(([name]) => ({ server, name, param: `bug=${name}` })),
    { server, name: 'correct', param: 'bug=none', isCorrect: true },
  ];
}

export function listSubjects(): Subject[] {
  const inGo = GO_SERVERS.flatMap((server): Subject[] => [
    ...JSON.parse(readFileSync(join(import.meta.dirname, server, 'bugs.json'), 'utf8')).map((bug) => ({
      ...bug,
      server,
    })),
    { server, name: 'correct', param: 'bug=none', isCorrect: true },
  ]);
  return [
    ...inGo,
    ...listCppSubjects(),
    { server: 'redis-cluster', name: 'with-leads', param: 'leads=yes' },
    { server: 'redis-cluster', name: 'without-leads', param: 'leads=no' },
    { server: 'patroni', name: 'async', param: 'mode=async' },
    { server: 'patroni', name: 'sync', param: 'mode=sync', isCorrect: true },
  ];
}

/** Returns the server's target. A server in Go or C++ is first built in a copy below `out`. */
export function prepareTarget(server: string, out: string): string {
  const isGo = GO_SERVERS.includes(server);
  if (!isGo && server !== CPP_SERVER) return join(PROJECT, 'targets/external', `${server}.ts`);
  const cwd = join(out, 'build', server);
  cpSync(join(import.meta.dirname, server), cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }\n');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode', CGO_ENABLED: '0' };
  try {
    if (isGo) execFileSync('go', ['build', '-o', 'server', '.'], { cwd, env, stdio: 'pipe' });
    else execFileSync('g++', CPP_BUILD, { cwd, stdio: 'pipe' });
  } catch (error) {
    const packages = isGo ? GO_PACKAGES : 'g++';
    throw new UsageError(`${server} could not be built; install ${packages}: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return join(cwd, 'target.ts');
}
