/** The workloads of transactions check the chosen level and name it, and find lost writes at every level. */
import assert from 'node:assert/strict';
import { isolationLevels, type Level } from '../../../../checkers/index.ts';
import { clients, perfectOutcomes, simulate } from '../../../../harness/generator/index.ts';
import type { History } from '../../../../harness/history/operation.ts';
import type { Workload } from '../../../../harness/run/target/workload.ts';
import { txnListAppend, txnRwRegister } from '../../../../targets/maelstrom/index.ts';
import { listAppend, rwRegister } from '../../../../targets/workloads/index.ts';
import { alone, history } from '../../checkers/histories.ts';

const inTurn = (...all) => history(...all.flatMap((steps, process) => alone(process, 'txn', steps)));

async function verdicts({ checkers }: Workload, entries: History) {
  const all = checkers.map(async (checker) => [
    checker.name,
    await checker.check(entries, { logs: {}, timeoutMs: 60_000 }),
  ]);
  return Object.fromEntries(await Promise.all(all));
}

/** Each stock workload, Maelstrom's form of it, its write, and what a read returns after one write. */
const KINDS = [
  [listAppend, txnListAppend, 'append', (value) => [value]],
  [rwRegister, txnRwRegister, 'w', (value) => value],
] as const;

for (const [workload, maelstrom, write, holding] of KINDS) {
  describe(`the workload ${workload.name}`, () => {
    const skew = inTurn(
      [
        ['r', 'x', null],
        [write, 'y', 1],
      ],
      [
        ['r', 'y', null],
        [write, 'x', 1],
      ],
      [
        ['r', 'x', holding(1)],
        ['r', 'y', holding(1)],
      ],
    );

    it('should check the chosen level, and name it', async () => {
      const chosen = await verdicts(workload.with({ consistency: 'snapshot-isolation' }), skew);
      assert.deepEqual([chosen.isolation.valid, chosen.durability.valid], [true, true]);
      assert.match(chosen.isolation.summary, /^The history satisfies snapshot-isolation\./);
      const { summary, problems } = (await verdicts(workload, skew)).isolation;
      assert.match(summary, /does not satisfy strict-serializable\..*\.with\(\{ consistency/);
      assert.doesNotMatch(summary, /No isolation level holds/);
      assert.ok(problems.length > 0);
      for (const { title, sentence } of problems) {
        assert.match(title, /rules out strict-serializable$/);
        assert.match(sentence, /this violates strict-serializable\.$/);
      }
      const idle = await verdicts(workload.with({ consistency: 'causal' }), inTurn([[write, 'x', 1]]));
      assert.match(idle.isolation.summary, /^Isolation is unknown: .* The check was for causal\./);
    });

    it('should find a lost write that the level allows', async () => {
      const ending = (last) =>
        verdicts(
          workload.with({ consistency: 'serializable' }),
          inTurn([[write, 'x', 1]], [['r', 'x', last]]),
        );
      const [lost, kept] = [await ending(null), await ending(holding(1))];
      assert.deepEqual(
        [lost.isolation.valid, lost.durability.valid, kept.durability.valid],
        [true, false, true],
      );
    });

    it('should reject an invented value at every level', async () => {
      for (const consistency of isolationLevels) {
        const reading = async (value) => {
          const entries = inTurn([[write, 'x', 1]], [['r', 'x', holding(value)]]);
          return (await verdicts(maelstrom.with({ consistency }), entries)).isolation.valid;
        };
        assert.deepEqual([await reading(42), await reading(1)], [false, true], consistency);
      }
    });

    it('should let replicas catch up before the final reads of a weak level', () => {
      const firstReadMs = ({ finalGenerator }: Workload) => {
        const final = finalGenerator?.({ concurrency: 2, keys: [0, 1], nodes: [] }) ?? assert.fail();
        return simulate(clients(final), perfectOutcomes, { clients: 2 })[0].time / 1e6;
      };
      const others = [workload.with({ consistency: 'causal' }), workload.with({ settleMs: 50 })];
      assert.deepEqual([workload, ...others].map(firstReadMs), [0, 1000, 50]);
    });

    it('should refuse a wrong option, and name the right ones', () => {
      assert.throws(() => workload.with({ consistency: 'snapshot' as Level }), {
        name: 'UsageError',
        message:
          /consistency: "snapshot" is not an isolation level; expected one of read-uncommitted, .*snapshot-isolation/,
      });
      assert.throws(
        () => workload.with({ level: 'causal' } as never),
        /expected \{ consistency, settleMs, contention, keyLife, maxSteps, readShare \}/,
      );
      assert.throws(() => workload.with({ settleMs: -1 }), /settleMs: expected a number from 0/);
    });
  });
}

describe("Maelstrom's txn-rw-register at read-uncommitted", () => {
  const weak = txnRwRegister.with({ consistency: 'read-uncommitted' });

  it('should find a write cycle', async () => {
    const after = (seen) =>
      verdicts(
        weak,
        inTurn(
          [
            ['w', 1, 1],
            ['r', 2, seen],
            ['w', 2, 2],
          ],
          [
            ['w', 2, 1],
            ['r', 1, 1],
            ['w', 1, 2],
          ],
        ),
      );
    assert.match((await after(1)).isolation.problems[0].title, /^G0 rules out read-uncommitted/);
    assert.equal((await after(null)).isolation.valid, true);
  });

  it('should pass nodes that answer alone, and pass writes on late or never', async () => {
    const nodes = [new Map(), new Map(), new Map()];
    const written = [];
    const answer = ({ value }, random) => {
      const node = random.pick(nodes);
      if (written.length > 0) random.pick(nodes).set(...random.pick(written.slice(-20)));
      const steps = value.map(([f, key, given]) => {
        if (f === 'r') return [f, key, node.get(key) ?? null];
        node.set(key, given);
        written.push([key, given]);
        return [f, key, given];
      });
      return { type: 'ok', value: steps, tookNs: random.int(1e7) };
    };
    const entries = simulate(clients(weak.generator({ concurrency: 6 })), answer, {
      clients: 6,
      operationsMax: 400,
    });
    for (const { valid } of Object.values(await verdicts(weak, entries))) assert.equal(valid, true);
    const committed = txnRwRegister.with({ consistency: 'read-committed' });
    assert.equal((await verdicts(committed, entries)).isolation.valid, false);
  });
});
