/** The findings of searches that keep going, and known failures with faults, in the verdict of a suite or a merge. */
import assert from 'node:assert/strict';
import { joinAttempts } from '../../../../../harness/suite/attempts.ts';
import type { FindingLine, Journal, RunLine } from '../../../../../harness/suite/journal.ts';
import { judgeSuite } from '../../../../../harness/suite/judge.ts';
import { gateSummary } from '../../../../../reports/suite/gate-terminal.ts';
import { journalWith, runLine } from '../../../../support/journals.ts';

const LOST = 'safe: lost';
const STUCK = 'live: stuck';

const judge = (...journals: Journal[]) => judgeSuite(joinAttempts(journals), 'store');
const count = ({ findings }) =>
  findings.map(({ name, failure, runs }) => `${runs} ${name ?? failure}`).sort();
const failed = (run: number, faultKinds: string[] | undefined, failures = [LOST]): RunLine =>
  runLine(run, { valid: false, failures, faultKinds, sentence: 'Failed.' });
const knowing = (...failures: string[]) => ({
  known: [{ entries: [0], failures, reason: 'accepted', expires: '2030-01-01' }],
});

function found(
  seed: number,
  needs: string[],
  { failure = LOST, operations = 5, also = [], others = [] } = {},
): FindingLine {
  const shrunk = { operations, faults: 1, nodes: 3 };
  const example = { seed: String(seed), directory: `raft/run-${seed}`, hasReport: true, shrunk };
  return {
    line: 'finding',
    entry: 0,
    name: '',
    failure,
    runs: 1 + others.length,
    seeds: [seed, ...others].map(String),
    needs,
    also,
    isProved: true,
    afterMs: 1,
    ...example,
  };
}

describe('a run that fails two checks', () => {
  it('should have the sentence of the first, and say so under the name of the second', () => {
    const tell = (rules) => {
      const [{ failure, sentence }] = judge(
        journalWith([failed(1, [], [LOST, STUCK])], 1, 1, rules),
      ).findings;
      return [failure, sentence];
    };
    assert.deepEqual(tell({}), [LOST, 'Failed.']);
    assert.deepEqual(tell(knowing(LOST)), [STUCK, 'From another check, "safe": Failed.']);
  });
});

