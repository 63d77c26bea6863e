import assert from 'node:assert/strict';
import { attributeStatements } from '../../../../../../harness/run/checks/evidence/attribute.ts';
import { listAccesses } from '../../../../../../harness/run/checks/evidence/accesses.ts';
import { madeUp } from '../../scenarios.ts';
import { listGuessed } from './guessing.ts';

const BREAK = { family: 'statements', kind: 'reply', parameters: null };

/**
 * Even threads are on app-1. Each request is `[from, to, thread, f, value, type]`. The `log` has the statements of each
 * by its start, as `text → outcome → fault`, 1 ms apart.
 */
function findGuesses(requests, problem, { faults = [], log = {}, simulates = true } = {}) {
  const history = [
    ...requests.flatMap(([from, to, process, f, value, type = 'ok']) => [
      { ms: from, process, type: 'invoke', f, value },
      { ms: to, process, type, f, value, node: `app-${1 + (process % 2)}` },
    ]),
    ...faults.flatMap(({ id, start, end, healed = end }) => [
      { ms: start, process: 'nemesis', type: 'info', f: 'start-statements', value: { id } },
      { ms: end, process: 'nemesis', type: 'info', f: 'stop-statements', value: { id } },
      { ms: healed, process: 'nemesis', type: 'info', f: 'stop-statements', value: 'healed' },
    ]),
  ]
    .sort((a, b) => a.ms - b.ms)
    .map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
  const planned = { ...madeUp('1'), operations: undefined, nodes: ['db', 'app-1', 'app-2'], faults };
  const indexAt = (ms) => history.find(({ time }) => time === ms * 1e6).index;
  const saved = Object.entries(log).flatMap(([ms, lines]) =>
    lines.map((line, place) => {
      const [text, outcome, fault = ''] = line.split(' → ');
      return { atMs: Number(ms) + place + 1, to: 'db', text, outcome, fault, operation: indexAt(ms) };
    }),
  );
  const accesses = listAccesses(attributeStatements(saved, { history, startedMs: 0 }), history);
  const run = {
    scenario: planned,
    history,
    accesses,
    problem: { title: 'Wrong', ...problem, operations: problem.at?.map(indexAt) },
  };
  // In the simulator, the guesses for any system follow with higher ranks.
  const guesses = listGuessed(run, 'application', { simulates }).filter(
    ({ rank }) => !simulates || rank === 0,
  );
  return guesses.map(({ scenario }) => scenario).filter(({ operations }) => operations);
}

function format({ operations, faults }) {
  const requests = operations.map(({ f, value, at, thread }) => `${f} ${value} at ${at} by ${thread}`);
  return [...requests, ...faults.map(({ plan }) => plan.kind)].join(', ');
}

