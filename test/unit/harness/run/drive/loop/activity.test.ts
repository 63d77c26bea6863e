import assert from 'node:assert/strict';
import { provokeNewActivity } from '../../../../../../harness/run/drive/loop/activity.ts';
import { createToyRun, toMs } from '../../../../../support/toy-run.ts';

describe('a series of writes that leaves a node behind', () => {
  const WRITES_MIN = 500;

  async function write(eachMs: number) {
    const run = createToyRun();
    let writes = 0;
    const addData = () => run.time.sleep(eachMs).then(() => ++writes > 0);
    await provokeNewActivity(run, { addData }, 'n1', { writesMin: WRITES_MIN, tailMs: 0 });
    return { writes, virtualMs: toMs(run.time.now()) };
  }

  it('should make all its writes on a fast system', async () => {
    assert.ok((await write(1)).writes >= WRITES_MIN);
  });

  it('should end after ten seconds on a slow system', async () => {
    const { writes, virtualMs } = await write(1000);
    assert.deepEqual([writes < WRITES_MIN, virtualMs], [true, 10_000]);
  });
});
