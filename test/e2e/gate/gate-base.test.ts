/** `splitbrain suite --base`: is a failure new or old, and does it block? */
import assert from 'node:assert/strict';
import { type Expected, Project, QUICK } from '../../support/e2e/gate-project.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

interface Situation extends Expected {
  readonly before: string[];
  readonly after: string[];
  readonly more?: object;
  readonly files?: Record<string, string>;
}

const red = { code: 1, junit: ['failure'] } as const;
const old = { before: ['late'], after: ['late'] };

const SITUATIONS: Record<string, Situation> = {
  'a new failure @full': {
    before: ['right'],
    after: ['late'],
    ...red,
    says: /New failure .* New: 0 of 1 run/,
  },
  'an old failure': { ...old, code: 0, junit: ['skipped'], says: /Old failure .* Old: 1 of 1 run/ },
  'an old failure that is to block @full': {
    ...old,
    more: { oldFailures: undefined },
    ...red,
    says: /Old failure .* It still fails the suite, because oldFailures is not 'report'/,
  },
  'a new failure behind an old one': {
    before: ['late'],
    after: ['late', 'lost'],
    ...red,
    says: /Partly new: the base commit did not show "answers: lost"/,
  },
  'a failure that may come from a new dependency @full': {
    ...old,
    files: { 'package-lock.json': '{}' },
    ...red,
    says: /Not rerun on the base commit: package-lock.json has changed; give the configuration a baseSetup/,
  },
  'an old failure on a base that installs its own dependencies @full': {
    ...old,
    files: { 'package-lock.json': '{}' },
    more: { baseSetup: 'test ! -e package-lock.json' },
    code: 0,
    junit: ['skipped'],
    says: /Old: 1 of 1 run/,
  },
  'a base that is the change itself': {
    ...old,
    files: {},
    ...red,
    says: /the base commit is identical to the code under test/,
  },
};

describe('splitbrain suite --base', () => {
  shareCommandProcess();
  let project: Project;
  afterEach(() => project.remove());

  for (const [situation, one] of Object.entries(SITUATIONS)) {
    it(`should exit with ${one.code} for ${situation}`, async () => {
      const { before, after, more, files = { 'notes.txt': 'an unrelated change' } } = one;
      project = new Project({ oldFailures: 'report', tests: [{ ...QUICK, runs: 1 }], ...more });
      project.answer(...before);
      const base = project.commit();
      project.answer(...after);
      for (const [name, text] of Object.entries(files)) project.write(name, text);
      project.git('add', '--all');
      if (Object.keys(files).length > 0) project.commit();
      await project.assertGate(`suite --seed 1 --base ${base}`, one);
      assert.equal(project.git('status', '--porcelain'), '?? store/');
    });
  }
});
