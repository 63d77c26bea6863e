/** The generated tests fail while the bug exists, pass when it is fixed, and never judge another program. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertMended } from '../../../../harness/api/mended.ts';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { writeRepro } from '../../../../harness/repro/run/repro.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import { testbedOf, scenarioOf } from '../../../support/simulate.ts';

describe('assertMended', () => {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-mended-'));
  after(() => rmSync(directory, { recursive: true, force: true }));

  async function write(changes: Partial<Scenario>, kind = 'linearizable'): Promise<string> {
    const options = { seed: 1, nemesis: 'none', timeLimitMs: 1000, rate: 10 };
    const scenario = { ...scenarioOf(await testbedOf('raft'), options), ...changes };
    return writeRepro(directory, { scenario, failure: { kind, summary: 'No order.' } });
  }

  it('should accept a run in which nothing fails', async () => {
    await assertMended(await write({}));
  });

  it('should add the final operations to a run that has nothing to judge without them', async () => {
    const operations = [{ at: 900, thread: 0, f: 'write', value: 1, key: 0 }];
    await assertMended(await write({ workload: 'register', operations, final: false }));
  });

  it('should judge a failure whose final operations were listed and shrunk', async () => {
    const testbed = await testbedOf('cache');
    const base = scenarioOf(testbed, { seed: 1, nemesis: 'none', timeLimitMs: 1 });
    const scenario = {
      ...base,
      target: 'cache',
      workload: 'expiring',
      nodes: ['n1', 'n2'],
      concurrency: 4,
      operations: [],
    };
    const broken = { variant: 'thundering-herd' };
    const { unrolled = assert.fail() } = await createLocalEvaluator(testbed).evaluate(
      { ...scenario, ...broken },
      { unrolled: true },
    );
    const { variant: _, ...shrunk } = { ...unrolled, operations: unrolled.operations.slice(0, 4) };
    await assert.rejects(assertMended(await write({ ...shrunk, ...broken }, 'herd')), { message: /^herd: / });
    await assertMended(await write(shrunk, 'herd'));
  });

  it('should refuse a run in which the check that failed has nothing to judge', async () => {
    await assert.rejects(assertMended(await write({ workload: 'register', operations: [] })), {
      name: 'AssertionError',
      message: /^The check "linearizable" returned unknown.*add operations/,
    });
  });

  it('should refuse a run to which the check that failed does not apply', async () => {
    await assert.rejects(assertMended(await write({}, 'progress')), /"progress" returned unknown/);
    await assertMended(await write({ progressLimitMs: 5000 }, 'progress'));
  });

  it('should refuse a scenario whose parts no longer exist, rather than run something else', async () => {
    for (const [changes, message] of [
      [{ variant: 'gone' }, /repro\.json: variant: raft has no variant "gone"/],
      [{ target: 'gone' }, /repro\.json: target: there is no target "gone"/],
    ] as const)
      await assert.rejects(assertMended(await write(changes)), { name: 'UsageError', message });
  });
});
