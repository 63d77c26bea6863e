/**
 * Simulated runs with online checks. The moment at which a run is stopped is a part of the run, so it is the same for
 * the same seed.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { toOutcome } from '../../../harness/explore/evaluate/outcome.ts';
import { withListedOperations } from '../../../harness/explore/evaluate/recorded.ts';
import type { Testbed } from '../../../harness/run/testbed.ts';
import { compareHistories } from '../../../harness/repro/run/compare-histories.ts';
import { readStoredRun } from '../../../harness/repro/run/stored-run.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { writeRun } from '../../../harness/run/write-run.ts';
import { formatLine } from '../../../harness/history/formats/jsonl.ts';
import type { History } from '../../../harness/history/operation.ts';
import { following, WRONG_FROM } from '../../fixtures/targets/followed-target.ts';
import { testbedOf, scenarioOf } from '../../support/simulate.ts';

const LIMIT_MS = 15_000;
const CHECK_MS = 60_000;

describe('simulated runs with --fail-fast', function () {
  let testbed: Testbed;
  const scratch = mkdtempSync(join(tmpdir(), 'splitbrain-fail-fast-'));
  before(async () => (testbed = await testbedOf('raft')));
  after(() => rmSync(scratch, { recursive: true, force: true }));

  const textOf = (history: History): string => history.map(formatLine).join('');
  const scenario = (variant?: string): Scenario => ({
    ...scenarioOf(testbed, {
      seed: 3,
      rate: 100,
      timeLimitMs: LIMIT_MS,
      workload: 'register',
      nemesis: 'partition:leader',
      ...(variant === undefined ? {} : { variant }),
    }),
    failFast: true,
  });

  it('should stop at the first violation, heal every fault, and be invalid', async () => {
    const run = await simulate(scenario('local-reads'), testbed);
    assert.equal(run.stopped?.checker, 'linearizable');
    assert.ok(run.stopped.time / 1e6 < LIMIT_MS / 2, JSON.stringify(run.stopped));
    assert.ok((run.history.at(-1)?.time ?? 0) / 1e6 < LIMIT_MS / 2);
    assert.ok(run.faults.length > 0 && run.faults.every(({ healed }) => healed));
    const judgement = await judge(run, testbed, CHECK_MS);
    assert.deepEqual([judgement.valid, judgement.problems], [false, []]);
    // With this entry the violation on its key is certain, and without it is not. A violation on another key may be
    // older: it is found when no call on that key is open.
    const { key, operation } = run.stopped;
    const valid = async (length: number): Promise<unknown> => {
      const history = run.history.slice(0, length).filter((entry) => entry.key === key);
      return (await judge({ ...run, history }, testbed, CHECK_MS)).checks.find(
        ({ checker }) => checker === 'linearizable',
      )?.valid;
    };
    assert.equal(await valid(operation + 1), false);
    assert.equal(await valid(operation), true);
  });

  it('should continue to the end if nothing is wrong, as without online checks', async () => {
    const followed = await simulate(scenario(), testbed);
    assert.equal(followed.stopped, undefined);
    assert.ok((followed.history.at(-1)?.time ?? 0) / 1e6 > LIMIT_MS - 1000);
    const alone = await simulate({ ...scenario(), failFast: false }, testbed);
    assert.equal(textOf(followed.history), textOf(alone.history));
    assert.equal(followed.checksum, alone.checksum);
  });

  it('should give the same bytes for the same seed, also with written operations', async () => {
    const first = await simulate(scenario('local-reads'), testbed);
    const again = await simulate(scenario('local-reads'), testbed);
    assert.equal(textOf(again.history), textOf(first.history));
    assert.deepEqual([again.checksum, again.stopped], [first.checksum, first.stopped]);
    const written = await simulate(withListedOperations(first), testbed);
    assert.equal(textOf(written.history), textOf(first.history));
    const other = await simulate({ ...scenario('local-reads'), seed: 'other' }, testbed);
    assert.notEqual(textOf(other.history), textOf(first.history));
  });

  it('should repeat from its directory, byte for byte', async () => {
    const options = { store: scratch, version: '0.0.0', reporters: [], wasChecked: true };
    const { directory, record } = await writeRun(scenario('local-reads'), testbed, options);
    assert.equal(record.results.valid, false);
    assert.ok(record.results.stopped !== undefined);
    const earlier = await readStoredRun(directory);
    assert.deepEqual(earlier.scenario, scenario('local-reads'));
    const repeated = await writeRun(earlier.scenario, testbed, options);
    assert.deepEqual(compareHistories(earlier, repeated.record.history), {
      same: true,
      entries: record.history.length,
    });
    assert.deepEqual(repeated.record.results.stopped, record.results.stopped);
  });

  describe('and a checker that has no online check', () => {
    /** Runs with a checker that waits for something real, and finds histories of this length wrong. */
    async function runWith(wrongFrom: number, own = {}, failFast = true) {
      const lengths: number[] = [];
      const check = async ({ length }) => {
        // oxlint-disable-next-line eslint-js/no-restricted-syntax -- The result must be the same after any delay.
        await setTimeout(lengths.push(length) % 3);
        return { valid: length < wrongFrom, summary: '', problems: [] };
      };
      const checkers = [{ name: 'short', prefixClosed: true, check, ...own }];
      const [workload] = testbed.target.workloads;
      const target = { ...testbed.target, claims: [], checkers: [], workloads: [{ ...workload, checkers }] };
      const changes = { workload: workload.name, timeLimitMs: 3000, failFast };
      return { lengths, ...(await simulate({ ...scenario(), ...changes }, { ...testbed, target })) };
    }

    it('should stop at a prefix, at the same moment however long the check takes', async () => {
      const slow = await runWith(200);
      assert.deepEqual([slow.stopped?.checker, slow.stopped?.operation], ['short', 215]);
      const check = ({ length }) => ({ valid: length < 200, summary: '', problems: [] });
      const fast = await runWith(200, { check });
      assert.deepEqual([textOf(fast.history), fast.checksum], [textOf(slow.history), slow.checksum]);
    });

    it('should leave a correct run as it is, and read its entries only a few times', async () => {
      const { lengths, history, checksum } = await runWith(Infinity);
      assert.equal(checksum, (await runWith(Infinity, {}, false)).checksum);
      assert.ok(lengths.at(-1) > history.length / 1.5);
      assert.ok(lengths.reduce((sum, length) => sum + length) < 3 * history.length);
    });

    it('should not check prefixes where that is unsound', async () => {
      const { stopped, lengths } = await runWith(0, { prefixClosed: false });
      assert.deepEqual([stopped, lengths], [undefined, []]);
    });
  });

  it('should not be reported as a failure or as a thin run if the violation was not confirmed', async () => {
    const [workload = assert.fail()] = testbed.target.workloads;
    const mistaken = {
      ...testbed,
      target: {
        ...testbed.target,
        claims: [],
        workloads: [{ ...workload, checkers: [following('strict')] }],
      },
    };
    const run = await simulate({ ...scenario(), workload: workload.name }, mistaken);
    assert.equal(run.stopped?.operation, WRONG_FROM);
    const outcome = toOutcome(run, await judge(run, mistaken, CHECK_MS), {});
    assert.deepEqual([outcome.valid, outcome.failure, outcome.thin], ['unknown', undefined, undefined]);
    assert.match(outcome.unknown ?? '', /stopped at a violation that was not confirmed/);
  });
});
