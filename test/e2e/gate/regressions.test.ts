/** A regression guards against its bug, and not against one timing. */
import assert from 'node:assert/strict';
import { ENGINE } from '../../../harness/store/migrations.ts';
import { testCases } from '../../support/e2e/cases.ts';
import { requirePrograms } from '../../support/programs.ts';
import { COUNTING, FlawedProject, knowing } from '../../support/e2e/flawed-project.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const SUITE = 'suite --jobs 1 --grep regression';

/** Once `add` waits for its sync, the kill comes before it succeeds. */
const KEPT = {
  splitbrainRepro: 1,
  failure: { checker: 'linearizable', summary: 'No order.' },
  shrunk: { operations: 2, nodes: 1, faults: ['kill: n1 killed'], finished: true },
  versions: { splitbrain: '0.1.0', node: '24.21.0', engine: ENGINE },
  scenario: {
    target: '../../flawed.ts',
    workload: 'counting',
    seed: '2',
    nodes: ['n1'],
    concurrency: 1,
    timeLimitMs: 35,
    operationTimeoutMs: 3000,
    settings: { latencyMs: { constant: 1 }, syncMs: { constant: 2 }, bootMs: { constant: 30 } },
    final: true,
    progressLimitMs: 0,
    faults: [{ id: 0, start: 0, end: 20, plan: { family: 'kill', kind: 'leader', parameters: [] } }],
    operations: [
      { at: 0, thread: 0, f: 'add', value: 1 },
      { at: 34, thread: 0, f: 'read', value: null },
    ],
  },
};

describe('a regression', () => {
  shareCommandProcess();
  let project: FlawedProject;
  beforeEach(() => {
    project = new FlawedProject([]);
    project.write('regressions/counter/lost.json', JSON.stringify(KEPT));
  });
  afterEach(() => project.remove());

  for (const [flaws, code, says] of [
    [[], 0, /1 passed/],
    [['slow start'], 0, /1 passed/],
    [['no sync'], 1, /regression counter\/lost.json/],
    [['no sync', 'no leader'], 2, /fault kill:leader never occurred/],
    [['refuses'], 2, /No operation "add" succeeded/],
  ])
    it(`should exit with ${code} for a node with the flaws [${flaws}]`, async () => {
      project.setFlaws(...flaws);
      await project.expect(SUITE, code, says);
    });

  it('should catch a bug that its replay misses, and say how to repeat that', async () => {
    project.setFlaws('forgets');
    assert.notEqual((await project.run('replay regressions/counter/lost.json')).code, 1);
    const output = await project.expect(SUITE, 1);
    await project.expect(/npx splitbrain (replay \S+)/.exec(output)[1], 1);
  });

  it('should not be excused by a known failure', async () => {
    const kinds = ['stale read', 'impossible answer'].flatMap((kind) => [kind, `${kind} after a crash`]);
    project.configure({ tests: [COUNTING], ...knowing(...kinds.map((kind) => `linearizable: ${kind}`)) });
    project.setFlaws('no sync');
    await project.expect(SUITE, 1, /does not excuse the failure of a regression/);
    await project.expect('suite --jobs 1 --seed 1 --grep flawed', 0, /with known failures/);
  });

  it('should be refused if its folder is misspelt @full', async () => {
    const tests = [{ ...COUNTING, nemesis: 'none', runs: 1 }];
    project.configure({ tests, regressions: 'regresions/counter' });
    const { code, stderr } = await project.run('suite --jobs 1');
    assert.equal(code, 254);
    assert.match(stderr, /regresions\/counter does not exist.*did you mean regressions/);
    project.configure({ tests, regressions: 'regressions/counter' });
    assert.doesNotMatch(await project.expect('suite --jobs 1', 0, /2 passed/), /does not exist/);
  });
});

describe('an old regression whose write has moved into a CTE @full', () => {
  const suite = {
    command: 'suite --jobs 1 --grep regression',
    config: { tests: [{ target: './target.ts', runtime: 'sim' }] },
  };
  before(function () {
    requirePrograms(this, 'postgres', 'cc');
  });

  testCases('rewritten', {
    'should fail while the bug is there': { ...suite, exit: 1, says: /"charged once" is violated/ },
    'should pass once the bug is fixed': {
      ...suite,
      edits: [['target.ts', 'text NOT NULL', 'text UNIQUE']],
      exit: 0,
      says: /1 passed/,
    },
  });
});
