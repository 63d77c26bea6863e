/** All outputs of real suites and searches agree with their journals. unit/harness/tasks/pages has generated ones. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { Catalogue } from '../../../harness/tasks/pages/catalogue.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { COUNTING, FlawedProject, knowing } from '../../support/e2e/flawed-project.ts';
import { countJournals } from '../../support/suites/count.ts';
import { assertOutputs, readPageRuns, readSuiteFiles } from '../../support/suites/outputs.ts';
import { serve } from '../../support/suites/serve.ts';

const COLD = 'log-patterns: an error in a log: trouble [cache … is cold]';
const WORDS = { 0: 'PASS', 1: 'FAIL' };

const flaws = fc.constantFrom([], ['forgets'], ['early error'], ['early error', 'forgets'], ['refuses']);
const common = {
  flaws,
  runs: fc.integer({ min: 3, max: 8 }),
  seed: fc.integer({ min: 1, max: 999 }),
  keepGoing: fc.boolean(),
};
const suite = fc.record({
  ...common,
  shards: fc.integer({ min: 1, max: 2 }),
  isKnown: fc.boolean(),
  hasVariant: fc.boolean(),
});
const search = fc.record({ ...common, isJson: fc.boolean() });

describe('the outputs of real commands', () => {
  shareCommandProcess();

  /** Also follows the server's links to the suite and to the findings. */
  async function readServedPages(store: string) {
    await using server = await serve(store);
    const read = async (path: string) => (await fetch(server.origin + path)).text();
    const html = await read('/');
    const findings = /href="(\/file\/findings\/[^"]+)"/.exec(html)?.[1];
    return {
      'page of serve': html,
      'page of the suite in serve': await read(/href="(\/suite\/[^"]+)"/.exec(html)[1]),
      ...(findings && { findingsPage: await read(findings) }),
    };
  }

  /** Repeats the last run of each kind of command. Returns the kinds. */
  async function assertCommands(project: FlawedProject, html: string): Promise<string[]> {
    const runs = readPageRuns(html).filter(({ state, command }) => state === 'fail' && command !== undefined);
    const byKind = new Map(runs.map((run) => [run.command.split(' ')[2], run]));
    for (const [kind, { command, sentence }] of byKind) {
      const flags = kind === 'explore' ? '--json --no-shrink --jobs 1' : '--json';
      const { code, stdout } = await project.run(`${command.replace('npx splitbrain ', '')} ${flags}`);
      assert.equal(code, 1, command);
      assert.ok(
        stdout.includes(JSON.stringify(sentence).slice(1, -1)),
        `${command} did not show: ${sentence}`,
      );
    }
    return [...byKind.keys()];
  }

  it('should agree with the journals of suites', async () => {
    const seen = new Set();
    const property = fc.asyncProperty(
      suite,
      async ({ flaws: own, runs, seed, keepGoing, shards, isKnown, hasVariant }) => {
        const test = { ...COUNTING, runs, timeLimit: '3s' };
        const variant = {
          target: 'raft',
          variant: 'local-reads',
          runtime: 'sim',
          timeLimit: '5s',
          runs: 9,
          expect: 'caught',
        };
        const config = {
          tests: hasVariant ? [test, variant] : [test],
          keepGoing,
          ...(isKnown && knowing(COLD)),
        };
        const project = new FlawedProject(own, {}, config);
        using _removal = { [Symbol.dispose]: () => project.remove() };
        const line = `suite --jobs 1 --seed ${seed}`;
        if (shards > 1)
          for (const shard of [1, 2]) await project.run(`${line} --shard ${shard}/2 --out shards/${shard}`);
        const { code, stdout } = await project.run(shards > 1 ? 'merge shards' : line);
        const store = join(project.path, 'store');
        const files = readSuiteFiles(store);
        assertOutputs(
          { terminal: stdout, ...files, ...(await readServedPages(store)) },
          countJournals(store),
        );
        assert.ok(stdout.startsWith(WORDS[code] ?? 'UNKNOWN'));
        for (const kind of [WORDS[code] ?? 'UNKNOWN', ...(await assertCommands(project, files.page))])
          seen.add(kind);
      },
    );
    await fc.assert(property, { seed: 133, numRuns: 14, endOnFailure: true });
    assert.deepEqual([...seen].sort(), ['FAIL', 'PASS', 'UNKNOWN', 'explore', 'replay']);
  });

  it('should agree with the journals of searches', async () => {
    const seen = new Set();
    const property = fc.asyncProperty(search, async ({ flaws: own, runs, seed, keepGoing, isJson }) => {
      const project = new FlawedProject(own);
      using _removal = { [Symbol.dispose]: () => project.remove() };
      // A search writes a journal only as a shard.
      const flags = [
        `--seeds ${seed}..${seed + runs} --shard 1/1`,
        keepGoing && '--keep-going',
        isJson && '--json',
      ];
      const options = '--workload counting --nemesis kill:leader --time-limit 3s --no-shrink --jobs 1';
      const { code, stdout } = await project.run(
        ['explore ./flawed.ts', options, ...flags].filter(Boolean).join(' '),
      );
      const store = join(project.path, 'store');
      const pages = await readServedPages(store);
      assert.equal('findingsPage' in pages, globSync('findings/*.html', { cwd: store }).length > 0);
      const { gate } = await new Catalogue(store).suite();
      assertOutputs(
        { [isJson ? 'searchJson' : 'search']: stdout, ...pages },
        countJournals(store, gate.findings),
      );
      await assertCommands(project, pages['page of serve']);
      seen.add(`${WORDS[code] ?? 'UNKNOWN'}${'findingsPage' in pages ? ' with findings' : ''}`);
    });
    await fc.assert(property, { seed: 133, numRuns: 14, endOnFailure: true });
    assert.deepEqual([...seen].sort(), ['FAIL', 'FAIL with findings', 'PASS', 'UNKNOWN']);
  });
});
