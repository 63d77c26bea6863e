/**
 * Progress of a majority that was left alone. It depends only on the history, and does not apply without such a
 * phase.
 */
import assert from 'node:assert/strict';
import { progress } from '../../../../checkers/index.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { TICK, alone, history, type Entry } from '../histories.ts';

const start: Json = { id: 7, alone: ['n1', 'n2', 'n3'], away: ['n4', 'n5'], kind: 'kill', limitMs: 10_000 };
const begin = (value: Json = start): Entry[] => [
  ['nemesis', 'info', 'start-progress', value],
  ['nemesis', 'info', 'start-progress', 'n4 n5 killed (confirmed: 2 of 2 nodes down)'],
];
const end = (confirmed = true): Entry[] => [
  [
    'nemesis',
    'info',
    'stop-progress',
    {
      id: 7,
      confirmed,
      nodes: { n1: { role: 'leader', epoch: 4 }, n2: { role: 'follower' }, n3: null, n4: null, n5: null },
    },
  ],
  ['nemesis', 'info', 'stop-progress', 'healed: n4 n5 killed'],
];

const failing = (process: number, f: string, error: string): Entry[] => [
  [process, 'invoke', f, 1],
  [process, 'fail', f, 1, { error }],
];
const write = alone(0, 'write', 1);
const read = alone(0, 'read', null, 1);

function check(...entries: readonly (readonly Entry[])[]): Promise<Verdict> | Verdict {
  return progress.check(history(...entries.flat()), { logs: {}, timeoutMs: 1000 });
}

describe('progress', () => {
  it('should accept a majority that completed every kind of operation, and report the time', async () => {
    const { valid, summary, details } = await check(
      begin(),
      failing(1, 'write', 'no leader'),
      write,
      read,
      end(),
    );
    assert.deepEqual([valid, details], [true, { tookMs: (7 * TICK) / 1e6 }]);
    assert.match(
      summary,
      /^n1, n2 and n3, a healthy majority without n4 and n5, completed write and read within 0.00 s of 10.00 s\.$/,
    );
  });

  it('should not blame a majority that has served, and was not asked for the rest', async () => {
    const readAt = (node) => [
      [1, 'invoke', 'read', null],
      [1, 'fail', 'read', null, { error: 'no quorum', node }],
    ];
    const judge = async (...attempts) => (await check(begin(), ...attempts, end())).valid;
    assert.equal(await judge(write, readAt('n4'), readAt('n5')), 'unknown');
    assert.equal(await judge(write, readAt('n4'), readAt('n1')), false);
    assert.equal(await judge(readAt('n4'), readAt('n5')), false);
  });

  it('should not pass if the audit has found an outage on an old key', async () => {
    const judge = async (outages) =>
      (await check(begin(), write, end(), [['nemesis', 'info', 'audit', { outages }]])).valid;
    assert.deepEqual([await judge([]), await judge([{ f: 'write', key: 0 }])], [true, 'unknown']);
  });

  it("should name the majority, the minority, the attempts and the nodes' statuses", async () => {
    const entries = [
      write,
      begin(),
      failing(1, 'write', 'no leader in term 3'),
      failing(2, 'write', 'no leader in term 4'),
      end(),
    ];
    const { valid, summary, problems } = await check(...entries);
    const [problem] = problems;
    assert.deepEqual([valid, problems.length], [false, 1]);
    assert.match(summary, /n1, n2 and n3, a healthy majority, completed no write in/);
    assert.deepEqual(problem?.operations, [4, 6]);
    assert.deepEqual(problem.window, [2 * TICK, 8 * TICK]);
    assert.deepEqual(
      problem.figures[0].lanes.map(({ name, marks }) => [name, marks[0].look]),
      [
        ['n1, n2, n3', 'state'],
        ['n4, n5', 'refused'],
        ['clients', 'wrong'],
      ],
    );
    assert.match(
      problem.explanation,
      /n4 and n5 were made unavailable \(kill\)\. The majority that was left, n1, n2 and n3, .* had 10\.00 s/,
    );
    assert.match(
      problem.explanation,
      /tried write 2 times and never succeeded: "no leader in term \d" \(1, and 1 with other numbers\)/,
    );
    assert.match(
      problem.explanation,
      /n1 said role "leader", epoch 4; n2 said role "follower"; n3 did not respond; n4/,
    );
    assert.equal((await check(...entries.slice(0, 3), alone(2, 'write', 2), end())).valid, true);
  });

  it('should not accept reads alone, nor operations before or after the phase', async () => {
    const stuck = failing(1, 'write', 'no leader');
    assert.equal((await check(begin(), stuck, read, end())).valid, false);
    assert.equal((await check(write, begin(), stuck, end(), write)).valid, false);
    assert.equal((await check(begin(), stuck, write, read, end())).valid, true);
  });

  it('should not count an operation with an unknown outcome as a success', async () => {
    const lost: Entry[] = [
      [1, 'invoke', 'write', 1],
      [1, 'info', 'write', 1, { error: 'timed out' }],
    ];
    assert.equal((await check(begin(), lost, end())).valid, false);
    assert.equal((await check(begin(), lost, write, end())).valid, true);
  });

  it('should be unknown if the phase was interrupted, or no operation was tried', async () => {
    const healing: Entry[] = [['nemesis', 'info', 'stop-progress', { id: 7 }]];
    for (const [entries, title] of [
      [[begin(), failing(1, 'write', 'no leader'), healing], 'Interrupted'],
      [[begin(), end()], 'Nothing tried'],
      [[begin(), write, end(false)], 'Isolation not confirmed'],
    ] as const) {
      const { valid, problems } = await check(...entries);
      assert.deepEqual([valid, problems[0]?.title], ['unknown', title]);
    }
  });

  it('should reject a stuck majority even if no probe saw that the minority was gone', async () => {
    assert.equal((await check(begin(), failing(1, 'write', 'no leader'), end(false))).valid, false);
  });

  it('should say so when there was no minority to take away', async () => {
    const both: Json = { id: 0, alone: ['n1', 'n2'], away: [], kind: null, limitMs: 10_000 };
    const { problems } = await check(begin(both), failing(1, 'write', 'no leader'), end());
    assert.match(
      problems[0]?.explanation ?? '',
      /Then no node was made unavailable\. The majority that was left, n1 and n2,/,
    );
    assert.match(
      (await check(begin(both), write, end())).summary,
      /^n1 and n2, a healthy majority, completed write/,
    );
  });

  it('should apply to a history with such a phase only', async () => {
    const applies = (...entries: Entry[]): unknown => progress.applies?.(history(...entries));
    assert.equal(applies(...begin()), true);
    assert.equal(applies(...write, ['nemesis', 'info', 'start-kill', { id: 1 }]), false);
    assert.equal((await check(write)).valid, 'unknown');
  });
});
