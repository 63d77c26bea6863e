/** The plan and the verdict of a suite that searches for races. test/e2e/gate/races.test.ts has the real runs. */
import assert from 'node:assert/strict';
import { gateJunit } from '../../../../reports/suite/gate-junit.ts';
import { gateSummary } from '../../../../reports/suite/gate-terminal.ts';
import { joinAttempts } from '../../../../harness/suite/attempts.ts';
import { createPlaceFormatter, requireConfig } from '../../../../harness/suite/config-shape.ts';
import type { Journal, Line } from '../../../../harness/suite/journal.ts';
import { judgeJournals, judgeSuite } from '../../../../harness/suite/judge.ts';
import { WHOLE } from '../../../../harness/suite/shards.ts';
import { listJournalRuns } from '../../../../harness/tasks/pages/journal-runs.ts';
import { planSuite } from '../../../../harness/tasks/suite/plan.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { entryNamed, journalWith, runLine } from '../../../support/journals.ts';
import { parseXml } from '../../../support/xml.ts';

describe('the plan of a suite with races', () => {
  const target = './operations.ts';
  async function plan(test: object, shard = WHOLE) {
    const config: unknown = { tests: [{ target, ...test }], scale: 3 };
    const place = createPlaceFormatter('c.ts');
    requireConfig(config, place);
    const { entries } = await planSuite(
      { config, home: `${ROOT}/test/fixtures/external/races`, place },
      { shard },
    );
    return entries[0];
  }
  const wordAfter = (flag: string, words: string[]) => words[words.indexOf(flag) + 1];

  it('should give each part of the pairs to one shard', async () => {
    const parts = [];
    for (const index of [1, 2, 3]) {
      const { share, seedAt, words } = await plan({}, { index, count: 3 });
      parts.push([share.count, wordAfter('--shard', words(seedAt(share.first)))]);
    }
    assert.deepEqual(parts, [
      [1, '1/3'],
      [1, '2/3'],
      [1, '3/3'],
    ]);
  });

  it("should record once, in the configuration's directory", async () => {
    const { name, runs, words } = await plan(
      { races: { record: 'npm test', strict: true } },
      { index: 1, count: 3 },
    );
    assert.deepEqual([name, runs], ['./operations.ts races strict record=npm test', 1]);
    assert.match(wordAfter('--record', words('1/1')), /^cd \S+\/external\/races \|\| exit; npm test$/);
    assert.ok(words('1/1').includes('--strict'));
  });

  it("should end the search with its own budget or the suite's, whichever is shorter", async () => {
    const { words } = await plan({ races: { budget: '5s' } });
    const budgets = [Infinity, 1200].map((leftMs) => wordAfter('--budget', words('1/1', leftMs)));
    assert.deepEqual(budgets, ['5000ms', '1200ms']);
  });

  const MISTAKES: [object, RegExp][] = [
    [{ races: true, timeLimit: '1s' }, /tests\[0\].timeLimit: races does not use this option/],
    [{ runs: 3 }, /tests\[0\].runs: a target without workloads is searched for races/],
    [{ races: 'yes' }, /tests\[0\].races: expected true, or options/],
    [{ races: { record: true } }, /tests\[0\].races.record: expected the command/],
    [{ races: { strikt: true } }, /tests\[0\].races: .*did you mean strict/],
    [{ runtime: 'sim' }, /tests\[0\].runtime: races does not work in the simulator/],
    [{ target: 'raft', races: true }, /tests\[0\].target: raft: races needs an application/],
  ];
  for (const [test, message] of MISTAKES)
    it(`should refuse ${JSON.stringify(test)}`, () => assert.rejects(plan(test), { message }));
});

