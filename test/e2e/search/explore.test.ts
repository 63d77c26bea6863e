/** `splitbrain explore` keeps a failure of a broken variant, finds none in a correct target, and cleans up. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ExplorationReport } from '../../../reports/index.ts';
import { readResults } from '../../../harness/store/shapes.ts';
import { readRepro } from '../../../harness/repro/run/repro.ts';
import { type CliResult, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, runCommandLines, shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { FORGETFUL } from '../../support/e2e/forgetful.ts';
import { until } from '../../support/until.ts';

/** Ids of this process's children. */
function workersOf(child: ChildProcess): number[] {
  const listed = execFileSync('ps', ['-eo', 'pid,ppid,args'], { encoding: 'utf8' }).split('\n');
  return listed.flatMap((line) => {
    const [, pid = '', parent = ''] = /^\s*(\d+)\s+(\d+)\s.*pool-worker/.exec(line) ?? [];
    return Number(parent) === child.pid ? [Number(pid)] : [];
  });
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

describe('splitbrain explore', function () {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const out = ['--out', join(scratch.path, 'store')];

  it('should catch a broken variant, and write a run directory with repro.json and its test', async () => {
    const args = ['explore', 'raft', '--variant', 'no-dedup', '--seeds', '200', '--time-limit', '5s'];
    const { code, stdout, stderr } = await runCommand([...args, '--shrink-budget', '15s', ...out]);
    assert.equal(code, 1, stdout + stderr);
    assert.match(stdout, /^FAIL\s+raft, variant no-dedup/);
    assert.match(stdout, /Found\s+linearizable in run \d+, seed \d+/);
    assert.match(stdout, /Shrunk\s+to [\d,]+ operations?/);
    assert.match(stdout, /^Debug\s+npx splitbrain replay \S+ --debug/m);
    const [, repro = ''] = /npx splitbrain replay (\S+repro\.json)/.exec(stdout) ?? [];
    const { failure, scenario } = readRepro(repro);
    // Whether a fault is left depends on how far shrinking gets.
    const { faults } = readResults(join(repro, '..')).diagnosis;
    assert.equal(
      /^Faults\s+\S/m.test(stdout),
      faults.some(({ family }) => family !== 'progress'),
    );
    assert.equal(failure.kind, 'linearizable');
    assert.equal(scenario.variant, 'no-dedup');
    for (const file of ['test.json', 'history.jsonl', 'results.json', 'report.html', 'repro.test.mts'])
      assert.ok(existsSync(join(repro, '..', file)), file);
    const replayed = await runCommand(['replay', repro, ...out]);
    assert.equal(replayed.code, 1, replayed.stdout + replayed.stderr);
  });

  it('should search past the failures that are named as known, and past no others', async () => {
    const search =
      'explore raft --variant local-reads --workload register --nemesis partition:leader --time-limit 8s';
    const explore = (seeds, known, ...more) =>
      runCommand([
        ...search.split(' '),
        '--no-shrink',
        '--jobs=1',
        `--seeds=${seeds}`,
        ...known.map((name) => `--known-failure=${name}`),
        ...out,
        ...more,
      ]);
    const [{ seed, names }] = JSON.parse((await explore(50, ['another bug'], '--json')).stdout).found;
    const { code, stdout } = await explore(`${seed}..${seed}`, names);
    assert.equal(code, 0, stdout);
    assert.match(stdout, /^Known +"linearizable: [^"]+" in 1 run/m);
  });

  it('should find nothing in the correct Raft', async () => {
    const args = ['explore', 'raft', '--seeds', '11..22', '--time-limit', '3s', '--jobs', '1', '--json'];
    const { code, stdout, stderr } = await runCommand([...args, ...out]);
    assert.equal(code, 0, stdout + stderr);
    const report = JSON.parse(stdout) as ExplorationReport;
    assert.equal(report.valid, true);
    assert.equal(report.runs, 12);
    assert.deepEqual(report.seeds, { first: 11, last: 22 });
    assert.deepEqual(report.found, []);
    assert.ok(report.behaviours > 50 && report.simulatedMs > 12 * 3000);
    assert.equal(stderr, '');
  });

  it("should name a run that the harness could not make, and keep its nodes' logs", async () => {
    // No message arrives in time, so the cluster is never complete.
    const args = ['explore', 'raft', '--nodes', '3', '--sim', 'latency=6000', '--seeds', '7..7'];
    const { code, stdout, stderr } = await runCommand([...args, ...out]);
    assert.equal(code, 255, stdout + stderr);
    assert.match(stdout, /^UNKNOWN\s+raft: 1 run/);
    assert.match(stdout, /Not counted\s+1 run, seed 7: before the test began/);
    assert.match(stdout, /Repeat\s+npx splitbrain explore raft .*--seeds 7\.\.7/s);
    const [, kept = ''] = /Kept\s+(\S+)/.exec(stdout) ?? [];
    assert.ok(existsSync(join(kept, 'nodes', 'n1', 'node.log')), stdout);
  });

  it("should catch a user's own target, given by its path", async () => {
    const path = join(scratch.path, 'forgetful.mjs');
    writeFileSync(path, FORGETFUL);
    const args = [
      'explore',
      './forgetful.mjs',
      '--nemesis',
      'kill',
      '--seeds',
      '50',
      '--time-limit',
      '5s',
      '--rate',
      '50',
      '--jobs',
      '1',
      '--no-shrink',
      '--json',
    ];
    const { code, stdout, stderr } = await runCommand([...args, ...out], { cwd: scratch.path });
    assert.equal(code, 1, stdout + stderr);
    const [found] = (JSON.parse(stdout) as ExplorationReport).found;
    assert.equal(found?.kind, 'linearizable');
    assert.equal(found.shrunk, undefined);
    assert.match(
      readFileSync(resolve(scratch.path, found.directory, 'repro.json'), 'utf8'),
      /"family":"kill"/,
    );
  });

  it('should summarize its work when it is interrupted, and leave no process', async () => {
    const children: ChildProcess[] = [];
    const finished = splitbrain(['explore', 'raft', '--jobs', '2', ...out], {
      started: (child) => children.push(child),
    });
    const [child] = children;
    assert.ok(child !== undefined);
    await until(() => workersOf(child).length === 2);
    const workers = workersOf(child);
    // To the whole process group, like a terminal.
    for (const pid of workers) process.kill(pid, 'SIGINT');
    child.kill('SIGINT');
    const { code, stdout, stderr } = await finished;
    assert.equal(code, 2, stdout + stderr);
    assert.match(stdout, /^UNKNOWN\s+raft: .*interrupted/s);
    assert.match(
      stdout,
      /^Unknown\s+The search was interrupted\.\nContinue\s+npx splitbrain explore raft --/m,
    );
    assert.deepEqual(workers.filter(isAlive), []);
  });

  it('should leave no process when it is killed', async () => {
    const children: ChildProcess[] = [];
    const finished = splitbrain(['explore', 'raft', '--jobs', '2', ...out], {
      started: (child) => children.push(child),
    });
    const [child] = children;
    assert.ok(child !== undefined);
    await until(() => workersOf(child).length === 2);
    const workers = workersOf(child);
    child.kill('SIGKILL');
    await finished;
    await until(() => !workers.some(isAlive));
  });

  const usage: readonly (readonly [string, readonly string[], RegExp])[] = [
    ['an unknown target', ['zookeeper'], /there is no target "zookeeper"/],
    ['an unknown variant', ['raft', '--variant', 'nice'], /raft has no variant "nice"/],
    ['an unknown workload', ['raft', '--workload', 'bank'], /raft has no workload "bank"/],
    ['an unknown fault', ['raft', '--nemesis', 'earthquake'], /there is no fault "earthquake"/],
    [
      'seeds that are none',
      ['raft', '--seeds', 'many'],
      /--seeds: expected a number of runs.*100\.\.199, got "many"/,
    ],
    ['seeds that run backwards', ['raft', '--seeds', '9..3'], /--seeds: .*got "9\.\.3"/],
    ['a bad budget', ['raft', '--budget', 'soon'], /--budget: expected a duration .* got "soon"/],
    ['no processes', ['raft', '--jobs', '0'], /--jobs: expected an integer of at least 1/],
    ['a bad number of nodes', ['raft', '--nodes', 'three'], /--nodes: expected an integer/],
    [
      'an --out in which nothing can be written, before it searches',
      ['raft', '--out', join(import.meta.filename, 'below')],
      /--out: cannot write into the directory .*below/,
    ],
    ['a bad rate', ['raft', '--rate', '0'], /--rate: expected an integer of at least 1/],
  ];
  describe('should refuse', () => {
    let refused: readonly CliResult[];
    before(
      async () => (refused = await runCommandLines(usage.map(([, args]) => ['explore', ...out, ...args]))),
    );
    for (const [place, [what, , message]] of usage.entries()) {
      it(what, () => {
        const { code, stdout, stderr } = refused[place] ?? assert.fail();
        assert.equal(code, 254, stderr);
        assert.match(stderr, message);
        assert.doesNotMatch(stderr, /^\s+at /m);
        assert.equal(stdout, '');
      });
    }
  });
});
