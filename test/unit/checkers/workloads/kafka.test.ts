/** Each violation of a log is named, and the same history passes once it is mended. */
import assert from 'node:assert/strict';
import { kafka } from '../../../../checkers/index.ts';
import { kafkaKept } from '../../../../checkers/workloads/kafka.ts';
import { alone, history, type Entry } from '../histories.ts';
import { judged } from './any-history.ts';

const send = (process: number, message: string, end: number | 'fail' | 'info', key = 'k'): Entry[] => [
  [process, 'invoke', 'send', message, { key }],
  typeof end === 'number'
    ? [process, 'ok', 'send', [end, message], { key }]
    : [process, end, 'send', message, { key }],
];
/** `1a` is the message a at offset 1. */
const poll = (from: number, ...pairs: string[]): Entry[] =>
  alone(9, 'poll', { k: from }, { k: pairs.map(([offset, message]) => [Number(offset), message]) });
const commit = (offset: number, end: 'ok' | 'fail' | 'info'): Entry[] => [
  [8, 'invoke', 'commit', { k: offset }],
  [8, end, 'commit', { k: offset }],
];
const list = (offset: number): Entry[] => alone(7, 'list-committed', ['k'], { k: offset });

/** Offsets with gaps. Every case begins with these. */
const BEGINNING = [...send(0, 'a', 1), ...send(0, 'b', 3), ...send(0, 'c', 5), ...poll(0, '1a')];

const CASES: readonly [kind: string, how: string, wrong: Entry[][], mended: Entry[][]][] = [
  ['inconsistent offset', 'two sends', [send(1, 'd', 5)], [send(1, 'd', 5, 'other')]],
  [
    'inconsistent offset',
    'a poll',
    [send(1, 'd', 'info'), poll(5, '5d')],
    [send(1, 'd', 'info'), poll(6, '6d')],
  ],
  ['duplicated message', 'a poll', [poll(5, '5c', '6c')], [poll(5, '5c'), poll(5, '5c')]],
  [
    'unexpected message',
    'a failed send',
    [send(1, 'd', 'fail'), poll(6, '6d')],
    [send(1, 'd', 6), poll(6, '6d')],
  ],
  ['unexpected message', 'a later send', [poll(6, '6d'), send(1, 'd', 6)], [poll(6), send(1, 'd', 6)]],
  ['lost message', 'a gap in a poll', [poll(0, '1a', '5c')], [poll(0, '1a', '3b', '5c')]],
  [
    'lost message',
    'a gap that is filled later',
    [poll(4, '5c'), send(1, 'd', 4)],
    [poll(5, '5c'), send(1, 'd', 4)],
  ],
  ['skipped message', 'a late beginning', [poll(1, '3b')], [poll(2, '3b')]],
  ['nonmonotonic poll', 'a wrong order', [poll(2, '5c', '3b')], [poll(2, '3b', '5c')]],
  ['nonmonotonic poll', 'an early beginning', [poll(4, '3b')], [poll(3, '3b')]],
  ['nonmonotonic send', 'one client', [send(0, 'd', 4)], [send(1, 'd', 4)]],
  [
    'uncommitted offset',
    'too high an offset',
    [commit(1, 'ok'), list(4)],
    [commit(1, 'ok'), list(2), list(0)],
  ],
  ['uncommitted offset', 'no commit', [list(3)], [commit(3, 'fail'), list(3)]],
  ['uncommitted offset', 'a later commit', [list(3), commit(3, 'ok')], [commit(3, 'info'), list(3)]],
];

describe('kafka', () => {
  for (const [kind, how, wrong, mended] of CASES) {
    it(`should find the ${kind} of ${how}`, () => {
      const { valid, problems } = judged(kafka, ...BEGINNING, ...wrong.flat());
      assert.deepEqual([valid, problems.map((problem) => problem.kind)], [false, [kind]]);
      assert.equal(judged(kafka, ...BEGINNING, ...mended.flat()).valid, true);
    });
  }

  it('should blame the first poll that passed over a message, once', () => {
    const { problems } = judged(kafka, ...BEGINNING, ...poll(2, '5c'), ...poll(2, '5c'));
    assert.deepEqual(
      problems.map(({ sentence, culprit, operations }) => [sentence, culprit, operations]),
      [['Poll by process 9 skipped "b" at offset 3 of log "k", and returned offset 5.', 8, [2, 3, 8, 9]]],
    );
  });

  it('should count messages that no poll returned, and be unknown if that is all of them', () => {
    assert.equal(judged(kafka, ...BEGINNING).details?.['unpolled'], 2);
    assert.equal(judged(kafka, ...send(0, 'a', 1), ...poll(0)).valid, 'unknown');
  });

  it('should name an operation that it cannot read', () => {
    assert.throws(
      () => judged(kafka, ...alone(0, 'poll', {}, { k: [1] })),
      /operation 1: expected \{ log: \[\[/,
    );
  });
});

describe('kafka-kept', () => {
  const final = (from: number, ...pairs: string[]): Entry[] =>
    poll(from, ...pairs).map(([process, type, , value]) => [process, type, 'final-poll', value]);
  const valid = (...polls: Entry[][]): unknown => judged(kafkaKept, ...BEGINNING, ...polls.flat()).valid;

  it('should reject a log whose end was dropped, even if it had been polled', () => {
    const { problems } = judged(kafkaKept, ...BEGINNING, ...final(0, '1a', '3b'), ...final(4));
    assert.deepEqual(
      problems.map(({ title }) => title),
      ['Message "c" of log "k" was lost'],
    );
    assert.equal(valid(poll(2, '3b', '5c'), final(0)), false);
    assert.equal(valid(final(0, '1a', '3b'), final(4, '5c'), final(6)), true);
  });

  it('should be content if any node returns a message, and not miss one whose send crashed', () => {
    assert.equal(valid(final(0), final(0, '1a', '3b', '5c')), true);
    assert.equal(valid(send(1, 'd', 'info'), final(0, '1a', '3b', '5c'), final(6)), true);
  });

  it('should be unknown if the polls did not reach the end, and leave runs without final polls alone', () => {
    assert.equal(valid(final(0, '1a', '3b')), 'unknown');
    const applies = (...entries: Entry[]): unknown => kafkaKept.applies?.(history(...BEGINNING, ...entries));
    assert.deepEqual([applies(), applies(...final(0))], [false, true]);
  });
});
