/** What `npm run tool -- real-search` searches: four servers with selectable bugs, and two stock targets. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, messageOf } from '../../../../../harness/base/errors.ts';
import { ResultFile } from '../../../figures/result-file.ts';
import { PROJECT } from '../../command.ts';

const IN_GO = {
  command: 'go build -o server .',
  packages:
    'golang-go golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev golang-etcd-server-dev',
};
/** How each folder beside this file is built, and the Debian packages for that. */
const BUILDS: Readonly<Partial<Record<string, typeof IN_GO>>> = {
  'hashicorp-raft': IN_GO,
  'etcd-raft': IN_GO,
  viewstamped: { command: 'g++ -std=c++20 -O1 -pthread -static -o server main.cpp', packages: 'g++' },
  zab: {
    command: 'rustc --edition 2021 -O -C target-feature=+crt-static -o server main.rs',
    packages: 'rustc',
  },
};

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
  readonly failure?: string;
  readonly shrunk?: {
    readonly faultsBefore: number;
    readonly faults: number;
    readonly seconds: number;
    /** In a guest, a replay counts only if it is exact. */
    readonly fails?: { times: number; of: number };
  };
}

export const REAL_RESULTS = new ResultFile<{ name: string; searches: readonly Search[] }>(
  new URL('./results.json', import.meta.url),
);

export function nameRow({ server, name }: Subject, isInGuest = false): string {
  return `${isInGuest ? 'vm ' : ''}${server}/${name}`;
}

/** Only the servers in Go have witnesses, which `bugs.json` lists. */
function listBugs(server: string): Omit<Subject, 'server'>[] {
  const read = (file: string): string => readFileSync(join(import.meta.dirname, server, file), 'utf8');
  if (BUILDS[server] === IN_GO) return JSON.parse(read('bugs.json'));
  const [, ...lines] = read('bugs.tsv').trim().split('\n');
  return lines.map((line) => line.split('\t')).map(([name]) => ({ name, param: `bug=${name}` }));
}

export function listSubjects(): Subject[] {
  return [
    ...Object.keys(BUILDS).flatMap((server): Subject[] => [
      ...listBugs(server).map((bug) => ({ ...bug, server })),
      { server, name: 'correct', param: 'bug=none', isCorrect: true },
    ]),
    { server: 'redis-cluster', name: 'with-leads', param: 'leads=yes' },
    { server: 'redis-cluster', name: 'without-leads', param: 'leads=no' },
    { server: 'patroni', name: 'async', param: 'mode=async' },
    { server: 'patroni', name: 'sync', param: 'mode=sync', isCorrect: true },
  ];
}

/** Returns the server's target. A server with a folder is first built in a copy below `out`. */
export function prepareTarget(server: string, out: string): string {
  const build = BUILDS[server];
  if (build === undefined) return join(PROJECT, 'targets/external', `${server}.ts`);
  const cwd = join(out, 'build', server);
  cpSync(join(import.meta.dirname, server), cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }\n');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode', CGO_ENABLED: '0' };
  try {
    const [program, ...words] = build.command.split(' ');
    execFileSync(program, words, { cwd, env, stdio: 'pipe' });
  } catch (error) {
    throw new UsageError(`${server} could not be built; install ${build.packages}: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return join(cwd, 'target.ts');
}
