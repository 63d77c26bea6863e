import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { WatchedState } from '../../../../targets/lib/watched-state.ts';

describe('watched state', () => {
  it('should call records durable after their own sync, and not after an earlier one', async () => {
    const syncs = [];
    const disk = { append() {}, sync: () => new Promise((resolve) => syncs.push(resolve)) };
    const state = new WatchedState(disk, 'file', () => []);
    const marks = [state.mark()];
    for (const record of [1, 2]) {
      state.record(record);
      marks.push(state.mark());
      await setImmediate();
    }
    for (const expected of [
      [true, false, false],
      [true, true, false],
      [true, true, true],
    ]) {
      assert.deepEqual(
        marks.map((isOnDisk) => isOnDisk()),
        expected,
      );
      syncs.shift()?.();
      await setImmediate();
    }
  });
});
