/**
 * Safety first, then liveness: after any faults, a majority of Raft nodes makes progress again, and a target that stops
 * is caught.
 */
import assert from 'node:assert/strict';
import {
  judge,
  simulate,
  type Judgement,
  type SimulatedRun,
} from '../../../harness/explore/evaluate/simulate.ts';
import { findProgress } from '../../../harness/history/progress.ts';
import { formatLine } from '../../../harness/history/formats/jsonl.ts';
import { listUsableFamilies } from '../../../harness/run/script/nemesis-spec.ts';
import { simRuntime } from '../../../harness/simulator/runtime.ts';
import { faults } from '../../../nemesis/index.ts';
import { testbedOf, scenarioOf, type SimulationOptions } from '../../support/simulate.ts';

const CHECK_MS = 20_000;
const LIMIT_MS = 10_000;
const SEEDS = Array.from({ length: 16 }, (_, index) => index + 1);

interface Judged {
  readonly run: SimulatedRun;
  readonly judgement: Judgement;
}

/** A run that leaves only a majority connected at its end. */
async function judged(options: SimulationOptions, progressLimitMs = LIMIT_MS): Promise<Judged> {
  const testbed = await testbedOf('raft');
  const scenario = scenarioOf(testbed, { workload: 'register', rate: 25, ...options });
  const run = await simulate({ ...scenario, progressLimitMs }, testbed);
  return { run, judgement: await judge(run, testbed, CHECK_MS) };
}

const failed = ({ judgement }: Judged): string[] =>
  judgement.checks.filter(({ valid }) => valid === false).map(({ checker }) => checker);

describe('progress in the simulator', function () {
  it('should be made by the correct Raft after every family of faults, with 16 seeds of 20 seconds @full', async () => {
    // A node with an old disk breaks Raft's promises. Membership changes are tested elsewhere.
    const promised = listUsableFamilies(faults, simRuntime).filter(
      ({ name, asks }) => name !== 'files' && asks === undefined,
    );
    const nemesis = promised.map(({ name }) => name).join(',');
    const takers = new Set<string | null>();
    for (const seed of SEEDS) {
      const { run, judgement } = await judged({ seed, nemesis });
      assert.deepEqual(run.problems, [], `seed ${seed}`);
      const claim = judgement.claims.find(({ checker }) => checker === 'progress');
      const { summary = '' } = judgement.checks.find(({ checker }) => checker === 'progress') ?? {};
      assert.equal(claim?.valid, true, `seed ${seed}: ${summary}`);
      takers.add(findProgress(run.history)?.start.kind ?? null);
    }
    assert.deepEqual([...takers].sort(), ['kill', 'partition', 'pause']);
  });

  for (const variant of ['kept-vote', 'no-back-up']) {
    it(`should find ${variant} within 5 seeds, which no other check finds`, async () => {
      const found = [];
      for (const seed of SEEDS.slice(0, 5)) found.push(...failed(await judged({ seed, variant })));
      assert.deepEqual([...new Set(found)], ['progress']);
    });
  }

  it('should give the same history for the same seed, byte for byte', async () => {
    const text = async (): Promise<string> =>
      (await judged({ seed: 1, timeLimitMs: 2000 })).run.history.map(formatLine).join('');
    const first = await text();
    assert.match(first, /"f":"stop-progress"/);
    assert.equal(await text(), first);
  });

  it('should be neither required nor reported as tested without a limit', async () => {
    const { run, judgement } = await judged({ seed: 1, timeLimitMs: 2000 }, 0);
    assert.equal(findProgress(run.history), undefined);
    const names = judgement.checks.map(({ checker }) => checker);
    assert.ok(names.includes('linearizable') && !names.includes('progress'));
    assert.equal(
      judgement.claims.find(({ checker }) => checker === 'progress')?.why,
      'needs --progress-limit',
    );
  });
});
