/** `explore` and `shrink` on real clusters, as a user runs them. Each case takes minutes. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { install } from '../track-record/install.ts';
import { selectSubjects } from '../track-record/subjects.ts';

const NATS = 'test/tools/track-record/targets/nats.ts';
const TALLY = 'test/fixtures/external/tally/target.ts';

function tell({ operations, faults, fails, tookMs }): void {
  const size = `${operations} operations and ${faults} faults`;
  process.stdout.write(
    `      shrunk in ${Math.round(tookMs / 1000)} s to ${size}; fails in ${fails?.times} of ${fails?.of}\n`,
  );
}

describe('search and shrinking on real clusters', () => {
  let store;
  beforeEach(() => (store = temporaryDirectory()));
  afterEach(() => store.remove());

  async function run(words: string, env = {}) {
    const args = [...words.split(' '), '--out', store.path, '--json'];
    const { code, stdout, stderr } = await splitbrain(args, { env });
    return { code, ...JSON.parse(stdout.trim().split('\n').at(-1) || assert.fail(stderr)) };
  }

  it('should pass a correct service, and give no verdict after too few runs', async () => {
    const search = `explore ${TALLY} --nemesis kill,pause --time-limit 6s --rate 30`;
    // The only fault of seed 2 is aimed at the leader, and this service has none.
    const passed = await run(`${search} --seeds 3..4`);
    assert.deepEqual([passed.code, passed.real.confirmed], [0, ['kill', 'pause']]);
    const short = await run(`${search} --seeds 3..3`);
    assert.deepEqual([short.code, short.real.missing], [2, ['a confirmed fault of the family pause']]);
  });

  it('should keep the fault of a finding in every later run, and name it', async () => {
    const flags = '--nemesis kill:all --keep-going --no-shrink --seeds 1..4 --time-limit 10s --rate 100';
    const { findings } = await run(`explore ${TALLY} --variant early-ack ${flags}`);
    assert.ok(
      findings.every(({ needs }) => needs.join() === 'kill'),
      JSON.stringify(findings),
    );
    assert.equal(Math.max(...findings.map(({ runs }) => runs)), 4);
  });

  it('should find and shrink a lost write, with a repro that fails again', async () => {
    const { code, found } = await run(`explore ${TALLY} --variant early-ack --nemesis kill`);
    const [{ shrunk, directory }] = found;
    tell(shrunk);
    assert.ok(code === 1 && shrunk.operations <= 10 && shrunk.faults === 1, JSON.stringify(shrunk));
    const repro = join(directory, 'repro.json');
    assert.deepEqual(JSON.parse(readFileSync(repro, 'utf8')).fails, shrunk.fails);
    assert.ok(!existsSync(join(directory, 'repro.test.ts')));
    assert.equal((await run(`replay ${repro} --times 10`)).code, 1);
  });

  it('should shrink a lost write of a large run to 20 operations and 2 faults, in its default budget', async () => {
    const [subject] = selectSubjects(['nats-7564'], 'buggy');
    const { env } = await install({ ...subject, packages: {} }, join(tmpdir(), 'splitbrain-servers'));
    const load = '--nemesis power:all --interval 15s --rate 10000 --concurrency 100 --time-limit 40s';
    const { directory } = await run(`test ${NATS} --workload stream --runtime process ${load}`, env);
    const shrunk = await run(`shrink ${directory}`, env);
    tell(shrunk);
    assert.ok(
      shrunk.operations <= 20 && shrunk.faults <= 2 && shrunk.fails.times > 0,
      JSON.stringify(shrunk),
    );
  });

  it('should keep a recipe if only load fails, which passes once the bug is fixed', async () => {
    const { directory } = await run(
      `test ${TALLY} --variant overflow --nemesis none --rate 2000 --time-limit 40s`,
    );
    const { recipe, fails, file } = await run(`shrink ${directory} --budget 3m`);
    assert.ok(recipe.seconds < 30 && fails.times > 0, JSON.stringify({ recipe, fails }));
    assert.equal((await run(`replay ${file}`)).code, 1);
    writeFileSync(file, readFileSync(file, 'utf8').replace('"variant": "overflow",', ''));
    assert.equal((await run(`replay ${file} --times 1`)).code, 0);
  });

  it("should find and shrink etcd's stale reads", async () => {
    const target = 'targets/external/etcd.ts --variant serializable --workload register --runtime process';
    const { code, found } = await run(`explore ${target} --nemesis partition`);
    const [{ shrunk }] = found;
    tell(shrunk);
    // A read can be stale with or without a partition. A failure that needs the partition stays in steps.
    const isSmall = shrunk.recipe?.isInSteps ? shrunk.faults === 1 : shrunk.operations <= 20;
    assert.ok(code === 1 && isSmall, JSON.stringify(found));
  });
});
