import assert from 'node:assert/strict';
import { app, defineTarget, maelstrom, redis, service } from '../../../../harness/index.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { assertFlagApplies, findKind } from '../../../../harness/run/kind.ts';
import { assertTarget } from '../../../../harness/run/target/load-target.ts';
import { findProgram } from '../../../../harness/run/target/target.ts';
import { resolveRuntime } from '../../../../harness/stock/registry.ts';
import { register } from '../../../../targets/workloads/index.ts';

const define = (system) => defineTarget({ name: 'db', system, client: {}, workloads: [register] });
const SERVER = define(service({ image: 'db', ports: { client: 1 } }));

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
