/** Everything that a test or a suite prints or writes about a failure has the same claim, sentence and cause. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { problemSentence } from '../../../harness/history/problem-kind.ts';
import { withRepro } from '../../../harness/repro/run/run-repro.ts';
import { loadRun } from '../../../harness/store/load.ts';
import { buildStory } from '../../../reports/story.ts';
import { terminalSummary } from '../../../reports/terminal/summary.ts';
import { testCases, writeProject } from '../../support/e2e/cases.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

const CLAIM = 'likes violated its claim "linearizable".';
/** Reads return 0 after a while. The sentence has the number of likes by then, so shrinking changes it. */
const FORGETS = [
  ['likes.ts', 'clients.serve({', 'let reads = 0; clients.serve({'],
  ['likes.ts', 'read: () => likes', 'read: () => (++reads > 3 ? 0 : likes)'],
] as const;
const ENTRY = {
  target: './likes.ts',
  runtime: 'sim',
  nodes: 1,
  concurrency: 1,
  nemesis: 'none',
  timeLimit: '1s',
  rate: 20,
};
const OPTIONS = '--runtime sim --nodes 1 --concurrency 1 --nemesis none --time-limit 1s --rate 20';
const ENV = { SPLITBRAIN_VERBOSE: undefined, SPLITBRAIN_NO_SHRINK: undefined, GITHUB_ACTIONS: 'true' };

/** The text that a reader sees, on one line. Scripts hold data that a page may never show. */
function readText(...path: string[]): string {
  return readFileSync(join(...path), 'utf8')
    .replaceAll(/<script.*?<\/script>/gs, '')
    .replaceAll(/&quot;|&#34;/g, '"')
    .replaceAll(/&apos;|&#39;/g, "'")
    .replaceAll('\\', '')
    .replaceAll(/\s+/g, ' ');
}

function readFiles(directory: string, ...names: string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [join(directory, name), readText(directory, name)]));
}

describe('the reports of one failure', () => {
  shareCommandProcess();

  for (const isShrunk of [true, false])
    describe(isShrunk ? 'that was shrunk @full' : 'that was not shrunk', () => {
      const project = temporaryDirectory();
      after(() => project.remove());
      before(() => {
        const config = { tests: [{ ...ENTRY, runs: 1, shrink: isShrunk && '10m' }] };
        writeProject('gate', { config, edits: FORGETS }, project.path);
      });

      async function run(command: string, exitCode = 1): Promise<Record<'stdout' | 'stderr', string>> {
        const { code, stdout, stderr } = await runCommand(command.split(' '), {
          cwd: project.path,
          env: ENV,
        });
        assert.equal(code, exitCode, stdout + stderr);
        return { stdout: stdout.replaceAll(/\s+/g, ' '), stderr };
      }

      /** Compares the run's own files and these texts with its results. An annotation has only the sentence. */
      async function assertOneStory(
        store: string,
        texts: Record<string, string>,
        log: string,
      ): Promise<void> {
        const directory = join(project.path, store, 'latest');
        const record = withRepro(await loadRun(directory));
        const { checks, diagnosis } = record.results;
        const original = problemSentence(checks.find(({ valid }) => valid === false).problems[0]);
        const sentence = diagnosis === undefined ? original : problemSentence(diagnosis.problem);
        assert.equal(sentence !== original, isShrunk, sentence);
        const { cause } = buildStory(record);
        assert.match(
          cause.join(' '),
          isShrunk ? /^Shrunk to \d operations .* without any fault/ : /^n1 responded/,
        );
        const summary = terminalSummary(record, { colour: false, width: 100, brief: true }).replaceAll(
          /\s+/g,
          ' ',
        );
        const all = { ...texts, summary, ...readFiles(directory, 'report.html', 'summary.md', 'junit.xml') };
        for (const [name, text] of Object.entries(all))
          for (const words of [CLAIM, sentence, ...cause])
            assert.ok(text.includes(words), `${name} lacks: ${words}\n${text.slice(-3000)}`);
        assert.ok(/^::error .*$/m.exec(log)?.[0].includes(sentence), log);
        for (const [name, text] of Object.entries({ ...texts, log }))
          assert.equal(isShrunk && text.includes(original), false, `${name} also has: ${original}`);
      }

      it('should agree in a test', async () => {
        const { stdout, stderr } = await run(
          `test ./likes.ts ${OPTIONS} --seed 1 --out test ${isShrunk ? '--shrink 10m' : '--no-shrink'}`,
        );
        await assertOneStory('test', { terminal: stdout }, stderr);
      });

      it('should agree in a suite, after a merge, and on the page of the results directory', async () => {
        const listFiles = (store) =>
          readFiles(join(project.path, store), 'index.html', 'summary.md', 'junit.xml');
        const suite = await run('suite --jobs 1 --seed 2');
        await assertOneStory('store', { terminal: suite.stdout, ...listFiles('store') }, suite.stderr);
        const merge = await run('merge store --out merged');
        await run('report store', 0);
        const texts = { terminal: merge.stdout, ...listFiles('merged'), ...listFiles('store') };
        await assertOneStory('store', texts, merge.stderr);
        // The list of runs travels as data.
        const page = readFileSync(join(project.path, 'store/index.html'), 'utf8');
        const [[{ sentence }]] = JSON.parse(/id="suite-data">(.*?)<\/script>/s.exec(page)[1]);
        assert.ok(suite.stdout.includes(sentence), sentence);
      });
    });

  describe('whose claims have a verdict @full', () => {
    const lock = { target: 'lease-lock', variant: 'token-ignored', runtime: 'sim', timeLimit: '5s' };
    testCases('gate', {
      // Only the run that fails has the workload that tests the locks.
      'should not list them as not tested in a suite': {
        command: 'suite --jobs 1 --seed 2',
        config: { tests: [{ ...lock, runs: 3, shrink: false }] },
        exit: 1,
        says: /violated its claim "fencing tokens increase and are obeyed"/,
        check(output, store) {
          for (const text of [output, ...Object.values(readFiles(store, 'index.html', 'junit.xml'))])
            assert.doesNotMatch(text, /Not tested/);
        },
      },
      'should still list a claim that no run has tested': {
        command: 'suite --jobs 1 --seed 1',
        config: {
          tests: [
            {
              ...lock,
              workload: 'optimistic',
              runs: 1,
              timeLimit: '2s',
              rate: 20,
              nemesis: 'none',
              shrink: false,
            },
          ],
        },
        exit: 0,
        says: /Not tested "mutual exclusion of holders"/,
      },
    });

    it('should not list them as not tested in a search whose runs all have a known failure', async () => {
      const project = temporaryDirectory();
      try {
        writeProject('gate', { edits: FORGETS }, project.path);
        const search = `explore ./likes.ts ${OPTIONS} --runs 1 --jobs 1 --no-shrink`.split(' ');
        const known = ['--known-failure', 'linearizable: stale read'];
        const { code, stdout } = await runCommand([...search, ...known], { cwd: project.path, env: ENV });
        assert.equal(code, 0, stdout);
        assert.match(stdout, /^Tested +"linearizable" without faults\nKnown .* in 1 run$/m);
        assert.doesNotMatch(stdout, /claim/);
      } finally {
        project.remove();
      }
    });
  });
});
