import assert from 'node:assert/strict';
import { planCap, type CapPlan } from '../../../../harness/plan/cap.ts';
import { UsageError } from '../../../../harness/base/errors.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

describe('the plan of a table', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const plan = (targets: readonly string[], nemesis?: string, runs = '2'): Promise<CapPlan> =>
    planCap(targets, {
      runtime: 'sim',
      runs,
      operationTimeout: '1s',
      seed: '7',
      out: scratch.path,
      ...(nemesis === undefined ? {} : { nemesis }),
    });
  const kindsIn = ({ targets }: CapPlan, family: string): (readonly string[])[] =>
    targets.map(({ cells }) => {
      const { scenarios = [] } = cells.find((cell) => cell.family === family) ?? {};
      return scenarios.flatMap(({ faults }) => faults.map(({ plan: fault }) => fault.kind));
    });

  it('should have runs without a fault, then each family, with the same seeds', async () => {
    const { targets } = await plan(['raft'], 'kill,pause');
    const [{ cells }] = targets;
    assert.deepEqual(
      cells.map(({ family, scenarios }) => [family, scenarios.map(({ seed }) => seed)]),
      ['none', 'kill', 'pause'].map((family) => [family, ['7', '8']]),
    );
  });

  it('should strike a minority where the family allows that, unless the user says otherwise', async () => {
    assert.deepEqual(kindsIn(await plan(['raft'], 'partition'), 'partition'), [['minority', 'minority']]);
    assert.deepEqual(kindsIn(await plan(['raft'], 'partition:leader'), 'partition'), [['leader', 'leader']]);
  });

  it('should give all targets the same kinds of faults, one after another', async () => {
    const [raft, paxos] = kindsIn(await plan(['raft', 'paxos'], 'packets', '4'), 'packets');
    assert.equal(new Set(raft).size, 4);
    assert.deepEqual(raft, paxos);
  });

  it('should leave out faults that a target cannot suffer, and say why', async () => {
    const { targets } = await plan(['raft', 'paxos'], 'membership');
    const reasons = targets.map(({ cells }) => cells.at(-1)?.notApplicable);
    assert.deepEqual(reasons, [undefined, 'it has no membership']);
  });

  it('should refuse an unknown kind before anything starts', async () => {
    await assert.rejects(plan(['raft'], 'kill:everybody'), UsageError);
  });
});
