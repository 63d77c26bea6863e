/**
 * The default faults and workload of each target put its claims to the test, or else the remedy that a need names. A
 * run of a single operation meets no need. For events that nearly meet a need, see test/unit/targets/needs.test.ts.
 */
import assert from 'node:assert/strict';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { targets } from '../../../targets/index.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';

const CHECK_MS = 20_000;
/** Runs are short and their faults dense. A rare event may need a few seeds. */
const BRIEF = { timeLimitMs: 2000, intervalMs: 1000, rate: 40 };
const SEEDS_MAX = 8;
/** For the targets whose events take some time. */
const LONGER = { timeLimitMs: 5000, intervalMs: 2000, rate: 60 };
const SLOW = ['lease-lock', 'cache', 'hash-ring', 'load-balancer', 'dfs'];
/** Other workloads, each with the checker of a claim whose need only it can meet. */
const OTHERS = [
  ['coordination', 'read-write-lock', 'reader-isolation'],
  ['coordination', 'election', 'leader-observations'],
  ['coordination', 'sessions', 'sessions'],
  ['saga', 'transfer', 'bank'],
];
/** They have the needs of `lease-lock`, which meets them at less cost. */
const MAIN_ONLY = ['redlock', 'coordination'];
/** A single job already repeats tasks. */
const NEVER_CALM = ['mapreduce', 'dataflow'];

/** The verdicts on the claims whose checks were made, each with its needs. */
async function claimsOf(name: string, options, more: Partial<Scenario> = {}) {
  const testbed = await testbedOf(name);
  const { nemesis, nodes, membership, claims: declared } = testbed.target;
  const spares = membership === undefined ? [] : [`n${nodes + 1}`];
  const scenario = { ...scenarioOf(testbed, { target: name, nemesis, ...options }), spares, ...more };
  const { valid, claims, checks } = await judge(await simulate(scenario, testbed), testbed, CHECK_MS);
  assert.notEqual(valid, false, `seed ${options.seed}`);
  return claims
    .map((claim, at) => ({ ...claim, isMain: at === 0, need: declared[at].needs?.[0] }))
    .filter((claim) => checks.some(({ checker }) => checker === claim.checker));
}

/** The options that a remedy such as `use --workload plans` asks for. */
function optionsIn(remedy = '') {
  const workload = /--workload ([\w-]+)/.exec(remedy)?.[1];
  const faults = /^add membership|--nemesis membership/.test(remedy) ? { nemesis: 'membership' } : undefined;
  return (workload ?? faults) === undefined ? {} : { ...LONGER, workload, ...faults };
}

/** Returns the claims that runs have tested. They include the main one, and those with needs. */
async function tested(name: string) {
  const size = SLOW.includes(name) ? LONGER : BRIEF;
  const held = new Map();
  const wanted = new Map();
  for (let seed = 1, remedy = {}; ; seed++) {
    const claims = await claimsOf(name, { ...size, ...remedy, seed });
    for (const claim of claims)
      if (claim.valid === true && claim.claimed === 'yes') held.set(claim.property, claim);
    for (const claim of claims)
      if (claim.isMain || (claim.need && !MAIN_ONLY.includes(name))) wanted.set(claim.property, claim);
    const open = [...wanted.values()].filter(({ property }) => !held.has(property));
    if (open.length === 0) return [...held.values()];
    assert.ok(seed < SEEDS_MAX, JSON.stringify(open));
    remedy = open[0].isMain ? {} : optionsIn(open[0].need.remedy);
  }
}

async function assertNoNeedMet(name: string, workload?: string): Promise<void> {
  const calm = { seed: 1, workload, nemesis: 'none', timeLimitMs: 1, rate: 1 };
  const claims = (await claimsOf(name, calm, { concurrency: 1 })).filter(({ need }) => need);
  assert.notEqual(claims.length, 0);
  for (const { property, why, need } of claims) assert.ok(why?.startsWith(need.unmet), `${property}: ${why}`);
}

describe('the claims of the targets', () => {
  for (const name of Object.keys(targets)) {
    it(`should be tested by the default faults, and not by a single operation: ${name}`, async () => {
      const held = await tested(name);
      assert.ok(held.some(({ isMain }) => isMain));
      if (held.some(({ need }) => need) && !NEVER_CALM.includes(name)) await assertNoNeedMet(name);
    });
  }

  for (const [name, workload, checker] of OTHERS) {
    it(`should be tested by their workload, and not by a single operation: ${name}, ${workload}`, async () => {
      const claims = await claimsOf(name, {
        seed: 1,
        workload,
        nemesis: 'none',
        timeLimitMs: 4000,
        rate: 40,
      });
      assert.equal(claims.find((claim) => claim.checker === checker).valid, true);
      await assertNoNeedMet(name, workload);
    });
  }
});
