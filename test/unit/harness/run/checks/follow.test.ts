/**
 * Online checks in this process and in a thread. They report a violation during the run, and the run can end whatever a
 * check does.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { memoryRecorder, type Recorder } from '../../../../../harness/history/recorder.ts';
import { moduleBeside } from '../../../../../harness/base/module-url.ts';
import { ProcessFollower } from '../../../../../harness/run/checks/follow-in-process.ts';
import { type Follower, followInThisThread } from '../../../../../harness/run/checks/follow.ts';
import { following, WRONG_FROM } from '../../../../fixtures/targets/followed-target.ts';

const MODULE = moduleBeside(import.meta.url, '../../../../fixtures/targets/followed-target');

/** Records this number of reads of one client. */
function record(follower: Follower, recorder: Recorder, reads: number): void {
  for (let number = 0; number < reads; number++) {
    for (const type of ['invoke', 'ok'] as const)
      follower.add(recorder.record({ time: number, process: 0, type, f: 'read', value: null }));
  }
}

function apart(workload: string): { readonly follower: Follower; readonly recorder: Recorder } {
  const recorder = memoryRecorder();
  const checkers = (workload.split(':')[0] ?? '').split('+');
  return {
    recorder,
    follower: new ProcessFollower({ targetModule: MODULE, workload, checkers }, recorder.packed),
  };
}

describe('online checks in a thread', () => {
  it('should report a violation during the run', async () => {
    const { follower, recorder } = apart('strict:invalid');
    const violated = once(follower.signal, 'abort');
    record(follower, recorder, WRONG_FROM);
    await violated;
    await follower.close();
    assert.deepEqual(follower.found, { checker: 'strict', index: WRONG_FROM, key: 7 });
    assert.deepEqual(follower.notes, []);
  });

  it('should see every entry before they close, also of a large burst', async () => {
    const { follower, recorder } = apart('content');
    record(follower, recorder, 5000);
    await follower.close();
    assert.deepEqual([follower.signal.aborted, follower.notes], [false, []]);
    const last = apart('strict:invalid');
    record(last.follower, last.recorder, WRONG_FROM / 2 + 1);
    await last.follower.close();
    assert.equal(last.follower.found?.index, WRONG_FROM, 'found at the end');
  });

  it('should continue without a check that throws, with a note, and find violations with the others', async () => {
    const { follower, recorder } = apart('throwing');
    record(follower, recorder, WRONG_FROM);
    await follower.close();
    assert.equal(follower.found, undefined);
    assert.match(
      follower.notes.join(),
      /^The check "throwing" stopped checking the run live, .* lost my way\.$/,
    );
    const both = apart('throwing+strict:invalid');
    record(both.follower, both.recorder, WRONG_FROM);
    await both.follower.close();
    assert.equal(both.follower.found?.checker, 'strict');
    assert.equal(both.follower.notes.length, 1);
  });

  it('should not wait for a check that never returns, and report how far it came', async () => {
    const { follower, recorder } = apart('busy');
    record(follower, recorder, WRONG_FROM);
    await follower.close();
    assert.equal(follower.found, undefined);
    assert.deepEqual(follower.notes, [
      `The run was checked live by "busy", which had looked at 0 of ${2 * WRONG_FROM} entries when it was over.`,
    ]);
  });

  it('should survive the end of the thread', async () => {
    const { follower, recorder } = apart('leaving');
    record(follower, recorder, WRONG_FROM);
    await follower.close();
    record(follower, recorder, WRONG_FROM);
    assert.equal(follower.found, undefined);
    assert.equal(follower.notes.length, 1);
    assert.match(follower.notes[0], /"leaving" for its first 0 entries only: .*\.ts:\d+ calls process\.exit/);
  });

  it('should survive a thread that cannot start', async () => {
    const recorder = memoryRecorder();
    const task = { targetModule: `${MODULE}.missing`, workload: 'content', checkers: ['content'] };
    const follower = new ProcessFollower(task, recorder.packed);
    record(follower, recorder, WRONG_FROM);
    await follower.close();
    assert.match(
      follower.notes.join(),
      /^The run was checked live by "content" for its first 0 entries only: cannot load the target/,
    );
  });
});

describe('online checks in the same thread', () => {
  it('should report a violation with the entry that makes it certain, and stop there', async () => {
    const follower = await followInThisThread([following('strict')]);
    const recorder = memoryRecorder();
    record(follower, recorder, WRONG_FROM / 2);
    assert.equal(follower.signal.aborted, false);
    record(follower, recorder, 1);
    assert.deepEqual(follower.found, { checker: 'strict', index: WRONG_FROM, key: 7 });
    record(follower, recorder, 1);
    assert.equal(follower.found.index, WRONG_FROM);
    await follower.close();
  });

  it('should continue without a check that throws, with a note', async () => {
    const follower = await followInThisThread([following('throwing')]);
    record(follower, memoryRecorder(), WRONG_FROM);
    assert.equal(follower.signal.aborted, false);
    assert.equal(follower.notes.length, 1);
  });
});
