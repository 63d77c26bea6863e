/** The order and the times of the faults of a toy system. */
import assert from 'node:assert/strict';
import { limit, op, repeat } from '../../../../../../harness/generator/index.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import {
  NODES,
  driveToy,
  listFaultTimes,
  listRequests,
  toMs,
  toyFault,
} from '../../../../../support/toy-run.ts';

const PARTITION = { family: 'partition' };

async function play(schedule, options = {}) {
  const { history, unhealed, problems } = await driveToy({ schedule, ...options });
  assert.deepEqual([unhealed, problems], [0, []]);
  return { times: listFaultTimes(history), order: listRequests(history).join(', ') };
}

describe('the loop', () => {
  it('should begin faults by their times, and by their places in the schedule if they are due together', async () => {
    const schedule = [300, 200, 100, 300, 400].map((start, id) => toyFault(id, start, 500 + id));
    const { times, order } = await play(schedule);
    assert.match(order, /^start 2, start 1, start 0, start 3, start 4, stop 0, stop 1/);
    assert.deepEqual(times.flat(), [100, 502, 200, 501, 300, 500, 300, 503, 400, 504]);
  });

  it('should begin a fault before it ends another at the same time, so that no gap lies between them', async () => {
    const playAt = async (start) => (await play([toyFault(0, 100, 200), toyFault(1, start, 300)])).order;
    assert.equal(await playAt(200), 'start 0, start 1, stop 0, stop 1');
    assert.equal(await playAt(201), 'start 0, stop 0, start 1, stop 1');
  });

  it('should keep the lengths and gaps of faults that take long to inject, if they ask for it', async () => {
    const listTimes = async (keepsLength) => {
      const first = toyFault(0, 100, 200, { keepsLength, parameters: { injectMs: 300 } });
      return (await play([first, toyFault(1, 250, 300, { keepsLength })])).times.flat();
    };
    assert.deepEqual(await listTimes(true), [100, 500, 550, 600]);
    assert.deepEqual(await listTimes(false), [100, 400, 400, 400]);
  });

  it('should not let late faults overlap on real nodes, unless they were planned to', async () => {
    const playUntil = async (end) => {
      const slow = toyFault(0, 100, end, { parameters: { injectMs: 300 } });
      return (await play([slow, toyFault(1, 250, 600, PARTITION)], { isSimulated: false })).order;
    };
    assert.equal(await playUntil(200), 'start 0, stop 0, start 1, stop 1');
    assert.equal(await playUntil(300), 'start 0, start 1, stop 0, stop 1');
  });

  it('should go on during a simulated probe, but not with the next fault of the same family', async () => {
    const probed = toyFault(0, 100, 200, { parameters: { probeMs: 300 } });
    const listTimes = async (fields) => (await play([probed, toyFault(1, 250, 600, fields)])).times.flat();
    assert.deepEqual(await listTimes(PARTITION), [100, 400, 250, 600]);
    assert.deepEqual(await listTimes({}), [100, 400, 400, 600]);
  });

  it('should postpone all later times and the end of the run by the wait for a failover', async () => {
    const listTimes = async (until) => {
      const cluster = new FakeCluster(NODES);
      cluster.statuses.set('n1', { role: 'leader' });
      void cluster.time.sleep(2500).then(() => cluster.statuses.set('n2', { role: 'leader' }));
      const schedule = [toyFault(0, 500, 600, { until }), toyFault(1, 700, Infinity)];
      const { times } = await play(schedule, { cluster });
      const failoverMs = times[0][1] - 600;
      assert.deepEqual(times.flat().slice(0, 3), [500, 600 + failoverMs, 700 + failoverMs]);
      return [failoverMs, times[1][1]].map((ms) => Math.floor(ms / 500) * 500);
    };
    assert.deepEqual(await listTimes({ event: 'failover' }), [2000, 3000]);
    assert.deepEqual(await listTimes(undefined), [0, 1000]);
  });

  it('should heal the faults that outlast the time limit, and drop those that have not begun', async () => {
    const { order } = await play([toyFault(0, 900, 5000), toyFault(1, 1100, 1200)]);
    assert.equal(order, 'start 0, stop 0');
  });

  it('should end with the last fault if the operations have run out', async () => {
    const workload = { generator: () => limit(2, repeat(op('read'))) };
    const { history } = await driveToy({ schedule: [toyFault(0, 100, 200)], workload });
    assert.deepEqual([history.at(-1).f, toMs(history.at(-1).time)], ['stop-kill', 200]);
  });

  for (const name of ['signal', 'mainPhaseTimeUp'])
    it(`should heal its faults and begin no others when ${name} aborts`, async () => {
      const cluster = new FakeCluster(NODES);
      const stop = new AbortController();
      void cluster.time.sleep(150).then(() => stop.abort());
      const schedule = [toyFault(0, 100, 500), toyFault(1, 200, 300)];
      const { history, unhealed } = await driveToy({ schedule, cluster, [name]: stop.signal });
      assert.deepEqual([listFaultTimes(history), unhealed], [[[100, 150]], 0]);
    });

  it('should inject nothing if the time of the main phase was up before it began', async () => {
    const schedule = [toyFault(0, 100, 200)];
    assert.equal((await play(schedule, { mainPhaseTimeUp: AbortSignal.abort() })).order, '');
    assert.equal((await play(schedule, { mainPhaseTimeUp: new AbortController().signal })).times.length, 1);
  });
});
