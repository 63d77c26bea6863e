import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { app, defineTarget, maelstrom, redis, service } from '../../../../harness/index.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { assertFlagApplies, findKind } from '../../../../harness/run/kind.ts';
import { assertTarget } from '../../../../harness/run/target/load-target.ts';
import { findProgram } from '../../../../harness/run/target/target.ts';
import { resolveRuntime } from '../../../../harness/stock/registry.ts';
import { register } from '../../../../targets/workloads/index.ts';

const define = (system) => defineTarget({ name: 'db', system, client: {}, workloads: [register] });
const SERVER = define(service({ image: 'db', ports: { client: 1 } }));

const TALLY = './test/fixtures/external/tally/target.ts';
const COMPOSED = ['./test/fixtures/external/app/server.ts', { param: 'composed=true' }];

// The compose file only needs a value.
before(() => (process.env.IMAGE = 'app'));
after(() => delete process.env.IMAGE);

describe('the kind of a system', () => {
  async function nameKind(system) {
    const target = define(system);
    return findKind(target, await resolveRuntime(target, import.meta.url, { runtime: 'docker' })).name;
  }

  it('should be the same on every runtime of a node program', async () => {
    for (const runtime of ['sim', 'process', 'docker']) {
      const subject = await loadSubject('raft', { runtime });
      assert.equal(findKind(subject.testbed.target, subject.runtime).name, 'program');
    }
  });

  it('should be an application only if instances depend on a database', async () => {
    assert.equal(await nameKind(SERVER.system), 'server');
    assert.equal(await nameKind(redis()), 'server');
    assert.equal(await nameKind(app({ uses: { db: redis() }, image: 'shop' })), 'application');
    const { testbed, runtime } = await loadSubject(...COMPOSED);
    assert.equal(findKind(testbed.target, runtime).name, 'application');
  });

  it('should give a Maelstrom program the clients of a node program', () => {
    const { name, routing, variesDataWithinRun, finalReadTimeoutMsMin } = findKind(
      { system: maelstrom('node') },
      {},
    );
    assert.deepEqual(
      [name, routing, variesDataWithinRun, finalReadTimeoutMsMin],
      ['server', {}, false, undefined],
    );
  });

  it('should refuse a flag only if it is given and does not apply', async () => {
    assert.throws(
      () => assertFlagApplies(SERVER, '--memory', '1GB'),
      /^UsageError: --memory: an external system/,
    );
    assertFlagApplies(SERVER, '--memory', undefined);
    assertFlagApplies((await loadSubject('raft', {})).testbed.target, '--memory', '1GB');
  });
});

describe('the target of an external system', () => {
  it('should have no node module', () => {
    assert.equal('nodeModule' in SERVER, false);
    assertTarget(SERVER, import.meta.url);
    assert.equal(findProgram(SERVER), undefined);
    assert.throws(
      () => assertTarget({ ...SERVER, nodeModule: import.meta.url }, import.meta.url),
      /either a nodeModule or a system/,
    );
  });
});

/** Users keep seeds in commands and suites. `npm run tool -- scenarios` compares many more, with another checkout. */
describe('the scenarios of 200 seeds', () => {
  const RECORDED = [
    ['a node program in the simulator', 'raft', { runtime: 'sim' }, ['f39f239df7c6', '8b3e5f1c3933']],
    ['a node program on processes', 'raft', { runtime: 'process' }, ['b39d7ebbf214', 'da3fc02e2387']],
    ['a server', TALLY, { runtime: 'process' }, ['e1c763eb3e2e', 'f406556c8b9a']],
    ['an application', ...COMPOSED, ['1597e04d8b5e', '56e6282bf7a2']],
  ];

  /** The last bit of a power depends on the version of Node.js and on the C library (see `logBetween`). */
  const roundFractions = (_key, value) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(10)) : value;

  for (const [what, target, choice, recorded] of RECORDED)
    it(`should stay as they are in tests and searches of ${what}`, async () => {
      // The default faults depend on the machine.
      const options = { ...choice, nemesis: 'partition,kill,pause' };
      const subject = await loadSubject(target, options);
      const digests = [planTest(subject, options), planSearch(subject, options)].map(({ createScenario }) => {
        const digest = createHash('sha256');
        for (let seed = 1; seed <= 200; seed++)
          digest.update(
            JSON.stringify(
              {
                ...createScenario(String(seed)),
                target: '',
                environment: undefined,
                audit: undefined,
              },
              roundFractions,
            ),
          );
        return digest.digest('hex').slice(0, 12);
      });
      assert.deepEqual(digests, recorded);
    });
});
