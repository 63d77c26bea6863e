import assert from 'node:assert/strict';
import { ProfileData } from '../../../../../harness/races/profile/data.ts';
import {
  JOB_PAUSE_MAX_MS,
  LATE_WORK_WAIT_MS,
  lengthenLags,
} from '../../../../../harness/races/profile/lags.ts';

describe('the lag of a request whose work has come late', () => {
  function lengthen(lagMs) {
    const data = new ProfileData([]);
    data.lagsMs.set('buy', lagMs);
    lengthenLags(['buy'], data);
    return data.lagsMs.get('buy');
  }

  it('should grow, up to a limit', () => {
    assert.deepEqual([100, 1000].map(lengthen), [225, LATE_WORK_WAIT_MS]);
  });

  it('should not shrink to that limit', () => {
    assert.equal(lengthen(JOB_PAUSE_MAX_MS), JOB_PAUSE_MAX_MS);
  });
});
