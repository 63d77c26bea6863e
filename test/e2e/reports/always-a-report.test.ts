/** A failing run has its report, whatever happens to its checkers, its disk, its nodes or the harness. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { LOSING, TEST, newestRun, troubledProject } from '../../support/e2e/troubled.ts';
import { skip } from '../../support/skip.ts';

describe('the report of a failing run', () => {
  let scratch: ReturnType<typeof temporaryDirectory>;
  let cwd: string;
  beforeEach(() => (cwd = troubledProject((scratch = temporaryDirectory()).path)));
  afterEach(() => scratch.remove());

  async function run(line: string, expected: number | null, env = {}): Promise<string> {
    const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd, env });
    assert.equal(code, expected, stdout + stderr);
    return stderr;
  }

  it('should outlive checkers that throw, exit, exhaust their heap, or return malformed evidence', async () => {
    // Node gives a thread 16 MB beyond its limit in which to end. If a collection promotes more, the process aborts.
    const NODE_OPTIONS = '--max-old-space-size=128 --max-semi-space-size=4';
    await run(`${TEST} --workload unruly`, 1, { NODE_OPTIONS });
    const { page, checks, read } = newestRun(cwd);
    const expected = {
      throwing: 'unknown',
      leaving: 'unknown',
      hoarding: 'unknown',
      sloppy: false,
      unwritable: false,
      linearizable: false,
    };
    assert.partialDeepStrictEqual(checks, expected);
    assert.equal(page, 'FAIL');
    assert.match(read('report.html'), /malformed field of this problem was omitted: figures\.0/);
  });

  it('should show a violation although an earlier checker hangs until the deadline', async () => {
    // Long enough for two threads to start on a busy machine.
    await run(`${TEST} --workload hanging --check-limit 15s`, 1);
    const { page, checks } = newestRun(cwd);
    assert.deepEqual([page, checks.hanging, checks.linearizable], ['FAIL', 'unknown', false]);
  });

  it('should be written after SIGKILL, with the faults, despite a huge binary log', async () => {
    await run(`${TEST} --workload killed`, null);
    renameSync(join(cwd, 'target.mts'), join(cwd, 'away'));
    assert.match(
      await run('report store/latest', 0),
      /was not checked: the run's target file .* does not exist/,
    );
    assert.match(readFileSync(join(cwd, 'store/latest/report.html'), 'utf8'), /<title>UNKNOWN/);

    renameSync(join(cwd, 'away'), join(cwd, 'target.mts'));
    const node = join(cwd, 'store/latest/nodes/n1');
    mkdirSync(node, { recursive: true });
    writeFileSync(join(node, 'node.log'), Buffer.from([0xff, 0x0a, 0x7b, 0x00, 0x0a]));
    truncateSync(join(node, 'node.log'), 3 * 2 ** 30);
    await run('report store/latest', 0);
    const { page, results, checks } = newestRun(cwd);
    assert.deepEqual(
      [page, checks.linearizable, checks.sure, checks.ended],
      ['FAIL', false, false, 'unknown'],
    );
    assert.partialDeepStrictEqual(results.faults[0], { nodes: ['n1'], confirmed: true, healed: true });
  });

  it('should be neither a pass nor a false alarm for a killed run that would have passed', async () => {
    await run(`${TEST} --workload whole --nemesis none`, 0);
    for (const file of ['.reserve', 'running.jsonl']) assert.ok(!existsSync(join(cwd, 'store/latest', file)));
    await run(`${TEST} --workload killed --nemesis none`, null);
    await run('report store/latest', 0);
    const { page, checks } = newestRun(cwd);
    assert.deepEqual(
      [page, checks.ended, checks.logged, checks.linearizable],
      ['UNKNOWN', 'unknown', 'unknown', true],
    );
  });

  it('should be written when a simulated node never gives way', async () => {
    assert.match(await run(`${TEST} --workload spinning --nemesis none`, 1), /n1 is blocking the event loop/);
    const { page, checks } = newestRun(cwd);
    assert.deepEqual([page, checks['run-away']], ['FAIL', false]);
  });

  it('should be written by a search whose process crashes', async () => {
    await run(`explore ./target.mts ${LOSING} --workload dying --seeds 1 --jobs 1 --no-shrink`, 1);
    const { page, checks, results } = newestRun(cwd);
    assert.deepEqual([page, checks.crash, results.replays], ['FAIL', false, { runs: 1, same: 1 }]);
    assert.ok(results.counts.read.ok > 0);
  });

  it('should be written when the history fills the disk, so that the run cannot go on', async function () {
    const store = join(cwd, 'store');
    mkdirSync(store);
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=600k', 'tmpfs', store]).status !== 0)
      skip(this, 'this user cannot mount a tmpfs');
    try {
      await run(`${TEST} --time-limit 60s`, 1);
      const { page, results } = newestRun(cwd);
      assert.equal(page, 'FAIL');
      assert.match(results.harnessProblems[0].explanation, /the disk is full/);
      assert.ok(results.faults[0].confirmed);
    } finally {
      spawnSync('umount', [store]);
    }
  });
});
