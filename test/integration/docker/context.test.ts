/** The context of a node in a small container. */
import assert from 'node:assert/strict';
import { testAssertions } from '../node-assertions.ts';
import { CONTEXT_PLAN, testContext } from '../node-context.ts';
import { requireDocker } from './engine.ts';
import { fixtureOf } from './fixture.ts';

describe('the context of a node in a container', () => {
  let fixture;
  before(() => (fixture = fixtureOf({ ...CONTEXT_PLAN, settings: { memoryMiB: 256 } })));
  before(requireDocker);
  before(() => fixture.cluster.start());
  after(() => fixture[Symbol.asyncDispose]());

  const ask = testContext(() => fixture.cluster);
  testAssertions(
    () => fixture.cluster,
    () => fixture.plan.directory,
    { shiftsSystem: true },
  );

  it('should survive a function that uses up its memory', async () => {
    const { outcome } = await ask('run', { name: 'eat' });
    assert.deepEqual([outcome.kind, outcome.steps], ['out-of-memory', 1]);
    assert.equal((await ask('run', { name: 'reverse' })).outcome.kind, 'returned');
  });
});
