/** What the suite page says about a store, and how a run leaves the store. */
import assert from 'node:assert/strict';
import {
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { Catalogue } from '../../../../../harness/tasks/pages/catalogue.ts';
import { writeSuite } from '../../../../../harness/tasks/pages/suite-page.ts';
import { listStore, removeFromStore } from '../../../../../harness/store/list.ts';
import { tallyRuns, filterByFamily } from '../../../../../reports/suite/runs.ts';
import { buildHeadline } from '../../../../../reports/suite/headline.ts';
import { createAgeRule, distinctFailures } from '../../../../../reports/suite/suite.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { sampleRecord } from '../../../../support/run-record.ts';
import { storeRun } from '../../../../support/store.ts';

const RELEASED = join(ROOT, 'test/fixtures/stored/1');

describe('the suite of a store', () => {
  let store = '';
  beforeEach(() => void (store = temporaryDirectory().path));
  afterEach(() => rmSync(store, { recursive: true }));

  const suite = (baseline?: string) => new Catalogue(store, { baseline }).suite();
  const at = (commit: string) => ({ plan: { checkout: { commit, dirty: false } } });
  const novelty = async (baseline?: string) => (await suite(baseline)).failures[0].novelty;

  it('should count a family as tested only where a probe confirmed it', async () => {
    const [partition, kill] = sampleRecord({ valid: true, operations: 10 }).results.faults;
    storeRun(store, 1, true, { results: { faults: [partition, { ...kill, confirmed: false }] } });
    storeRun(store, 2, false, { results: { faults: [{ ...kill, family: 'progress' }] } });
    const { runs, families } = await suite();
    const cells = ['partition', 'kill', 'no faults'].map(
      (family) => tallyRuns(filterByFamily(family, runs)).words,
    );
    assert.deepEqual(cells, ['1 run: 1 passed', 'not tested', '1 run: 1 failed']);
    assert.ok(families.includes('clock') && !families.includes('progress'));
  });

  it('should rank a failure above an unknown, and that above a pass', async () => {
    const states = [buildHeadline(await suite()).state];
    for (const valid of [true, 'unknown', false] as const) {
      storeRun(store, states.length, valid);
      states.push(buildHeadline(await suite()).state);
    }
    assert.deepEqual(states, ['unknown', 'pass', 'unknown', 'fail']);
  });

  it('should group equal failures, keep variants apart, and load one history for each group', async () => {
    for (const seed of [1, 2, 3]) storeRun(store, seed, false);
    storeRun(store, 4, false, { plan: { variant: 'local-reads', mistake: 'Reads are stale.' } });
    const catalogue = new Catalogue(store);
    const load = catalogue.load.bind(catalogue);
    const loaded = [];
    catalogue.load = (run) => (loaded.push(run.seed), load(run));
    await catalogue.suite();
    const { failures } = await catalogue.suite();
    assert.deepEqual(
      failures.map(({ first, count }) => `${first.target}: ${count}`),
      ['raft: 3', 'raft / local-reads: 1'],
    );
    assert.deepEqual(loaded, ['1', '4']);
    assert.match(failures[0].cause.join(), /\bn\d\b/);
  });

  it('should take the run with the smallest repro as the example', () => {
    const runs = [9, 2, undefined].map((operations) => ({
      state: 'fail',
      failures: [{ name: 'f' }],
      repro: {},
      shrunk: operations && { operations, nodes: 1, faults: { injected: 0, settings: [] } },
    }));
    assert.equal(distinctFailures(runs, createAgeRule(runs))[0].example, runs[1]);
  });

  it('should call a failure new only if runs with a verdict at an earlier commit lack it', async () => {
    storeRun(store, 5, false, at('bbb'));
    storeRun(store, 1, 'unknown', at('aaa'));
    assert.match(await novelty(), /^unknown/);
    storeRun(store, 2, true, at('aaa'));
    assert.equal(await novelty(), 'yes: not seen in 1 run at an earlier commit');
    storeRun(store, 6, true, at('ccc'));
    assert.equal(await novelty(), 'no: seen at an earlier commit, and not at the newest');
    storeRun(store, 0, false);
    assert.equal(await novelty(), 'unknown: its first run names no commit');
  });

  it('should compare with a baseline', async () => {
    const baseline = join(store, '.baseline');
    storeRun(store, 3, false);
    storeRun(baseline, 1, true);
    assert.equal(await novelty(baseline), 'yes: not seen in 1 run in the baseline');
    storeRun(baseline, 2, false);
    assert.equal(await novelty(baseline), 'no: seen in the baseline');
  });

  it('should never count a damaged or partial directory as passed', async () => {
    const [torn, killed, planless] = [1, 2, 3, 4].map((seed) => join(store, storeRun(store, seed, true)));
    const catalogue = new Catalogue(store);
    await catalogue.suite();
    writeFileSync(join(torn, 'results.json'), '{"valid":true');
    rmSync(join(killed, 'results.json'));
    rmSync(join(planless, 'test.json'));
    cpSync(join(RELEASED, 'repro.json'), join(store, 'raft/20260302T000000Z-5/repro.json'));
    mkdirSync(join(store, 'cap/20260303T000000Z-6'), { recursive: true });
    const states = (await catalogue.suite()).runs.map(({ state }) => state).reverse();
    assert.deepEqual(states, ['unknown', 'unknown', 'unknown', 'pass', 'fail', 'other']);
  });

  it('should list a renamed run of the released version, but no other directory with a test.json', async () => {
    cpSync(RELEASED, join(store, 'kept'), { recursive: true });
    cpSync(join(RELEASED, 'test.json'), join(store, 'project/test.json'));
    assert.deepEqual(listStore(store), ['kept']);
    assert.equal((await suite()).runs[0].state, 'fail');
  });

  it('should load no shrunk run whose files link outside its directory', async () => {
    const path = storeRun(store, 1, false);
    const [other, shrunk] = [storeRun(store, 2, false), `${path}/shrunk`].map((name) => join(store, name));
    cpSync(other, shrunk, { recursive: true });
    const catalogue = new Catalogue(store);
    await catalogue.load(catalogue.find(path));
    rmSync(join(shrunk, 'history.jsonl'));
    symlinkSync(join(other, 'history.jsonl'), join(shrunk, 'history.jsonl'));
    await assert.rejects(catalogue.load(catalogue.find(path)), /history\.jsonl links to a file outside/);
  });

  it("should write its own files again, but not overwrite the user's", async () => {
    storeRun(store, 1, true, { plan: { targetName: 'a|b' } });
    await writeSuite(store);
    const { page, summary } = await writeSuite(store);
    assert.match(readFileSync(summary, 'utf8'), /\| a\\\|b \| ✓1 \|[^]*Not tested in any run: .*clock/);
    writeFileSync(page, 'mine');
    await assert.rejects(writeSuite(store), /index\.html was not written by splitbrain/);
  });

  it('should keep the links to the latest run valid when runs are removed', () => {
    const first = storeRun(store, 1, true);
    const other = storeRun(store, 2, true, { plan: { targetName: 'paxos' } });
    removeFromStore(store, storeRun(store, 3, true));
    assert.equal(readlinkSync(join(store, 'latest')), other);
    assert.equal(readlinkSync(join(store, 'raft/latest')), basename(first));
    for (const path of [first, other]) removeFromStore(store, path);
    assert.deepEqual(readdirSync(store, { recursive: true }).sort(), ['paxos', 'raft']);
  });
});
