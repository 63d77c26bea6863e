/** Which suites a store has, which of them give its verdict, and which directories are not runs of their own. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeFromStore } from '../../../../../harness/store/list.ts';
import { joinAttempts } from '../../../../../harness/suite/attempts.ts';
import { writeJournal } from '../../../../../harness/suite/journal.ts';
import { Catalogue } from '../../../../../harness/tasks/pages/catalogue.ts';
import { mergeShards } from '../../../../../harness/tasks/suite/merge.ts';
import { writeVerdict } from '../../../../../harness/tasks/suite/verdict.ts';
import { buildHeadline } from '../../../../../reports/suite/headline.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { entryNamed, journalWith, runLine } from '../../../../support/journals.ts';
import { storeRun } from '../../../../support/store.ts';

const FAILED = { valid: false, failures: ['safe: lost write'], sentence: 'Lost.' };

describe('the suites of a store', () => {
  let store = '';
  beforeEach(() => void (store = temporaryDirectory().path));
  afterEach(() => rmSync(store, { recursive: true }));

  const read = () => new Catalogue(store).suite();
  const readHeadline = async () => {
    const { state, counts } = buildHeadline(await read());
    return `${state}: ${counts}`;
  };

  /** A suite that begins in this minute, as the runs of `storeRun` do, and takes ten minutes. */
  function addJournal(minute: number, lines, { shard = 1, shards = 1, isOver = true, ...more } = {}) {
    const started = new Date(Date.UTC(2026, 2, 1, 12, minute)).toISOString();
    const entries = [entryNamed('raft on sim', { command: 'explore --seeds' })];
    const made = journalWith(lines, shard, shards, { started, entries, config: 'a.ts', ...more });
    const journal = { ...made, store, end: isOver ? { ...made.end, elapsedMs: 600_000 } : undefined };
    writeJournal(journal);
    return journal;
  }
  const addSuite = (...args: Parameters<typeof addJournal>) =>
    writeVerdict(joinAttempts([addJournal(...args)]), store, { shard: 1 });

  it('should take the verdict from the last start of a suite, and from each other suite', async () => {
    await addSuite(0, [runLine(0, FAILED)]);
    assert.equal(await readHeadline(), 'fail: 1 entry: 1 failed.');
    await addSuite(20, [runLine(0)]);
    const suite = await read();
    assert.equal(await readHeadline(), 'pass: 1 entry: 1 passed.');
    assert.match(buildHeadline(suite).found, /also have 1 earlier run\./);
    assert.deepEqual(
      suite.failures.map(({ isEarlier }) => isEarlier),
      [true],
    );
    addJournal(10, [runLine(0, FAILED)], { config: 'b.ts' });
    assert.equal(await readHeadline(), 'fail: 2 suites: 1 failed, 1 passed');
  });

  it('should count a run outside the suite only if it is later', async () => {
    storeRun(store, 5, false);
    await addSuite(10, [runLine(0)]);
    assert.equal(await readHeadline(), 'pass: 1 entry: 1 passed.');
    storeRun(store, 30, false);
    assert.equal(await readHeadline(), 'fail: 1 suite: 1 passed; 1 later run: 1 failed');
  });

  it('should not count a rerun that the journal does not name, but a later test of the same seed', async () => {
    await addSuite(0, [runLine(7, FAILED)]);
    for (const seed of ['7', '7-1']) storeRun(store, 5, false, { plan: { seed } });
    assert.equal((await read()).runs.length, 1);
    storeRun(store, 30, false, { plan: { seed: '7' } });
    assert.equal((await read()).runs.length, 2);
  });

  it('should give no pass to a suite that has not ended, until it does', async () => {
    await addSuite(0, [runLine(0)]);
    const catalogue = new Catalogue(store);
    addJournal(20, [runLine(0)], { isOver: false });
    const { gate } = await catalogue.suite();
    assert.deepEqual([gate.valid, /still running/.test(gate.problems[0])], ['unknown', true]);
    addJournal(20, [runLine(0), runLine(1)]);
    assert.match((await catalogue.suite()).gate.effort, /^2 runs/);
    assert.equal((await catalogue.suite()).gate.valid, true);
  });

  it('should keep the problems that only merge has seen', async () => {
    addJournal(0, [runLine(0)]);
    await mergeShards([store], { out: store });
    assert.match(await readHeadline(), /^pass/);
    await mergeShards([store], { out: store, problems: ['A pod was evicted.'] });
    assert.match(await readHeadline(), /^unknown: The results are incomplete/);
    await mergeShards([join(store, 'none')], { out: store });
    assert.match(await readHeadline(), /^unknown/);
  });

  it('should read a gate.json that does not name its journals', async () => {
    for (const shard of [1, 2]) addJournal(shard, [runLine(shard)], { shard, shards: 3 });
    await mergeShards([store], { out: store });
    const { journals, ...old } = JSON.parse(readFileSync(join(store, 'gate.json'), 'utf8'));
    assert.equal(journals.length, 2);
    writeFileSync(join(store, 'gate.json'), JSON.stringify(old));
    const { suites, runs, gate } = await read();
    assert.deepEqual([suites.length, runs.length, gate.valid], [1, 2, 'unknown']);
  });

  it('should still count a run of the suite whose directory was deleted, and give its command', async () => {
    const directory = storeRun(store, 1, false);
    await addSuite(0, [runLine(1, { ...FAILED, directory })]);
    const catalogue = new Catalogue(store, { served: true });
    const describeRuns = async () =>
      (await catalogue.suite()).runs.map(({ path, command }) => [path, command]);
    assert.deepEqual(await describeRuns(), [[directory, undefined]]);
    removeFromStore(store, directory);
    assert.deepEqual(await describeRuns(), [['', 'explore --seeds 1..1']]);
    assert.equal((await catalogue.suite()).failures[0].command, 'explore --seeds 1..1');
  });

  it('should compare the failures of a suite with a baseline', async () => {
    const baseline = join(store, '.baseline');
    storeRun(baseline, 1, true);
    await addSuite(0, [runLine(0, FAILED)]);
    const { failures } = await new Catalogue(store, { baseline }).suite();
    assert.equal(failures[0].novelty, 'yes: not seen in 1 run in the baseline');
  });

  it('should list the pages of searches, but no link', async () => {
    const path = 'findings/20260301T120000Z-a1.html';
    mkdirSync(join(store, 'findings'));
    writeFileSync(join(store, path), '<title>FAIL: a&amp;b: 2 findings</title>');
    symlinkSync(join(store, path), join(store, 'findings/20260301T120000Z-b2.html'));
    assert.deepEqual((await read()).searches, [
      { path, title: 'FAIL: a&b: 2 findings', started: '2026-03-01T12:00:00.000Z' },
    ]);
  });
});
