/** State in a journal survives a crash, and the journal does not grow with the number of changes. */
import assert from 'node:assert/strict';
import { assertDurable, DurableState, markOf } from '../../../../../targets/lib/storage/durable-state.ts';
import { CrashingDisk } from '../../../../support/targets/crashing-disk.ts';

const FILE = 'state';
const LIFE = { isAlive: () => true, after: (_ms, run) => void setImmediate(run) };

/** A number that is stored with each change. */
async function open(disk, bytesMore?: number) {
  let value = 0;
  const state = new DurableState(disk.forLife(LIFE), FILE, () => [value], bytesMore);
  await state.recover((record) => (value = record));
  return {
    value: () => value,
    set: (next) => {
      value = next;
      state.record(next);
    },
    durable: () => state.durable(),
    unsynced: () => [...state.unsynced],
    mark: () => markOf(state),
    checked: (answer) => assertDurable(state, answer),
  };
}

describe('durable state', () => {
  for (const changes of [10, 5000]) {
    it(`should have the last of ${changes} changes after a crash, in a short journal`, async () => {
      const disk = new CrashingDisk();
      const before = await open(disk);
      for (let value = 1; value <= changes; value++) {
        before.set(value);
        if (value % 100 === 0) await before.durable();
      }
      await before.durable();
      disk.crash();
      const { length } = disk.get(FILE) ?? assert.fail('no journal');
      assert.ok(length < 20_000, `${length} bytes`);
      assert.equal((await open(disk)).value(), changes);
    });
  }

  it('should name the records that a crash could still lose', async () => {
    const state = await open(new CrashingDisk());
    state.set(1);
    const first = state.durable();
    // The first write begins, so the next record misses it.
    await Promise.resolve();
    state.set(2);
    assert.deepEqual(state.unsynced(), [1, 2]);
    await first;
    assert.deepEqual(state.unsynced(), [2]);
    await state.durable();
    assert.deepEqual(state.unsynced(), []);
  });

  it('should call records durable after their own sync, and not after an earlier one', async () => {
    const state = await open(new CrashingDisk());
    const marks = [state.mark()];
    const onDisk = () => marks.map((isOnDisk) => isOnDisk());
    state.set(1);
    marks.push(state.mark());
    const first = state.durable();
    await Promise.resolve();
    state.set(2);
    marks.push(state.mark());
    assert.deepEqual(onDisk(), [true, false, false]);
    await first;
    assert.deepEqual(onDisk(), [true, true, false]);
    await state.durable();
    assert.deepEqual(onDisk(), [true, true, true]);
  });

  it('should pass an answer on only if it has waited for the disk', async () => {
    const state = await open(new CrashingDisk());
    state.set(1);
    await assert.rejects(state.checked(Promise.resolve('early')), /only after what it says is on disk/);
    assert.equal(await state.checked(state.durable().then(() => 'late')), 'late');
  });

  it('should shorten the journal early only if it is told to', async () => {
    const bytesAfterChanges = async (bytesMore?: number) => {
      const disk = new CrashingDisk();
      const state = await open(disk, bytesMore);
      for (let value = 1; value <= 200; value++) {
        state.set(value);
        await state.durable();
      }
      disk.crash();
      const { length } = disk.get(FILE) ?? assert.fail('no journal');
      assert.equal((await open(disk)).value(), 200);
      return length;
    };
    assert.ok((await bytesAfterChanges(500)) < 600);
    assert.ok((await bytesAfterChanges()) > 1500);
  });
});
