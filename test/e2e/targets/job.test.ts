/** `splitbrain up` and `splitbrain job`, with nodes as local processes. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory, type CliResult } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';

const JOBS = `export const picky = {
  map(line: string) {
    if (line === 'pear') throw new Error('no pears \\u001b[2J');
    return [[line, 1]];
  },
  reduce: (key: string) => [key],
};`;

describe('splitbrain up and job', () => {
  const directory = temporaryDirectory();
  const cwd = directory.path;
  before(() => {
    writeFileSync(join(cwd, 'a.txt'), 'pear\napple');
    writeFileSync(join(cwd, 'b b.txt'), '\ufefffig\r\n', 'utf16le');
    writeFileSync(join(cwd, 'jobs.ts'), JOBS);
  });
  after(() => directory.remove());

  /** Runs a command until it has printed the pattern, does the work, and ends the command with Ctrl-C. */
  async function during(
    args: string[],
    pattern: RegExp,
    work?: (found: string[]) => Promise<void>,
    from: 'stdout' | 'stderr' = 'stdout',
  ): Promise<CliResult> {
    const printed = Promise.withResolvers<string[]>();
    let child: ChildProcess | undefined;
    let output = '';
    const ended = splitbrain(args, { cwd, started: (own) => (child = own) });
    const take = (text: string): void => {
      const found = pattern.exec((output += text));
      if (found !== null) printed.resolve(found.slice(1));
    };
    child?.[from]?.on('data', take);
    void ended.then(({ stderr }) => printed.reject(new Error(stderr)));
    await printed.promise.then(work).finally(() => child?.kill('SIGINT'));
    return ended;
  }

  function pageOf({ stderr }: CliResult): string {
    return readFileSync(join(cwd, /\S+job\.html/.exec(stderr)?.[0] ?? assert.fail(stderr)), 'utf8');
  }

  it('should run, follow and cancel jobs on a cluster that is up, and remove the cluster at Ctrl-C', async () => {
    const up = await during(
      ['up', 'dataflow', '--runtime', 'process'],
      /n1 (\S+)\nn2 (\S+)\n/,
      async ([n1, n2]) => {
        const [run, watch, [worker, unknown]] = await Promise.all([
          splitbrain(['job', 'run', 'sort', 'a.txt', 'b b.txt', '--at', n1], { cwd }),
          during(['job', 'watch', '--at', n1], /succeeded|failed/),
          runCommandLines([
            ['job', 'watch', '--at', n2],
            ['job', 'run', 'sorry', join(cwd, 'a.txt'), '--at', n1, '--out', cwd],
          ]),
        ]);
        assert.deepEqual([run.code, watch.code, worker.code, unknown.code], [0, 0, 254, 254], run.stderr);
        assert.equal(run.stdout, 'apple\nfig\npear\n');
        for (const shown of [run.stderr, watch.stdout, pageOf(run)])
          assert.match(shown, /committed: \d+ by n\d/);
        assert.match(worker.stderr, /give the address of n1/);
        assert.match(unknown.stderr, /rejected.*sorry/);

        const long = [
          'job',
          'run',
          'page-rank',
          'a.txt',
          '--set',
          'iterations=400',
          '--output',
          'never.txt',
          '--at',
          n1,
        ];
        const interrupted = await during(long, /stage 0 .*begins/, undefined, 'stderr');
        assert.equal(interrupted.code, 2, interrupted.stderr);
        assert.match(interrupted.stderr, /job-\w+: cancelled/);
        assert.ok(!existsSync(join(cwd, 'never.txt')));
        const ids = [interrupted, run].map(({ stderr }) => /submitting (\S+)/.exec(stderr)?.[1] ?? '');
        const cancels = await runCommandLines(
          [...ids, 'none'].map((id) => ['job', 'cancel', id, '--at', n1]),
        );
        assert.deepEqual(
          cancels.map(({ code }) => code),
          [0, 1, 254],
        );
        assert.match(cancels[1].stderr, /has already succeeded/);
      },
    );
    assert.equal(up.code, 0, up.stderr);
    const node = join(cwd, /logs are in (\S+)/.exec(up.stderr)?.[1] ?? '', 'nodes/n1');
    assert.deepEqual([existsSync(join(node, 'node.log')), existsSync(join(node, 'data'))], [true, false]);
  });

  it("should write the result of a user's job, and leave it alone when the job fails", async () => {
    const options = ['--module', 'jobs.ts', '--runtime', 'process', '--output', 'result.txt'];
    const good = await splitbrain(['job', 'run', 'picky', 'b b.txt', ...options], { cwd });
    const bad = await splitbrain(['job', 'run', 'picky', 'a.txt', ...options], { cwd });
    assert.deepEqual([good.code, bad.code], [0, 1], good.stderr + bad.stderr);
    assert.equal(readFileSync(join(cwd, 'result.txt'), 'utf8'), 'fig\n');
    assert.match(bad.stderr, /splitbrain: picky failed: a\.txt:1: .*no pears/);
    assert.ok(!bad.stderr.includes('\u001b'));
    assert.match(pageOf(bad), /FAILED[^]*no pears/);
  });

  it('should refuse mistakes before it starts a cluster', async () => {
    const sort = ['job', 'run', 'sort', join(cwd, 'a.txt'), '--out', cwd];
    const mistakes: [string[], RegExp][] = [
      [['up', 'raft', '--runtime', 'sim'], /use docker or process/],
      [['up', 'raft', '--memory', 'much'], /--memory: expected at least 64MB/],
      [['up', 'raft', '--memory', '1GB', '--runtime', 'process'], /only containers/],
      [['job', 'run', 'sort'], /see splitbrain job run --help/],
      [['dfs', 'put', '--at', 'no address'], /see splitbrain dfs put --help/],
      [['job', 'watch', '--at', 'no address'], /--at: expected an address/],
      [sort.with(2, 'wordcount'), /did you mean word-count/],
      [sort.with(2, 'reachable'), /add --engine dataflow/],
      [sort.with(3, 'missing.txt'), /cannot read the input missing.txt/],
      [sort.with(3, cwd), /is a directory/],
      [[...sort, '--set', 'iterations'], /--set: expected name=value/],
      [[...sort, '--workers', '0'], /--workers: expected an integer/],
      [[...sort, '--output', join(cwd, 'missing/result.txt')], /--output: cannot write/],
      [[...sort, '--module', join(cwd, 'jobs.ts')], /jobs.ts exports picky/],
      [[...sort, '--module', 'jobs.ts', '--at', 'no address'], /cannot be used with/],
    ];
    const results = await runCommandLines(mistakes.map(([line]) => line));
    for (const [index, { code, stderr }] of results.entries()) {
      assert.match(stderr, mistakes[index][1]);
      assert.equal(code, 254, stderr);
    }
  });
});
