import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { drawChain } from '../../../../harness/explore/attack-chain.ts';
import { dropUnplannedAttack, planFirstAttacks } from '../../../../harness/explore/attacks.ts';
import { faults as families } from '../../../../nemesis/index.ts';

const nodes = ['n1', 'n2', 'n3'];
const partsOf = (...names) =>
  families
    .filter(({ name }) => names.includes(name))
    .map((family) => ({ family, kinds: Object.keys(family.kinds) }));
const planFirst = (request) => planFirstAttacks({ nodes, ...request }, 20_000, createRandom(1)).faults;

describe('the first attacks', () => {
  const describeEach = (request) =>
    planFirst(request).map(({ plan, standIn }) => [plan.family, plan.kind, standIn]);

  it('should cut a known leader off once, and otherwise be ready to take each node in turn', () => {
    const parts = partsOf('kill', 'partition');
    assert.deepEqual(describeEach({ parts, namesLeader: true }), [['partition', 'leader', undefined]]);
    assert.deepEqual(
      describeEach({ parts }),
      [0, 1, 2].map((standIn) => ['partition', 'leader', standIn]),
    );
  });

  it('should use only the faults that the search has', () => {
    assert.deepEqual(describeEach({ parts: partsOf('kill'), namesLeader: true }), [
      ['kill', 'leader', undefined],
    ]);
    assert.deepEqual(planFirst({ parts: partsOf('clock') }), []);
    assert.deepEqual(planFirst({ parts: [{ ...partsOf('kill')[0], kinds: ['one'] }] }), []);
  });

  it('should spare a lone node, and a system without elections', () => {
    assert.deepEqual(planFirst({ parts: partsOf('kill'), nodes: ['n1'] }), []);
    assert.deepEqual(planFirst({ parts: partsOf('kill'), hasNoElections: true }), []);
  });

  it('should be required only of runs among which one has them', () => {
    const draw = (run) => ({ faults: run === 2 ? planFirst({ parts: partsOf('kill') }) : [] });
    assert.deepEqual(dropUnplannedAttack(['fault', 'failover'], draw, 3), ['fault', 'failover']);
    assert.deepEqual(dropUnplannedAttack(['fault', 'failover'], draw, 2), ['fault']);
  });
});

describe('a chain of attacks', () => {
  it('should stay within its time, and within the kinds that the user has named', () => {
    const [kill] = partsOf('kill');
    const parts = [{ ...kill, kinds: ['leader'] }];
    for (let seed = 0; seed < 200; seed++) {
      const limitMs = [50, 1500, 20_000][seed % 3];
      const { faults, endMs } = drawChain({ parts, nodes, limitMs }, createRandom(seed));
      assert.ok(faults.length > 0 && endMs <= limitMs);
      for (const { start, end, plan } of faults) {
        assert.ok(start < end && end <= endMs, `seed ${seed}: ${start} to ${end} of ${endMs}`);
        assert.deepEqual([plan.family, plan.kind], ['kill', 'leader']);
      }
    }
  });

  it('should let followers lag, crash nodes, and bring a victim back as it hits the next', () => {
    const request = { parts: partsOf('partition', 'kill'), nodes, limitMs: 20_000 };
    const chains = Array.from({ length: 30 }, (_, seed) => drawChain(request, createRandom(seed)).faults);
    const has = (isWanted) =>
      chains.some((faults) => faults.some((fault, at) => isWanted(fault, faults[at + 1])));
    assert.ok(has(({ plan, until }) => plan.kind === 'follower' && until));
    assert.ok(has(({ plan, until }) => plan.family === 'kill' && !until));
    assert.ok(has(({ end }, next) => next?.until && next.start === end));
  });

  it('should slow a leader down before it mutes that leader, and only after an earlier failover', () => {
    const request = { parts: partsOf('partition', 'slow-link'), nodes, limitMs: 20_000 };
    const chains = Array.from({ length: 30 }, (_, seed) => drawChain(request, createRandom(seed)).faults);
    const muting = chains.filter((faults) => faults.some(({ plan }) => plan.kind === 'muted-leader'));
    assert.ok(muting.length > 0);
    for (const faults of muting) {
      const at = faults.findIndex(({ plan }) => plan.kind === 'muted-leader');
      const [slow, mute] = faults.slice(at - 1);
      assert.deepEqual([slow.plan.family, slow.plan.kind, slow.end], ['slow-link', 'leader', mute.end]);
      assert.ok(slow.start < mute.start && faults[0].until !== undefined);
    }
  });
});
