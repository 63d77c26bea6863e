/** The master notices a job that can never go on, which no client can tell from a slow one. */
import assert from 'node:assert/strict';
import { Commits } from '../../../../targets/batch/commits.ts';
import { StageAttempt } from '../../../../targets/batch/stage-attempt.ts';
import { Stages } from '../../../../targets/batch/stages.ts';

/** Loses the attempt of the only task, and offers a slot again. */
function startAfterLoss() {
  const stages = new Stages({ commits: new Commits(() => {}), backups: 'none', now: () => 0, announce() {} });
  const slot = { worker: 'n2', life: 'a', name: '1-1' };
  void stages.run([{ name: 'map', tasks: 1, parents: [] }]);
  stages.report(stages.start(slot).id, { lost: 'n2 restarted' });
  return stages.start({ ...slot, name: '1-2' });
}

describe('the stages of a batch job', () => {
  const { retry } = StageAttempt.prototype;
  afterEach(() => (StageAttempt.prototype.retry = retry));

  it('should start a lost task again', () => assert.equal(startAfterLoss().id.attempt, 2));

  it('should break an invariant if a lost task is forgotten', () => {
    StageAttempt.prototype.retry = () => {};
    assert.throws(startAfterLoss, /an unfinished action has a task that runs or waits/);
  });
});
