/**
 * Runs that released versions stored, one for each format. They load completely, get the same verdict again, and can
 * be replayed. The files in `test/fixtures/stored` never change; a new format gets its own folder.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { recheck } from '../../../../harness/tasks/common/recheck.ts';
import { simRuntime } from '../../../../harness/simulator/runtime.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { listRequestedFaults } from '../../../../harness/history/faults.ts';
import { listRecoveryWaits } from '../../../../harness/history/recovery.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { readSchedule } from '../../../../harness/run/script/schedule-file.ts';
import { withRepro } from '../../../../harness/repro/run/run-repro.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { nameFailuresOfCheck, findSymptoms } from '../../../../harness/store/results.ts';
import { joinAttempts } from '../../../../harness/suite/attempts.ts';
import { readJournal } from '../../../../harness/suite/journal.ts';
import { judgeSuite } from '../../../../harness/suite/judge.ts';
import { faults as families } from '../../../../nemesis/index.ts';
import { reporters } from '../../../../harness/stock/reports.ts';

const STORED = fileURLToPath(new URL('../../../fixtures/stored/', import.meta.url));

describe('a run that was stored in format 1', () => {
  const directory = join(STORED, '1');
  const linesOf = (file: string) => readFileSync(join(directory, file), 'utf8').trim().split('\n').length;

  it('should load whole, and give every report', async () => {
    const run = withRepro(await loadRun(directory));
    assert.equal(run.complete, true);
    assert.deepEqual(run.notes, []);
    assert.equal(run.history.length, linesOf('history.jsonl'));
    for (const node of ['n1', 'n2', 'n3'])
      assert.equal(run.logs[node]?.length, linesOf(`nodes/${node}/node.log`));
    assert.deepEqual([run.results.valid, run.results.faults.length], [false, 3]);
    for (const reporter of reporters) assert.match(await reporter.render(run), /linearizable/, reporter.name);
  });

  it('should be judged as it was when it is checked again', async () => {
    const { valid, checks } = await recheck(directory, 60_000);
    assert.equal(valid, false);
    assert.equal(checks.find(({ checker }) => checker === 'linearizable')?.valid, false);
  });

  it('should be ready to be repeated, from its directory and from its repro.json', async () => {
    for (const path of [directory, join(directory, 'repro.json')]) {
      const earlier = await readStoredRun(path);
      assert.equal(earlier.failure?.kind, 'linearizable');
      assert.equal((await loadStoredTestbed(earlier)).target.name, 'raft');
    }
  });

  it('should give its faults as a schedule', () => {
    const environment = { families, runtime: simRuntime, nodes: ['n1', 'n2', 'n3'], timeLimitMs: 4000 };
    const schedule = readSchedule(join(directory, 'faults.json'), environment);
    assert.deepEqual(
      schedule.map(({ family }) => family),
      ['kill', 'partition', 'partition'],
    );
  });
});

describe('a run that passed before passes needed evidence', () => {
  const directory = join(STORED, '1-passed');

  it('should load, give every report, and pass when it is checked again', async () => {
    const run = withRepro(await loadRun(directory));
    assert.deepEqual([run.complete, run.notes, run.results.service], [true, [], undefined]);
    for (const reporter of reporters) assert.match(await reporter.render(run), /raft/, reporter.name);
    assert.equal((await recheck(directory, 60_000)).valid, true);
  });

  it('should be repeated with its faults, and without a wait for recovery', async () => {
    const earlier = await readStoredRun(directory);
    const { history } = await simulate(earlier.scenario, await loadStoredTestbed(earlier));
    const listFaults = (entries) =>
      listRequestedFaults(entries).map(({ family, kind }) => `${family}:${kind}`);
    assert.deepEqual(listFaults(history), listFaults((await loadRun(directory)).history));
    assert.deepEqual(listRecoveryWaits(history), []);
  });
});

describe('a stored search for races', () => {
  const directory = join(STORED, 'races');

  it('should give every report, without the cookie that its history has', async () => {
    const run = withRepro(await loadRun(directory));
    const cookie = /Zx81kQ9pLm22Tt70/;
    assert.match(JSON.stringify(run.history), cookie);
    for (const reporter of reporters) assert.doesNotMatch(await reporter.render(run), cookie, reporter.name);
  });

  it('should be judged as it was, by the checker of races alone', async () => {
    const { valid, checks } = await recheck(directory, 60_000);
    assert.deepEqual(
      [valid, checks.flatMap(nameFailuresOfCheck)],
      [false, ['races: duplicate row [payment]']],
    );
  });

  it('should be ready to be repeated, from its directory and from its repro.json', async () => {
    for (const path of [directory, join(directory, 'repro.json')]) {
      const earlier = await readStoredRun(path);
      assert.partialDeepStrictEqual(earlier.findings, [
        { key: { check: 'races', kind: 'duplicate row', origin: 'payment' }, requests: ['pay', 'pay'] },
      ]);
      assert.equal((await loadStoredTestbed(earlier)).target.name, 'payments');
    }
  });
});

describe('what release 5d2d113 stored for a wallet with three bugs', () => {
  const directory = join(STORED, 'wallet');
  const { findings } = JSON.parse(readFileSync(join(directory, 'gate.json'), 'utf8'));
  const journal = readJournal(join(directory, 'journal.jsonl'));
  const judge = (known = []) =>
    judgeSuite(joinAttempts([{ ...journal, header: { ...journal.header, known } }]), 'gated');

  for (const [run, name] of [
    ['20261231T204107Z-races', 'races: lost update [wallet.balance]'],
    ['20261231T204139Z-1', 'invariants: tips once'],
  ])
    it(`should load the run with "${name}" whole, and give every report`, async () => {
      const record = withRepro(await loadRun(join(directory, 'store/wallet', run)));
      assert.deepEqual([record.complete, findSymptoms(record.results).names], [true, [name]]);
      for (const reporter of reporters) assert.match(await reporter.render(record), /wallet/, reporter.name);
    });

  it('should give the same findings from its journal', () => {
    const withoutPlaces = findings.map(({ place: _place, ...finding }) => finding);
    assert.deepEqual(JSON.parse(JSON.stringify(judge().findings)), withoutPlaces);
  });

  it('should excuse each finding by the name that it printed, but not in a regression', () => {
    const failures = findings.map(({ name, failure }) => name ?? failure);
    const gate = judge([{ entries: [0, 1, 2, 3], failures, reason: 'accepted', expires: '2999-01-01' }]);
    assert.deepEqual(
      gate.entries.map(({ name, state }) => `${name.split(' ')[0]} ${state}`),
      ['regression failed', 'regression failed', 'races known', 'faults known'],
    );
    assert.deepEqual(gate.notes, []);
  });
});
