/** Which runs of a search share the cluster of a real service, and that sharing changes no verdict. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findTestbed } from '../../../../harness/stock/testbed.ts';
import { runInTurn } from '../../../support/e2e/cluster-reuse.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';

const TARGET = join(ROOT, 'test/fixtures/external/tally/reused.ts');

const listAdditions = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    at: 0,
    thread: 0,
    f: 'add',
    value: 1,
    key: ['counter', Math.floor(index / 100)],
  }));

describe('the runs of a search on a real service', () => {
  let store;
  beforeEach(() => (store = temporaryDirectory()));
  afterEach(() => store.remove());

  async function search(steps: { fault?: string; additions?: number }[], more = {}) {
    const { connections } = await import((await findTestbed(TARGET)).modules.targetModule);
    return runInTurn(
      steps.map(({ fault, additions = 10 }) => ({ fault, operations: listAdditions(additions) })),
      {
        target: TARGET,
        workload: 'counter',
        nodes: ['tally'],
        store: store.path,
        afterRun: () => assert.equal(connections.open, 0),
        ...more,
      },
    );
  }

  it('should share a cluster that is prepared for later faults, and give each run its own log @full', async () => {
    const { runs, seen, plans, notes } = await search([{}, { fault: 'pause:one' }, {}]);
    assert.deepEqual([seen, notes], [['true 1', 'true 1', 'true 1'], []]);
    assert.ok(plans[0].abilities.has('pause'));
    const logs = runs.map(({ directory }) => readFileSync(join(directory, 'nodes/tally/node.log'), 'utf8'));
    assert.deepEqual(
      logs.map((log) => log.includes('"started"')),
      [true, false, false],
    );
    assert.deepEqual(
      runs.map(({ record }) => /reused the cluster/.test(String(record.results.notes))),
      [false, true, true],
    );
  });

  it('should give fresh clusters to a client that drops the prefix of its keys, and say so', async () => {
    const { seen, notes, doubt } = await search([{}, {}, {}], { variant: 'drops-prefix' });
    assert.equal(doubt, undefined);
    assert.deepEqual(seen, ['true 1', 'true 2', 'true 3']);
    assert.match(notes.join(), /had a fresh cluster.* use its whole `key`.*: linearizable/);
    assert.ok(existsSync(join(/\(see (\S+)\)/.exec(notes[0])[1], 'history.jsonl')));
  });

  it('should blame the system for a violation that only the first of two trials shows', async () => {
    const { seen, notes, doubt } = await search([{}, {}], { variant: 'wrong-once' });
    assert.deepEqual([seen, notes], [['true 1', 'true 2'], []]);
    assert.match(doubt, /failed on a used cluster without faults, and then passed.* linearizable/);
    assert.ok(existsSync(join(/\(see (\S+)\)/.exec(doubt)[1], 'history.jsonl')));
  });

  it('should make the search unknown after such a violation, and let it pass without one @full', async () => {
    const explore = (...more: string[]) =>
      splitbrain([
        ...['explore', TARGET, '--nemesis', 'none', '--runs', '2'],
        ...['--time-limit', '2s', '--rate', '100', '--out', store.path, ...more],
      ]);
    assert.equal((await explore()).code, 0);
    const { code, stdout } = await explore('--variant', 'wrong-once');
    assert.equal(code, 2);
    assert.match(stdout, /Unknown +The system may have a rare bug/);
  });

  it('should keep a failure that a fresh cluster would not show, with the data of its nodes', async () => {
    const { runs, seen } = await search([{ additions: 800 }, { additions: 800 }, {}], {
      variant: 'overflow',
    });
    assert.deepEqual(seen, ['true 1', 'false 1', 'true 2']);
    assert.deepEqual(
      runs.map(({ directory }) => existsSync(join(directory, 'nodes/tally/data/additions.jsonl'))),
      [false, true, false],
    );
  });

  it('should not go on with a cluster after a fault that a claim excepts @full', async () => {
    const moreClaims = [{ property: 'no errors', checker: 'log-patterns', under: { except: ['pause'] } }];
    const { seen } = await search([{ fault: 'pause:one' }, {}], { moreClaims });
    assert.deepEqual(seen, ['true 1', 'true 2']);
  });

  it('should give a damaging fault a cluster of its own @full', async () => {
    const { seen } = await search([{}, { fault: 'files:truncate' }, {}]);
    assert.deepEqual(
      seen.map((run) => run.split(' ')[1]),
      ['1', '2', '3'],
    );
  });
});
