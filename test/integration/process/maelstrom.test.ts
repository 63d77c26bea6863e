/** `splitbrain test` passes correct programs in three languages on Maelstrom's workloads, and fails broken ones. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '../../../harness/base/json.ts';
import type { RunResults } from '../../../harness/store/results.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

const FIXTURES = join(ROOT, 'test/fixtures/maelstrom');

/** Faults wait for operations and not for a time, so that they strike work on a busy machine as well. */
const fault = (family: string, kind: string, lastsMs: number): JsonObject => ({
  family,
  kind,
  trigger: { operations: 10 },
  lastsMs,
});

describe("splitbrain test on Maelstrom's programs", () => {
  let directory: ReturnType<typeof temporaryDirectory>;
  before(() => (directory = temporaryDirectory()));
  after(() => directory.remove());

  /** `pass`, or the checkers that failed. */
  async function verdict(program: string[], workload: string, ...faults: JsonObject[]): Promise<string> {
    const out = mkdtempSync(join(directory.path, 'run-'));
    const schedule = join(out, 'schedule.json');
    writeFileSync(schedule, JSON.stringify(faults));
    const plan =
      faults.length === 0
        ? ['--nemesis', 'none', '--time-limit', '1500ms']
        : ['--schedule', schedule, '--time-limit', '2500ms'];
    const { code, stdout, stderr } = await splitbrain(
      ['test', join(FIXTURES, 'target.ts'), '--workload', workload, '--seed', '1', '--out', out, ...plan],
      { env: { MAELSTROM_PROGRAM: JSON.stringify(program) } },
    );
    if (code !== 1) return code === 0 ? 'pass' : stdout + stderr;
    const { checks } = JSON.parse(
      readFileSync(join(out, 'maelstrom/latest/results.json'), 'utf8'),
    ) as RunResults;
    return checks
      .filter(({ valid }) => valid === false)
      .map(({ checker }) => checker)
      .join();
  }

  const onStore = (service: string): string[] => [process.execPath, './store.js', service];

  it('should pass gossip in Python, and catch a copy that never repeats a message @full', async function () {
    requirePrograms(this, 'python3');
    const gossip = ['python3', 'gossip.py'];
    const partition = fault('partition', 'n0/n1-n2', 1500);
    const verdicts = await Promise.all([
      verdict(gossip, 'broadcast', partition, fault('kill', 'n1', 300)),
      verdict(gossip, 'g-set', { ...fault('packets', 'loss', 500), aim: 'n1' }),
      verdict([...gossip, 'once'], 'broadcast', partition),
    ]);
    assert.deepEqual(verdicts, ['pass', 'pass', 'eventual-set']);
  });

  it('should pass 64-bit ids in C, and catch a copy that repeats them after a kill @full', async function () {
    requirePrograms(this, 'gcc');
    const ids = join(directory.path, 'ids');
    execFileSync('gcc', ['-o', ids, join(FIXTURES, 'ids.c')]);
    const kill = fault('kill', 'all', 100);
    const verdicts = await Promise.all([
      verdict([ids], 'echo'),
      verdict([ids], 'unique-ids', kill),
      verdict([ids, 'forgetful'], 'unique-ids', kill),
    ]);
    assert.deepEqual(verdicts, ['pass', 'pass', 'unique-ids']);
  });

  it('should pass registers on lin-kv in JavaScript, and catch them on seq-kv', async () => {
    const verdicts = ['lin-kv', 'seq-kv'].map((store) =>
      verdict(onStore(store), 'lin-kv', fault('pause', 'n1', 300)),
    );
    assert.deepEqual(await Promise.all(verdicts), ['pass', 'linearizable']);
  });

  it('should pass logs on lin-kv, and catch them on lww-kv or without their ends @full', async () => {
    const [correct, lossy, dropping] = await Promise.all([
      ...['lin-kv', 'lww-kv'].map((store) => verdict(onStore(store), 'kafka', fault('kill', 'n1', 300))),
      verdict([...onStore('lin-kv'), '3'], 'kafka'),
    ]);
    assert.deepEqual([correct, dropping], ['pass', 'kafka-kept']);
    assert.ok(lossy.split(',').includes('kafka'), lossy);
  });

  it("should run Maelstrom's command line without a target file, and check the stored run again @full", async () => {
    const cwd = mkdtempSync(join(directory.path, 'run-'));
    const flags = '-w unique-ids --node-count 2 --time-limit 1 --rate 50 --availability total --log-stderr';
    const program = ['--bin', process.execPath, join(FIXTURES, 'glomers.js'), 'ids'];
    const run = await splitbrain(['maelstrom', 'test', ...flags.split(' '), ...program], { cwd });
    assert.equal(run.code, 0, run.stdout + run.stderr);
    assert.match(run.stdout, /2 clients.*messages per operation.*Repeat +npx splitbrain maelstrom test /s);
    assert.match(run.stderr, /^n1: n1 runs ids$/m);
    const again = await splitbrain(['check', join(cwd, 'store/latest')]);
    assert.match(again.stdout, /availability +PASS .*\(100%\)/);
  });

  for (const workloads of [
    ['g-counter', 'pn-counter'],
    ['txn-list-append', 'txn-rw-register'],
  ]) {
    it(`should pass ${workloads.join(' and ')} on the services @full`, async () => {
      const verdicts = workloads.map((workload) => verdict(onStore('lin-kv'), workload));
      assert.deepEqual(await Promise.all(verdicts), ['pass', 'pass']);
    });
  }
});
