import assert from 'node:assert/strict';
import { ServiceRecord } from '../../../../../harness/history/service/record.ts';
import { Instances } from '../../../../../harness/run/application/instances.ts';

const SECOND = 1e9;
const OUTAGE = { family: 'outage', nodes: ['db'], start: 2 * SECOND, end: 3 * SECOND };

/** Both instances have run a job and served a request before the outage. */
function createInstances(disturb) {
  const nodes = { instances: ['app-1', 'app-2'], databases: ['db'], disturb };
  const record = new ServiceRecord();
  const instances = new Instances(nodes, record, { background: { recurring: { ran: 'ran no job' } } }, 1000);
  const ran = (node, at) =>
    instances.add({ process: 'nemesis', type: 'info', f: 'ran', node, time: at * SECOND });
  const call = (node, at, type = 'ok') => {
    record.add({ process: 0, type: 'invoke', f: 'buy', time: at * SECOND });
    record.add({ process: 0, type, f: 'buy', node, time: at * SECOND + 1 });
  };
  for (const node of nodes.instances) for (const act of [ran, call]) act(node, 1);
  return {
    ran,
    call,
    giveWay: () =>
      instances.delayOtherInstances(instances.findLags(OUTAGE.end, 5 * SECOND), { sleep: () => undefined }),
    findCutOff: (...faults) => instances.findCutOff('app-1', faults),
    lags: () => instances.findLags(OUTAGE.end, 5 * SECOND).map(({ node, symptom }) => `${node} ${symptom}`),
    whyNotKill: (node, faults = [OUTAGE]) =>
      instances.whyNotKill([node], faults, ({ family }) => family === 'kill', 5 * SECOND),
  };
}

describe("the recovery of an application's instances", () => {
  it('should be complete only when each instance has done again what it did before', () => {
    const { ran, call, lags } = createInstances();
    ran('app-1', 4);
    call('app-1', 4);
    call('app-2', 4, 'info');
    assert.deepEqual(lags(), ['app-2 completed no buy', 'app-2 ran no job']);
    ran('app-2', 4);
    call('app-2', 4);
    assert.deepEqual(lags(), []);
  });

  it('should not be complete while an instance fails many of its requests', () => {
    const { ran, call, lags, whyNotKill } = createInstances();
    for (const node of ['app-1', 'app-2']) ran(node, 4);
    // Errors before the first success belong to the outage.
    for (const type of ['info', 'info', 'info', 'ok']) call('app-1', 4, type);
    for (const type of ['ok', 'info', 'info', 'info']) call('app-2', 4, type);
    assert.deepEqual(lags(), ['app-2 kept failing buy']);
    assert.match(whyNotKill('app-2'), /has not recovered yet/);
    for (let count = 0; count < 30; count++) call('app-2', 4);
    assert.deepEqual(lags(), []);
  });

  it('should briefly delay the workers that win every job, and none if all or none get jobs', async () => {
    const steps = [];
    const { ran, giveWay } = createInstances(async ({ kind, from }) => {
      steps.push(`${kind} ${from}`);
      return async () => steps.push('end');
    });
    await giveWay();
    ran('app-1', 4);
    await giveWay();
    ran('app-2', 4);
    await giveWay();
    assert.deepEqual(steps, ['delay app-1', 'end']);
  });

  it('should protect an instance from kills until it has recovered', () => {
    const { ran, call, whyNotKill } = createInstances();
    assert.match(whyNotKill('app-1'), /app-1 has not recovered yet/);
    assert.equal(whyNotKill('db'), undefined);
    ran('app-1', 4);
    call('app-1', 4);
    assert.equal(whyNotKill('app-1'), undefined);
  });

  it('should know the latest fault that may have cut an instance off', () => {
    const { findCutOff } = createInstances();
    const active = (family, kind, node) => ({ family, kind, nodes: [node], start: 4 * SECOND });
    assert.equal(
      findCutOff(active('statements', 'delay', 'app-1'), active('kill', 'one', 'app-2')),
      undefined,
    );
    assert.equal(findCutOff(OUTAGE), OUTAGE.end);
    assert.equal(findCutOff(OUTAGE, active('statements', 'reply', 'app-1')), 'active');
  });

  it('should not protect a process that is newer than all other faults', () => {
    const kill = { family: 'kill', nodes: ['app-1'], start: 3 * SECOND, end: 4 * SECOND };
    assert.equal(createInstances().whyNotKill('app-1', [OUTAGE, kill]), undefined);
  });
});
