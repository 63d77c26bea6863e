import assert from 'node:assert/strict';
import { join } from 'node:path';
import { asListOrRecipe, countRepeats, summarizeRecipe } from '../../../../../harness/repro/run/recipe.ts';
import { readRepro, writeRepro } from '../../../../../harness/repro/run/repro.ts';
import { planRegression } from '../../../../../harness/repro/tasks/suite-entry.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { madeUp } from '../../explore/scenarios.ts';

const LIST = madeUp('1');
const RECIPE = { ...LIST, operations: undefined, faults: [] };

describe('a recipe', () => {
  it('should be the repro of a large run only', () => {
    const listed = (length) => {
      const history = Array.from({ length }, (_, time) => ({ type: 'invoke', process: 0, f: 'read', time }));
      return asListOrRecipe(RECIPE, history).operations?.length;
    };
    assert.deepEqual([1000, 1001].map(listed), [1000, undefined]);
  });

  it('should be repeated more often the more rarely it fails', () => {
    assert.deepEqual(
      [10, 3, 0].map((times) => countRepeats({ times, of: 10 }, 5)),
      [5, 8, 30],
    );
  });

  it('should keep its load in every run of a regression', async () => {
    const home = temporaryDirectory();
    try {
      const target = join(ROOT, 'test/fixtures/external/tally/target.ts');
      const scenario = { ...RECIPE, target, workload: 'counter', nodes: ['n1'] };
      const shrunk = {
        operations: 9000,
        nodes: 1,
        faults: [],
        finished: true,
        recipe: summarizeRecipe(scenario),
      };
      const failure = { kind: 'linearizable', summary: '' };
      const file = writeRepro(home.path, {
        scenario,
        failure,
        shrunk,
        runtime: 'process',
        fails: { times: 3, of: 10 },
      });
      assert.deepEqual(readRepro(file).shrunk, shrunk);
      const { runs, seedAt, createScenario } = await planRegression(file, 'race');
      const loads = Array.from({ length: runs }, (_, run) => summarizeRecipe(createScenario(seedAt(run))));
      assert.deepEqual(loads, Array(10).fill(shrunk.recipe));
    } finally {
      home.remove();
    }
  });
});
