/** The merge gate on one machine: each kind of red and green, by exit code, JUnit and summary. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Expected, Project, QUICK } from '../../support/e2e/gate-project.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const known = (variant: string | undefined, expires: string, failure = 'answers: late') => ({
  knownFailures: [{ target: 'oracle.ts', variant, failure, reason: 'issue 7', expires }],
});
const late = { ...QUICK, variant: 'late' };
const caught = { ...QUICK, expect: 'caught', runs: 3 };
const noEngine = { ...QUICK, runtime: 'docker', shrink: undefined };

const SITUATIONS: Record<string, Expected & { tests: object[]; more?: object; answers?: string[] }> = {
  'runs that pass, and a variant that is caught': {
    tests: [
      { ...QUICK, nemesis: ['none', 'kill'], timeLimit: '4s', minRuns: 1 },
      { ...caught, variant: 'late' },
    ],
    more: { budget: '1h' },
    code: 0,
    junit: ['passed', 'passed', 'passed'],
    says: /3 entries: 1 caught as expected, 2 passed/,
  },
  'a violation, which outranks no verdict and a failure of the harness': {
    tests: [late, { ...QUICK, variant: 'unclear' }, noEngine],
    code: 1,
    junit: ['failure', 'error', 'error'],
    says: /oracle \/ late: answers: late, in 2 runs .* store\/oracle\/\S+\/report.html npx splitbrain replay/,
  },
  'a variant that is not caught': {
    tests: [{ ...caught, variant: 'harmless' }],
    code: 1,
    junit: ['failure'],
    says: /NOT CAUGHT .* was not caught by answers in 3 runs/,
  },
  'a variant that fails, but not by its checker @full': {
    tests: [{ ...caught, variant: 'late-elsewhere' }],
    code: 1,
    junit: ['failure'],
    says: /was not caught by linearizable in 3 runs/,
  },
  'an entry without a verdict': {
    tests: [QUICK, { ...QUICK, variant: 'unclear' }],
    code: 2,
    junit: ['error', 'passed'],
    says: /Unknown verdict in 2 of 2 runs: No answer is clear. npx splitbrain explore .* --seeds (\d+)\.\.\1/,
  },
  'a few runs without a verdict @full': {
    tests: [{ ...QUICK, variant: 'moody', runs: 12, seed: 1 }],
    code: 0,
    junit: ['passed'],
    says: /1 passed/,
  },
  'a failure of the harness @full': {
    tests: [QUICK, noEngine],
    code: 255,
    junit: ['error', 'passed'],
    says: /HARNESS .* the docker runtime cannot be used/,
  },
  'a target that cannot be run': {
    tests: [QUICK],
    answers: ['exit'],
    code: 254,
    junit: ['error'],
    says: /REFUSED .* The test cannot be run/,
  },
  'a budget that ends before all runs @full': {
    tests: [{ ...QUICK, runs: 1_000_000 }],
    more: { budget: '1s' },
    code: 0,
    junit: ['passed'],
    says: /PASS.*allowed only \d+ of 1,000,000 runs.*no time for 999,\d{3} more runs/s,
  },
  'a budget that ends before minRuns': {
    tests: [{ ...QUICK, runs: 1_000_000, minRuns: 500_000 }],
    more: { budget: '1s' },
    code: 2,
    junit: ['error'],
    says: /minRuns is 500,000/,
  },
  'a budget that ends before an entry has run': {
    tests: [{ ...QUICK, concurrency: [1, 2, 3] }],
    more: { budget: '0.001ms' },
    code: 2,
    junit: ['error', 'error', 'error'],
    says: /The time budget ran out before this test started/,
  },
  'a known failure': {
    tests: [late],
    more: known('late', '2999-01-01'),
    code: 0,
    junit: ['skipped'],
    says: /Known until 2999-01-01: issue 7/,
  },
  'a known failure that has expired': {
    tests: [late],
    more: known('late', '2020-01-01'),
    code: 1,
    junit: ['failure'],
    says: /EXPIRED .* expired on 2020-01-01/,
  },
  'a known failure that has stopped @full': {
    tests: [QUICK],
    more: known(undefined, '2999-01-01'),
    code: 0,
    junit: ['passed'],
    says: /"answers: late" of oracle did not occur in 2 runs/,
  },
  'another failure of the same claim, in the same runs as a known one': {
    tests: [QUICK],
    answers: ['late', 'lost'],
    more: known(undefined, '2999-01-01'),
    code: 1,
    junit: ['failure'],
    says: /Failure oracle: answers: lost, in 2 runs .* also show: answers: late/,
  },
};

describe('splitbrain suite', () => {
  shareCommandProcess();
  let project: Project;
  afterEach(() => project.remove());

  for (const [situation, { tests, more, answers, ...expected }] of Object.entries(SITUATIONS)) {
    it(`should exit with ${expected.code} for ${situation}`, async () => {
      project = new Project({ tests, ...more });
      if (answers !== undefined) project.answer(...answers);
      const env = { DOCKER_HOST: `unix://${join(project.path, 'no-engine.sock')}` };
      await project.assertGate('suite --jobs 1 --seed 1', expected, { env });
      if (situation.startsWith('a few'))
        assert.match(project.read('store/summary.md'), /and \d had an unknown verdict/);
    });
  }

  it('should count passing simulated runs on the page without storing them, and store real runs @full', async () => {
    const real = { ...QUICK, runtime: 'process', runs: 1, shrink: undefined };
    project = new Project({ tests: [{ ...QUICK, runs: 7 }, real] });
    await project.assertGate('suite', { code: 0, junit: ['passed', 'passed'], says: /8 runs in/ });
    assert.equal(
      readdirSync(join(project.path, 'store/oracle')).filter((name) => name !== 'latest').length,
      1,
    );
    assert.match(project.read('store/summary.md'), /\| oracle \| ✓8 \| ✓8 \|/);
    await project.run('report store');
    assert.match(project.read('store/summary.md'), /^## PASS: 2 entries: 2 passed\.\n\n8 runs in/);
  });

  it('should repeat what failed, and keep a regression that blocks until it is mended @full', async () => {
    project = new Project({
      tests: [
        { ...QUICK, runs: 3 },
        { ...caught, variant: 'late' },
      ],
    });
    project.answer('lost');
    await project.assertGate('suite --jobs 1', { code: 1, junit: ['passed', 'failure'], says: /in 3 runs/ });
    const kept = await project.run('keep store/latest --name lost --budget 2s');
    assert.match(kept.stdout, /git add regressions\/lost.json/, kept.stderr);
    assert.match(project.read('regressions/lost.json'), /"shrunk": .*"target": "..\/oracle.ts"/s);
    const says = /npx splitbrain replay regressions\/lost.json/;
    await project.assertGate('suite --grep regression --out other', { code: 1, junit: ['failure'], says });

    project.answer('right');
    await project.assertGate('suite --last-failed', {
      code: 0,
      junit: ['passed'],
      says: /skipped 2 entries.* 3 runs/,
    });
    const junit = ['passed', 'passed', 'passed'] as const;
    await project.assertGate('suite --jobs 1 --out mended', { code: 0, junit, says: /2 passed/ });
    const journal = readdirSync(join(project.path, 'mended/gate'))[0];
    const [header, first] = project
      .read(`mended/gate/${journal}`)
      .split('\n', 2)
      .map((line) => JSON.parse(line));
    assert.equal(header.entries[first.entry].name, 'regression lost.json');

    const repro = JSON.parse(project.read('regressions/lost.json'));
    project.write(
      'regressions/lost.json',
      JSON.stringify({ ...repro, scenario: { ...repro.scenario, operations: [] } }),
    );
    const empty = await project.run('suite --grep regression --jobs 1 --out empty');
    assert.equal(empty.code, 2, empty.stdout);
    assert.match(empty.stdout.replaceAll(/\s+/g, ' '), /returned unknown.* add operations/);
  });

  it('should refuse a wrong configuration, and a store with a file of the user, before anything starts', async () => {
    project = new Project({ tests: [QUICK, { ...QUICK, nemesis: 'kil' }] });
    const wrong = await project.run('suite');
    assert.equal(wrong.code, 254);
    assert.match(wrong.stderr, /splitbrain.config.ts: tests\[1\].nemesis: .*did you mean kill/);
    assert.ok(!existsSync(join(project.path, 'store')));
    project.write('store/junit.xml', 'mine');
    const taken = await project.run('suite --grep none');
    assert.match(taken.stderr, /junit.xml was not written by splitbrain/);
    assert.deepEqual([taken.code, project.read('store/junit.xml')], [254, 'mine']);
  });
});
