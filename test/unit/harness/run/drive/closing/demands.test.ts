import assert from 'node:assert/strict';
import { createRandom } from '../../../../../../harness/base/random.ts';
import { op, repeat } from '../../../../../../harness/generator/index.ts';
import { listRepeatable } from '../../../../../../harness/run/target/define-workload.ts';
import { readWrite, withKeys } from '../../../../../../targets/workloads/index.ts';
import { ServiceRecord } from '../../../../../../harness/history/service/record.ts';
import { Demands } from '../../../../../../harness/run/drive/closing/demands.ts';
import { FinalOperations } from '../../../../../../harness/run/drive/closing/final.ts';
import { NODES, REFUSED, TIMED_OUT } from '../../../../../support/toy-run.ts';

/** A run in which one operation follows another. */
function startRun(workload = { repeatable: ['write'] }) {
  const service = new ServiceRecord(workload.mayFail);
  const records = [];
  let time = 0;
  const add = (entry) => service.add({ value: null, ...entry, time: ++time, index: time });
  const listUnproven = ({ sample = 100, hasFixedRoles = false } = {}) => {
    const run = {
      service,
      nemesis: { records },
      request: { workload, target: { hasNoElections: hasFixedRoles } },
    };
    return new Demands(run, new FinalOperations(run), NODES).listUnproven(sample, createRandom('1'));
  };
  return {
    listUnproven,
    perform(f, key, node, { times = 1, ...outcome } = {}) {
      for (let count = 0; count < times; count++) {
        add({ process: 0, type: 'invoke', f, key });
        add({ process: 0, type: 'ok', f, key, node, ...outcome });
      }
    },
    injectAndHeal() {
      for (const f of ['start-kill', 'stop-kill'])
        for (const value of [{ id: records.length }, 'done'])
          add({ process: 'nemesis', type: 'info', f, value });
      records.push({ start: time });
    },
    /** Each demand as `f key node`. */
    listDemands(options) {
      const all = listUnproven(options);
      return [
        ...new Set(all.map(({ invoke, node = 'anywhere' }) => `${invoke.f} ${invoke.key} ${node}`)),
      ].sort();
    },
  };
}

function writeSideBySide(run, nodes): void {
  for (let round = 0; round < 4; round++) for (const node of nodes) run.perform('write', 'x', node);
}

describe('the repeatable operations of a workload', () => {
  it('should not pass to a copy with another generator, unless the copy lists them itself', () => {
    const copy = { ...readWrite, generator: () => repeat(op('write', 1)) };
    assert.deepEqual(listRepeatable(withKeys(readWrite, {})), ['write']);
    assert.deepEqual(listRepeatable({ ...readWrite, checkers: [] }), ['write']);
    assert.deepEqual(listRepeatable(copy), []);
    assert.deepEqual(listRepeatable({ ...copy, repeatable: ['write'] }), ['write']);
  });
});

