/** Raft in the simulator. Runs repeat byte for byte, the correct Raft passes, and its broken variants are caught. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { verify } from '../../../../harness/api/mocha.ts';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { readRepro } from '../../../../harness/repro/run/repro.ts';
import { listUsableFamilies } from '../../../../harness/run/script/nemesis-spec.ts';
import { simRuntime } from '../../../../harness/simulator/runtime.ts';
import { EPOCH_MS } from '../../../../harness/simulator/world.ts';
import { countOutcomes, isClient } from '../../../../harness/history/operation.ts';
import { faults } from '../../../../nemesis/index.ts';
import { inSimulator } from '../../../support/in-simulator.ts';
import { simulate, testbedOf } from '../../../support/simulate.ts';
import { verdictOn } from '../../../support/verdict.ts';

const SEEDS = Array.from({ length: 8 }, (_, index) => index + 1);
const RATE = 100;

/** Faults under which Raft makes promises. It makes none to nodes with an old disk. */
const promised = listUsableFamilies(faults, simRuntime).filter(
  ({ name, asks }) => name !== 'files' && asks === undefined,
);

describe('Raft in the simulator', function () {
  it('should give the same history for the same seed, byte for byte, and another for another seed', async () => {
    const [first, again, other] = [
      await simulate({ seed: 1, timeLimitMs: 5000 }),
      await simulate({ seed: 1, timeLimitMs: 5000 }),
      await simulate({ seed: 2, timeLimitMs: 5000 }),
    ];
    assert.ok(first.history.filter(isClient).length > 1000);
    assert.equal(again.text, first.text);
    assert.equal(again.checksum, first.checksum);
    assert.notEqual(other.text, first.text);
    assert.notEqual(other.checksum, first.checksum);
  });

  // This checksum changes if Raft, a workload, the nemesis, the harness or the simulator acts differently.
  it('should give this checksum for seed 1 on every machine', async () => {
    const { checksum } = await simulate({ seed: 1, workload: 'kv', rate: 100, timeLimitMs: 5000 });
    assert.equal(checksum, 'c3badd9b');
  });

  it('should give the same bytes if two simulations share the thread', async () => {
    const alone = await simulate({ seed: 3, timeLimitMs: 2000 });
    const [beside] = await Promise.all([
      simulate({ seed: 3, timeLimitMs: 2000 }),
      simulate({ seed: 4, timeLimitMs: 2000 }),
    ]);
    assert.equal(beside.text, alone.text);
    assert.equal(beside.checksum, alone.checksum);
  });

  it('should use the same time 0 in the history and in the logs', async () => {
    const { startedMs, logs } = await simulate({ seed: 1, timeLimitMs: 1000, nemesis: 'none' });
    assert.ok(startedMs > EPOCH_MS && startedMs < EPOCH_MS + 1000);
    const elected = Object.values(logs)
      .flat()
      .find(({ event }) => event === 'became-leader');
    assert.ok(elected !== undefined && elected.time > EPOCH_MS && elected.time < startedMs + 1000);
  });

  it('should keep its promises under partitions, kills and pauses, with 8 seeds of 20 seconds', async () => {
    for (const seed of SEEDS) {
      const run = await simulate({ seed, workload: 'register', rate: RATE });
      assert.deepEqual(run.problems, [], `seed ${seed}`);
      assert.equal(await verdictOn(run, 'raft', 'register'), true, `seed ${seed}`);
      const families = run.faults.filter(({ confirmed }) => confirmed).map(({ family }) => family);
      assert.deepEqual([...new Set(families)].sort(), ['kill', 'partition', 'pause'], `seed ${seed}`);
      for (const { description, healed, healEvidence } of run.faults)
        assert.equal(healed, true, `seed ${seed}: ${description}: ${healEvidence}`);
      const { ok = 0 } = countOutcomes(run.history)['write'] ?? {};
      assert.ok(ok > 200, `seed ${seed}: ${ok} writes`);
    }
  });

  for (const { name } of promised) {
    it(`should confirm every ${name}, and its end`, async () => {
      const run = await simulate({ seed: 1, workload: 'register', nemesis: name, rate: RATE });
      assert.ok(run.faults.length >= 4);
      for (const { description, confirmed, masked, evidence, healed, healEvidence } of run.faults)
        assert.ok((confirmed || masked === true) && healed, `${description}: ${evidence}; ${healEvidence}`);
      assert.ok(run.faults.some(({ confirmed }) => confirmed));
      assert.equal(await verdictOn(run, 'raft', 'register'), true);
    });
  }

  it('should keep its promises under many families of faults at once', async () => {
    for (const seed of SEEDS.slice(0, 3)) {
      // All families, spread over three seeds, because confirming many faults takes long.
      const nemesis = promised.filter((_, index) => index % 3 === seed % 3).map(({ name }) => name);
      const run = await simulate({ seed, nemesis: nemesis.join(','), rate: RATE, timeLimitMs: 60_000 });
      assert.deepEqual(run.problems, [], `seed ${seed}`);
      assert.equal(await verdictOn(run, 'raft', 'kv'), true, `seed ${seed}`);
      const seen = run.faults.filter(({ confirmed, masked }) => confirmed || masked === true);
      assert.deepEqual([...new Set(seen.map(({ family }) => family))].sort(), nemesis.sort(), `seed ${seed}`);
      for (const { description, healed, healEvidence } of run.faults)
        assert.equal(healed, true, `seed ${seed}: ${description}: ${healEvidence}`);
    }
  });

  it('should pass if leaders are elected in terms without writes', async () => {
    // With one operation in two seconds and a new leader every second, most terms pass without a write.
    const options = { seed: 1, workload: 'register', nemesis: 'scenario:leader-hunt', rate: 0.5 };
    const run = await simulate({ ...options, timeLimitMs: 60_000 });
    const { ok = 0 } = countOutcomes(run.history)['write'] ?? {};
    const terms = new Set(
      Object.values(run.logs)
        .flat()
        .flatMap(({ event, term }) => (event === 'became-leader' ? [term] : [])),
    );
    assert.ok(ok > 0 && terms.size > ok, `${ok} writes in ${terms.size} terms`);
    assert.equal(await verdictOn(run, 'raft', 'register'), true);
  });

  it('should recover if the new leader joined by a change that no client has heard of', async () => {
    const { scenario } = readRepro(
      join(import.meta.dirname, '../../../fixtures/stored/raft-unknown-leader.json'),
    );
    const { valid, failure } = await createLocalEvaluator(await testbedOf('raft')).evaluate(scenario);
    assert.notEqual(valid, false, failure?.summary);
  });

  const caught = { expect: 'caught', runs: 20, rate: RATE } as const;
  verify('raft', inSimulator({ ...caught, variant: 'no-dedup', workload: 'append' }));
  verify('raft', inSimulator({ ...caught, variant: 'early-ack', workload: 'register' }));
});
