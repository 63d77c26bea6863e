/** `splitbrain replay`: the same bytes in the simulator, the same operations on other runtimes, and wrong input. */
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readStoredRun } from '../../../harness/repro/run/stored-run.ts';
import { writeRepro } from '../../../harness/repro/run/repro.ts';
import type { RunResults, TestPlan } from '../../../harness/store/results.ts';
import { readHistory } from '../../../harness/history/formats/read.ts';
import { requireDocker } from '../../integration/docker/engine.ts';
import { splitbrain, temporaryDirectory, type CliResult } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { containersOf } from '../../support/e2e/containers.ts';

/** A leader that is cut off and answers reads by itself is wrong with almost any seed. */
const TEST = (
  'test raft --runtime sim --variant local-reads --workload register --nemesis partition:leader --interval 2s ' +
  '--nodes 3 --rate 30 --time-limit 6s --seed 3 --json'
).split(' ');
/** The shortest run with an operation of each kind and a fault. */
const SHORT = (
  'test raft --runtime sim --workload register --nemesis partition:one --interval 1s --nodes 3 --concurrency 5 ' +
  '--rate 40 --time-limit 2s --seed 2 --json'
).split(' ');

interface Printed {
  readonly directory: string;
  readonly plan: TestPlan;
  readonly results: RunResults;
  readonly replay: { readonly comparison?: { readonly same: boolean; readonly entries?: number } };
}

