/** What the checkers of locks, consensus, commitment and sagas give to the first screen of a report. */
import assert from 'node:assert/strict';
import {
  agreement,
  atomicCommitment,
  consensus,
  electionSafety,
  eventualRelease,
  fencing,
  logPatterns,
  lostUpdate,
  mutualExclusion,
  saga,
  sessions,
  watches,
} from '../../../../checkers/index.ts';
import { AuditedMachine } from '../../../../targets/lib/replicated-log/audit.ts';
import { SessionStore } from '../../../../targets/lib/replicated-log/sessions.ts';
import { at, call } from '../timed.ts';

const MS = 1e6;
const problemOf = (checker, history, logs = {}) =>
  checker.check(history, { logs, timeoutMs: 1000 }).problems[0];
const entry = (time, event, fields = {}) => ({ time, level: 'info', event, ...fields });
const ok = (from, to, ...rest) => call(from * MS, to * MS, ...rest);

/** Each lane as a line, with times in milliseconds. `!` marks what is wrong. */
function drawn({ figures }) {
  const time = (moment) => (moment === 'open' ? '' : (moment.logged ?? moment / MS));
  const mark = ({ from, to, label, look }) =>
    `${look === 'wrong' ? '!' : ''}${label} @${time(from)}${to === undefined ? '' : `-${time(to)}`}`;
  return figures
    .find(({ shape }) => shape === 'lanes')
    .lanes.map(({ name, marks }) => `${name}: ${marks.map(mark).join('; ')}`);
}

describe('figures of locks', () => {
  const grant = (time, process, token, f = 'acquire') =>
    ok(time, time + 1, process, f, { token, untilMs: 10 });
  const [a, b] = [
    { id: 'a', token: 1, base: 0, version: 2 },
    { id: 'b', token: 2, base: 0, version: 1 },
  ];
  const handedOver = [
    ...grant(0, 0, 1),
    ...grant(5, 0, 1, 'renew'),
    ...grant(20, 1, 2),
    ...ok(22, 23, 1, 'update', b),
  ];

  it('should draw both holders, their writes and the certain overlap', () => {
    const problem = problemOf(
      mutualExclusion,
      at(...grant(0, 0, 1), ...grant(5, 1, 2), ...ok(7, 8, 1, 'update', b)),
    );
    assert.deepEqual(drawn(problem), [
      'process 0: acquire @0-1; holds, token 1 @1-10',
      'process 1: !holds, token 2 @6-15',
      'resource: write of item b, token 2 @7-8',
    ]);
    assert.deepEqual(problem.figures[0].overlap, {
      from: 6 * MS,
      to: 10 * MS,
      label: 'both held it for 4 ms',
    });
    assert.equal(problemOf(mutualExclusion, at(...handedOver)), undefined);
  });

  it('should end an overlap of leaders that never resign with the history', () => {
    const problem = problemOf(
      mutualExclusion,
      at(...ok(0, 1, 0, 'campaign'), ...ok(2, 3, 1, 'campaign'), ...ok(8, 9, 2, 'leader')),
    );
    assert.match(problem.sentence, /Both led for at least 6 ms/);
    assert.deepEqual(JSON.parse(JSON.stringify(problem)), problem);
  });

  it('should draw the lost write below the renewed holds of both writers', () => {
    for (const checker of [fencing, lostUpdate]) {
      assert.deepEqual(drawn(problemOf(checker, at(...handedOver, ...ok(7, 25, 0, 'update', a)))), [
        'process 0: holds, token 1 @1-15',
        'process 1: holds, token 2 @21-30',
        'resource: lost: write of item b, token 2 @22-23; !write of item a, token 1 @7-25',
      ]);
      assert.equal(problemOf(checker, at(...handedOver)), undefined);
    }
  });

  it('should call no write lost that was read, and give no time to one that only a read shows', () => {
    const read = ok(40, 41, 2, 'read', { value: ['b', 'a'], effects: [b, { ...a, base: 1 }] });
    assert.equal(
      drawn(problemOf(fencing, at(...handedOver, ...read))).at(-1),
      'resource: write of item b, token 2 @22-23; !write of item a, token 1 (found by a read) @41',
    );
  });

  it('should draw a long wait below the last grant', () => {
    const history = at(...grant(0, 0, 1), ...ok(5, 105, 1, 'acquire'));
    assert.deepEqual(drawn(problemOf(eventualRelease(50), history)), [
      'process 0: last known grant @0-1',
      'clients: !1 attempt in 100 ms @5-105',
    ]);
    assert.equal(problemOf(eventualRelease(100), history), undefined);
  });

  it('should blame the call that contradicts a session or a change', () => {
    const expired = at(
      ...ok(0, 1, 0, 'open', { session: 8, untilMs: 50 }),
      ...ok(2, 20, 0, 'sleep', { expired: true }),
    );
    assert.deepEqual(drawn(problemOf(sessions(100), expired)), [
      'session 8: guaranteed lifetime @1-50',
      'process 0: open @0-1; !sleep → expired @2-20',
    ]);
    const change = (version) => ({ version, zxid: version + 1 });
    const stale = at(
      ...ok(0, 1, 0, 'set', change(1)),
      ...ok(7, 8, 1, 'watch', { seen: change(0), event: change(1) }),
    );
    const { culprit, mismatch } = problemOf(watches({ toldWithinMs: 1, recoveredWithinMs: 1 }), stale);
    assert.deepEqual([culprit, mismatch], [2, { expected: 'version 1 or later', got: 'version 0' }]);
  });
});

