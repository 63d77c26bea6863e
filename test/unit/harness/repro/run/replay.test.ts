/** Reads an earlier run as a scenario, and compares its history with the recorded one. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DEFAULT_SETTINGS } from '../../../../../harness/simulator/options.ts';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { loadStoredTestbed } from '../../../../../harness/stock/testbed.ts';
import { compareHistories } from '../../../../../harness/repro/run/compare-histories.ts';
import { readStoredRun, type StoredRun } from '../../../../../harness/repro/run/stored-run.ts';
import { assertTargetMatches } from '../../../../../harness/repro/run/replay.ts';
import { formatLine } from '../../../../../harness/history/formats/jsonl.ts';
import type { Operation } from '../../../../../harness/history/operation.ts';
import type { JsonObject } from '../../../../../harness/base/json.ts';
import { asksForFaults } from '../../../../../harness/run/checks/requirements.ts';
import { writeRepro } from '../../../../../harness/repro/run/repro.ts';
import { sampleRecord } from '../../../../support/run-record.ts';
import { testbedOf } from '../../../../support/simulate.ts';

const record = sampleRecord({ valid: false, operations: 300 });
const SCHEDULE = [
  { id: 0, start: 100, end: 900, plan: { family: 'kill', kind: 'leader', parameters: { nth: 1 } } },
];
const HISTORY = record.history.map(formatLine).join('');

describe('reading an earlier run', () => {
  let directory = '';
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-replay-'))));
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  /** Writes a run directory whose plan has these changes. */
  function write(changes: JsonObject, files: { history?: string; results?: boolean } = {}): void {
    const plan = { ...record.plan, runtime: 'sim', schedule: SCHEDULE, ...changes };
    writeFileSync(join(directory, 'test.json'), JSON.stringify(plan));
    writeFileSync(join(directory, 'history.jsonl'), files.history ?? HISTORY);
    if (files.results !== false)
      writeFileSync(join(directory, 'results.json'), JSON.stringify(record.results));
  }

  it('should return the scenario of a simulated run, which generates its operations again', async () => {
    const settings = { ...DEFAULT_SETTINGS, loss: 0.25 };
    write({ settings, progressLimitMs: 7000 });
    const { scenario, history, complete, requested, failure } = await readStoredRun(directory);
    assert.deepEqual(scenario.faults, SCHEDULE);
    assert.deepEqual(scenario.settings, settings);
    const { seed, variant, rate, final, progressLimitMs, operations } = scenario;
    assert.deepEqual([seed, variant, rate, final], ['1', 'local-reads', 200, true]);
    assert.deepEqual([progressLimitMs, operations], [7000, undefined]);
    assert.deepEqual([history, complete], [HISTORY, true]);
    assert.deepEqual(requested, { nemesis: 'partition,kill,pause', intervalMs: 5000 });
    assert.equal(failure?.kind, 'linearizable');
  });

  it('should keep operations that were written in the plan', async () => {
    const operations = [{ at: 5, thread: 2, f: 'read', value: null, key: 'x' }];
    write({ operations, final: false, intervalMs: 0 });
    const { scenario, requested } = await readStoredRun(directory);
    assert.deepEqual([scenario.operations, scenario.final, scenario.rate], [operations, false, undefined]);
    assert.equal(requested, undefined);
  });

  it('should ask for a confirmed fault only if a repro of real nodes has faults', async () => {
    write({});
    const { scenario, failure } = await readStoredRun(directory);
    const askedOf = async (runtime, faults = SCHEDULE) => {
      const file = writeRepro(directory, { scenario: { ...scenario, faults }, failure, runtime });
      const { requested } = await readStoredRun(file);
      return requested !== undefined && asksForFaults(requested);
    };
    assert.deepEqual(
      [await askedOf('docker'), await askedOf('docker', []), await askedOf()],
      [true, false, false],
    );
  });

  it('should take the operations of a run in containers from its history, and not promise the same bytes', async () => {
    write({ runtime: 'docker' });
    const { scenario, history, notes } = await readStoredRun(directory);
    const invoked = record.history.filter(({ type }) => type === 'invoke');
    assert.deepEqual(
      scenario.operations?.map(({ f, value }) => [f, value]),
      invoked.map(({ f, value }) => [f, value]),
    );
    assert.deepEqual([history, scenario.rate], [undefined, undefined]);
    assert.match(notes.join(), /recorded on docker: .* not recorded/);
  });

  it('should read the directory through its test.json or a link, and return its real path', async () => {
    write({});
    const link = `${directory}-latest`;
    symlinkSync(directory, link);
    try {
      for (const path of [join(directory, 'test.json'), link])
        assert.equal((await readStoredRun(path)).path, realpathSync(directory));
    } finally {
      rmSync(link);
    }
  });

  it('should recognise a run that was killed by its missing results', async () => {
    write({}, { results: false });
    const { complete, failure } = await readStoredRun(directory);
    assert.deepEqual([complete, failure], [false, undefined]);
  });

  const flawed: readonly [what: string, changes: JsonObject, message: RegExp][] = [
    ['no schedule', { schedule: null }, /test\.json: schedule: /],
    ['a fault without its end', { schedule: [{ id: 0, start: 1 }] }, /test\.json: schedule\.0\.end: /],
    ['a node twice', { nodes: ['n1', 'n1'] }, /test\.json: nodes: each node must be listed only once/],
    ['a setting that there is not', { settings: { lossy: 1 } }, /test\.json: settings: .*lossy/],
    ['a loss of more than all', { settings: { loss: 2 } }, /test\.json: settings: loss: /],
    ['no time-out', { operationTimeoutMs: 'soon' }, /test\.json: operationTimeoutMs: /],
  ];
  for (const [what, changes, message] of flawed) {
    it(`should refuse a plan with ${what}, and name the field`, async () => {
      write(changes);
      await assert.rejects(
        readStoredRun(directory),
        (error) => error instanceof UsageError && message.test(error.message),
      );
    });
  }

  it('should refuse a path without a run, and say what it expects', async () => {
    await assert.rejects(readStoredRun(directory), { name: 'UsageError', message: /has no test\.json/ });
    const path = join(directory, 'nowhere');
    await assert.rejects(readStoredRun(path), {
      name: 'UsageError',
      message: /nowhere does not exist; pass/,
    });
    const file = join(directory, 'repro.json');
    writeFileSync(file, '{"splitbrainRepro":');
    await assert.rejects(readStoredRun(file), { name: 'UsageError', message: /repro\.json/ });
    mkdirSync(join(directory, 'empty'));
    await assert.rejects(readStoredRun(join(directory, 'empty')), { name: 'UsageError' });
  });

  it('should refuse a missing schedule', async () => {
    const { ...plan } = { ...record.plan, runtime: 'sim' };
    writeFileSync(join(directory, 'test.json'), JSON.stringify(plan));
    writeFileSync(join(directory, 'history.jsonl'), HISTORY);
    await assert.rejects(readStoredRun(directory), {
      name: 'UsageError',
      message: /test\.json: schedule: is missing/,
    });
  });

  it('should require that the target still has everything that the scenario names', async () => {
    write({ target: 'raft', workload: 'kv' });
    const earlier = await readStoredRun(directory);
    const testbed = await testbedOf('raft');
    assertTargetMatches(earlier, testbed);
    const { scenario } = earlier;
    const [fault = assert.fail()] = scenario.faults;
    const alien = { ...fault, plan: { ...fault.plan, family: 'flood' } };
    const refused: readonly [StoredRun['scenario'], RegExp][] = [
      [{ ...scenario, variant: 'gone' }, /variant: raft has no variant "gone" now; it has .*local-reads/],
      [{ ...scenario, workload: 'gone' }, /workload: raft has no workload "gone" now; it has kv/],
      [{ ...scenario, faults: [alien] }, /faults: unknown fault type "flood"; expected one of partition/],
    ];
    for (const [changed, message] of refused)
      assert.throws(() => assertTargetMatches({ ...earlier, scenario: changed }, testbed), {
        name: 'UsageError',
        message,
      });
  });

  it('should return a testbed, or an error with the file that names a missing part', async () => {
    write({ target: 'raft', workload: 'kv' });
    const earlier = await readStoredRun(directory);
    assert.equal((await loadStoredTestbed(earlier)).target.name, 'raft');
    for (const [changes, message] of [
      [{ target: 'gone' }, /test\.json: target: there is no target "gone"/],
      [{ target: './gone.ts' }, /test\.json: target: there is no file .*gone\.ts/],
      [{ variant: 'gone' }, /test\.json: variant: raft has no variant "gone"/],
    ] as const) {
      const changed = { ...earlier, scenario: { ...earlier.scenario, ...changes } };
      await assert.rejects(loadStoredTestbed(changed), { name: 'UsageError', message });
    }
  });
});

