import assert from 'node:assert/strict';
import { feedOrder } from '../../../../checkers/feeds/change-feed.ts';

const call = (f, key, value, result, type = 'ok') => [
  { type: 'invoke', f, key, value },
  { type, f, key, value: type === 'ok' ? result : value, node: 'n1' },
];
const upsert = (id, position, type?) => call('upsert', 'a', { id, bytes: 0 }, position, type);
const remove = (position, type?) => call('remove', 'a', null, position, type);
const poll = (events, { subscription = 0, from = 10, value = 'final' } = {}) =>
  call('poll', `s${subscription}`, value, { subscription, from, events });

function check(...calls) {
  const entries = calls.flatMap((pair, process) => pair.map((entry) => ({ ...entry, process })));
  return feedOrder.check(
    entries.map((entry, index) => ({ ...entry, index, time: index })),
    { logs: {}, timeoutMs: 10_000 },
  );
}

/** The kinds of the problems, or else the validity. */
function judge(...calls) {
  const { valid, problems } = check(...calls);
  return valid === false ? problems.map(({ kind }) => kind).join() : valid;
}

const WRITES = [upsert(1, 10), remove(20), upsert(2, 30), upsert(3, 40)];
const ALL = [
  [10, 'a', 1],
  [20, 'a', null],
  [30, 'a', 2],
  [40, 'a', 3],
];
const [A, B, C, D] = ALL;

describe('change-feed', () => {
  for (const [what, events, expected] of [
    ['all events', ALL, true],
    ['a missing first event', [B, C, D], 'lost event'],
    ['a missing delete', [A, C, D], 'lost delete'],
    ['a longer gap that begins with a delete', [A, D], 'lost event'],
    ['a replay', [A, B, C, A, B, C, D], 'repeated event'],
    ['an event twice in a row', [A, B, B, C, D], 'repeated event'],
    ['a late event', [A, C, B, D], 'reordered event'],
    ['an unwritten value', [...ALL, [50, 'a', 9]], 'invented event'],
    ['a delete that nobody made', [...ALL, [50, 'a', null]], 'invented event'],
    ['another key', [A, B, C, [40, 'b', 3]], 'invented event'],
    ['shifted positions', [A, B, [29, 'a', 2], [39, 'a', 3]], 'position conflict'],
    ['a missing last event', [A, B, C], 'unknown'],
    ['no events', [], 'unknown'],
  ])
    it(`should say ${expected} for ${what}`, () => assert.equal(judge(...WRITES, poll(events)), expected));

  it('should name the lost change, and count the events', () => {
    const { problems, examined } = check(...WRITES, poll([A]), poll([C, D]));
    assert.equal(
      problems[0].sentence,
      'Poll on n1 skipped the delete of "a" at position 20, after delivering 10.',
    );
    assert.deepEqual([problems[0].operations, examined.judged], [[2, 3, 8, 9, 10, 11], 3]);
  });

  it('should begin at the position that the subscriber asked for', () => {
    assert.equal(judge(...WRITES, poll([B, C, D], { from: 11 })), true);
    assert.equal(judge(...WRITES, poll(ALL, { from: 11 })), 'event before start');
  });

  it('should keep the subscribers of one connection apart', () => {
    assert.equal(judge(...WRITES, poll([...ALL, [...A, 1]])), true);
    assert.equal(judge(...WRITES, poll([...ALL, [...D, 1]])), 'lost event');
  });

  it('should require a write with an unknown outcome once anyone has seen it', () => {
    const writes = WRITES.with(2, upsert(2, null, 'info'));
    assert.equal(judge(...writes, poll([A, B, D])), true);
    assert.equal(judge(...writes, poll([A, B, D]), poll(ALL, { subscription: 1 })), 'lost event');
  });

  it('should let an unknown delete explain one event', () => {
    const writes = WRITES.with(1, remove(null, 'info'));
    assert.equal(judge(...writes, poll(ALL)), true);
    assert.equal(judge(...writes, poll([...ALL, [50, 'a', null]])), 'invented event');
  });

  it('should reject the event of a failed or a later write', () => {
    assert.equal(judge(...WRITES.with(2, upsert(2, null, 'fail')), poll(ALL)), 'invented event');
    assert.equal(judge(poll([A]), WRITES[0]), 'invented event');
  });

  it('should reject a position that does not grow, without its consequences', () => {
    for (const position of [35, 40])
      assert.equal(
        judge(...WRITES, upsert(4, position), poll([A, B, C, [position, 'a', 4]])),
        'position decreased',
      );
  });

  it('should not pass without final polls, with one silent subscriber, or if most writes went unseen', () => {
    assert.equal(judge(...WRITES, poll(ALL, { value: null })), 'unknown');
    assert.equal(judge(...WRITES, poll(ALL), poll([A], { subscription: 1 })), 'unknown');
    assert.equal(judge(...WRITES, poll([D], { from: 40 })), 'unknown');
  });

  it('should say if no compaction succeeded', () => {
    const after = (type) => check(...WRITES, call('compact', 'a', null, 10, type), poll(ALL)).examined.what;
    assert.deepEqual([after('ok'), after('info')], ['events', 'events (no compaction succeeded)']);
  });

  it('should say if no delete returned a position', () => {
    const { examined } = check(...WRITES.with(1, remove(null)), poll([A, C, D]));
    assert.equal(examined.what, 'events (no delete returned a position)');
  });

  it('should need a final poll of each subscriber', () => {
    const failed = call('poll', 's1', 'final', null, 'info');
    assert.equal(judge(...WRITES, poll(ALL), failed), 'unknown');
    assert.equal(judge(...WRITES, poll(ALL), failed, poll(ALL, { subscription: 1 })), true);
  });

  it('should not pass if shared connections only ever serve one of their subscribers', () => {
    const shared = (subscription, events = ALL) => poll(events, { subscription, value: { subscribers: 50 } });
    const start = [...WRITES, poll(ALL), shared(1), shared(2)];
    assert.equal(judge(...start, shared(3)), 'unknown');
    assert.equal(judge(...start, shared(3, [...ALL, [...A, 1]])), true);
    assert.equal(judge(...start, shared(3, [])), true);
  });
});
