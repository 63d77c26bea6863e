/** The words and figures of problems: they add up, they have the operations that matter, and they have a time. */
import assert from 'node:assert/strict';
import { listFigureMoments } from '../../../harness/history/figure.ts';
import { nonBlocking } from '../../../checkers/commit/non-blocking.ts';
import { durability } from '../../../checkers/durability/checker.ts';
import { isolation } from '../../../checkers/isolation/checker.ts';
import { linearizable } from '../../../checkers/linearizable/index.ts';
import { mutualExclusion } from '../../../checkers/locks/mutual-exclusion.ts';
import { files } from '../../../checkers/models/files.ts';
import { electionSafety } from '../../../checkers/replication/election-safety.ts';
import { errorWords } from '../../../checkers/standard/error-kinds.ts';
import { counter } from '../../../checkers/workloads/counter.ts';
import { describeMismatch } from '../../../harness/history/checker.ts';
import { callsAt } from '../../../harness/history/operation.ts';
import { drawn } from './drawn.ts';
import { alone, history } from './histories.ts';
import { at, call } from './timed.ts';

async function problemIn(checker, entries, logs = {}) {
  return (await checker.check(entries, { logs, timeoutMs: 10_000 })).problems[0];
}

const onKey = (...calls) => history(...calls.flat()).map((entry) => ({ ...entry, key: 2 }));
const read = (value) => alone(9, 'read', null, value);
const ending = (type, f, value) => [
  [3, 'invoke', f, value],
  [3, type, f, value],
];
const adds = (length) => Array.from({ length }, () => alone(1, 'add', 1)).flat();

describe('evidence against a value', () => {
  it('should expect a sibling where a later value would not do', async () => {
    const entries = onKey(alone(1, 'write', 0, []), alone(2, 'write', 135, []), read([135]));
    const problem = await problemIn(durability({ siblings: true }), entries);
    assert.equal(describeMismatch(problem), 'Expected siblings that include 0, got [135].');
    const single = await problemIn(
      durability(),
      onKey(alone(2, 'write', 135), alone(1, 'write', 0), read(135)),
    );
    assert.equal(describeMismatch(single), 'Expected 0 or a value written later, got 135.');
  });

  it('should expect a value without its key', async () => {
    const problem = await problemIn(linearizable('kv'), onKey(alone(1, 'write', 22), read(24)));
    assert.equal(describeMismatch(problem), 'Expected 22, got 24.');
  });

  it('should show the failed operation whose value was read', async () => {
    const after = (type) => onKey(alone(1, 'write', 22), ending(type, 'cas', [22, 24]), read(24));
    const { sentence, kind, figures } = await problemIn(linearizable('kv'), after('fail'));
    assert.equal(sentence, 'Read by process 9 saw 24, though the cas of that value had failed.');
    assert.equal(kind, 'impossible answer');
    assert.deepEqual(drawn(figures[0]), ['process 3 | cas [22,24] (failed)', 'process 9 | !read → 24']);
    assert.equal(await problemIn(linearizable('kv'), after('info')), undefined);
  });

  it('should count the operations that it shows', async () => {
    const entries = onKey(alone(1, 'write', 1), ending('info', 'write', 2), read(2), read(1));
    const { explanation, operations } = await problemIn(linearizable('kv'), entries);
    assert.match(explanation, / 2 of the 4 operations shown are impossible together/);
    assert.equal(callsAt(operations, entries).length, 4);
  });

  it('should name files by path and text', async () => {
    const write = alone(1, 'write', { path: '/b', text: 'x', length: 1 }, { chunks: [7] });
    const { figures } = await problemIn(
      linearizable(files),
      onKey(write, alone(1, 'read', { path: '/b' }, 'y')),
    );
    assert.deepEqual(drawn(figures[0]), ['process 1 | write /b "x" | !read /b → "y"', 'value | {/b: "x"}']);
  });

  it('should name the place at which two lists part', async () => {
    const appends = [1, 2, 3].map((value) => alone(1, 'txn', [['append', 'x', value]]));
    const reads = [
      [1, 3],
      [1, 2, 3],
    ].map((list) => alone(2, 'txn', [['r', 'x', null]], [['r', 'x', list]]));
    const { sentence } = await problemIn(isolation(), history(...appends.flat(), ...reads.flat()));
    assert.match(sentence, /element 2 is 3 for T1, but 2 for T2/);
  });

  it('should keep that place in long lists', async () => {
    const all = Array.from({ length: 30 }, (_, value) => value);
    const appends = all.flatMap((value) => alone(1, 'txn', [['append', 'x', value]]));
    const reads = [all.toSpliced(9, 1), all].flatMap((list) =>
      alone(2, 'txn', [['r', 'x', null]], [['r', 'x', list]]),
    );
    const { sentence, figures } = await problemIn(isolation(), history(...appends, ...reads));
    const lists = [
      '[… 6 more …, 6,7,8,10,11,12,13, … 16 more …]',
      '[… 6 more …, 6,7,8,9,10,11,12, … 17 more …]',
    ];
    assert.ok(
      lists.every((list) => sentence.includes(list)),
      sentence,
    );
    assert.deepEqual(drawn(figures[0]), [`T1 | !r x → ${lists[0]}`, `T2 | !r x → ${lists[1]}`]);
  });

  it('should say why two overlapping reads must agree', async () => {
    const writes = (type) => [
      [1, 'invoke', 'write', 1],
      [2, 'invoke', 'write', 2],
      [1, type, 'write', 1],
      [2, 'ok', 'write', 2],
    ];
    const reads = [
      [3, 'invoke', 'read'],
      [4, 'invoke', 'read'],
      [3, 'ok', 'read', 2],
      [4, 'ok', 'read', 1],
    ];
    const { sentence } = await problemIn(linearizable('kv'), onKey(writes('ok'), reads));
    assert.match(sentence, /^Read → 1 .* contradicts read → 2: neither value was written during/);
    assert.equal(await problemIn(linearizable('kv'), onKey(writes('info'), reads)), undefined);
  });

  it('should round the duration in an error, and no other number', () => {
    const errors = ['no answer within 0.49713299999712035 ms', 'waited 2999.71234 ms for 10.0.0.123'];
    assert.equal(
      errorWords(errors.map((error) => ({ error }))),
      '"no answer within 0.5 ms" (1), "waited 3000 ms for 10.0.0.123" (1)',
    );
  });
});

