import assert from 'node:assert/strict';
import { memoryRecorder } from '../../../../../harness/history/recorder.ts';
import { findVictims } from '../../../../../harness/run/drive/faults.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';
import { NODES, createToyRun, injectFault, listRequests, toyFault } from '../../../../support/toy-run.ts';

const KILL = toyFault(0, 0, 1, { parameters: ['n1'] });
const CUT = toyFault(1, 0, 1, { family: 'partition', parameters: [{ from: 'n3', to: 'n2' }] });

async function injectBoth(options = {}) {
  const cluster = new FakeCluster(NODES);
  const nemesis = faults.map((family) => ({ family }));
  const run = createToyRun({ cluster, nemesis, isSimulated: false, ...options });
  for (const fault of [CUT, KILL]) await injectFault(run, fault);
  return { cluster, run };
}

describe('Faults', () => {
  it('should record each request and its outcome, heal the newest fault first, and heal it once', async () => {
    const { run } = await injectBoth();
    await run.faults.healAll();
    await run.faults.heal(KILL.id);
    const history = run.recorder.operations;
    assert.deepEqual(listRequests(history), ['start 1', 'start 0', 'stop 0', 'stop 1']);
    assert.deepEqual(
      history.slice(2, 4).map(({ process, type, f, value }) => [process, type, f, value]),
      [
        ['nemesis', 'info', 'start-kill', { id: 0, kind: 'one', parameters: ['n1'] }],
        ['nemesis', 'info', 'start-kill', 'n1 killed (confirmed: 1 of 1 nodes down)'],
      ],
    );
  });

  it('should heal the others if a fault cannot be healed, and try that one again later', async () => {
    const { cluster, run } = await injectBoth();
    cluster.mishaps.set('restart n1', 99);
    await run.faults.healAll();
    assert.deepEqual([run.nemesis.inForce, cluster.cutNow.size], [['n1 killed'], 0]);
    assert.equal(run.recorder.operations.findLast(({ f }) => f === 'stop-kill').error, 'restart n1 failed');
    cluster.mishaps.clear();
    await run.faults.healAll();
    assert.deepEqual([run.nemesis.inForce, cluster.states.get('n1')], [[], 'running']);
  });

  it('should heal a fault although the request to heal it could not be recorded', async () => {
    const recorder = memoryRecorder();
    const record = (entry) => (entry.f.startsWith('stop-') ? assert.fail('full') : recorder.record(entry));
    const { run } = await injectBoth({ recorder: { record } });
    await assert.rejects(run.faults.healAll(), /full/);
    await run.faults.healUnrecorded();
    assert.deepEqual(run.nemesis.inForce, []);
  });
});

describe('findVictims', () => {
  it('should take all sides but the largest, and of two equal sides the one with the leader', () => {
    assert.deepEqual(findVictims({ sides: [['n1'], ['n2', 'n3']] }, ['n2']), ['n1']);
    for (const leader of ['n1', 'n2'])
      assert.deepEqual(findVictims({ sides: [['n1'], ['n2']] }, [leader]), [leader]);
    assert.deepEqual(findVictims({ nodes: ['n3'] }, ['n1']), ['n3']);
  });
});
