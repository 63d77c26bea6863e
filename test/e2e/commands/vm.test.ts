/** The commands with `--runtime vm`, on a real guest. */
import assert from 'node:assert/strict';
import {
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../harness/base/errors.ts';
import { tryReadFile } from '../../../harness/base/attempt.ts';
import { isExiting } from '../../../harness/platform/process-table.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { until } from '../../support/until.ts';
import { buildRegister, readRecording, requireVm } from '../../support/vm.ts';

const TEST = [
  'test',
  './register.ts',
  '--runtime',
  'vm',
  '--time-limit',
  '3s',
  '--interval',
  '1s',
  '--rate',
  '40',
  '--seed',
  '1',
];

describe('--runtime vm', () => {
  let project;
  const cli = async (code: number, ...args: string[]) => {
    const result = await splitbrain(args, { cwd: project.path });
    assert.equal(result.code, code, result.stdout + result.stderr);
    return { ...result, output: (result.stdout + result.stderr).replaceAll(/\s+/g, ' ') };
  };
  const latest = (): string => realpathSync(join(project.path, 'store/latest'));
  const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
  const loseWrite = async (): Promise<string> => {
    await cli(EXIT.invalid, ...TEST, '--nemesis', 'power', '--no-shrink');
    return latest();
  };

  beforeEach(async function () {
    await requireVm(this);
    project = temporaryDirectory();
    buildRegister(project.path, { syncs: false });
  });
  afterEach(() => project?.remove());

  it('should find a write that a power loss drops, and replay it byte for byte', async () => {
    const failed = await loseWrite();
    const { output } = await cli(EXIT.invalid, 'replay', failed);
    assert.match(output, /the same history as the recorded run, byte for byte/);
    assert.notEqual(latest(), failed);
    assert.deepEqual(readRecording(latest()), readRecording(failed));
    assert.match(readRecording(failed)['nodes/n1/node.log'], /with the random number \d+/);
    assert.ok(readJson(join(failed, 'results.json')).faults.some(({ confirmed }) => confirmed));
    assert.notDeepEqual(readdirSync(join(failed, 'nodes/n1/data')), []);
    assert.deepEqual(Object.keys(readJson(join(failed, 'test.json')).setup).slice(0, 3), [
      'image',
      'kernel',
      'qemu',
    ]);
  });

  it('should pass a server that syncs, and give its program other random numbers with another seed @full', async () => {
    buildRegister(project.path, { syncs: true });
    const numbers = [];
    for (const seed of ['1', '2']) {
      await cli(EXIT.valid, ...TEST, '--nemesis', 'power', '--seed', seed);
      numbers.push(/random number (\d+)/.exec(readRecording(latest())['nodes/n1/node.log'])[1]);
    }
    assert.notEqual(numbers[0], numbers[1]);
  });

  it('should replay exactly from an image and a snapshot that were built anew elsewhere @full', async () => {
    const failed = await loseWrite();
    const other = temporaryDirectory();
    try {
      buildRegister(other.path, { syncs: false });
      const env = { XDG_CACHE_HOME: join(other.path, 'cache') };
      await splitbrain([...TEST, '--nemesis', 'power', '--no-shrink'], {
        cwd: other.path,
        env,
      });
      assert.deepEqual(readRecording(join(other.path, 'store/latest')), readRecording(failed));
    } finally {
      other.remove();
    }
  });

  it('should search, keep and gate a failure, and say after the fix that no replay is exact @full', async () => {
    const search = ['explore', './register.ts', '--runtime', 'vm', '--nemesis', 'power', '--seeds', '8'];
    // Shrinking must finish, or the repro would depend on the speed of this machine.
    assert.doesNotMatch((await cli(EXIT.invalid, ...search, '--shrink-budget', '10m')).output, /--debug/);
    const repro = join(latest(), 'repro.json');
    assert.match(
      (await cli(EXIT.invalid, 'replay', repro, '--runs', '3')).output,
      /3 of 3 runs failed, all with the same/,
    );
    await cli(EXIT.valid, 'keep', repro);
    const tests = [
      { target: './register.ts', runtime: 'vm', nemesis: 'power', timeLimit: '3s', interval: '1s' },
    ];
    writeFileSync(join(project.path, 'splitbrain.config.ts'), `export default ${JSON.stringify({ tests })};`);
    const [regression] = globSync('regressions/*.json', { cwd: project.path });
    const gate = await cli(EXIT.invalid, 'suite');
    assert.match(gate.output, /regression/i);
    assert.doesNotMatch(gate.output, /--debug/);

    buildRegister(project.path, { syncs: true });
    const { output } = await cli(EXIT.valid, 'replay', regression);
    assert.match(output, /no longer exact: the image has changed.* None of \d+ runs of its scenario/);
    assert.match(
      (await cli(EXIT.valid, 'shrink', regression)).output,
      /Nothing to shrink.* None of \d+ runs/,
    );
    await cli(EXIT.valid, 'suite');
  });

  it('should find the failure under another seed if the image has changed and the bug has not @full', async () => {
    const failed = await loseWrite();
    writeFileSync(join(project.path, 'register'), '\0', { flag: 'a' });
    assert.match(
      (await cli(EXIT.invalid, 'replay', failed)).output,
      /no longer exact: .* Its failure came back/,
    );
    await cli(EXIT.invalid, 'shrink', failed, '--budget', '1s');
    const [repro, plan] = ['repro.json', 'test.json'].map((name) => readJson(join(failed, name)));
    assert.notEqual(repro.setup.image, plan.setup.image);
  });

  it('should replay an interrupted run exactly as far as it was recorded @full', async () => {
    let child;
    const flags = ['--nemesis', 'kill', '--time-limit', '30s'];
    const ended = splitbrain([...TEST, ...flags], { cwd: project.path, started: (one) => (child = one) });
    await until(() => tryReadFile(join(project.path, 'store/latest/history.jsonl')) !== '');
    child.kill('SIGINT');
    await ended;
    assert.match(readRecording(latest())['history.jsonl'], /"cut-short"/);
    assert.match((await cli(EXIT.valid, 'replay', latest())).output, /up to the end of the recording/);
  });

  it('should never pass a replay that should be exact and is not @full', async () => {
    await cli(
      EXIT.invalid,
      'explore',
      './register.ts',
      '--runtime',
      'vm',
      '--nemesis',
      'power',
      '--no-shrink',
    );
    const repro = readJson(join(latest(), 'repro.json'));
    // Without its faults, the run passes, as it might if it did not repeat.
    const kept = { failure: 'linearizable' };
    const scenario = {
      ...repro.scenario,
      target: './register.ts',
      faults: [],
      steps: undefined,
      timeLimitMs: 2000,
    };
    writeFileSync(join(project.path, 'edited.json'), JSON.stringify({ ...repro, kept, scenario }));
    const { output } = await cli(EXIT.harness, 'replay', 'edited.json');
    assert.match(output, /should have repeated the stored run exactly/);
    assert.doesNotMatch(output, /PASS/);
    for (const command of ['shrink', 'keep'])
      assert.match((await cli(EXIT.harness, command, 'edited.json')).output, /should have repeated/);
    const config = {
      tests: [{ target: './register.ts', runtime: 'vm', nemesis: 'kill', timeLimit: '3s' }],
      regressions: 'kept',
    };
    writeFileSync(join(project.path, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
    mkdirSync(join(project.path, 'kept'));
    await cli(EXIT.valid, 'suite');
    const regression = { ...repro, kept, scenario: { ...scenario, target: '../register.ts' } };
    writeFileSync(join(project.path, 'kept/edited.json'), JSON.stringify(regression));
    assert.match((await cli(EXIT.harness, 'suite')).output, /should have repeated the stored run exactly/);
  });

  for (const client of ['fetch', 'http'])
    it(`should hold a client on ${client} in step, and record its requests @full`, async () => {
      const recordings = [];
      for (let run = 0; run < 2; run++) {
        await cli(EXIT.valid, ...TEST, '--nemesis', 'kill', '--param', `client=${client}`);
        recordings.push(readRecording(latest()));
      }
      assert.deepEqual(recordings[1], recordings[0]);
      assert.match(recordings[0]['exchanges.jsonl'], /\/write\//);
    });

  for (const [client, cause] of [
    ['process', /register\.ts:\d+.* calls child_process\.execFileSync\(\), but child processes/],
    ['udp', /register\.ts:\d+.* but clients reach a guest only by TCP/],
  ] as const)
    it(`should refuse a client that cannot be held in step: ${client} @full`, async () => {
      assert.match((await cli(EXIT.usage, ...TEST, '--param', `client=${client}`)).output, cause);
    });

  for (const [trouble, words] of [
    ['assert', /n1 violated its invariant "no write is too large"/],
    ['exit', /n1 .*exit code 3/],
  ] as const)
    it(`should report what a node does by itself: ${trouble} @full`, async () => {
      const flags = ['--nemesis', 'none', '--no-shrink', '--param', `trouble=${trouble}`];
      assert.match((await cli(EXIT.invalid, ...TEST, ...flags)).output, words);
    });

  for (const [trouble, words] of [
    ['panic', /the guest's kernel has panicked: sysrq triggered crash/],
    ['hog', /the guest has run out of its 4096 MiB of memory.*system\.memoryMiB/],
    ['spin', /the guest hangs/],
  ] as const)
    it(`should blame the guest, and not the server, after a ${trouble} @full`, async () => {
      const { output } = await cli(
        EXIT.harness,
        ...TEST,
        '--nemesis',
        'none',
        '--param',
        `trouble=${trouble}`,
      );
      assert.match(output, words);
      assert.doesNotMatch(output, /FAIL|PASS| at .*\.ts:\d+/);
    });

  it('should refuse by name, before the start, what a guest cannot do @full', async () => {
    for (const [flags, words] of [
      [['--nemesis', 'bit-flip'], /bit-flip.*a guest does not have it/],
      [['--sim', 'loss=0.1'], /--sim: a setting other than latency and sync does not work with --runtime vm/],
      [['--nodes', '16'], /at most 15 nodes in a guest/],
    ] as const)
      assert.match((await cli(EXIT.usage, ...TEST, ...flags)).output, words);
    assert.ok(!existsSync(join(project.path, 'store/latest/nodes')));
    assert.match(
      (await cli(EXIT.usage, 'test', 'raft', '--runtime', 'vm')).output,
      /only a server runs in a guest/,
    );
  });

  it('should name the byte order mark of a script as the reason why it cannot start @full', async () => {
    writeFileSync(join(project.path, 'register'), '\uFEFF#!/bin/sh\n');
    assert.match((await cli(EXIT.usage, ...TEST)).output, /cannot start .*register.* byte order mark/);
  });

  it('should leave no QEMU behind when it is killed @full', async () => {
    let child;
    const ended = splitbrain([...TEST, '--time-limit', '1h'], {
      cwd: project.path,
      started: (one) => (child = one),
    });
    const listBelow = (pid: number): number[] =>
      globSync(`/proc/${pid}/task/*/children`)
        .flatMap((file) => tryReadFile(file).split(' ').filter(Boolean).map(Number))
        .flatMap((below) => [below, ...listBelow(below)]);
    await until(() => tryReadFile(join(project.path, 'store/latest/history.jsonl')) !== '');
    const below = listBelow(child.pid);
    const qemu = below.find((pid) => tryReadFile(`/proc/${pid}/comm`).startsWith('qemu'));
    assert.notEqual(qemu, undefined);
    const [, parent] = /PPid:\s*(\d+)/.exec(tryReadFile(`/proc/${qemu}/status`));
    process.kill(Number(parent), 'SIGKILL');
    await ended;
    await until(() => isExiting(qemu));
  });
});
