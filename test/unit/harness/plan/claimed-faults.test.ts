import assert from 'node:assert/strict';
import type { RunOptions } from '../../../../harness/plan/options.ts';
import { type Subject, loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { describeLeftOutFaults, isClaimed } from '../../../../harness/run/checks/claims.ts';
import type { Claim } from '../../../../harness/run/target/claim.ts';
import type { Scenario } from '../../../../harness/run/repro/scenario.ts';
import type { Target } from '../../../../harness/run/target/target.ts';

const PROGRAM = './test/fixtures/targets/ailing-target.ts';
const SERVER = './test/fixtures/external/tally/target.ts';
const APPLICATION = './test/fixtures/external/app/in-image.ts';
const SEEDS = Array.from({ length: 60 }, (_, at) => String(at + 1));

/** The target, with a claim about its first checker for each of these lists. */
async function withClaims(
  file: string,
  unders: Claim['under'][],
  more: Partial<Target> = {},
): Promise<Subject> {
  // A simulated application needs the programs of its databases, which this machine may lack.
  const subject = await loadSubject(file, { runtime: file === APPLICATION ? 'docker' : 'sim' });
  const { target } = subject.testbed;
  const checker = target.workloads[0].checkers.at(0)?.name ?? 'invariants';
  const claims = unders.map((under, at) => ({ property: `p${at}`, checker, under }));
  return { ...subject, testbed: { ...subject.testbed, target: { ...target, claims, ...more } } };
}

const listFamilies = ({ faults }: Scenario): string[] => [...new Set(faults.map(({ plan }) => plan.family))];

describe('the default faults of a test', () => {
  const choose = async (unders: Claim['under'][], options: RunOptions = {}, more: Partial<Target> = {}) => {
    const test = planTest(await withClaims(PROGRAM, unders, more), options);
    return [test.requested.nemesis, test.createScenario('1').leftOut?.join()];
  };
  const ALL = ['partition,kill,pause', undefined];

  it('should be those that all claims cover', async () => {
    assert.deepEqual(await choose([['partition', 'pause'], 'any']), ['partition,pause', 'kill']);
    assert.deepEqual(await choose([{ except: ['pause'] }, ['kill', 'pause']]), ['kill', 'partition,pause']);
    assert.deepEqual(await choose(['any', { except: ['files'] }]), ALL);
    assert.deepEqual(await choose([]), ALL);
  });

  it('should follow the first claims if they have nothing in common with a later one', async () => {
    assert.deepEqual(await choose([['kill'], ['pause']]), ['kill', 'partition,pause']);
    assert.deepEqual(await choose([[], ['power'], 'any']), ALL);
  });

  it('should be what the claims list if they cover no default fault', async () => {
    assert.deepEqual(await choose([['power']]), ['power', 'partition,kill,pause']);
    assert.deepEqual(await choose([[]]), ['none', 'partition,kill,pause']);
  });

  it('should not be none because the claimed faults cannot be injected', async () => {
    assert.deepEqual(await choose([['statements']]), ALL);
  });

  it('should ignore a claim that the workload cannot test', async () => {
    const claims = (checker: string): Claim[] => [
      { property: 'main', checker: 'linearizable', under: 'any' },
      { property: 'other', checker, under: ['kill'] },
    ];
    assert.deepEqual(await choose([], {}, { claims: claims('bank') }), ALL);
    assert.deepEqual(await choose([], {}, { claims: claims('recovery') }), ['kill', 'partition,pause']);
  });

  it('should not be none while a standard check has a claim under faults', async () => {
    const claims: Claim[] = [
      { property: 'main', checker: 'linearizable', under: [] },
      { property: 'other', checker: 'recovery', under: 'any' },
    ];
    assert.deepEqual(await choose([], {}, { claims }), ALL);
  });

  it('should stay as the user or the target names them', async () => {
    assert.deepEqual(await choose([['kill']], { claims: 'all' }), ALL);
    assert.deepEqual(await choose([['kill']], { nemesis: 'pause' }), ['pause', undefined]);
    assert.deepEqual(await choose([['kill']], {}, { nemesis: 'kill,pause' }), ['kill,pause', undefined]);
  });

  it("should keep the kinds of an application's faults", async () => {
    const { requested } = planTest(await withClaims(APPLICATION, [['pause', 'statements']]), {});
    assert.equal(requested.nemesis, 'statements,pause:one');
  });

  it('should be explained by the claims that rule out the others', async () => {
    const { target } = (await withClaims(PROGRAM, ['any', ['kill']])).testbed;
    const explain = (leftOut?: string[]) => describeLeftOutFaults({ plan: { leftOut }, target, checks: [] });
    assert.deepEqual(explain(['partition', 'pause']), [
      'The default faults leave out partition and pause, which the claim "p1" does not cover.',
    ]);
    assert.deepEqual(explain(), []);
  });
});

describe('the default faults of a search', () => {
  for (const file of [PROGRAM, SERVER, APPLICATION])
    it(`should test each of the claims that have no fault in common: ${file}`, async () => {
      const subject = await withClaims(file, [['kill'], ['pause', 'statements', 'clients'], []]);
      const { claims } = subject.testbed.target;
      const scenarios = SEEDS.map(planSearch(subject, {}).createScenario);
      const runs = scenarios.map(listFamilies);
      assert.ok(runs.every((families) => claims.some((claim) => isClaimed(claim, families))));
      for (const claim of claims.slice(0, 2))
        assert.ok(runs.filter((families) => families.length > 0 && isClaimed(claim, families)).length >= 5);
      assert.ok(runs.some(({ length }) => length === 0));
      // No claim can exclude a disturbance that is not in the schedule.
      assert.ok(scenarios.every(({ startTrouble, habits }) => !startTrouble && !habits?.impatience));
      assert.deepEqual(scenarios[0].leftOut?.includes('partition'), true);
    });

  it('should need a fault unless the claims are about none', async () => {
    const needsFault = async (under: Claim['under']) =>
      planSearch(await withClaims(PROGRAM, [under]), {}).requirements.includes('fault');
    assert.equal(await needsFault(['kill']), true);
    assert.equal(await needsFault(['statements']), true);
    assert.equal(await needsFault([]), false);
  });
});
