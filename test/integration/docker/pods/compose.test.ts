/** Compose files with servers and jobs, through `splitbrain test`. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../../harness/platform/image/image.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { containersOf } from '../../../support/e2e/containers.ts';
import { requireDocker } from '../engine.ts';

const SHOP = join(ROOT, 'test/fixtures/external/shop');

describe('a compose file in containers', () => {
  let store;
  before(requireDocker);
  beforeEach(() => (store = temporaryDirectory()));
  afterEach(() => store.remove());
  const stored = (file: string): string => readFileSync(join(store.path, 'shop/latest', file), 'utf8');

  async function run(DURABLE: string, faults: object[]) {
    const schedule = join(store.path, 'schedule.json');
    writeFileSync(schedule, JSON.stringify(faults));
    const options = [
      '--schedule',
      schedule,
      '--out',
      store.path,
      '--seed=1',
      '--rate=10',
      '--concurrency=2',
      '--time-limit=4s',
    ];
    const env = { DURABLE, NODE_IMAGE: await imageName(findEngine()) };
    const { code, stdout, stderr } = await splitbrain(['test', join(SHOP, 'target.ts'), ...options], { env });
    return { code, output: stdout + stderr };
  }

  it('should pass under partition, pause and kill, and leave nothing changed or behind', async () => {
    // The nemesis confirms each fault before it goes on. Early starts leave a busy machine time for all three.
    const { code, output } = await run('yes', [
      { family: 'partition', kind: 'api/db-1', start: 100, lastsMs: 50 },
      { family: 'pause', kind: 'api', start: 200, lastsMs: 50 },
      { family: 'kill', kind: 'db-1', start: 300, lastsMs: 50 },
    ]);
    assert.equal(code, 0, output);
    assert.deepEqual(
      JSON.parse(stored('results.json')).faults.map(({ description, confirmed }) => confirmed && description),
      ['api | db-1 cut both ways', 'api paused', 'db-1 killed'],
    );
    assert.match(stored('nodes/api/node.log'), /"text":"terminal true, token 440 of 7"/);
    assert.deepEqual(readdirSync(join(SHOP, 'seed')), ['old.jsonl']);
    assert.deepEqual(await containersOf(JSON.parse(stored('test.json')).runId), []);
  });

  async function runRestarting(CRASH_AT: string) {
    const target = join(ROOT, 'test/fixtures/external/restarting/target.ts');
    const options = ['--out', store.path, '--nemesis=none', '--seed=1', '--rate=20', '--time-limit=2s'];
    const env = { CRASH_AT, NODE_IMAGE: await imageName(findEngine()) };
    const { code, stdout, stderr } = await splitbrain(['test', target, ...options], { env });
    return { code, output: stdout + stderr };
  }

  it('should pass with a job that has no restart, and a restart before the test @full', async () => {
    const { code, output } = await runRestarting('never');
    assert.equal(code, 0, output);
    assert.match(output, /starting db on docker/);
  });

  it('should fail a crash that the restart policy mends, with its exit code and output @full', async () => {
    const { code, output } = await runRestarting('3');
    assert.equal(code, 1, output);
    assert.match(output, /db logged an error: "ended" \(exit code 7: fatal: out of cheese\)/);
  });

  it('should catch a database that forgets, name its kill as the cause, and offer a repro', async () => {
    const { code, output } = await run('no', [
      { family: 'kill', kind: 'db-1', trigger: { operations: 3 }, lastsMs: 100 },
    ]);
    assert.equal(code, 1, output);
    assert.match(output, /db-1\s+was\s+killed/);
    const [, repro] = /data:application\/json;base64,([^"]+)/.exec(stored('report.html'));
    assert.deepEqual(JSON.parse(atob(repro)).scenario.nodes, ['api', 'db-1']);
  });
});
