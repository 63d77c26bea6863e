/** One search of an application lists each of its bugs once, and each with a run that is about that bug. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ExplorationReport } from '../../../reports/index.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

const TARGET = resolve(ROOT, 'test/fixtures/external/app/five-bugs.ts');
const FLAGS = '--runtime sim --keep-going --runs 8 --time-limit 2s --rate 40 --jobs 1 --no-shrink --json';

describe('explore --keep-going', () => {
  const folder = temporaryDirectory();
  const cwd = folder.path;

  async function explore(...more: string[]) {
    const result = await splitbrain(['explore', TARGET, ...FLAGS.split(' '), ...more], { cwd });
    assert.ok(result.stdout.startsWith('{'), result.stderr);
    return { ...result, report: JSON.parse(result.stdout) as ExplorationReport };
  }

  before(function () {
    requirePrograms(this, 'pg_createcluster', 'cc');
  });
  after(folder.remove);

  it('should list five findings for five bugs, one of them a frequent crash', async () => {
    const { code, stderr, report } = await explore('--verbose');
    const { findings, findingsPage, found } = report;
    assert.equal(code, 1, stderr);
    const names = findings.map(({ name }) => name).sort();
    assert.deepEqual(
      names.map((name) => name.replace(/ under statements:.*/, ' under broken connections')),
      [
        'invariants: no price is negative without faults',
        'invariants: paid once under broken connections',
        'invariants: stock matches sales without faults',
        'invariants: what is announced was shipped under broken connections',
        'uncaught: uncaught error [RangeError: the buffer of views is full, thrown in flushViews of five-bugs.ts] ' +
          'without faults',
      ],
    );
    for (const { failure, example } of findings) {
      assert.ok(stderr.includes(`failure: ${failure} (seed `), stderr);
      assert.equal(example.names[0], failure);
      assert.ok(existsSync(resolve(cwd, example.report)));
    }
    assert.equal(new Set(findings.map(({ example }) => example.directory)).size, 5);
    assert.ok(found.length > 0 && existsSync(resolve(cwd, findingsPage)));
    const { example } = findings.find(({ failure }) => failure === 'invariants: paid once');
    const replayed = await splitbrain(['replay', example.repro], { cwd });
    assert.equal(replayed.code, 1, replayed.stderr);
    assert.match(replayed.stdout, /The invariant "paid once" is violated/);
  });

  it('should list none for the corrected application', async () => {
    const { code, stdout, report } = await explore('--param', 'isFixed=true');
    assert.deepEqual([code, report.runs, report.findings], [0, 8, []], stdout);
  });
});
