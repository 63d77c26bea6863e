import assert from 'node:assert/strict';
import { countWaitingJobs, jobsRun } from '../../../../checkers/application/jobs.ts';
import { history } from '../histories.ts';

const enqueue = (job, type = 'ok') => [
  [job, 'invoke', 'enqueue', job],
  [job, type, 'enqueue', job],
];
const ran = (job) => ['nemesis', 'info', 'ran', job, { node: 'app-1' }];
const DRAINED = ['nemesis', 'info', 'drained', { idleMs: 5000 }];

function judge(entries, isExactlyOnce = false) {
  const { valid, problems } = jobsRun(isExactlyOnce).check(history(...entries), {});
  return valid === false ? problems[0].kind : valid;
}

describe('the checker jobs-run', () => {
  it('should pass if every accepted job ran, whatever became of the others', () => {
    const entries = [...enqueue(1), ran(1), ...enqueue(2, 'info'), ...enqueue(3, 'info'), ran(3), DRAINED];
    assert.equal(judge(entries), true);
    assert.equal(countWaitingJobs(history(...entries)), 0);
  });

  it('should call a job lost if a later one ran, and stuck if none did', () => {
    assert.equal(judge([...enqueue(1), ...enqueue(2), ran(2), DRAINED]), 'lost job');
    assert.equal(judge([...enqueue(1), ...enqueue(2), ran(1), DRAINED]), 'stuck job');
  });

  it('should be unknown if the run did not wait for the queue', () => {
    const entries = [...enqueue(1), ...enqueue(2), ran(2)];
    assert.equal(judge(entries), 'unknown');
    assert.equal(countWaitingJobs(history(...entries)), 1);
  });

  it('should forbid a second run only for exactly-once', () => {
    const entries = [...enqueue(1), ran(1), ran(1), DRAINED];
    assert.equal(judge(entries), true);
    assert.equal(judge(entries, true), 'repeated job');
  });

  it('should pass exactly-once only if the run has waited for a second run', () => {
    const watched = ['nemesis', 'info', 'drained', { idleMs: 500, watchedMs: 90_000 }];
    assert.equal(judge([...enqueue(1), ran(1), DRAINED], true), 'unknown');
    assert.equal(judge([...enqueue(1), ran(1), watched], true), true);
  });

  it('should fail a job that was refused or never enqueued', () => {
    assert.equal(judge([...enqueue(1), ran(1), ...enqueue(2, 'fail'), ran(2), DRAINED]), 'unexpected job');
    assert.equal(judge([...enqueue(1), ran(1), ran(9), DRAINED]), 'unexpected job');
  });

  it('should blame the target if ran() only ever gets something else', () => {
    const { valid, summary } = jobsRun(false).check(history(...enqueue(1), ran({ id: 1 }), DRAINED), {});
    assert.equal(valid, 'unknown');
    assert.match(summary, /ran\(\) got .*which is not a job/);
  });
});
