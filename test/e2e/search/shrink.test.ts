/** `splitbrain shrink` writes a repro.json that fails, and a test that fails until the bug is fixed. */
import assert from 'node:assert/strict';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, runCommandLines, shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { mocha } from '../../support/e2e/mocha.ts';

const TEST = 'test raft --runtime sim --nodes 3 --rate 50 --time-limit 2s --interval 500ms --json'.split(' ');

interface Answer {
  readonly file: string;
  readonly failure: { readonly kind: string };
  readonly operations: number;
  readonly faults: number;
  readonly broken: readonly string[];
  readonly scenario: Scenario;
}

describe('splitbrain shrink', () => {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const store = join(scratch.path, 'store');
  let answer: Answer;

  before(async () => {
    // Tries runs until one fails. Any failure will do: integration/explore/shrink.test.ts shrinks long runs.
    const found = ['--seed', '1', '--test-count', '10', '--fail-fast', '--variant', 'volatile-vote'];
    const run = await runCommand([...TEST, ...found, '--out', store]);
    assert.equal(run.code, 1, run.stderr);
    answer = await shrunk(join(store, 'latest'));
    // A busy machine needs several attempts. Each begins where the last one ended.
    while (answer.operations > 15 || answer.faults > 4) answer = await shrunk(answer.file);
  });

  async function shrunk(path: string): Promise<Answer> {
    const { code, stdout, stderr } = await runCommand(['shrink', path, '--jobs', '1', '--json']);
    assert.equal(code, 1, stderr);
    return JSON.parse(stdout) as Answer;
  }

  it('should leave a few operations and faults, in a repro.json in the run directory', () => {
    assert.equal(dirname(answer.file), realpathSync(join(store, 'latest')));
    assert.equal(answer.scenario.faults.length, answer.faults);
    assert.equal(answer.broken.length > 0, answer.faults > 0, 'they are named');
    assert.equal(answer.scenario.variant, 'volatile-vote');
  });

  it('should shrink further on request, and write the result elsewhere', async () => {
    const out = join(scratch.path, 'regressions');
    const { code, stdout } = await runCommand(['shrink', answer.file, '--budget', '2s', '--out', out]);
    assert.equal(code, 1);
    const { scenario, shrunk: size } = JSON.parse(readFileSync(join(out, 'repro.json'), 'utf8'));
    const faults = Number(/(\d+) faults? and/.exec(stdout)[1]);
    const isSmaller =
      size.operations < answer.operations ||
      faults < answer.faults ||
      scenario.nodes.length < answer.scenario.nodes.length;
    assert.match(stdout, isSmaller ? /^Shrunk in [\d.]+ s to / : /^Not shrunk: no smaller run failed/);
    assert.match(stdout, /\d+ client operations?, \d+ faults? and \d+ nodes?/);
    assert.match(stdout, /raft, variant volatile-vote: workload kv/);
    assert.match(readFileSync(join(out, 'repro.test.mts'), 'utf8'), /assertMended/);
  });

  it('should write a test that fails on the variant and passes when the bug is fixed', async () => {
    const directory = dirname(answer.file);
    const failed = await mocha('repro.test.mts', directory);
    assert.notEqual(failed.code, 0);
    assert.match(failed.stdout, new RegExp(`1 failing[\\s\\S]*${answer.failure.kind}: [\\s\\S]*workload kv`));
    assert.equal(/\d s {2}nemesis/.test(failed.stdout), answer.faults > 0);
    const text = readFileSync(answer.file, 'utf8');
    writeFileSync(answer.file, text.replace(/^ *"variant".*\n/m, ''));
    const passed = await mocha('repro.test.mts', directory);
    writeFileSync(answer.file, text);
    assert.equal(passed.code, 0, passed.stdout);
    assert.match(passed.stdout, /1 passing/);
  });

  it('should do nothing for a run that does not fail', async () => {
    const quiet = ['--seed', '2', '--nemesis', 'none'];
    const correct = join(scratch.path, 'correct');
    const run = await runCommand([...TEST, ...quiet, '--out', correct]);
    assert.equal(run.code, 0, run.stderr);
    const { code, stdout } = await runCommand(['shrink', join(correct, 'latest')]);
    assert.equal(code, 0);
    assert.match(stdout, /does not fail in the simulator, so there is nothing to shrink/);
  });

  it('should refuse a path without a run, an unreadable one, and an invalid budget', async () => {
    const torn = join(scratch.path, 'repro.json');
    writeFileSync(torn, '{"splitbrainRepro": 1}');
    const cases: [string[], RegExp][] = [
      [[join(scratch.path, 'nowhere')], /nowhere does not exist; pass a run directory/],
      [[torn], /repro\.json: failure: /],
      [[torn, '--budget', 'soon'], /--budget: expected a duration/],
      [[answer.file, '--out', join(torn, 'below')], /--out: cannot write into the directory .*below/],
    ];
    const results = await runCommandLines(cases.map(([args]) => ['shrink', ...args]));
    for (const [place, [, message]] of cases.entries()) {
      const { code, stderr } = results[place];
      assert.equal(code, 254);
      assert.match(stderr, message);
      assert.doesNotMatch(stderr, /\n {4}at /);
    }
  });
});