describe('the verdict of a suite with races', () => {
  const LOST = 'races: lost update [account.balance]';
  const TWICE = 'races: duplicate row [payment]';
  const entry = entryNamed('shop', { isRaces: true, requires: [], runtime: 'process', claims: [] });
  const known = [{ entries: [0], failures: [LOST], reason: 'issue 7', expires: '2999-01-01' }];
  const judge = (...journals: Journal[]) => judgeSuite(joinAttempts(journals), 'store');
  const shard = (lines: Line[], more = {}, index = 1, count = 1) =>
    journalWith(lines, index, count, { entries: [entry], ...more });
  const failed = (failures: string[], more = {}) =>
    runLine(0, {
      valid: false,
      failures,
      directory: 'shop/run',
      findings: Object.fromEntries(failures.map((name) => [name, { sentence: `Saw ${name}.`, pairs: [] }])),
      ...more,
    });
  const statuses = (journal: Journal) =>
    judge(journal).findings.map(({ failure, status }) => [failure, status]);

  it('should pass only if every part has passed', () => {
    const parts = [...Array(20).keys()].map((run) => shard([runLine(run)], {}, run + 1, 20));
    const stateWith = (...last: Journal[]) => judge(...parts.slice(0, -1), ...last).entries[0].state;
    const idle = shard([], {}, 20, 20);
    assert.equal(stateWith(parts[19]), 'passed');
    assert.equal(stateWith(shard([runLine(19, { valid: 'unknown' })], {}, 20, 20)), 'unknown');
    assert.equal(stateWith({ ...idle, end: { ...idle.end, left: [1] } }), 'unknown');
    assert.equal(stateWith(), 'unknown');
  });

  it('should show each finding as a failure, with its own sentence and command', () => {
    const journal = shard([failed([LOST, TWICE])]);
    const gate = judge(journal);
    assert.equal(gate.entries[0].words, `1 of 1 run failed: ${LOST}; ${TWICE}.`);
    assert.deepEqual(
      gate.findings.map(({ sentence, command }) => [sentence, command.split(' --finding ')[1]]),
      [LOST, TWICE].map((name) => [`Saw ${name}.`, `'${name}'`]),
    );
    const { runs } = listJournalRuns(judgeJournals(joinAttempts([journal]), 'store'), () => undefined);
    assert.deepEqual(
      runs.map(({ failures }) => failures.map(({ name }) => name)),
      [[LOST, TWICE]],
    );
  });

  it('should give each finding a case in JUnit', () => {
    const junit = parseXml(gateJunit(judge(shard([failed([LOST, TWICE])], { known }))));
    assert.deepEqual(
      junit.children[0].children
        .slice(1)
        .map(({ attributes, children }) => [attributes.name, children[0].name]),
      [
        [`shop: ${TWICE}`, 'failure'],
        [`shop: ${LOST}`, 'skipped'],
      ],
    );
  });

  it('should let a known finding hide neither another finding nor an incomplete search', () => {
    assert.equal(judge(shard([failed([LOST])], { known })).exitCode, 0);
    assert.deepEqual(statuses(shard([failed([LOST, TWICE])], { known })), [
      [TWICE, 'failed'],
      [LOST, 'known'],
    ]);
    const { exitCode, entries } = judge(shard([failed([LOST], { doubt: 'pay never succeeds.' })], { known }));
    assert.deepEqual([exitCode, entries[0].words], [2, 'pay never succeeds.']);
  });

  it('should tell an old finding from a new one of the same run', () => {
    const tried = (failure: string, same: number) =>
      ({ line: 'base', entry: 0, failure, tried: 1, same, seen: [LOST] }) as const;
    const journal = shard([failed([LOST, TWICE]), tried(LOST, 1), tried(TWICE, 0)]);
    assert.deepEqual(statuses(journal), [
      [TWICE, 'new'],
      [LOST, 'old'],
    ]);
    assert.equal(judge(shard([failed([LOST]), tried(LOST, 1)])).exitCode, 0);
  });

  /** A run in which TWICE has these related names. */
  const related = (names: object) => {
    const run = failed([LOST, TWICE]);
    return { ...run, findings: { ...run.findings, [TWICE]: { ...run.findings[TWICE], ...names } } };
  };
  const knowing = (...failures: string[]) => ({ known: [{ ...known[0], failures }] });

  it('should show one entry for a cause, with its followers', () => {
    const gate = judge(shard([related({ cause: LOST })]));
    const [junit, terminal] = [gateJunit(gate), gateSummary(gate, { colour: false, width: 100 })];
    assert.match(junit, /tests="1" failures="1"/);
    assert.equal(terminal.match(/^Failure/gm).length, 1);
    for (const text of [junit, terminal]) assert.ok(text.includes(`Same cause: ${TWICE}: Saw`), text);
  });

  it('should need an excuse for a cause and for each follower', () => {
    const judgeWith = (...names: string[]) => judge(shard([related({ cause: LOST })], knowing(...names)));
    for (const [excused, other] of [
      [LOST, TWICE],
      [TWICE, LOST],
    ]) {
      const gate = judgeWith(excused);
      assert.equal(gate.exitCode, 1);
      assert.ok(
        gateSummary(gate, { colour: false, width: 100 }).includes(
          `Failure     ${gate.findings[0].targetName}: ${other}`,
        ),
      );
    }
    assert.equal(judgeWith(LOST, TWICE).exitCode, 0);
  });

  it('should print the current name of a finding that a known failure has under a former name', () => {
    const FORMER = 'races: limit exceeded [order.id]';
    const gate = judge(shard([related({ formerNames: [FORMER] })], knowing(LOST, FORMER)));
    const terminal = gateSummary(gate, { colour: false, width: 200 });
    assert.equal(gate.exitCode, 1);
    assert.ok(terminal.includes(TWICE) && terminal.includes(FORMER), terminal);
  });

  it('should match a warning whose known failure leaves out the code of the error', () => {
    const run = failed(['races: concurrent error [entry, SQLSTATE 40001]']);
    const judgeWith = (origin: string) => judge(shard([run], knowing(`races: concurrent error [${origin}]`)));
    assert.equal(judgeWith('entry').exitCode, 0);
    assert.equal(judgeWith('entry, SQLSTATE 23505').exitCode, 1);
  });

  it('should keep every warning as a note', () => {
    const notes = ['Warning: pay commits in parts.', 'Warning: cancel commits in parts.'];
    assert.deepEqual(judge(shard([runLine(0, { notes })])).entries[0].notes, notes);
  });

  it('should pass a regression only if its search has passed', () => {
    const entries = [{ ...entry, kind: 'regression', requires: [], kept: { seed: '0', failure: LOST } }];
    const runs = [runLine(0), runLine(0, { valid: 'unknown' }), failed([LOST]), failed([TWICE])];
    assert.deepEqual(
      runs.map((run) => judge(shard([run], { entries, known })).exitCode),
      [0, 2, 1, 1],
    );
  });
});
