/** Histories whose verdicts depend on how many crashed calls there are. */
import assert from 'node:assert/strict';
import { Decider } from '../../../../../checkers/linearizable/decide.ts';
import { BreadthFirst } from '../../../../../checkers/linearizable/frontier/breadth-first.ts';
import { Refining } from '../../../../../checkers/linearizable/frontier/refining.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import type { Reduction } from '../../../../../checkers/linearizable/search.ts';
import { StateMachine } from '../../../../../checkers/linearizable/state-machine.ts';
import { casRegister } from '../../../../../checkers/models/cas-register.ts';
import { createRandom, type Random } from '../../../../../harness/base/random.ts';
import type { History } from '../../../../../harness/history/operation.ts';
import { makeHistory } from '../../../../tools/bench/checkers/histories.ts';
import { registerSubject } from '../../../../tools/bench/checkers/registers.ts';
import { alone, history, type Entry } from '../../histories.ts';
import { isLinearizable } from '../oracle.ts';

/** Crashed updates, then pairs of overlapping calls that often need them. */
function smallHistory(random: Random): History {
  const value = (): number => random.int(3);
  const crashed = (process: number): Entry =>
    random.chance(0.2)
      ? [process, 'invoke', 'write', value()]
      : [process, 'invoke', 'cas', [value(), value()]];
  const call = (process: number): Entry[] =>
    random.chance(0.2) ? alone(process, 'write', value()) : alone(process, 'read', null, value());
  const pair = (): Entry[] => call(0).toSpliced(1, 0, ...call(1));
  return history(...[2, 3, 4, 5].map(crashed), ...pair(), ...pair(), crashed(6), ...pair());
}

/** A correct history with 40 crashed compare-and-sets, followed by reads that return 0 and 1 in turn. */
function flickering(reads: number): History {
  const correct = makeHistory(registerSubject({ values: 5, cas: 0.5, misses: 'fail' }), {
    operations: 1000,
    clients: 5,
    crashed: 40,
    crashes: ({ f }) => f === 'cas',
    seed: '1',
  });
  const end = history(...Array.from({ length: reads }, (_, at) => alone(999, 'read', null, at % 2)).flat());
  return [...correct, ...end].map((entry, index) => ({ ...entry, index }));
}

describe('Refining', () => {
  it('should agree with brute force where one relaxed pass is undecided', () => {
    const random = createRandom('refining');
    const options = { relaxed: true, without: new Set<Reduction>() };
    const seen = new Set<boolean>();
    for (let run = 0; run < 600; run++) {
      const recorded = smallHistory(random);
      const [once, refined] = [BreadthFirst, Refining].map((Kind) =>
        new Kind(recordCalls(recorded), new StateMachine(casRegister, 0), options).advance(() => false),
      );
      const expected = isLinearizable(recorded, casRegister, 0);
      assert.equal(refined, expected ? 'linearizable' : 'not-linearizable', JSON.stringify(recorded));
      if (once === 'undecided') seen.add(expected);
    }
    assert.equal(seen.size, 2);
  });

  it('should decide whether 40 crashed compare-and-sets can explain the last reads @full', () => {
    const decide = (reads: number): unknown => {
      const found = new Decider({ model: casRegister, init: 0 }).decide(recordCalls(flickering(reads)), {
        algorithm: 'stream',
        without: new Set(),
        steps: 2e7,
        memoryBytes: 2 ** 30,
        remainingMs: () => Infinity,
      });
      return found.kind === 'search' && found.decision;
    };
    assert.equal(decide(4), 'linearizable');
    assert.equal(decide(30), 'not-linearizable');
  });
});