describe('figures from logs', () => {
  it('should draw leaders until they step down or fall silent, and the node that voted twice', () => {
    const vote = (time, candidate) => entry(time, 'voted', { term: 3, for: candidate });
    const problem = problemOf(electionSafety, [], {
      n1: [entry(2, 'became-leader', { term: 3 }), entry(6, 'applied'), entry(50, 'recovered')],
      n2: [entry(5, 'became-leader', { term: 3 }), entry(9, 'became-follower')],
      n3: [vote(1, 'n1'), vote(4, 'n2')],
      n4: [vote(1, 'n1'), vote(2, 'n1')],
    });
    assert.deepEqual(drawn({ figures: problem.figures.slice(1) }), [
      'n1: !leads term 3 @2-6',
      'n2: !leads term 3 @5-9',
      'n3: votes for n1 @1; votes for n2 @4',
    ]);
    assert.equal(problem.figures[0].overlap, undefined);
  });

  it('should draw the first node that learned each value', () => {
    const chosen = (time, value) => [entry(time, 'chosen', { instance: 1, value })];
    const problem = problemOf(consensus, [], { n1: chosen(5, 7), n2: chosen(2, 7), n3: chosen(9, 8) });
    assert.deepEqual(drawn(problem), ['n2: !learns 7 @2', 'n3: !learns 8 @9']);
  });

  it('should name the node, the moment and the first line of a crash, but not a command', () => {
    const problem = problemOf(logPatterns(), [], {
      n2: [entry(7, 'crashed', { message: 'assertion failed\nat x' })],
    });
    assert.equal(problem.sentence, 'n2 logged a failed assertion: "crashed" (assertion failed).');
    assert.deepEqual(drawn(problem), ['n2: !crashed @7']);
    assert.equal(
      problemOf(logPatterns(), [], { n2: [entry(7, 'applied', { commands: [[0, 'assertion']] })] }),
      undefined,
    );
  });

  it('should find a failed assertion in a name or deep in a value', () => {
    const found = (fields) => problemOf(logPatterns(), [], { n2: [entry(7, 'noted', fields)] }) !== undefined;
    assert.equal(found({ causes: [null, { name: 'AssertionError' }] }), true);
    assert.equal(found({ assertion: 1 }), true);
    assert.equal(found({ causes: [null, { name: 'TimeoutError' }] }), false);
  });
});

