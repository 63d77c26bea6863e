/** Where a consumer of Jepsen's Kafka test must go on, and what calls that did not succeed still show. */
import assert from 'node:assert/strict';
import { recordedKafka } from '../../../../checkers/workloads/kafka-recorded.ts';
import { alone, type Entry } from '../histories.ts';
import { judged } from './any-history.ts';

const call = (process: number, f: string, asked, got, end = 'ok'): Entry[] => [
  [process, 'invoke', f, asked],
  [process, end, f, got],
];
/** Each message equals its offset. */
const send = (offset: number, log = 1): Entry[] =>
  alone(0, 'send', [['send', log, offset]], [['send', log, [offset, offset]]]);
const shown = (offsets: number[]) => [['poll', { 1: offsets.map((offset) => [offset, offset]) }]];
const poll = (...offsets: number[]): Entry[] => call(1, 'poll', [['poll']], shown(offsets));
const failedPoll = (...offsets: number[]): Entry[] =>
  call(1, 'poll', [['poll']], offsets.length === 0 ? [['poll']] : shown(offsets), 'fail');
const assign = (logs, end = 'ok'): Entry[] => call(1, 'assign', logs, logs, end);
const subscribe = (end = 'ok'): Entry[] => call(1, 'subscribe', [1], [1], end);

const SENDS = [0, 1, 2].flatMap((offset) => send(offset));
const WHOLE_POLL = call(2, 'poll', [['poll']], shown([0, 1, 2]));

function findKinds(...calls: Entry[][]): unknown {
  const { valid, problems } = judged(recordedKafka, ...SENDS, ...calls.flat());
  return valid === false ? problems.map(({ kind }) => kind).join() : valid;
}

describe('a recorded history of Kafka', () => {
  const between: Record<string, [calls: Entry[][], isFree: boolean]> = {
    'an empty poll': [[poll()], false],
    'a failed poll': [[failedPoll()], false],
    'the same assign': [[assign([1])], false],
    'a wider assign': [[assign([2, 1])], false],
    'an assign of a set': [[assign({ $set: [1, 2] })], false],
    'a failed assign': [[assign([2], 'fail')], false],
    'a failed subscribe': [[subscribe('fail')], false],
    'an assign that had removed the log': [[assign([2]), assign([1])], true],
    'a subscribe': [[subscribe()], true],
    'a subscribe and a failed assign': [[subscribe(), assign([1], 'fail'), poll(0)], true],
  };
  for (const [name, [calls, isFree]] of Object.entries(between)) {
    it(`should ${isFree ? 'free' : 'keep'} the position of a consumer after ${name}`, () => {
      assert.deepEqual(
        [0, 1, 2].map((next) => findKinds(poll(0), ...calls, poll(next), WHOLE_POLL)),
        isFree ? [true, true, true] : ['nonmonotonic poll', true, 'skipped message'],
      );
    });
  }

  it('should let a consumer repeat the messages of a failed poll, or go on behind them', () => {
    const rest = [send(3), call(3, 'poll', [['poll']], shown([0, 1, 2, 3]))];
    assert.deepEqual(
      [0, 1, 2, 3].map((next) => findKinds(rest[0], poll(0), failedPoll(1), poll(next), rest[1])),
      ['nonmonotonic poll', true, true, 'skipped message'],
    );
  });

  it('should check the messages of a failed poll, but not count them as delivered', () => {
    const again = call(1, 'poll', [['poll']], [['poll', { 1: [[3, 0]] }]], 'fail');
    assert.equal(findKinds(poll(0, 1, 2), again), 'duplicated message');
    assert.equal(findKinds(poll(0, 1), failedPoll(2)), 'unknown');
    assert.equal(findKinds(poll(0, 1), failedPoll(2), poll(2)), true);
  });

  it('should believe the offset of a send with an unknown outcome once a poll shows that it took effect', () => {
    const steps = (offset) => [
      ['send', 2, 7],
      ['send', 1, offset],
    ];
    const crashed = call(5, 'send', steps(3), steps([3, 3]), 'info');
    const other = call(6, 'poll', [['poll']], [['poll', { 2: [[0, 7]] }]]);
    assert.equal(findKinds(crashed, send(4), poll(0, 1, 2, 4), other), 'lost message');
    assert.equal(findKinds(crashed, send(4), poll(0, 1, 2, 3, 4), other), true);
    assert.equal(findKinds(crashed, send(4), poll(0, 1, 2, 4)), true);
  });

  it('should not pass a message that no poll shows', () => {
    assert.equal(findKinds(poll(1, 2)), 'lost message');
    assert.equal(findKinds(poll(0, 1)), 'unknown');
    assert.equal(findKinds(poll(0, 1), alone(1, 'poll', [['poll']], [['poll']])), 'unknown');
    assert.equal(findKinds(poll(0, 1, 2), alone(1, 'txn', [['poll']], [['poll']])), 'unknown');
  });
});
