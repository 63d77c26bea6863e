/** A known or an old failure is excused, and hides no other. */
import assert from 'node:assert/strict';
import { FlawedProject, knowing } from '../../support/e2e/flawed-project.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const SUITE = 'suite --jobs 1 --seed 1';
const TINY = 'assertions: … is tiny';
const ERROR = 'log-patterns: an error in a log: trouble';
const WRONG_READS = ['linearizable: stale read', 'linearizable: impossible answer'];
const LOSS = /Failure flawed: linearizable: [a-z ]+ after a crash/;

describe('a known failure', () => {
  shareCommandProcess();
  let project: FlawedProject;
  afterEach(() => project.remove());

  for (const [old, known, fresh, says] of [
    ['early assertion', [TINY], 'forgets', LOSS],
    ['early assertion', [TINY], 'late assertion', /Failure flawed: assertions: the sum is small/],
    [
      'early invariant',
      ['assertions: no node has two'],
      'late invariant',
      /Failure \S+ \S+ no node has nine/,
    ],
    ['early error', [`${ERROR} [cache … is cold]`], 'late error', /Failure .* \[the index is corrupt\]/],
    ['early error', [ERROR], 'late error', /matches several different failures/],
    ['reads the copy', WRONG_READS, 'forgets', LOSS],
  ])
    it(`should excuse "${old}" as ${known[0]}, and not hide "${fresh}"`, async () => {
      project = new FlawedProject([old], { failFast: true }, knowing(...known));
      await project.expect(SUITE, 0, /with known failures/);
      project.remove();
      project = new FlawedProject([old, fresh], { failFast: true }, knowing(...known));
      await project.expect(SUITE, 1, says);
    });

  it('should not end a run on real nodes', async () => {
    const real = { runtime: 'process', shrink: undefined, nemesis: 'none', timeLimit: '3s', runs: 1 };
    project = new FlawedProject(['early assertion'], real, knowing(TINY));
    await project.expect(SUITE, 0, /with known failures/);
    const { stopped, durationNs } = JSON.parse(project.read('store/latest/results.json'));
    assert.ok(stopped === undefined && durationNs > 2e9);
  });

  it('should not stand in for checks that had nothing to judge', async () => {
    project = new FlawedProject(['early assertion'], { nemesis: 'none' }, knowing(TINY));
    project.write('flawed.ts', project.read('flawed.ts').replace("has('404') && key === 0", 'true'));
    await project.expect(SUITE, 2, /No run was checked completely/);
  });

  it('should not replace the new failure when that is shrunk and kept', async () => {
    const test = { runs: 1, nemesis: 'none', shrink: '2s' };
    project = new FlawedProject(['early assertion', 'late assertion'], test, knowing(TINY));
    await project.expect(SUITE, 1, /violated its invariant "the sum is small"/);
    await project.expect('keep store/latest --name small --budget 2s', 0);
    assert.equal(
      JSON.parse(project.read('regressions/small.json')).kept.failure,
      'assertions: the sum is small',
    );
    await project.expect(`${SUITE} --grep regression`, 1);
    project.setFlaws('early assertion');
    await project.expect(`${SUITE} --grep regression`, 0);
  });

  it('should not be the latest run if there is a new failure', async () => {
    // Only the longer runs reach the late assertion. The seed of the suite decides which entry runs last.
    const test = { runs: 1, nemesis: 'none', search: false, timeLimit: ['500ms', '6s'] };
    project = new FlawedProject(['early assertion', 'late assertion'], test, knowing(TINY));
    for (const seed of [2, 3]) {
      await project.expect(`suite --jobs 1 --seed ${seed}`, 1, /1 failed, 1 with known failures/);
      assert.match(JSON.parse(project.read('store/latest/repro.json')).failure.summary, /the sum is small/);
    }
  });

  it('should block once it is more frequent than on the base commit, or than its ceiling @full', async () => {
    const test = { runs: 5, nemesis: 'none', timeLimit: '1s' };
    project = new FlawedProject([], test, knowing(TINY));
    const line = `${SUITE} --base ${project.commit()}`;
    project.setFlaws('early assertion');
    await project.expect(
      line,
      1,
      /in 5 of 5 runs \(100%\) .* 0 of 5 runs \(0%\) on the base commit. That rise/,
    );
    for (const file of ['summary.md', 'index.html'])
      assert.match(project.read(`store/${file}`), /That rise fails/);
    const sameLine = `${SUITE} --base ${project.commit()}`;
    project.setFlaws('early assertion', 'slow start');
    await project.expect(sameLine, 0, /in 1 of 1 run \(100%\) on the base commit/);
    project.remove();
    const [known] = knowing(TINY).knownFailures;
    project = new FlawedProject(['early assertion'], test, { knownFailures: [{ ...known, maxShare: 0.5 }] });
    await project.expect(SUITE, 1, /its maxShare is 0.5/);
  });

  it('should hide as little if it is only old', async () => {
    project = new FlawedProject(['early assertion'], { runs: 2 }, { oldFailures: 'report' });
    const line = `${SUITE} --base ${project.commit()}`;
    project.setFlaws('early assertion', 'slow start');
    await project.expect(line, 0, /Old failure/);
    project.setFlaws('early assertion', 'forgets');
    await project.expect(line, 1, /New .* "linearizable: /);
  });
});
