/** Nothing that is unrelated to its bug turns a red suite green. The suites are really planned, run and merged. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { terminalObserver } from '../../../harness/tasks/common/terminal.ts';
import { planSuite } from '../../../harness/tasks/suite/plan.ts';
import { Simulators, runShard } from '../../../harness/tasks/suite/run.ts';
import { joinAttempts } from '../../../harness/suite/attempts.ts';
import { createPlaceFormatter } from '../../../harness/suite/config-shape.ts';
import { judgeSuite } from '../../../harness/suite/judge.ts';
import { COUNTING, FlawedProject, knowing } from '../../support/e2e/flawed-project.ts';

/** Flaws that the target gets too, with the names under which they are known. */
const UNRELATED = {
  'early assertion': ['assertions: … is tiny'],
  'early invariant': ['assertions: no node has two'],
  'early error': ['log-patterns: an error in a log: trouble [cache*]'],
  'reads the copy': ['linearizable: stale read', 'linearizable: impossible answer'],
  'long fixed': ['durability: lost write', 'run-away'],
};

const additions = fc.record({
  known: fc.subarray(Object.keys(UNRELATED)),
  faults: fc.subarray(['partition', 'pause', 'clock', 'slow-link', 'packets:loss']),
  shards: fc.integer({ min: 1, max: 3 }),
  failFast: fc.boolean(),
  seed: fc.nat(1000),
});

describe('a red suite', () => {
  const simulators = new Simulators(1);
  const projects = [];
  after(async () => {
    await simulators.close();
    for (const project of projects) project.remove();
  });

  async function judge(bugs, { known, faults, shards, failFast, seed }) {
    const project = new FlawedProject([...bugs, ...known]);
    projects.push(project);
    const test = { ...COUNTING, runs: 6, failFast, nemesis: [COUNTING.nemesis, ...faults].join() };
    const config = {
      tests: [test],
      ...(known.length > 0 && knowing(...known.flatMap((one) => UNRELATED[one]))),
    };
    const source = { config, home: project.path, place: createPlaceFormatter('config') };
    const store = join(project.path, 'store');
    const watch = { observer: terminalObserver(true), signal: new AbortController().signal };
    const journals = [];
    for (let index = 1; index <= shards; index++) {
      const plan = await planSuite(source, { shard: { index, count: shards }, seed: String(seed) });
      journals.push(await runShard(plan, { store, simulators, watch }));
    }
    return judgeSuite(joinAttempts(journals), store);
  }

  for (const bug of ['forgets', 'no leader', 'late assertion', 'late invariant', 'late error'])
    it(`should stay red for "${bug}", whatever known failures, faults and shards are added`, async () => {
      const staysRed = async (added) =>
        assert.equal((await judge([bug], added)).exitCode, bug === 'no leader' ? 2 : 1);
      await fc.assert(fc.property(additions, staysRed), {
        seed: bug.length,
        numRuns: 3,
        endOnFailure: true,
      });
    });

  it('should be green with such additions once its bug is fixed', async () => {
    const isGreen = async (added) => {
      const { exitCode, entries } = await judge([], added);
      assert.equal(exitCode, 0, entries[0].words);
    };
    await fc.assert(fc.property(additions, isGreen), { seed: 1, numRuns: 3, endOnFailure: true });
  });
});
