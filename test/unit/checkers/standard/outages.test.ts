/** What the checker `recovery` makes of an audit, and of a wait that ended before the recovery limit. */
import assert from 'node:assert/strict';
import { recovery } from '../../../../checkers/standard/recovery.ts';
import { TICK, alone, history } from '../histories.ts';

const PASSED = {
  beganNs: 0,
  limitMs: 60_000,
  outages: [],
  unread: [],
  attempts: 7,
  nodes: [],
  servedWithout: [],
};
const kill = (id: number) =>
  ['start-kill', 'stop-kill'].flatMap((f) => [
    ['nemesis', 'info', f, { id, kind: 'all' }],
    ['nemesis', 'info', f, 'done'],
  ]);
const check = (...entries) =>
  recovery.check(history(...entries), { logs: {}, timeoutMs: 1000, isExternal: true });
const audit = (result = {}) =>
  check(...alone(0, 'write', 1), ...kill(0), ...kill(1), [
    'nemesis',
    'info',
    'audit',
    { ...PASSED, ...result },
  ]);
const outage = (fields = {}) => ({
  f: 'write',
  key: 4,
  error: 'locked',
  servedNs: 0,
  failedNs: 4 * TICK,
  ...fields,
});

describe('the outcome of an audit', () => {
  it('should pass without an outage', () => {
    const { valid, summary, notes } = audit({ servedWithout: [['n1']] });
    assert.deepEqual([valid, notes], [true, undefined]);
    assert.equal(summary, 'The audit found no outage, also without n1.');
  });

  it('should name the keys, the error and the fault, and no single node if every node fails', () => {
    const { valid, summary, problems } = audit({
      outages: [outage({ key: 12 }), outage(), outage({ node: 'n2' })],
    });
    assert.deepEqual([valid, problems[0].kind], [false, 'key did not recover']);
    assert.match(
      summary,
      /^No node served write on the keys 4 and 12 for at least 60 s, .*"locked".* kill:all at [^,]*\.$/,
    );
  });

  it('should name the nodes, and say if several faults may be the cause', () => {
    const { summary, problems } = audit({ outages: [outage({ node: 'n2', failedNs: 9 * TICK })] });
    assert.deepEqual([problems[0].kind, problems[0].nodes], ['node did not recover', ['n2']]);
    assert.match(
      summary,
      /^n2 served no write on the key 4 .* the last of 2 faults since the last success\.$/,
    );
  });

  it('should be unknown if the time ran out before a written key was read', () => {
    const { valid, summary } = audit({ unread: [3] });
    assert.equal(valid, 'unknown');
    assert.match(summary, /on the key 3, so acknowledged writes may be lost/);
  });

  it('should be unknown if a node of a server has stopped serving, unless it is a follower', () => {
    const judge = (node, keyCount = 4) =>
      audit({ keyCount, nodes: [{ node: 'n3', before: 10, after: 0, isFollower: false, ...node }] });
    assert.partialDeepStrictEqual(judge({}), {
      valid: 'unknown',
      summary: 'n3 served operations before the faults, and none after them.',
    });
    for (const { valid } of [
      judge({ isFollower: true }),
      judge({ after: 1 }),
      judge({ before: 0 }),
      judge({}, 0),
    ])
      assert.equal(valid, true);
  });

  it('should take a silent node for a deposed leader only if another node has taken its place', () => {
    const judge = (before) =>
      audit({
        keyCount: 4,
        nodes: [
          { node: 'n1', before: 10, after: 0, isFollower: false },
          { node: 'n2', before, after: 50, isFollower: false },
        ],
      }).valid;
    assert.deepEqual([judge(0), judge(10)], [true, 'unknown']);
  });

  it('should not apply if the audit was stopped', () => {
    const applies = (value) => recovery.applies(history(['nemesis', 'info', 'audit', value]));
    assert.deepEqual([applies(PASSED), applies({ ...PASSED, wasStopped: true })], [true, false]);
  });
});

describe('a wait in which the system only refused', () => {
  const refused = [
    [0, 'invoke', 'write', 2],
    [0, 'fail', 'write', 2, { error: 'no leader' }],
  ];
  const wait = (fields = {}) => [
    'nemesis',
    'info',
    'recovery',
    { healed: 0, limit: 0, stuck: [], ...fields },
  ];

  it('should fail only if the system had served before the wait ended', () => {
    assert.equal(check(...alone(0, 'write', 1), ...refused, wait()).valid, false);
    const late = check(...refused, wait(), ...alone(0, 'write', 1));
    assert.equal(late.valid, 'unknown');
    assert.match(late.problems[0].explanation, /first served at .* `ready`/);
  });

  it('should fail for a single function only if the run owes that function', () => {
    const judge = (fields) =>
      check(...alone(0, 'write', 1), ...refused, wait({ stuck: ['write'], ...fields })).valid;
    assert.deepEqual([judge({ isOwed: true }), judge({})], [false, 'unknown']);
  });
});
