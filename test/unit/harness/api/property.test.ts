/** `clusterProperty`: the fault families that claims name, and the failure that shrinking keeps. */
import assert from 'node:assert/strict';
import { clusterProperty, fc } from '../../../../harness/api/explore.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import type { Checker } from '../../../../harness/history/checker.ts';
import { defineTarget } from '../../../../harness/run/target/define-target.ts';
import { kill } from '../../../../nemesis/index.ts';
import { register } from '../../../../targets/workloads/index.ts';
import threePhaseCommit from '../../../../targets/three-phase-commit/target.ts';

const earthquake = { ...kill, name: 'earthquake' };

const target = (under: readonly string[]) =>
  defineTarget({
    name: 'forgetful',
    summary: 'a register in memory',
    nodeModule: moduleBeside(import.meta.url, '../../../fixtures/nodes/forgetful-node'),
    nodes: 1,
    workloads: [register],
    claims: [{ property: 'linearizable', checker: 'linearizable', under }],
  });

describe('clusterProperty and the faults of claims', () => {
  const assertHolds = (under: readonly string[], ...faults: readonly (typeof kill)[]) =>
    fc.assert(clusterProperty(target(under), { faults, timeLimit: '1s' }), { seed: 1, numRuns: 3 });

  it('should know the families that are passed to the property', async () => {
    await assertHolds(['earthquake', 'kill'], { ...earthquake, kinds: {} });
  });

  it('should refuse an unknown family, and suggest the one that was meant', () => {
    assert.throws(
      () => clusterProperty(target(['kils'])),
      /"kils", which do not exist \(did you mean kill\?\)/,
    );
  });
});

describe('clusterProperty and the kind of problem', () => {
  /** A property whose checker fails every run, with a kind of problem that depends on the number of writes. */
  function failingWith(kindOf: (writes: number) => string) {
    const checker: Checker = {
      name: 'linearizable',
      check(history) {
        const kind = kindOf(history.filter(({ type, f }) => type === 'invoke' && f === 'write').length);
        return { valid: false, summary: kind, problems: [{ title: kind, explanation: kind, kind }] };
      },
    };
    const failing = { ...target(['kill']), workloads: [{ ...register, checkers: [checker] }] };
    return clusterProperty(failing, { timeLimit: '1s', rate: 30, shrinkBudget: '300ms' });
  }
  const failureOf = async (property: ReturnType<typeof failingWith>, seed = 1, endOnFailure = false) =>
    fc.assert(property, { seed, numRuns: 1, endOnFailure }).then(
      () => 'passed',
      (error) => String(error.cause),
    );

  it('should not shrink to another kind of problem of the same checker', async () => {
    assert.match(await failureOf(failingWith((writes) => (writes > 1 ? 'many' : 'few'))), /many/);
  });

  it('should report another kind of problem when it is asserted again', async () => {
    let kind = 'first';
    const property = failingWith(() => kind);
    assert.match(await failureOf(property, 1, true), /first/);
    kind = 'second';
    assert.match(await failureOf(property, 2, true), /second/);
  });
});

describe('clusterProperty and the search space of a target', () => {
  async function sample(changes) {
    const property = clusterProperty({ ...target(['kill']), ...changes }, { timeLimit: '100ms' });
    return (await fc.sample(property, { seed: 1, numRuns: 20, noPredicateExecution: true })).flat();
  }

  it('should pass a correct target that needs timely messages @full', async () => {
    // Without timely messages, run 29 commits too early.
    const property = clusterProperty(threePhaseCommit, { timeLimit: '2s' });
    await fc.assert(property, { seed: 1, numRuns: 40, endOnFailure: true });
  });

  it('should lose and hold back messages only if the target can bear that', async () => {
    const isLate = ({ settings }) => settings.loss > 0 || settings.late !== undefined;
    assert.ok((await sample({})).some(isLate));
    assert.ok(!(await sample({ needsTimelyMessages: true })).some(isLate));
  });

  it("should vary the target's searchOptions", async () => {
    const batches = (await sample({ searchOptions: { batch: { oneOf: [1, 2] } } })).map(
      ({ options }) => options?.batch,
    );
    assert.deepEqual(new Set(batches), new Set([undefined, 1, 2]));
  });

  it('should name a wrong option by its field, and take a fraction for the rate', () => {
    const create = (options) => () => clusterProperty(target(['kill']), options);
    assert.throws(create({ timeLimit: 'soon' }), /clusterProperty: timeLimit: expected a duration/);
    assert.throws(create({ concurrency: 0 }), /clusterProperty: concurrency: expected an integer/);
    assert.doesNotThrow(create({ rate: 0.5 }));
  });
});
