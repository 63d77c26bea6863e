/** The thrifty order of the depth-first search. It runs alone here, because in a race a relaxed search goes first. */
import assert from 'node:assert/strict';
import { checkLinearizable, models } from '../../../../../checkers/index.ts';
import { Decider } from '../../../../../checkers/linearizable/decide.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { findFalseCores } from '../../../../support/proofs/cores.ts';
import { sized } from '../../../../support/size.ts';
import { PLACES } from '../../../../tools/bench/checkers/loads.ts';
import { makeTimeoutLoad, sumKinds } from '../../../../tools/bench/checkers/sums.ts';
import { randomHistory } from '../../../../tools/fuzz/random-history.ts';
import { isLinearizable } from '../oracle.ts';
import { SUBJECTS } from '../subjects.ts';

describe('a thrifty search', () => {
  it('should agree with the oracle on every model that is not a register', async () => {
    const how = { algorithm: 'frontier', without: ['relaxation'], witness: true } as const;
    for (const [name, subject] of Object.entries(SUBJECTS)) {
      const { model, product = model, init } = subject;
      if (model.cell !== undefined) continue;
      for (let number = 0; number < sized({ quick: 10, full: 200 }); number++) {
        const history = randomHistory(subject, createRandom(`thrift/${number}`));
        const result = await checkLinearizable(history, { model, init, ...how });
        assert.equal(result.valid, isLinearizable(history, product, init), `${name}, history ${number}`);
        assert.deepEqual(
          findFalseCores(history, result.keys, { model: product, init }),
          [],
          `${name}, history ${number}`,
        );
      }
    }
  });

  it("should decide a user's counter with timeouts, on which a plain search gives up", () => {
    const { name, summary, operations, init, step, pure } = models.counter;
    const model = { name, summary, operations, init, step, pure };
    const shape = { operations: 1000, clients: 5, percent: 5, place: PLACES[0], seed: 'test' };
    const calls = recordCalls(makeTimeoutLoad(sumKinds[2], shape).history);
    const limits = {
      algorithm: 'auto',
      remainingMs: () => 1,
      memoryBytes: 2 ** 30,
      steps: 1_000_000,
    } as const;
    const decide = (...without) =>
      new Decider({ model, init: 0 }).decide(calls, { ...limits, without: new Set(without) }).decision;
    assert.deepEqual([decide(), decide('thrift')], ['linearizable', 'steps']);
  });
});