describe('the demands of the audit', () => {
  it('should have each old key that no write has reached since the healing, and no other key', () => {
    const run = startRun();
    for (const key of ['x', 'y']) run.perform('write', key, 'n1');
    run.injectAndHeal();
    run.perform('write', 'y', 'n1');
    assert.deepEqual(run.listDemands(), ['write x anywhere']);
  });

  it('should have each node that has served side by side with another node, even without a sample', () => {
    const run = startRun();
    writeSideBySide(run, ['n1', 'n2']);
    run.injectAndHeal();
    run.perform('write', 'x', 'n1');
    assert.deepEqual(run.listDemands({ sample: 0 }), ['write x n2']);
  });

  it('should spare a former leader, unless the system has no elections', () => {
    const run = startRun();
    for (const node of ['n1', 'n2', 'n1']) run.perform('write', 'x', node, { times: 5 });
    run.injectAndHeal();
    run.perform('write', 'x', 'n3');
    assert.deepEqual(run.listDemands(), []);
    assert.deepEqual(run.listDemands({ hasFixedRoles: true }), ['write x n1', 'write x n2']);
  });

  it('should spare leaders that took turns because of faults, or that refused in between', () => {
    const betweenFaults = startRun();
    const flapping = startRun();
    flapping.injectAndHeal();
    for (const [node, deposed] of Array(4)
      .fill([
        ['n1', 'n2'],
        ['n2', 'n1'],
      ])
      .flat()) {
      betweenFaults.perform('write', 'x', node);
      betweenFaults.injectAndHeal();
      flapping.perform('write', 'x', node);
      flapping.perform('write', 'x', deposed, REFUSED);
    }
    for (const run of [betweenFaults, flapping]) {
      run.injectAndHeal();
      assert.deepEqual(run.listDemands(), ['write x anywhere']);
    }
  });

  it('should spare the replicas of a key if other nodes refused that key before any fault', () => {
    const run = startRun();
    writeSideBySide(run, ['n1', 'n2']);
    run.perform('write', 'x', 'n3', REFUSED);
    run.injectAndHeal();
    run.perform('write', 'x', 'n1');
    assert.deepEqual(run.listDemands(), []);
  });

  it('should have a new key on which a repeatable operation keeps failing, even without a sample', () => {
    const run = startRun();
    run.injectAndHeal();
    run.perform('write', 'x', 'n1');
    run.perform('write', 'y', 'n1', { ...REFUSED, times: 9 });
    assert.deepEqual(run.listDemands({ sample: 0 }), []);
    run.perform('write', 'y', 'n1', REFUSED);
    assert.deepEqual(run.listDemands({ sample: 0 }), ['write y anywhere']);
  });

  for (const [failure, outcome, times] of [
    ['refusals', REFUSED, 10],
    ['errors', TIMED_OUT, 3],
  ])
    it(`should have an operation that is not repeatable only after ${times} ${failure}`, () => {
      const run = startRun();
      run.perform('buy', 'x', 'n1');
      run.injectAndHeal();
      run.perform('buy', 'x', 'n1', { ...outcome, times: times - 1 });
      assert.deepEqual(run.listDemands(), []);
      run.perform('buy', 'x', 'n1', outcome);
      assert.deepEqual(run.listDemands(), ['buy x anywhere']);
    });

  describe('on a key that keeps giving a normal refusal', () => {
    function refuse({ passing = 5, afterFault = 20, beforeFault = 0, others = 0 }) {
      const run = startRun();
      run.perform('buy', 'y', 'n1');
      run.perform('buy', 'y', 'n1', { ...REFUSED, times: beforeFault });
      for (let count = 0; count < passing; count++) {
        run.perform('buy', 'x', 'n1', REFUSED);
        run.perform('buy', 'x', 'n1');
      }
      run.injectAndHeal();
      run.perform('buy', 'x', 'n1', { type: 'fail', error: 'locked', times: others });
      run.perform('buy', 'x', 'n1', { ...REFUSED, times: afterFault });
      return run.listDemands();
    }

    it('should have the key if such refusals have always passed, and began with a fault', () =>
      assert.deepEqual(refuse({}), ['buy x anywhere']));

    it('should spare it if they are few, have hardly been seen to pass, or also last without a fault', () => {
      for (const options of [{ afterFault: 19 }, { passing: 4 }, { beforeFault: 20 }])
        assert.deepEqual(refuse(options), []);
    });

    it('should not count the other errors of the series', () => {
      assert.deepEqual(refuse({ afterFault: 19, others: 40 }), []);
      assert.deepEqual(refuse({ afterFault: 20, others: 40 }), ['buy x anywhere']);
    });
  });

  it('should accept a new refusal that follows only normal refusals, but not one that follows an error', () => {
    const listAfter = (outcome) => {
      const run = startRun();
      run.injectAndHeal();
      run.perform('buy', 'x', 'n1');
      run.perform('buy', 'x', 'n1', outcome);
      run.perform('buy', 'x', 'n1', { ...REFUSED, times: 10 });
      return run.listDemands();
    };
    assert.deepEqual(listAfter({ type: 'fail', error: 'locked' }), []);
    assert.deepEqual(listAfter(TIMED_OUT), ['buy x anywhere']);
  });

  it('should have the inherited operations of a copy with another generator', () => {
    const run = startRun({ ...readWrite, generator: () => repeat(op('write', 1)) });
    for (const f of ['write', 'buy']) run.perform(f, 'x', 'n1');
    run.injectAndHeal();
    assert.deepEqual(run.listDemands(), ['write x anywhere']);
  });

  it('should have a value that has succeeded beside a value that fails, which may be bad itself', () => {
    const run = startRun({});
    run.perform('write', 'x', 'n1');
    run.injectAndHeal();
    run.perform('write', 'x', 'n1', { ...TIMED_OUT, times: 3 });
    const [{ invoke, successfulInvoke }] = run.listUnproven({ sample: 0 });
    assert.deepEqual([successfulInvoke.index, invoke.index], [1, 11]);
  });

  it('should accept the refusals of an operation in mayFail, but not its errors', () => {
    const run = startRun({ mayFail: ['buy'] });
    run.perform('buy', 'x', 'n1');
    run.injectAndHeal();
    run.perform('buy', 'x', 'n1', { ...REFUSED, times: 10 });
    assert.deepEqual(run.listDemands(), []);
    run.perform('buy', 'x', 'n1', { ...TIMED_OUT, times: 3 });
    assert.deepEqual(run.listDemands(), ['buy x anywhere']);
  });

  it('should accept a refusal that began while no fault began or ended, unless the operation is repeatable', () => {
    const run = startRun();
    run.injectAndHeal();
    for (const f of ['buy', 'write']) {
      run.perform(f, 'x', 'n1');
      run.perform(f, 'x', 'n1', { ...REFUSED, times: 10 });
    }
    assert.deepEqual(run.listDemands(), ['write x anywhere']);
  });

  it('should have a failing read only on a key that was written', () => {
    const run = startRun({});
    run.perform('put', 'x', 'n1');
    run.perform('read', 'x', 'n1');
    run.injectAndHeal();
    for (const key of ['x', 'y'])
      run.perform('read', key, 'n1', { type: 'info', error: 'status 500', times: 10 });
    assert.deepEqual(run.listDemands(), ['read x anywhere']);
  });
});
