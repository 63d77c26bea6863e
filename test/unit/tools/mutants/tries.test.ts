import assert from 'node:assert/strict';
import { FULL, QUICK } from '../../../tools/mutants/effort.ts';
import { chooseRows } from '../../../tools/mutants/row.ts';
import { triesOf } from '../../../tools/mutants/tries.ts';
import { store } from './sample-targets.ts';

function commands(variant: string, runtime: string, effort = FULL, target = store): string[] {
  const [row] = chooseRows([target], { only: [variant], runtimes: [runtime] });
  assert.ok(row !== undefined);
  return triesOf(row, effort, (nth) => ['kill', `other${nth}`]).map(({ args }) => args.join(' '));
}

const workloadOf = (test: string): string | undefined => /--workload (\w+)/.exec(test)?.[1];

describe('triesOf', () => {
  it('should search the simulator ten times with different seeds', () => {
    const oneKind = { ...store, workloads: store.workloads.filter(({ name }) => name !== 'locks') };
    const searches = commands('forgets', 'sim', FULL, oneKind);
    assert.equal(searches.length, 10);
    assert.equal(
      searches[0],
      'explore store --variant forgets --seeds 100000..199999 --budget 60s --jobs 2 --no-shrink',
    );
    assert.match(searches[9] ?? '', /--seeds 1000000\.\.1099999 /);
    assert.equal(commands('forgets', 'sim', QUICK).length, 1);
  });

  it('should search with the workloads that the right checker judges, if there are others', () => {
    const searches = commands('forgets', 'sim');
    assert.deepEqual(searches.slice(0, 3).map(workloadOf), ['registers', 'lists', 'registers']);
  });

  it('should count all failures of a correct target in long and usual runs', () => {
    assert.deepEqual(commands('correct', 'sim'), [
      'explore store --seeds 1..50 --time-limit 60s --jobs 2 --no-shrink --keep-going',
      'explore store --seeds 51..500 --jobs 2 --no-shrink --keep-going',
    ]);
  });

  it('should change faults and seeds with each test in containers, and use workloads of the right checker', () => {
    const tests = commands('forgets', 'docker');
    assert.equal(tests.length, 5);
    assert.equal(
      tests[0],
      'test store --variant forgets --runtime docker --workload registers --nemesis kill,other1 ' +
        '--time-limit 60s --seed 1 --fail-fast',
    );
    assert.match(tests[1] ?? '', /--workload lists --nemesis kill,other2 .*--seed 2 /);
    assert.match(tests[2] ?? '', /--workload registers /);
  });

  it('should require progress if only that finds the variant, and then continue after other findings', () => {
    const tests = commands('dawdles', 'docker');
    assert.deepEqual(tests.map(workloadOf), ['registers', 'locks', 'registers', 'locks', 'registers']);
    for (const test of tests) assert.match(test, /--progress-limit 10s$/);
  });

  it('should test a correct target for half a minute with all its workloads, and require all its claims', () => {
    const tests = commands('correct', 'docker');
    assert.deepEqual(tests.map(workloadOf), ['registers', 'locks', 'lists']);
    assert.match(tests[0] ?? '', /--time-limit 30s --seed 1 --progress-limit 10s$/);
    assert.match(tests[2] ?? '', /--time-limit 30s --seed 3$/, 'progress cannot be asked of lists');
  });

  it('should add tests of a correct target until each workload has one, but not for a quick look', () => {
    assert.equal(commands('correct', 'docker', { ...FULL, correctTests: 2 }).length, 3);
    assert.equal(commands('correct', 'docker', QUICK).length, 1);
  });
});
