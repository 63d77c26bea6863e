/** A driver's retries excuse the duplicates that they explain, and no others. */
import assert from 'node:assert/strict';
import { runChecker } from '../../../../../harness/run/checks/run-checker.ts';
import { counter, listAppend, queue } from '../../../../../targets/workloads/index.ts';
import { alone, history } from '../../../checkers/histories.ts';

/** @param retried the indices of the invocations that the driver has sent again */
function check({ checkers: [checker] }, calls, retried: number[]) {
  const retry = {
    operations: retried,
    reported: 'once',
    isCertain: false,
    sentence: 'It retried.',
    remedy: 'Stop it.',
  };
  const entries = calls.flatMap((call) => alone(0, ...call)).map((entry) => [...entry, { key: 0 }]);
  const context = { logs: {}, timeoutMs: 60_000, misreports: retried.length === 0 ? [] : [retry] };
  return runChecker(checker, history(...entries), context);
}

// prettier-ignore
const FIRST_CALL_TWICE = {
  increment: [counter, [['add', 1], ['add', 10], ['read', null, 12]]],
  append: [
    listAppend,
    [['txn', [['append', 0, 1]]], ['txn', [['append', 0, 2]]], ['txn', [['r', 0, null]], [['r', 0, [1, 1, 2]]]]],
  ],
  message: [queue, [['enqueue', 1], ['enqueue', 2], ['dequeue', null, 1], ['dequeue', null, 1], ['dequeue', null, 2]]],
};

describe("a check with a driver's retries", () => {
  for (const [what, [workload, calls]] of Object.entries(FIRST_CALL_TWICE)) {
    it(`should be unknown if the duplicated ${what} was retried`, async () => {
      const { valid, summary, problems } = await check(workload, calls, [0]);
      assert.deepEqual([valid, summary], ['unknown', 'It retried.']);
      assert.match(problems[0].explanation, /^Stop it\. With 1 retry taken into account/);
    });

    it(`should fail if no ${what} or another one was retried`, async () => {
      assert.equal((await check(workload, calls, [])).valid, false);
      assert.equal((await check(workload, calls, [2])).valid, false);
    });
  }

  it('should fail if a retried write is lost, or took effect more often than it was sent', async () => {
    const judge = async (read, retried) =>
      (
        await check(
          counter,
          [
            ['add', 1],
            ['read', null, read],
          ],
          retried,
        )
      ).valid;
    assert.deepEqual(
      [await judge(0, [0]), await judge(1, [0]), await judge(3, [0]), await judge(3, [0, 0])],
      [false, true, false, 'unknown'],
    );
  });
});