describe('comparing histories', () => {
  const { history } = record;
  const entries = history.length;

  it('should report equal histories as equal', () => {
    assert.deepEqual(compareHistories({ history: HISTORY, complete: true }, history), {
      same: true,
      entries,
    });
  });

  it('should name the first entry that differs, with both versions', () => {
    const changed = history.map((entry) => (entry.index === 7 ? { ...entry, time: entry.time + 1 } : entry));
    const comparison = compareHistories({ history: HISTORY, complete: true }, changed);
    assert.ok(!comparison.same);
    assert.equal(comparison.entry, 7);
    const timeIn = (line = ''): number => (JSON.parse(line) as Operation).time;
    assert.equal(timeIn(comparison.now), timeIn(comparison.before) + 1);
  });

  it('should name the end of the shorter history', () => {
    const shorter = history.slice(0, -1);
    const ended = compareHistories({ history: HISTORY, complete: true }, shorter);
    assert.deepEqual(
      [ended.same, !ended.same && ended.entry, !ended.same && ended.now],
      [false, entries - 1, undefined],
    );
    const text = shorter.map(formatLine).join('');
    const longer = compareHistories({ history: text, complete: true }, history);
    assert.deepEqual([longer.same, !longer.same && longer.before], [false, undefined]);
  });

  it('should require of a killed run only that it began in the same way', () => {
    const text = history.slice(0, 50).map(formatLine).join('');
    const torn = `${text}{"index":50,"ti`;
    assert.deepEqual(compareHistories({ history: torn, complete: false }, history), {
      same: true,
      entries: 50,
    });
    assert.equal(
      compareHistories({ history: text.replace('"f":"', '"f":"x'), complete: false }, history).same,
      false,
    );
  });
});