describe('splitbrain replay', function () {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const store = join(scratch.path, 'store');
  const replay = (...args: string[]): Promise<CliResult> => runCommand(['replay', ...args, '--out', store]);
  const printed = ({ stdout, stderr }: CliResult): Printed => {
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout) as Printed;
  };

  let first: Printed;
  let short: Printed;
  before(async () => {
    // In a process of its own, because a replay must give the same bytes in another process.
    const result = await splitbrain([...TEST, '--out', store]);
    assert.equal(result.code, 1, result.stderr);
    first = printed(result);
    short = printed(await runCommand([...SHORT, '--out', store]));
  });

  it('should repeat a run byte for byte, report that, and use its exit code', async () => {
    const { code, stdout } = await replay(first.directory);
    assert.equal(code, 1);
    const entries = (await readHistory(join(first.directory, 'history.jsonl'))).history.length.toLocaleString(
      'en-US',
    );
    assert.ok(
      stdout.includes(`the same history as the recorded run, byte for byte: ${entries} entries`),
      stdout,
    );
    assert.match(stdout, /Failure +reproduced: linearizable fails/);
  });

  it('should do the final reads on real nodes if a run in steps was shrunk to go without them', async () => {
    const { scenario, failure } = await readStoredRun(first.directory);
    const hasRead = async (chosen) => {
      const operations = [{ at: 0, thread: 0, f: 'write', key: 0, value: 1, ...chosen }];
      const small = { operations, faults: [], final: false, timeLimitMs: 1000, progressLimitMs: 0 };
      const file = writeRepro(scratch.path, { scenario: { ...scenario, ...small }, failure });
      await replay(file, '--runtime', 'process', '--runs', '1');
      const { history } = await readHistory(join(store, 'latest/history.jsonl'));
      return history.some(({ f }) => f === 'read');
    };
    assert.equal(await hasRead({ node: 'n1' }), true);
    assert.equal(await hasRead({}), false);
  });

  it('should trace the run into its directory and its report', async () => {
    const { directory, replay: told } = printed(await replay(first.directory, '--trace', '--json'));
    assert.equal(told.comparison?.same, true);
    assert.ok(existsSync(join(directory, 'trace.jsonl')));
    assert.match(readFileSync(join(directory, 'report.html'), 'utf8'), /<section id="messages"/);
    assert.doesNotMatch(readFileSync(join(first.directory, 'report.html'), 'utf8'), /<section id="messages"/);
    const again = await runCommand(['report', directory, '--format', 'html']);
    assert.equal(again.code, 0, again.stderr);
    assert.match(readFileSync(join(directory, 'report.html'), 'utf8'), /<section id="messages"/);
  });

  it('should name the first entry that differs from the record', async () => {
    const changed = join(scratch.path, 'changed');
    cpSync(first.directory, changed, { recursive: true });
    const history = join(changed, 'history.jsonl');
    writeFileSync(history, readFileSync(history, 'utf8').replace('{"index":5,', '{"index": 5,'));
    const { code, stdout } = await replay(changed);
    assert.equal(code, 1);
    assert.match(
      stdout,
      /NOT the recorded history, from entry 5 on:\n +then: \{"index": 5,.*\n +now: +\{"index":5,/,
    );
  });

  it('should repeat a repro.json as often as requested, and prove that it is deterministic', async () => {
    const { scenario, failure } = await readStoredRun(first.directory);
    assert.ok(failure !== undefined);
    const repro = writeRepro(scratch.path, { scenario, failure });
    const { code, stdout, stderr } = await replay(repro, '--times', '3', '--verify-determinism');
    assert.equal(code, 1, stderr);
    assert.match(
      stdout,
      /Failure +reproduced: linearizable fails\nRepeated +3 of 3 runs failed, all with the same history/,
    );
    const mended = writeRepro(scratch.path, { scenario: withoutVariant(scenario), failure });
    const passes = await replay(mended);
    assert.equal(passes.code, 0, passes.stdout);
    assert.match(
      passes.stdout,
      /Failure +not reproduced: linearizable failed in the recorded run, but not in this replay/,
    );
  });

  it('should perform the operations and faults of a run on another runtime, and count the failures', async () => {
    const { directory } = short;
    const result = await replay(directory, '--runtime', 'process', '--times', '2');
    assert.equal(result.code, 0, result.stdout + result.stderr);
    const lines = result.stdout.trimEnd().split('\n');
    assert.equal(lines.length, 3);
    assert.match(lines[0], /^run 1 of 2 +PASS +\//);
    assert.equal(lines[2], 'A violation showed in 0 of 2 runs on process');
    const there = lines[1].split(/ +/).at(-1);
    await requireSameOperations(there, directory);
  });

  describe('in containers', () => {
    before(requireDocker);

    it('should perform the same operations and faults there, and leave nothing running', async () => {
      const { directory, results } = short;
      const result = await replay(directory, '--runtime', 'docker', '--times', '1', '--json');
      const real = printed(result);
      assert.equal(result.code, 0, result.stderr);
      await requireSameOperations(real.directory, directory);
      // A slow machine may inject fewer faults before the time is over, but no different ones.
      const partitions = ({ faults }: RunResults): string[] =>
        faults
          .filter(({ family }) => family === 'partition')
          .map(({ kind, confirmed }) => `${kind} ${confirmed}`);
      const there = partitions(real.results);
      assert.ok(there.length > 0);
      assert.deepEqual(there, partitions(results).slice(0, there.length));
      assert.match(real.plan.command, /replay .* --runtime docker --runs 1$/);
      assert.deepEqual(await containersOf(real.plan.runId), []);
    });
  });

  describe('with wrong arguments', () => {
    const refused = async (message: RegExp, ...args: string[]): Promise<void> => {
      const { code, stderr, stdout } = await replay(...args);
      assert.deepEqual([code, stdout], [254, ''], stderr);
      assert.match(stderr, message);
      assert.doesNotMatch(stderr, /\n +at /, 'no stack trace');
    };

    it('should name what it expects', async () => {
      await refused(/nowhere does not exist; pass a run directory/, join(scratch.path, 'nowhere'));
      await refused(/has no test\.json/, scratch.path);
      await refused(/there is no runtime "moon"/, first.directory, '--runtime', 'moon');
      await refused(/--times: expected an integer/, first.directory, '--times', '0');
      await refused(
        /--trace works only in the simulator/,
        first.directory,
        '--runtime',
        'process',
        '--trace',
      );
      await refused(
        /--verify-determinism works only in the simulator/,
        first.directory,
        '--runtime',
        'process',
        '--verify-determinism',
      );
    });

    it('should name the file and the field of a mistake', async () => {
      const repro = join(scratch.path, 'broken.json');
      writeFileSync(repro, '{}');
      await refused(/broken\.json: splitbrainRepro: /, repro);
      const plan = join(first.directory, 'test.json');
      const text = readFileSync(plan, 'utf8');
      writeFileSync(plan, text.replace('"variant": "local-reads"', '"variant": "gone"'));
      await refused(/test\.json: variant: raft has no variant "gone" now; it has /, first.directory);
      writeFileSync(plan, text.replace('"operationTimeoutMs": 3000', '"operationTimeoutMs": "3s"'));
      await refused(/test\.json: operationTimeoutMs: /, first.directory);
      appendFileSync(plan, '}');
      await refused(/test\.json: is not valid JSON/, first.directory);
    });
  });
});

function withoutVariant<S extends { readonly variant?: string }>({
  variant: _,
  ...rest
}: S): Omit<S, 'variant'> {
  return rest;
}

/** Most operations of the test happen again. A thread has fewer if an operation hangs longer than in the test. */
async function requireSameOperations(again: string, first: string): Promise<void> {
  // The time limit of the repetition includes the time for which the test waited for recovery.
  const plan = JSON.parse(readFileSync(join(again, 'test.json'), 'utf8')) as TestPlan;
  const before = new Set(await operationsIn(first, plan));
  const now = await operationsIn(again, plan);
  assert.ok(now.length > before.size / 2, `${now.length} of ${before.size}`);
  assert.deepEqual(
    now.filter((operation) => !before.has(operation)),
    [],
  );
}

/** The clients' operations during the test, thread by thread. */
async function operationsIn(directory: string, plan: TestPlan): Promise<string[]> {
  const { history } = await readHistory(join(directory, 'history.jsonl'));
  return history
    .filter(({ type, time }) => type === 'invoke' && time < plan.timeLimitMs * 1e6)
    .map(({ process, f, key, value }) => JSON.stringify([Number(process) % plan.concurrency, f, key, value]));
}
