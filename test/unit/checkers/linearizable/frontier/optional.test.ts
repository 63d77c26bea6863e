/**
 * Optional calls may take effect before they return, with any answer, or never. Compares both searches with brute
 * force, on random histories of every model.
 */
import assert from 'node:assert/strict';
import { Decider, UNSOUND_WITH_OPTIONAL_CALLS } from '../../../../../checkers/linearizable/decide.ts';
import { BreadthFirst } from '../../../../../checkers/linearizable/frontier/breadth-first.ts';
import { DepthFirst } from '../../../../../checkers/linearizable/frontier/depth-first.ts';
import { recordCalls } from '../../../../../checkers/linearizable/record.ts';
import { StateMachine } from '../../../../../checkers/linearizable/state-machine.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { randomHistory } from '../../../../tools/fuzz/random-history.ts';
import { isPossibleBeside } from '../beside.ts';
import { SUBJECTS } from '../subjects.ts';

const HISTORIES = 100;
/** Share of the calls that must take effect. */
const REQUIRED = 0.8;

describe('a search with optional calls', () => {
  for (const [name, subject] of Object.entries(SUBJECTS)) {
    const { model, product = model, init } = subject;
    it(`should decide as every order does, for ${name}`, () => {
      const counts = { possible: 0, impossible: 0 };
      for (let number = 0; number < HISTORIES; number++) {
        const random = createRandom(`optional/${name}/${number}`);
        const history = randomHistory(subject, random);
        const all = recordCalls(history);
        const every = Array.from({ length: all.length }, (_, call) => call);
        const required = new Set(every.filter(() => random.chance(REQUIRED)));
        const calls = all.pickWithOptional(every, required);
        const indices = new Set([...required].map((call) => all.columns.invoked[call] ?? 0));
        const isPossible = isPossibleBeside(history, product, init, indices);
        counts[isPossible ? 'possible' : 'impossible']++;
        const machine = new StateMachine(product, init);
        for (const Kind of [DepthFirst, BreadthFirst]) {
          const search = new Kind(calls, machine, { relaxed: false, without: UNSOUND_WITH_OPTIONAL_CALLS });
          const decision = search.advance(() => false);
          const told = `${search.name}, history ${number}, required ${[...indices].join(', ')}`;
          assert.equal(decision, isPossible ? 'linearizable' : 'not-linearizable', told);
        }
        const { decision } = new Decider({ model: product, init }).search(calls, {
          remainingMs: () => 1,
          memoryBytes: 2 ** 28,
        });
        assert.equal(decision, isPossible ? 'linearizable' : 'not-linearizable');
      }
      assert.ok(counts.possible > 2 && counts.impossible > 2, JSON.stringify(counts));
    });
  }
});