describe('the findings of shards', () => {
  const first = [
    failed(1, ['kill:one']),
    failed(2, ['kill:all', 'disk:full']),
    found(1, ['kill'], { others: [2] }),
  ];
  const second = [
    failed(3, ['kill:one']),
    failed(4, ['pause:one']),
    found(3, ['kill'], { operations: 2 }),
    found(4, ['pause']),
  ];

  it('should be listed once, with the runs of all and the smallest repro', () => {
    const gate = judge(journalWith(first, 1, 2), journalWith(second, 2, 2));
    assert.deepEqual(count(gate), [`1 ${LOST} under pause`, `3 ${LOST} under kill`]);
    assert.equal(gate.findings.find(({ runs }) => runs === 3).report, 'store/raft/run-3/report.html');
  });

  it('should not count twice if a shard was repeated', () => {
    const again = journalWith(first, 1, 1, { started: '2026-03-01T13:00:00.000Z' });
    assert.deepEqual(count(judge(journalWith(first), again)), [`2 ${LOST} under kill`]);
  });

  it('should include one that never decided a run, and one that only a rerun has shown', () => {
    for (const failures of [[LOST, STUCK], [LOST]]) {
      const gate = judge(
        journalWith([
          failed(1, ['kill:one'], failures),
          found(1, ['kill']),
          found(1, [], { failure: STUCK }),
        ]),
      );
      assert.deepEqual(count(gate), [`1 ${STUCK} without faults`, `1 ${LOST} under kill`]);
      assert.match(gate.entries[0].words, /^1 of 1 run failed/);
    }
  });

  it('should include the runs that showed only a failure that comes with them', () => {
    const lines = [
      failed(1, []),
      failed(2, [], ['safe: stale']),
      found(1, [], { also: ['safe: stale'], others: [2] }),
    ];
    assert.deepEqual(count(judge(journalWith(lines))), [`2 ${LOST} without faults`]);
  });

  it('should lose no failure that no list explains, as of a shard that was killed', () => {
    const gate = judge(
      journalWith([...first, failed(5, ['clock:jump']), failed(6, ['kill:one'], [LOST, STUCK])]),
    );
    assert.deepEqual(count(gate), [`2 ${LOST}`, `2 ${LOST} under kill`]);
    assert.deepEqual(gate.findings.find(({ name }) => name === undefined).also, [STUCK]);
  });

  it('should be one if the repro of one shard shows the symptom of another, and count each run once', () => {
    const smallest = { failures: [STUCK, LOST], faults: ['kill'] };
    const stuck = [
      failed(3, ['kill:one'], [STUCK, LOST]),
      found(3, ['kill']),
      found(3, ['kill'], { failure: STUCK }),
    ];
    const judgeWith = (clues) =>
      judge(journalWith(first, 1, 2), journalWith(stuck.with(2, { ...stuck[2], ...clues }), 2, 2));
    const [lead, follower] = judgeWith({ smallest }).findings;
    assert.deepEqual([lead.runs, lead.followers.length, follower.shownUnder], [3, 1, lead.failure]);
    const apart = judgeWith({ needs: ['pause'], isProved: false }).findings;
    assert.deepEqual(
      apart.map(({ shownUnder }) => shownUnder),
      [undefined, undefined],
    );
    assert.deepEqual(apart[0].mayBeOneWith, [apart[1].name]);
  });

  it('should not excuse a symptom because another symptom of its bug is known', () => {
    const smallest = { failures: [STUCK, LOST], faults: ['kill'] };
    const lines = [
      failed(1, ['kill:one'], [STUCK, LOST]),
      { ...found(1, ['kill'], { failure: STUCK }), smallest },
    ];
    assert.equal(judge(journalWith([runLine(0), ...lines], 1, 1, knowing(LOST))).exitCode, 1);
    assert.equal(judge(journalWith([runLine(0), lines[0]], 1, 1, knowing(LOST, STUCK))).exitCode, 0);
  });

  it('should each be old or new by themselves', () => {
    const tried = (seed: string, same: number) =>
      ({ line: 'base', entry: 0, failure: LOST, seed, tried: 1, same, seen: same ? [LOST] : [] }) as const;
    const { findings } = judge(journalWith([...second, tried('3', 1), tried('4', 0)]));
    assert.deepEqual(
      findings.map(({ name, status }) => `${status} ${name}`),
      [`new ${LOST} under pause`, `old ${LOST} under kill`],
    );
  });

  it('should fit the screen, however many they are', () => {
    const lines = Array.from({ length: 30 }, (_, at) => [
      failed(at, ['kill:one'], [`safe: rule ${at}`]),
      found(at, ['kill'], { failure: `safe: rule ${at}` }),
    ]);
    const text = gateSummary(judge(journalWith(lines.flat())), {
      colour: false,
      width: 100,
      page: 'index.html',
    });
    assert.ok(text.split('\n').length <= 24, text);
    assert.match(
      text,
      /^Failure +safe: rule 0 under kill\n +1 run of raft; needs kill; repro: 5 operations, 3 nodes, 1 fault; May be /m,
    );
    assert.match(text, /… and 2\d more findings/);
  });
});

describe('a known failure with faults', () => {
  const judgeKnowing = (name: string, ...lines) =>
    judge(journalWith([runLine(0), ...lines], 1, 1, knowing(name)));

  it('should excuse only the runs that had them', () => {
    assert.equal(judgeKnowing(`${LOST} under kill`, failed(1, ['kill:one'])).exitCode, 0);
    const gate = judgeKnowing(`${LOST} under kill`, failed(1, ['kill:one']), failed(2, ['pause:one']));
    assert.deepEqual(
      gate.findings.map(({ status }) => status),
      ['failed', 'known'],
    );
    assert.match(
      gate.findings[0].note,
      /has "safe: lost under kill", but these runs did not have those faults/,
    );
  });

  it('should not excuse a run whose faults are not recorded, as a name without faults does', () => {
    const codes = [`${LOST} under kill`, LOST].map(
      (name) => judgeKnowing(name, failed(1, undefined)).exitCode,
    );
    assert.deepEqual(codes, [1, 0]);
  });

  it('should not excuse what a rerun has shown without them', () => {
    const run = failed(1, ['kill:one', 'pause:one']);
    assert.equal(judgeKnowing(`${LOST} under kill`, run).exitCode, 0);
    assert.equal(judgeKnowing(`${LOST} under kill`, run, found(1, ['pause'])).exitCode, 1);
  });

  it('should be ambiguous if it fits two messages, but not for two places of one', () => {
    const judgeWith = (origin: string) =>
      judgeKnowing(
        'uncaught: error under kill',
        ...['a, thrown in f.ts', origin].map((one, at) =>
          failed(at + 1, ['kill:one'], [`uncaught: error [${one}]`]),
        ),
      );
    assert.deepEqual(
      ['a, thrown in g.ts', 'b, thrown in f.ts'].map((origin) => judgeWith(origin).exitCode),
      [0, 1],
    );
  });
});
