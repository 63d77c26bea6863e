/** Runs with online checks on a cluster in memory. Only a violation stops them, whatever else a check does. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Runtime } from '../../../../harness/cluster/cluster.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import { createTestSchedule } from '../../../../harness/run/script/schedule.ts';
import { findWorkload } from '../../../../harness/run/target/load-target.ts';
import { parseNemesis } from '../../../../harness/run/script/nemesis-spec.ts';
import type { RunRecord } from '../../../../harness/store/reporter.ts';
import type { RunResults, TestPlan } from '../../../../harness/store/results.ts';
import { runTest } from '../../../../harness/run/run.ts';
import { clients, op, repeat } from '../../../../harness/generator/index.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { realTime } from '../../../../harness/base/time.ts';
import { faults } from '../../../../nemesis/index.ts';
import { FAKE_ABILITIES, FakeCluster } from '../../../support/fake-cluster.ts';
import target, { WRONG_FROM } from '../../../fixtures/targets/followed-target.ts';
import { sampleRecord } from '../../../support/run-record.ts';

const MODULE = moduleBeside(import.meta.url, '../../../fixtures/targets/followed-target');
const NODES = ['n1', 'n2', 'n3'];
/** Longer than the timeout of a test, so only a violation can end such a run. */
const LIMIT_MS = 300_000;