describe('figures of replicas that disagree', () => {
  /** The log of a replica that writes the number of each slot, except in the odd ones. */
  function logOf(slots, odd = {}, stepMs = 1) {
    const log = [];
    let now = 0;
    const machine = new AuditedMachine(new SessionStore(1), {
      log: { info: (event, fields) => log.push(entry(now, event, fields)) },
      clock: { monotonic: () => now },
    });
    for (let slot = 1; slot <= slots; slot++) {
      now += stepMs;
      machine.apply(slot, { f: 'write', key: 1, value: odd[slot] ?? slot, once: null });
    }
    return log;
  }

  it('should show the commands and times of the first differing slot, which has no digest', () => {
    const { sentence, figures } = problemOf(agreement, [], {
      n1: logOf(128),
      n2: logOf(128, { 70: 0, 90: 0 }, 2),
    });
    assert.equal(sentence, 'In slot 70, n1 applied write 70 on key 1, but n2 applied write 0 on key 1.');
    assert.deepEqual(figures[0].rows.slice(1, 3), [
      ['key', '1', '1'],
      ['value', { wrong: '70' }, { wrong: '0' }],
    ]);
    assert.deepEqual(drawn({ figures }), ['n1: write 70 on key 1 @70', 'n2: !write 0 on key 1 @140']);
    assert.equal(problemOf(agreement, [], { n1: logOf(128), n2: logOf(128, {}, 2) }), undefined);
  });

  it('should cut long commands short', () => {
    const { figures } = problemOf(agreement, [], { n1: logOf(1), n2: logOf(1, { 1: 'x'.repeat(5000) }) });
    assert.match(figures[0].rows[0][2].wrong, /^.{160}…$/);
  });

  it('should fall back on digests beyond the limit of commands per second', () => {
    const logs = { n1: logOf(2048, {}, 0), n2: logOf(2048, { 2000: 0 }, 0) };
    assert.equal(logs.n1.flatMap(({ commands }) => commands).length, 1024);
    assert.equal(
      problemOf(agreement, [], logs).sentence,
      'n1 and n2 applied different commands in slot 2048 or before it.',
    );
  });
});

describe('figures of atomic commitment', () => {
  const steps = [['w', 1, 5]];
  const txn = (process) => [
    [0, process, 'invoke', 'txn', steps],
    [9 * MS, process, 'ok', 'txn', steps],
  ];
  const yes = entry(2, 'voted', { transaction: 7, vote: 'yes' });
  const logs = {
    n1: [entry(1, 'began', { transaction: 7, steps })],
    n2: [
      yes,
      entry(3, 'recovered', { inDoubt: [7] }),
      entry(4, 'decided', { transaction: 7, decision: 'commit' }),
    ],
    n3: [yes, entry(6, 'recovered', { aborted: [7] })],
  };

  it('should draw the client, the coordinator and the states of the participants', () => {
    assert.deepEqual(drawn(problemOf(atomicCommitment, at(...txn(0)), logs)), [
      'process 0: txn succeeded @0-9',
      'n1, coordinator: began @1-',
      'n2: prepared @2-4; !committed @4-',
      'n3: prepared @2-6; !restarts as aborted @6-',
    ]);
  });

  it('should link an operation only if no other has the same steps', () => {
    assert.deepEqual(problemOf(atomicCommitment, at(...txn(0)), logs).operations, [0, 1]);
    assert.equal(problemOf(atomicCommitment, at(...txn(0), ...txn(1)), logs).operations, undefined);
  });

  it('should give a lane to a coordinator that logged nothing about the transaction', () => {
    const n1 = [entry(0, 'decided', { transaction: 6, decision: 'abort', votes: { n2: 'no' } })];
    assert.equal(problemOf(atomicCommitment, [], { ...logs, n1 }).figures[0].lanes[0].node, 'n1');
  });
});

describe('figures of sagas', () => {
  const plan = { sequence: ['a', 'b'].map((step) => ({ step, at: 'shop', item: step, add: 0 })) };
  const entries = [
    ['a', 'done'],
    ['b', 'done'],
    ['a', 'undone'],
  ].map(([step, kind], clock) => ({ saga: 's', step, kind, item: step, add: 0, clock }));
  const history = at(
    [0, 0, 'invoke', 'buy', { id: 's', plan }],
    [9 * MS, 0, 'fail', 'buy'],
    ...ok(20, 21, 1, 'audit', { shop: { entries, items: {} } }),
  ).map((operation) => ({ ...operation, node: 'n1' }));

  it('should draw the effects in the ledger, and not one that a crash undid', () => {
    const n2 = [entries[0], ...entries].map((fields, time) => entry(time, 'step', fields));
    const problem = problemOf(saga, history, { n2 });
    assert.equal(problem.sentence, 'Saga "s" was left half done: "b" stayed done, but "a" was compensated.');
    assert.deepEqual(drawn(problem), [
      'n1, runs the saga: answers "failed" @0-9',
      'n2, a: done @1-3; !compensated @3-',
      'n2, b: !done @2-',
    ]);
  });

  it('should show the ledger as a table without logs', () => {
    assert.deepEqual(problemOf(saga, history).figures[0].rows, [
      ['a', { wrong: 'done (0), compensated (2)' }],
      ['b', { wrong: 'done (1)' }],
    ]);
  });
});
