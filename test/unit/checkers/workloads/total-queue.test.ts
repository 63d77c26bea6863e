/** Queues without an order: what goes in must come out, once. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { totalQueue } from '../../../../checkers/index.ts';
import type { Call } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { alone, type Entry } from '../histories.ts';
import {
  anyHistory,
  begun,
  compare,
  ended,
  getting,
  judged,
  notFailed,
  putting,
  resultOf,
  succeeded,
} from './any-history.ts';

const enqueue = (...elements: readonly Json[]): Entry[] =>
  elements.flatMap((element) => alone(0, 'enqueue', element));
const dequeue = (element: Json): Entry[] => alone(1, 'dequeue', null, element);
const drain = (...elements: readonly Json[]): Entry[] => alone(1, 'drain', null, elements);
const ending = (type: 'ok' | 'fail' | 'info', f: string, error?: Json): Entry[] => [
  [2, 'invoke', f],
  [2, type, f, null, error === undefined ? {} : { error }],
];
const valid = (...entries: readonly Entry[]): unknown => judged(totalQueue, ...entries).valid;

describe('total-queue', () => {
  it('should reject an element that is missing after a drain', () => {
    const { problems, ...lost } = judged(
      totalQueue,
      ...enqueue('a', 'b', 'c'),
      ...dequeue('a'),
      ...drain('b'),
    );
    assert.equal(lost.valid, false);
    assert.deepEqual(
      problems.map(({ title, operations }) => [title, operations]),
      [['Element "c" was lost', [4, 5, 8, 9]]],
    );
    assert.equal(valid(...enqueue('a', 'b', 'c'), ...dequeue('a'), ...drain('c', 'b')), true);
  });

  it('should be unknown if the elements may still be in the queue', () => {
    assert.equal(valid(...enqueue('a', 'b'), ...dequeue('a')), 'unknown');
    assert.equal(valid(...drain(), ...enqueue('a')), 'unknown');
    assert.equal(valid(...enqueue('a'), ...ending('fail', 'dequeue', 'connection refused')), 'unknown');
    const empty = [
      ending('ok', 'dequeue'),
      ending('fail', 'dequeue'),
      ending('fail', 'dequeue', 'exhausted'),
    ];
    for (const end of empty) assert.equal(valid(...enqueue('a'), ...end), false);
  });

  it('should take a failure for an empty queue only if its reason says so, in the error or in the value', () => {
    const after = (reason: Json): unknown[] => [
      valid(...enqueue('a'), ...ending('fail', 'dequeue', reason)),
      valid(...enqueue('a'), [2, 'invoke', 'dequeue'], [2, 'fail', 'dequeue', reason]),
    ];
    for (const reason of ['timeout', 503, ['timeout', 5], 'empty response', 'connection pool exhausted'])
      assert.deepEqual(after(reason), ['unknown', 'unknown'], JSON.stringify(reason));
    for (const reason of ['empty', 'exhausted', 'the queue is empty', 'EmptyQueueError', { type: 'empty' }])
      assert.deepEqual(after(reason), [false, false], JSON.stringify(reason));
  });

  it('should allow redelivery on request, and nothing else', () => {
    const atLeastOnce = (...entries: readonly Entry[]): unknown =>
      judged(totalQueue.with({ atLeastOnce: true }), ...entries).valid;
    const twice = [...enqueue('a', 'b'), ...dequeue('a'), ...dequeue('a')];
    assert.deepEqual([valid(...twice, ...drain('b')), atLeastOnce(...twice, ...drain('b'))], [false, true]);
    assert.equal(atLeastOnce(...twice, ...drain()), false);
    assert.equal(atLeastOnce(...twice, ...drain('b', 'c')), false);
  });

  it('should be unknown if crashed dequeues may have taken the elements', () => {
    assert.equal(valid(...enqueue('a'), ...ending('info', 'dequeue'), ...drain()), 'unknown');
    assert.equal(valid(...enqueue('a', 'b'), ...ending('info', 'dequeue'), ...drain()), false);
    assert.equal(valid(...enqueue('a', 'b'), ...ending('info', 'drain'), ...drain()), 'unknown');
  });

  it('should reject an element that comes out more often than it went in', () => {
    assert.equal(valid(...enqueue('a'), ...dequeue('a'), ...dequeue('a')), false);
    assert.equal(valid(...enqueue('a'), ...dequeue('a'), ...enqueue('a'), ...dequeue('a')), true);
    assert.equal(valid(...enqueue('a'), ...dequeue('a'), ...dequeue('a'), ...enqueue('a')), false);
  });

  it('should reject an element whose enqueue failed, and accept one whose enqueue crashed', () => {
    const after = (type: 'fail' | 'info'): unknown =>
      valid([0, 'invoke', 'enqueue', 'a'], [0, type, 'enqueue', 'a'], ...dequeue('a'));
    assert.deepEqual([after('fail'), after('info')], [false, true]);
    assert.equal(valid(...dequeue('a'), ...enqueue('a')), false);
  });

  it('should be unknown if nothing was enqueued', () => {
    assert.equal(valid(...drain()), 'unknown');
  });

  it('should agree with a search through all pairs of enqueues and dequeues', async () => {
    const taken = fc.constantFrom(null, 0, 1);
    const operations = anyHistory(
      fc.oneof(putting('enqueue', 2), putting('enqueue', 2), getting('dequeue', taken)),
    );
    await compare(operations, totalQueue, (calls) => oracle(calls));
  });
});

/** Whether each dequeue can be given an enqueue of its own that had begun. */
function canPair([first, ...others]: readonly Call[], enqueues: readonly Call[]): boolean {
  if (first === undefined) return true;
  return enqueues.some(
    (one) =>
      one.invoke.value === resultOf(first) &&
      begun(one) < ended(first) &&
      canPair(
        others,
        enqueues.filter((other) => other !== one),
      ),
  );
}

function oracle(calls: readonly Call[]): unknown {
  const takes = succeeded(calls, 'dequeue').filter((call) => resultOf(call) !== null);
  const enqueued = succeeded(calls, 'enqueue');
  if (!canPair(takes, notFailed(calls, 'enqueue'))) return false;
  if (enqueued.length + takes.length === 0) return 'unknown';
  const foundNone = calls.filter(
    ({ invoke, completion }) =>
      invoke.f === 'dequeue' &&
      (completion?.type === 'fail' || (completion?.type === 'ok' && completion.value === null)),
  );
  const emptyFrom = Math.max(-1, ...foundNone.map(begun));
  const crashed = notFailed(calls, 'dequeue').filter((call) => ended(call) === Infinity).length;
  const missing = (from: readonly Call[]): number =>
    [0, 1].reduce((sum, element) => {
      const went = from.filter(({ invoke }) => invoke.value === element).length;
      return sum + Math.max(0, went - takes.filter((call) => resultOf(call) === element).length);
    }, 0);
  if (missing(enqueued.filter((call) => ended(call) < emptyFrom)) > crashed) return false;
  return missing(enqueued) === 0 || 'unknown';
}
