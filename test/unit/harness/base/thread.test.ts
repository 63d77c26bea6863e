/** Threads that run out of memory. The caller must survive, and learn why. */
import assert from 'node:assert/strict';
import { OUT_OF_MEMORY } from '../../../../harness/base/threads/memory.ts';
import { startThread, startThreadApart } from '../../../../harness/base/threads/thread.ts';

function whyEnded(start: typeof startThreadApart, code: string, more: object = {}): Promise<string> {
  return new Promise((onEnded) => {
    start(`data:text/javascript,${code}`, { data: null, onMessage: () => undefined, onEnded, ...more });
  });
}

describe('a thread', () => {
  it("should be ended before it fills its container's memory", async () => {
    const { constrainedMemory, memoryUsage } = process;
    const { rss } = memoryUsage;
    let used = 0;
    process.constrainedMemory = () => 2 ** 30;
    memoryUsage.rss = () => (used += 2 ** 27);
    try {
      assert.equal(await whyEnded(startThread, 'setInterval(() => 0, 1000)'), OUT_OF_MEMORY);
      assert.ok(used >= 0.85 * 2 ** 30);
    } finally {
      process.constrainedMemory = constrainedMemory;
      memoryUsage.rss = rss;
    }
  });

  it('should tell a lack of memory from other errors, also in a process of its own', async () => {
    assert.equal(await whyEnded(startThreadApart, 'new ArrayBuffer(2 ** 52)'), OUT_OF_MEMORY);
    assert.equal(await whyEnded(startThreadApart, 'throw new RangeError("odd")'), 'odd');
  });

  it('should not take its caller along if V8 aborts or the system kills', async () => {
    const small = { heapMib: 16, youngMib: 1, isUnwatched: true };
    const growing = 'for (const all = []; ; ) all.push(new Array(1e7))';
    assert.match(await whyEnded(startThreadApart, growing, small), /out of memory/);
    assert.equal(await whyEnded(startThreadApart, 'process.kill(process.pid, 9)'), OUT_OF_MEMORY);
  });
});
