import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CliResult, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';
import { TEST, newestRun, troubledProject } from '../../support/e2e/troubled.ts';
import { skip } from '../../support/skip.ts';

const STACK_TRACE = /^\s+at /m;

function assertRefused({ code, stdout, stderr }: CliResult, expected: number, message: RegExp): void {
  assert.equal(code, expected, stderr);
  assert.match(stderr, message);
  assert.doesNotMatch(stderr, STACK_TRACE);
  assert.equal(stdout, '');
}

describe('bad input', function () {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const out = ['--out', join(scratch.path, 'store')];
  const file = (name: string, text: string): string => {
    const path = join(scratch.path, name);
    writeFileSync(path, text);
    return path;
  };

  const usage: readonly (readonly [string, readonly string[], RegExp])[] = [
    ['too many nodes', ['test', 'raft', '--nodes', '100000'], /--nodes: expected at most 250 nodes/],
    ['too many clients', ['explore', 'raft', '--concurrency', '9000n'], /--concurrency: .* 10,000 clients/],
    ['too long a test', ['test', 'raft', '--time-limit', '100000h'], /--time-limit: .* 10,000 hours/],
    ['too many faults', ['test', 'raft', '--interval', '0.001ms'], /--time-limit: .* 250,000 faults/],
    [
      'too long a check',
      ['check', file('t.jsonl', '{}'), '--timeout', '100000h'],
      /--timeout: .* 10,000 hours/,
    ],
    ['an unknown target', ['test', 'zookeeper'], /there is no target "zookeeper"; there are raft/],
    ['a target file that is not there', ['test', './nowhere.ts'], /there is no file .*nowhere\.ts/],
    ['a target whose name is misspelt', ['test', 'rfat'], /no target "rfat" \(did you mean raft\?\)/],
    ['no faults by mistake', ['test', 'raft', '--nemesis', ''], /--nemesis: expected .*, or none/],
    [
      'a store that is a file',
      ['test', 'raft', '--runtime', 'sim', '--out', file('store.txt', '')],
      /--out: cannot write into the directory .*store\.txt/,
    ],
    [
      'a model file that is not there',
      ['check', file('m.jsonl', '{}'), '--model', './nowhere.ts'],
      /--model: there is no file .*nowhere\.ts/,
    ],
    [
      'a target that throws, with the line',
      ['test', file('throws.ts', "\nthrow new Error('not today');"), '--runtime', 'process'],
      /cannot load the target .*: not today \(at .*throws\.ts:2\)/,
    ],
    [
      'an unknown runtime',
      ['test', 'raft', '--runtime', 'vmware'],
      /there is no runtime "vmware"; there are docker, process/,
    ],
    [
      'an unknown fault',
      ['test', 'raft', '--runtime', 'process', '--nemesis', 'earthquake'],
      /there is no fault "earthquake"; expected one of partition/,
    ],
    [
      'a fault that the target has no part in',
      ['test', 'paxos', '--runtime', 'docker', '--nemesis', 'membership'],
      /paxos does not define how to add and remove nodes/,
    ],
    [
      'an unknown workload',
      ['test', 'raft', '--runtime', 'process', '--workload', 'bank'],
      /raft has no workload "bank"; it has kv, register, append/,
    ],
    [
      'an unknown variant',
      ['test', 'raft', '--runtime', 'process', '--variant', 'nice'],
      /raft has no variant "nice"; it has volatile-vote/,
    ],
    [
      'a bad duration',
      ['test', 'raft', '--runtime', 'process', '--time-limit', 'soon'],
      /--time-limit: expected a duration such as .* got "soon"/,
    ],
    [
      'a bad number of nodes',
      ['test', 'raft', '--runtime', 'process', '--nodes', '0'],
      /--nodes: expected an integer of at least 1, got "0"/,
    ],
    [
      'a bad concurrency',
      ['test', 'raft', '--runtime', 'process', '--concurrency', '2x'],
      /--concurrency: expected an integer/,
    ],
    ['an unknown option', ['test', 'raft', '--frobnicate'], /unknown option '--frobnicate'/],
    ['an unknown command', ['prove'], /unknown command 'prove'/],
    ['an unknown model', ['check', file('x.jsonl', '{}'), '--model', 'abacus'], /abacus.*cas-register/s],
    [
      'a history that is not there',
      ['check', join(scratch.path, 'none.jsonl'), '--model', 'register'],
      /none\.jsonl/,
    ],
    [
      'a malformed history',
      [
        'check',
        file('bad.jsonl', '{"index":0,"time":0,"process":0,"type":"okay","f":"read","value":null}\n'),
        '--model',
        'register',
      ],
      /bad\.jsonl:1.*type.*invoke.*okay/s,
    ],
    ['a directory that is no run', ['report', import.meta.dirname], /test\.json|no run/],
    [
      'a target that is none',
      ['test', file('none.ts', 'export default 7;'), '--runtime', 'process'],
      /none\.ts: the default export is not a target/,
    ],
    [
      'a target that does not parse',
      ['test', file('broken.ts', 'export default {'), '--runtime', 'process'],
      /cannot load the target .*broken\.ts/,
    ],
  ];
  describe('should refuse', () => {
    let refused: readonly CliResult[];
    before(async () => (refused = await runCommandLines(usage.map(([, args]) => args))));
    for (const [place, [what, , message]] of usage.entries())
      it(what, () => assertRefused(refused[place] ?? assert.fail(), 254, message));
  });

  it('should be refused in the same way by the command in its own process', async () => {
    assertRefused(await splitbrain(['test', 'rfat']), 254, /did you mean raft\?/);
  });

  it('should report that Docker does not answer, and the remedy', async () => {
    const env = { DOCKER_HOST: 'unix:///nowhere/docker.sock' };
    const result = await splitbrain(['test', 'raft', '--runtime', 'docker', ...out], { env });
    assertRefused(result, 255, /docker runtime cannot be used.*--runtime process/s);
  });

  it('should continue and keep its exit code when no program reads its output', async () => {
    const cwd = troubledProject(join(scratch.path, 'unread'));
    for (const [stream, line, expected] of [
      ['stdout', TEST, 1],
      ['stderr', TEST, 1],
      ['stderr', `${TEST} --nemesis none`, 0],
    ] as const) {
      const started = (child: ChildProcess): void => void child[stream]?.destroy();
      const { code } = await splitbrain(line.split(' '), { cwd, started });
      // A crash of Node.js would exit with 1 too, but would leave no report.
      assert.deepEqual([code, newestRun(cwd).page], [expected, expected === 0 ? 'PASS' : 'FAIL'], stream);
      rmSync(join(cwd, 'store'), { recursive: true });
    }
  });

  it('should name a node that never starts, with its last messages and their line', async () => {
    const path = file(
      'stillborn.ts',
      `import { defineTarget } from 'splitbrain';
       import { register } from 'splitbrain/workloads';
       export const node = { start() { throw new Error('no heart beats here'); } };
       export default defineTarget({ name: 'stillborn', summary: 'never starts', nodeModule: import.meta.url,
         nodes: 1, workloads: [register], claims: [] });`,
    );
    const result = await splitbrain(['test', path, '--runtime', 'process', '--nemesis', 'none', ...out]);
    assertRefused(result, 254, /n1 did not start: no heart beats here \(at .*stillborn\.ts:3\)/);
  });

  it('should report that the disk with the store is full, and the remedy', async function () {
    if (process.getuid?.() !== 0) skip(this, 'mounting a small file system needs root');
    const small = join(scratch.path, 'small');
    mkdirSync(small);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1536k', 'tmpfs', small]);
    try {
      const args = [
        'test',
        'raft',
        '--runtime',
        'process',
        '--nemesis',
        'none',
        '--time-limit',
        '20s',
        '--out',
        small,
      ];
      const { code, stderr } = await splitbrain(args);
      assert.equal(code, 255, stderr);
      assert.match(stderr, /small.*the disk is full; free some space/);
      assert.doesNotMatch(stderr, STACK_TRACE);
    } finally {
      execFileSync('umount', [small]);
    }
  });

  it('should accept the correct form of all these', async () => {
    // In the simulator, because a busy machine may complete no operation in three seconds of real time.
    const args = ['test', 'raft', '--runtime', 'sim', '--nemesis', 'slow-link:one', '--interval', '1s'];
    const result = await splitbrain([...args, '--time-limit', '3s', '--rate', '100', '--seed', '4', ...out]);
    assert.equal(result.code, 0, result.stderr + result.stdout);
  });
});
