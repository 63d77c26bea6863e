/** Searches of the small systems in `cases/pages`, whose bugs are known: each bug is one finding. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory } from '../../corpus/corpus.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';

const SEARCH = '--runtime sim --keep-going --seeds 1..60 --time-limit 3s --json'.split(' ');

describe('the findings of systems with known bugs', () => {
  const folder = temporaryDirectory();
  const cwd = folder.path;
  before(function () {
    if (corpusDirectory() === undefined)
      skip(this, 'cases/pages is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md');
    cpSync(join(corpusDirectory(), '../cases/pages'), cwd, { recursive: true });
  });
  after(folder.remove);

  async function explore(...args) {
    const { stdout, stderr } = await splitbrain(['explore', ...args], { cwd });
    assert.ok(stdout.startsWith('{'), stderr);
    return JSON.parse(stdout);
  }
  const passBy = ({ symptoms }) => symptoms.flatMap(({ name }) => ['--known-failure', name]);
  const listChecks = ({ symptoms }) => [...new Set(symptoms.map(({ name }) => name.split(':')[0]))];

  it('should be one for a missing sync, whose flags get past all of its symptoms', async () => {
    const { findings } = await explore('./nosync.mts', ...SEARCH);
    assert.deepEqual(
      findings.map(({ needs }) => needs),
      [['kill']],
    );
    assert.ok(findings[0].symptoms.length > 1);
    const past = await explore('./nosync.mts', ...SEARCH, ...passBy(findings[0]));
    assert.deepEqual([past.runs, past.findings], [60, []]);
  });

  it('should be two for two bugs, and the flags of each should leave the other', async () => {
    const { findings } = await explore('./twobugs.mts', ...SEARCH);
    assert.deepEqual(findings.map(listChecks).sort(), [['linearizable'], ['log-patterns', 'recovery']]);
    for (const [passed, left] of [findings, findings.toReversed()]) {
      const past = await explore('./twobugs.mts', ...SEARCH, '--no-shrink', ...passBy(passed));
      assert.deepEqual(past.findings.map(listChecks), [listChecks(left)]);
    }
  });

  it('should be the same two in a suite', async () => {
    const { code, stderr } = await splitbrain(['suite', 'kg.config.mts', '--seed', '1'], { cwd });
    assert.equal(code, 1, stderr);
    const { findings } = JSON.parse(readFileSync(join(cwd, 'store/gate.json'), 'utf8'));
    const listed = findings.filter(({ shownUnder }) => shownUnder === undefined);
    assert.deepEqual(listed.map(({ failure }) => failure.split(':')[0]).sort(), [
      'linearizable',
      'log-patterns',
    ]);
  });

  it('should be one for a Raft that applies a retried request twice', async () => {
    const search =
      'raft --variant no-dedup --runtime sim --keep-going --seeds 1..24 --shrink-budget 2m --json';
    const { findings } = await explore(...search.split(' '));
    assert.equal(findings.length, 1, JSON.stringify(findings.map(({ name }) => name)));
    assert.ok(findings[0].symptoms.length > 2);
  });
});
