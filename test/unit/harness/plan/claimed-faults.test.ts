import assert from 'node:assert/strict';
import { hasFirstAttacks } from '../../../../harness/explore/strategies/attacks.ts';
import type { RunOptions } from '../../../../harness/plan/options.ts';
import { type Subject, loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { isClaimed } from '../../../../harness/run/checks/claims.ts';
import { parseClaimRequirement } from '../../../../harness/run/checks/requirements.ts';
import { listSeeds } from '../../../../harness/plan/values.ts';
import type { Claim } from '../../../../harness/run/target/claim.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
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

/** `p0 under kill`, with the reason if the fault cannot happen. */
const listRequired = (requirements: readonly string[] = []): string[] =>
  requirements
    .flatMap((one) => parseClaimRequirement(one) ?? [])
    .map(({ property, family, whyImpossible }) =>
      [property, family, whyImpossible].filter(Boolean).join(' / '),
    );

describe('the default faults of a test', () => {
  const choose = async (unders: Claim['under'][], options: RunOptions = {}, more: Partial<Target> = {}) => {
    const test = planTest(await withClaims(PROGRAM, unders, more), options);
    return listSeeds('1', test.runsMin).map((seed) => test.requestFaults(seed).nemesis);
  };
  const USUAL = 'partition,kill,pause';

  it('should be the usual ones if no claim lists or excludes any', async () => {
    assert.deepEqual(await choose(['any', { except: ['files'] }]), [USUAL]);
    assert.deepEqual(await choose([]), [USUAL]);
  });

  it('should be all that a claim lists, in one run if the claims agree', async () => {
    assert.deepEqual(await choose([['power']]), ['power']);
    assert.deepEqual(
      await choose([
        ['power', 'kill'],
        ['kill', 'power'],
      ]),
      ['kill,power'],
    );
    assert.deepEqual(await choose([['pause', 'kill', 'partition'], 'any']), [USUAL]);
    assert.deepEqual(await choose([[]]), ['none']);
  });

  it('should be in separate runs, so that no claim removes the faults of another', async () => {
    assert.deepEqual(await choose([['kill', 'pause'], ['pause']]), ['kill,pause', 'pause']);
    assert.deepEqual(await choose([{ except: ['pause'] }, 'any']), ['partition,kill', USUAL]);
    assert.deepEqual(await choose([[], ['power'], 'any']), ['none', 'power', USUAL]);
  });

  it('should divide a long list among runs', async () => {
    const runs = await choose([['partition', 'kill', 'pause', 'clock', 'power']]);
    assert.deepEqual(runs, ['partition,pause,power', 'kill,clock']);
  });

  it('should take turns from any first seed on', async () => {
    const test = planTest(await withClaims(PROGRAM, [['kill'], ['pause'], []]), {});
    for (const first of ['0', '8', 'text', 'text+4']) {
      const runs = listSeeds(first, 3).map((seed) => test.requestFaults(seed).nemesis);
      assert.deepEqual(runs.sort(), ['kill', 'none', 'pause'], first);
    }
  });

  it('should all be scheduled, even in a short run', async () => {
    const test = planTest(await withClaims(PROGRAM, [['kill', 'pause', 'power']]), { timeLimit: '1s' });
    for (const seed of SEEDS)
      assert.deepEqual(listFamilies(test.createScenario(seed)).sort(), ['kill', 'pause', 'power']);
  });

  it('should each be required for each claim that lists them, unless the user chooses the faults', async () => {
    const subject = await withClaims(PROGRAM, [['kill', 'power'], ['kill']]);
    const test = planTest(subject, {});
    assert.deepEqual(listRequired(test.requestFaults('1').requires), ['p0 / kill', 'p0 / power']);
    assert.deepEqual(listRequired(test.requirements), ['p0 / kill', 'p0 / power', 'p1 / kill']);
    assert.deepEqual(listRequired(planTest(subject, { nemesis: 'kill' }).requirements), []);
  });

  it('should be required with the reason if they cannot happen', async () => {
    const test = planTest(await withClaims(PROGRAM, [['kill', 'partition', 'outage']]), { nodes: '1' });
    const { nemesis, requires } = test.requestFaults('1');
    assert.equal(nemesis, 'kill');
    const [kill, partition, outage] = listRequired(requires);
    assert.deepEqual([kill, partition], ['p0 / kill', 'p0 / partition / it needs more than one node']);
    assert.match(outage, /^p0 \/ outage \/ the sim runtime lacks: /);
    assert.deepEqual(await choose([['statements']]), [USUAL]);
  });

  it('should ignore a claim that the workload cannot test', async () => {
    const claims = (checker: string): Claim[] => [
      { property: 'main', checker: 'linearizable', under: 'any' },
      { property: 'other', checker, under: ['kill'] },
    ];
    assert.deepEqual(await choose([], {}, { claims: claims('bank') }), [USUAL]);
    assert.deepEqual(await choose([], {}, { claims: claims('recovery') }), [USUAL, 'kill']);
  });

  it('should need no check of responses only in a run beside one that has such a check', async () => {
    const flags = async (under: Claim['under']) => {
      const claims = [
        { property: 'main', checker: 'linearizable', under },
        { property: 'other', checker: 'recovery', under: ['kill'] },
      ];
      const test = planTest(await withClaims(PROGRAM, [], { claims }), {});
      return listSeeds('1', test.runsMin).map((seed) => test.createScenario(seed).testsOnlyNodes);
    };
    assert.deepEqual(await flags([]), [undefined, true]);
    assert.deepEqual(await flags(['statements']), [undefined]);
  });

  it('should be only those that the user names', async () => {
    assert.deepEqual(await choose([['kill']], { nemesis: 'pause' }), ['pause']);
  });

  it("should begin with the target's own faults, or with the usual ones for --claims all", async () => {
    assert.deepEqual(await choose([['kill']], { claims: 'all' }), [USUAL]);
    assert.deepEqual(await choose([['kill', 'power']], { claims: 'all' }), [USUAL, 'power']);
    assert.deepEqual(await choose([['kill', 'power']], {}, { nemesis: 'kill:one' }), ['kill:one', 'power']);
    assert.deepEqual(await choose(['any', ['kill']], {}, { nemesis: 'kill,clock' }), ['kill,clock', 'kill']);
    assert.deepEqual(await choose([['kill']], {}, { nemesis: 'kill,pause' }), ['kill']);
  });

  it("should keep the kinds of an application's faults", async () => {
    const test = planTest(await withClaims(APPLICATION, [['pause', 'statements']]), {});
    assert.equal(test.requestFaults('1').nemesis, 'statements,pause:one');
  });

  it('should aim at a leader only if the target can name one, or the user does', async () => {
    const aimsAtLeader = async (file: string, nemesis: string) => {
      const test = planTest(await withClaims(file, ['any']), { nemesis });
      return SEEDS.some((seed) =>
        test.createScenario(seed).faults.some(({ plan }) => /leader/.test(plan.kind)),
      );
    };
    assert.equal(await aimsAtLeader(SERVER, 'kill,pause'), false);
    assert.equal(await aimsAtLeader(SERVER, 'kill:leader'), true);
    assert.equal(await aimsAtLeader(PROGRAM, 'kill,pause'), true);
  });
});

describe('the default faults of a search', () => {
  it('should require a failover if any claim has a fault for it, whichever claim comes first', async () => {
    const needsFailover = async (unders: Claim['under'][]) =>
      planSearch(await withClaims(PROGRAM, unders), {}).requirements.includes('failover');
    assert.equal(await needsFailover([['partition'], ['clock']]), true);
    assert.equal(await needsFailover([['clock'], ['partition']]), true);
    assert.equal(await needsFailover([['clock'], []]), false);
  });

  it('should attack the leader in turn with the other runs, also if the seed is a word', async () => {
    const search = planSearch(await withClaims(PROGRAM, ['any']), {});
    for (const first of ['1', 'nightly']) {
      const attacks = listSeeds(first, 3).map((seed) => hasFirstAttacks(search.createScenario(seed).faults));
      assert.deepEqual(attacks, [true, false, false], first);
    }
  });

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
    });

  for (const file of [PROGRAM, SERVER, APPLICATION])
    it(`should not let a narrow claim make the faults of another rare: ${file}`, async () => {
      const search = planSearch(await withClaims(file, [['kill', 'pause'], ['pause']]), {});
      const runs = SEEDS.map(search.createScenario).map(listFamilies);
      assert.ok(runs.filter((families) => families.includes('kill')).length >= 10);
      assert.deepEqual(listRequired(search.requirements), ['p0 / kill', 'p0 / pause', 'p1 / pause']);
    });

  it('should need a fault unless the claims are about none', async () => {
    const needsFault = async (under: Claim['under']) =>
      planSearch(await withClaims(PROGRAM, [under]), {}).requirements.includes('fault');
    assert.equal(await needsFault(['kill']), true);
    assert.equal(await needsFault(['statements']), true);
    assert.equal(await needsFault([]), false);
  });
});