describe('evidence against a sum', () => {
  const ended = (sum) => onKey(adds(39), read(39), adds(2), ending('info', 'add', 1), adds(3), read(sum));

  it('should draw every addition since the last read', async () => {
    const problem = await problemIn(linearizable('counter'), ended(46));
    assert.equal(describeMismatch(problem), 'Expected at most 45, got 46.');
    assert.deepEqual(drawn(problem.figures[0]), [
      'others | 5 operations added 5',
      'process 9 | read → 39 | !read → 46',
      'process 3 | add 1 → ? (counted twice?)',
    ]);
    assert.equal(await problemIn(linearizable('counter'), ended(45)), undefined);
  });

  it('should suspect no addition of counting twice if the sum is too low', async () => {
    const problem = await problemIn(linearizable('counter'), ended(43));
    assert.equal(describeMismatch(problem), 'Expected at least 44, got 43.');
    assert.doesNotMatch(JSON.stringify(problem), /counted/);
  });

  for (const checker of [linearizable('counter'), counter()])
    it(`should let ${checker.name} suspect the slow addition after the last right read`, async () => {
      const entries = onKey(adds(5), read(5), adds(5), read(11));
      const slowed = entries.map((entry) => ({
        ...entry,
        time: entry.time + (entry.index > 2 ? 5e9 : 0) + (entry.index > 14 ? 2e9 : 0),
      }));
      const { explanation } = await problemIn(checker, slowed);
      assert.match(explanation, /too often: add 1 at operation 14 \(took 2 s\)\.$/);
    });
});

describe('evidence against two holders', () => {
  async function lanesWith(untilMs, release) {
    const grants = [
      call(0, 1e6, 0, 'acquire', { untilMs }),
      call(8e6, 20e6, 1, 'acquire'),
      call(9e6, 40e6, 2, 'acquire'),
    ];
    return drawn((await problemIn(mutualExclusion, at(...grants.flat(), ...release))).figures[0]);
  }
  const HOLDERS = ['process 1 | acquire | holds', 'process 2 | !holds'];

  it('should draw a release by a process whose lease had ended', async () => {
    for (const from of [10e6, 25e6])
      assert.deepEqual(
        await lanesWith(5, call(from, 30e6, 0, 'release')),
        HOLDERS.toSpliced(1, 0, 'process 0 | release by a non-holder'),
      );
  });

  it('should draw no release that was rightful or refused', async () => {
    assert.deepEqual(await lanesWith(15, call(10e6, 30e6, 0, 'release')), HOLDERS);
    assert.deepEqual(
      await lanesWith(5, [
        [25e6, 0, 'invoke', 'release'],
        [30e6, 0, 'fail', 'release'],
      ]),
      HOLDERS,
    );
  });
});

describe('evidence from logs', () => {
  it('should end with the second election of a term, and draw the rest apart', async () => {
    const leads = (time) => [
      { event: 'became-leader', time, term: 1 },
      { event: 'applied', time: 900 },
    ];
    const { figures } = await problemIn(electionSafety, [], { n1: leads(50), n2: leads(10), n3: leads(20) });
    assert.deepEqual(
      figures.map((figure) => Math.max(...listFigureMoments(figure).map(({ logged }) => logged))),
      [20, 900],
    );
  });

  it('should have the time of an early commit, and say its sentence once', async () => {
    const logs = { n3: [{ event: 'committed-while-uncertain', time: 70, transaction: 1 }] };
    const { figures, sentence, explanation } = await problemIn(
      nonBlocking(() => 1000),
      [],
      logs,
    );
    assert.deepEqual(listFigureMoments(figures[0]), [{ logged: 70 }]);
    assert.ok(!explanation.includes(sentence));
  });
});