describe('the guesses of an application', () => {
  const requests = [
    [100, 110, 0, 'invite', 'ann'],
    [200, 210, 1, 'invite', 'bob'],
    [300, 310, 2, 'invite', 'ann', 'fail'],
    [400, 410, 3, 'found', null],
    [5000, 5040, 6, 'accept', 'ann'],
    [5007, 5020, 4, 'accept', 'ann'],
    [5010, 5030, 5, 'accept', 'bob'],
  ];
  const race = { at: [5000, 5007] };

  it('should begin with the culprits at one instant, on the first clients of their instance', () => {
    const [first, second] = findGuesses(requests, race);
    assert.equal(format(first), 'accept ann at 0 by 0, accept ann at 0 by 2');
    assert.equal(first.concurrency, 3);
    assert.equal(format(second), 'accept ann at 250 by 0, accept ann at 250 by 2, delay');
  });

  it('should also put culprits of two instances on one, where they start equally cold', () => {
    const guesses = findGuesses(requests, { at: [5000, 5010] });
    assert.deepEqual(guesses.slice(1, 3).map(format), [
      'accept ann at 250 by 0, accept bob at 250 by 1, delay',
      'accept ann at 250 by 0, accept bob at 250 by 2, delay',
    ]);
  });

  const log = {
    100: ["INSERT INTO invitation (id, team) VALUES ('i1', 't') → INSERT 0 1"],
    200: ["INSERT INTO invitation (id, team) VALUES ('i2', 't') → INSERT 0 1"],
    400: [
      "SELECT * FROM invitation WHERE id = 'i2' → SELECT 1",
      "INSERT INTO team (id) VALUES ('u') → INSERT 0 1",
    ],
  };
  /** The requests before the culprits in each set, if a culprit has sent this statement. */
  function listPreparing(read, changes = {}): string[] {
    const guesses = findGuesses(requests, race, { log: { ...log, 5000: [read], ...changes } });
    const sets = guesses.map(({ operations }) => operations.filter(({ f }) => f !== 'accept'));
    return [...new Set(sets.map((set) => set.map(({ f, value }) => `${f} ${value}`).join(', ')))];
  }
  const READ = "SELECT * FROM invitation WHERE id = 'i1'";

  it('should begin with the request whose row a culprit has read, and end with the last of each function', () => {
    assert.deepEqual(listPreparing(`${READ} → SELECT 1`), ['invite ann', '', 'invite bob, found null']);
  });

  it('should keep the requests whose rows those have read in turn', () => {
    assert.equal(
      listPreparing("UPDATE team SET n = 1 WHERE id = 'u' → UPDATE 1")[0],
      'invite bob, found null',
    );
  });

  it('should keep none for a row that was not found, or not written', () => {
    const guesses = [
      listPreparing(`${READ} → SELECT 0`),
      listPreparing(`${READ} → SELECT 1`, { 100: [log[100][0].replace('INSERT 0 1', 'error 40001')] }),
    ];
    for (const sets of guesses) assert.deepEqual(sets, ['', 'invite bob, found null']);
  });

  it('should try the culprits alone before the last of several writers', () => {
    const sets = listPreparing("SELECT * FROM invitation WHERE team = 't' → SELECT 2");
    assert.deepEqual(sets.slice(0, 2), ['', 'invite bob']);
  });

  it('should try a long chain of likely sources after the smaller sets', () => {
    const reads = ['i1', 'i2'].map((id) => `SELECT * FROM invitation WHERE id = '${id}' → SELECT 1`);
    const last = [...reads, "INSERT INTO invitation (id, team) VALUES ('i3', 't') → INSERT 0 1"];
    const sets = listPreparing("SELECT * FROM invitation WHERE team = 't' → SELECT 3", { 400: last });
    assert.deepEqual(sets, ['', 'invite bob, found null', 'invite ann, invite bob, found null']);
  });

  it('should begin a fault at the statement that it broke after its planned end, and prepare before it', () => {
    const broken = { ...log, 5000: [`${READ} → SELECT 1`, 'COMMIT → COMMIT → reply cut'] };
    const findAimed = (healed) => {
      const faults = [{ id: 0, start: 4000, end: 4200, healed, plan: BREAK }];
      return findGuesses(requests, race, { faults, log: broken })[1];
    };
    const guess = findAimed(5500);
    assert.equal(
      format(guess),
      'invite ann at 0 by 0, accept ann at 250 by 2, accept ann at 257 by 4, reply',
    );
    assert.equal(guess.faults[0].start, 252);
    assert.doesNotMatch(format(findAimed(4300)), /reply/);
  });

  it('should keep the times under the faults that touched the culprits, and try other seeds for those', () => {
    const faults = [1000, 4900].map((start, id) => ({ id, start, end: start + 200, plan: BREAK }));
    const guesses = findGuesses(requests, race, { faults });
    const seeds = guesses
      .filter((guess) => format(guess) === 'accept ann at 100 by 0, accept ann at 107 by 2, reply')
      .map(({ seed }) => seed);
    assert.deepEqual(seeds, ['1', '2', '3']);
  });

  it('should try other seeds only for its delays on a real cluster, where each try takes seconds', () => {
    const faults = [{ id: 0, start: 4900, end: 5100, plan: BREAK }];
    const guesses = findGuesses(requests, race, { faults, simulates: false }).filter(
      ({ seed }) => seed === '3',
    );
    assert.deepEqual(guesses.map(format), ['accept ann at 250 by 0, accept ann at 250 by 2, delay']);
  });

  it('should take the requests in flight at a node if the problem names none', () => {
    const crash = { window: [5025e6, 5025e6], nodes: ['app-2'] };
    assert.equal(format(findGuesses(requests, crash)[0]), 'accept bob at 0 by 1');
    assert.deepEqual(findGuesses(requests, {}), []);
  });
});
