import assert from 'node:assert/strict';
import { realTime } from '../../../../harness/base/time.ts';
import type { ClusterPlan } from '../../../../harness/cluster/cluster.ts';
import { NotStarted } from '../../../../harness/cluster/not-started.ts';
import { memoryRecorder } from '../../../../harness/history/recorder.ts';
import { startCluster } from '../../../../harness/run/start.ts';

const exits = (message, ending = 'exit code 1') => ({ message, exit: { ending, message } });
const LOCKED = exits('the lock is taken');
const HANGS = { message: 'not ready', isLate: true };
const UP = undefined;

/** A runtime whose clusters start as listed. The last entry holds for all further ones. */
function scripted(script, { simulates = false } = {}) {
  const events = [];
  let count = 0;
  const create = ({ startAttempt: attempt }: ClusterPlan) => {
    const step = script[Math.min(count++, script.length - 1)];
    const name = attempt === undefined ? 'run' : (attempt.alone ?? 'all');
    return {
      time: realTime(),
      stop: async () => void events.push(`stop ${name}`),
      async start() {
        events.push(`start ${name}`);
        if (step === UP) return;
        const { message, exit, isSlow = false, ...trouble } = step;
        const usual = {
          failure: { node: 'app-2', message, exit },
          alone: 'app-2',
          awaitLonger: async () => isSlow,
        };
        throw new NotStarted(message, { ...usual, ...trouble });
      },
    };
  };
  const runtime = { simulates, create };
  async function run() {
    const plan = { runId: 'run', seed: '1', nodes: ['app-1', 'app-2'], progress: () => undefined };
    const cluster = create(plan);
    const recorder = memoryRecorder();
    const outcome = await startCluster(cluster, { runtime, plan, recorder, takeDown: cluster.stop }).catch(
      (error) => error,
    );
    if (outcome instanceof Error) return outcome.name;
    assert.equal(recorder.operations.length, outcome === undefined ? 0 : 1);
    return outcome === undefined ? 'up' : 'finding';
  }
  return { run, events };
}

describe('the start of a cluster', () => {
  const TIMES_OUT = exits('connection timed out');
  const CASES = {
    'a start that works': [[UP], 'up'],
    'an instance that starts alone': [[LOCKED, UP], 'finding'],
    'instances that start only together, and not always': [[LOCKED, LOCKED, UP], 'finding'],
    'an instance that never starts': [[LOCKED], 'UsageError'],
    'an instance that hangs while another one starts': [[HANGS, UP], 'finding'],
    'an instance that is slow while another one starts': [[{ ...HANGS, isSlow: true }, UP], 'HarnessError'],
    'an instance that hangs, but had to stop for the start attempt': [
      [{ ...HANGS, isExclusive: true }, UP],
      'HarnessError',
    ],
    'an instance that always hangs': [[HANGS], 'UsageError'],
    'a timeout that happens once': [[TIMES_OUT, UP], 'HarnessError'],
    'a timeout that happens again': [[TIMES_OUT, UP, TIMES_OUT], 'finding'],
    'a kill by the system': [[exits('', 'signal SIGKILL'), UP], 'HarnessError'],
    'a port that is taken once': [[exits('listen EADDRINUSE'), UP], 'HarnessError'],
    'a port that is always taken': [[exits('listen EADDRINUSE')], 'UsageError'],
    'a database that fails once': [[{ ...LOCKED, failure: undefined }, UP], 'HarnessError'],
  };
  for (const [what, [script, expected]] of Object.entries(CASES))
    it(`should give "${expected}" for ${what}`, async () => {
      assert.equal(await scripted(script).run(), expected);
    });

  it('should not blame the machine in the simulator', async () => {
    assert.equal(await scripted([TIMES_OUT, UP], { simulates: true }).run(), 'finding');
  });

  it('should stop each start attempt, and the failed cluster only if it is in their way', async () => {
    const beside = scripted([LOCKED, LOCKED, UP]);
    await beside.run();
    assert.deepEqual(beside.events, ['start run', 'start app-2', 'stop app-2', 'start all', 'stop all']);
    const after = scripted([{ ...LOCKED, isExclusive: true }, UP]);
    await after.run();
    assert.deepEqual(after.events, ['start run', 'stop run', 'start app-2', 'stop app-2']);
  });

  it('should take an earlier run as proof against an exit, but not against lateness', async () => {
    const exiting = scripted([UP, LOCKED]);
    assert.deepEqual([await exiting.run(), await exiting.run()], ['up', 'finding']);
    assert.deepEqual(exiting.events, ['start run', 'start run']);
    const late = scripted([UP, HANGS]);
    assert.deepEqual([await late.run(), await late.run()], ['up', 'HarnessError']);
  });
});
