/**
 * The steps of an explanation: more steps find more, but never something else. And operations that are left out of
 * the past because they make no difference really make none.
 */
import assert from 'node:assert/strict';
import { models } from '../../../../../checkers/index.ts';
import { Decider, type SearchFound } from '../../../../../checkers/linearizable/decide.ts';
import { Explainer } from '../../../../../checkers/linearizable/explain/explain.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import { Trials } from '../../../../../checkers/linearizable/explain/trials.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { makeHistory } from '../../../../tools/bench/checkers/histories.ts';
import { registerSubject } from '../../../../tools/bench/checkers/registers.ts';

const LIMITS = { remainingMs: () => 1000, memoryBytes: 2 ** 28 };
const PLENTY = 1_000_000;

/** Calls on a register with few values, one of which reads a value that is not there, and the finding on them. */
function recorded(seed: string) {
  const shape = { operations: 1000, clients: 5, seed, wrongAt: 0.9 };
  const calls = recordCalls(makeHistory(registerSubject({ cas: 0.5, values: 5 }), shape));
  const decider = new Decider({ model: models['cas-register'], init: 0 });
  const found = decider.decide(calls, {
    ...LIMITS,
    algorithm: 'frontier',
    without: new Set(),
  }) as SearchFound;
  return { calls, decider, found };
}

describe('Trials', () => {
  it('should leave out of the past only what makes no difference', () => {
    let [kept, all] = [0, 0];
    const answers = new Set<unknown>();
    for (let number = 0; number < 60; number++) {
      const { calls, decider, found } = recorded(`past ${number % 5}`);
      const random = createRandom(`past ${number}`);
      const trials = new Trials(calls, decider, { ...LIMITS, steps: PLENTY });
      const failedAt = found.search.failedAt ?? 0;
      const required = Array.from({ length: 12 }, (_, place) => failedAt - 11 + place).filter(() =>
        random.chance(0.6),
      );
      const optional = Array.from({ length: calls.length }, (_, call) => call).filter(
        (call) => !required.includes(call) && calls.operation(call).f !== 'read',
      );
      const essential = trials.essential(optional, calls.columns.invoked[required[0] ?? 0] ?? 0);
      const isPossible = trials.isPossible(required, optional);
      assert.equal(trials.isPossible(required, essential), isPossible, `number ${number}`);
      answers.add(isPossible);
      kept += essential.length;
      all += optional.length;
    }
    assert.deepEqual(answers, new Set([true, false]));
    assert.ok(kept < all / 2, `${kept} of ${all} were kept`);
  });

  it('should not answer once the steps are used up', () => {
    const { calls, decider } = recorded('limits');
    const last = calls.length - 1;
    const answer = (steps: number): unknown => {
      const trials = new Trials(calls, decider, { ...LIMITS, steps });
      return [trials.isPossible([last], []), trials.decide(calls)?.kind];
    };
    assert.deepEqual(answer(0), [undefined, undefined]);
    assert.deepEqual(answer(PLENTY), [true, 'search']);
  });
});

describe('Explainer', () => {
  const explain = (steps: number, remainingMs = 1000) => {
    // Each explanation gets its own decider, as in a check, because cached steps cost less.
    const { calls, decider, found } = recorded('explained');
    return new Explainer(calls, decider, { ...LIMITS, steps, remainingMs: () => remainingMs }).failure(
      found,
      'auto',
    );
  };

  it('should give less sharp evidence with fewer steps, and say so', () => {
    const best = explain(PLENTY);
    assert.deepEqual([best.coreIsMinimal, best.failedAtIsExact], [true, true]);
    assert.ok(best.core.length > 0 && best.core.includes(best.failedAt ?? -1));
    const worst = explain(0);
    assert.deepEqual([worst.coreIsMinimal, worst.failedAtIsExact], [false, false]);
    for (let steps = 1000; steps < PLENTY; steps *= 4) {
      const some = explain(steps);
      assert.deepEqual(explain(steps), some);
      if (some.failedAtIsExact) assert.equal(some.failedAt, best.failedAt);
      if (some.failedAtIsExact && some.coreIsMinimal) assert.deepEqual(some.core, best.core);
    }
  });

  it('should stop proving at the deadline', () => {
    const late = explain(PLENTY, -1);
    assert.deepEqual([late.coreIsMinimal, late.failedAtIsExact], [false, false]);
  });
});