describe('a run with --fail-fast', () => {
  let directory: string;
  let cluster: FakeCluster;
  let lines: string[];

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-fail-fast-'));
    lines = [];
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  function run(workload: string, changes: Partial<TestPlan> = {}, nemesis = 'none'): Promise<RunRecord> {
    // A run that is to be stopped must wait for a real thread. The others do the same work on any machine.
    cluster = new FakeCluster(NODES, changes.timeLimitMs === undefined ? realTime() : undefined);
    const runtime: Runtime = {
      name: 'fake',
      summary: '',
      abilities: FAKE_ABILITIES,
      probe: () => Promise.resolve({ available: true, detail: '' }),
      create: () => cluster,
      reap: () => Promise.resolve([]),
    };
    const plan = {
      ...sampleRecord({ valid: true, operations: 1 }).plan,
      workload,
      nemesis,
      nodes: NODES,
      concurrency: 2,
      rate: 200,
      timeLimitMs: LIMIT_MS,
      intervalMs: 100,
      operationTimeoutMs: 100,
      failFast: true,
      invocation: { name: 'test', failFast: true },
      ...changes,
    };
    const parts = parseNemesis(nemesis, { families: faults, runtime, nodes: NODES });
    return runTest({
      plan,
      directory,
      target,
      targetModule: MODULE,
      workload: {
        ...findWorkload(target, workload),
        finalGenerator: () => clients(repeat(op('read', 'last'), 1)),
      },
      runtime,
      nemesis: parts,
      schedule: createTestSchedule({ plan, nemesis: parts }),
      final: true,
      standardModule: MODULE,
      reporters: [],
      signal: new AbortController().signal,
      observer: { phase: (line) => void lines.push(line), live: () => undefined },
    });
  }

  const isFinal = ({ value }: RunRecord['history'][number]): boolean => value === 'last';

  it('should stop at the first violation, heal everything, and be invalid', async () => {
    const { results, history } = await run('strict:invalid', {}, 'partition:one');
    assert.equal(results.valid, false);
    const { stopped, faults: injected, harnessProblems } = results;
    assert.deepEqual(harnessProblems, []);
    assert.ok(stopped !== undefined && stopped.time / 1e6 < LIMIT_MS / 2, JSON.stringify(stopped));
    assert.deepEqual(
      { ...stopped, time: 0 },
      {
        checker: 'strict',
        operation: WRONG_FROM,
        key: 7,
        time: 0,
        why: `key 7 fails the check "strict" up to index ${WRONG_FROM}`,
      },
    );
    assert.ok(results.durationNs / 1e6 < LIMIT_MS / 2);
    assert.ok(injected.every(({ healed }) => healed));
    assert.equal(history.some(isFinal), false, 'no final operations');
    assert.equal(cluster.stopped, true);
    assert.ok(lines.includes(`stopping: ${stopped.why}`), lines.join('\n'));
    assert.match(results.summary, /failed|violated/);
    assert.match(results.summary, /and was stopped after [\d.]+ m?s\./);
    const written = JSON.parse(readFileSync(join(directory, 'results.json'), 'utf8')) as RunResults;
    assert.deepEqual(written.stopped, stopped);
    assert.equal((await loadRun(directory)).plan.failFast, true);
  });

  it('should continue to its end if nothing is wrong, and without --fail-fast in any case', async () => {
    const short = { timeLimitMs: 300 };
    const content = await run('content', short);
    assert.equal(content.results.valid, true);
    assert.deepEqual([content.results.stopped, content.results.notes], [undefined, undefined]);
    assert.ok(content.history.some(isFinal));
    rmSync(join(directory, 'history.jsonl'));
    const unasked = await run('strict:invalid', { ...short, failFast: false });
    assert.equal(unasked.results.valid, false);
    assert.equal(unasked.results.stopped, undefined);
    assert.ok(unasked.history.length > 2 * WRONG_FROM && unasked.history.some(isFinal));
  });

  it('should stop at a prefix that a checker without an online check rejects', async () => {
    const { results } = await run('short');
    assert.deepEqual([results.valid, results.stopped?.checker, results.notes], [false, 'short', undefined]);
    assert.ok(results.durationNs / 1e6 < LIMIT_MS);
  });

  it('should say that no checker can stop it', async () => {
    const { results } = await run('none', { timeLimitMs: 100 });
    const note =
      '--fail-fast cannot stop this run early, because "none" checks the history only after the run.';
    assert.deepEqual(results.notes, [note]);
    assert.equal(lines[0], note);
  });

  it('should not mention the flag to a user who did not give it', async () => {
    const { results } = await run('none', { timeLimitMs: 100, invocation: { name: 'test' } });
    assert.doesNotMatch([...lines, ...(results.notes ?? [])].join(), /--fail-fast/);
  });

  it('should name the checkers that judge only at the end, and never stop for a lack of logs', async () => {
    const { results } = await run('content+none+logs+logs-later', { timeLimitMs: 1500, rate: 1000 });
    assert.equal(results.stopped, undefined);
    assert.match(
      results.notes[0],
      /cannot stop at every violation, because "none" and "logs" check the history only/,
    );
    assert.match(
      results.notes[1],
      /"logs-later" checked the run live only up to history entry 63: it reads the nodes' logs/,
    );
  });

  it('should not be stopped by a check that does not count under its faults', async () => {
    // Only the live check fails. The final check would count a violation that precedes the first kill.
    const { results } = await run('strict:valid', { timeLimitMs: 300 }, 'kill:one');
    assert.equal(results.stopped, undefined);
    assert.equal(results.valid, 'unknown');
    assert.match(
      results.summary,
      /no claim was tested, because the target makes none under the faults kill:one/,
    );
  });

  it('should report that a violation was not confirmed, and not pass', async () => {
    const { results } = await run('strict:valid');
    assert.equal(results.valid, 'unknown');
    assert.ok(results.stopped !== undefined);
    const [problem] = results.harnessProblems;
    assert.equal(problem?.title, 'The run was stopped at a violation that was not confirmed');
    assert.match(
      problem.explanation,
      /reported that key 7 fails .* the whole history says: strict says true\./,
    );
  });

  for (const [name, note] of [
    ['throwing', /"throwing" stopped checking the run live, because it failed at entry 20: lost my way/],
    ['busy', /checked live by "busy", which had looked at 0 of \d+ entries/],
    ['leaving', /checked live by "leaving" for its first 0 entries only/],
  ] as const) {
    it(`should be neither stopped nor failed by a check that is ${name}, but have a note of it`, async () => {
      const { results, history } = await run(name, { timeLimitMs: 700 });
      assert.deepEqual([results.valid, results.stopped, results.harnessProblems], [true, undefined, []]);
      assert.equal(results.notes?.length, 1);
      assert.match(results.notes[0] ?? '', note);
      assert.ok(lines.includes(results.notes[0] ?? ''));
      assert.ok(history.some(isFinal));
    });
  }
});
