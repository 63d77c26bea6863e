/** How a job ends if the file system refuses to rename its output. */
import assert from 'node:assert/strict';
import { Refusal } from '../../../../harness/node/program.ts';
import { Commits } from '../../../../targets/batch/commits.ts';
import { Job } from '../../../../targets/batch/job.ts';

const refuse = (why) => () => Promise.reject(new Refusal(why));

/** Runs a job that has only its rename left. A second try fails the test. */
function commit(files, { output = '/out', parts = 1 } = {}) {
  const value = { output: Array.from({ length: parts }, (_, at) => ({ path: `/_attempts/1/part-${at}` })) };
  const host = {
    context: { failPoint() {}, timers: { after: () => assert.fail('the job tries again') } },
    functions: { run: async () => ({ kind: 'returned', value }) },
    files: { list: refuse('too-long'), ...files },
    Commits,
    durable: async () => {},
  };
  return new Job({ output }, host).run();
}

describe('the rename of a batch job', () => {
  it('should succeed if an earlier try did, however many files the folder has', async () => {
    const { state } = await commit({ rename: refuse('missing'), read: async () => new Uint8Array() });
    assert.equal(state, 'succeeded');
  });

  it('should fail for good if it is refused, and no earlier try succeeded', async () => {
    const { error } = await commit({ rename: refuse('conflict'), read: refuse('missing') });
    assert.equal(error, 'the output cannot be committed: conflict');
  });

  it('should try again if the earlier outcome cannot be read', async () => {
    const read = () => Promise.reject(new Error('unavailable'));
    await assert.rejects(commit({ rename: refuse('missing'), read }), /tries again/);
  });

  it('should fail if its paths do not fit into a message', async () => {
    const [files, output] = [{ rename: async () => {} }, `/${'o'.repeat(990)}`];
    assert.match((await commit(files, { output, parts: 17_000 })).error, /too many files \(17000\)/);
    assert.equal((await commit(files, { output, parts: 10_000 })).state, 'succeeded');
  });
});
