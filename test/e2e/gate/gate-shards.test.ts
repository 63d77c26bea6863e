/** Shards of suites and searches, and `splitbrain merge`: no shard can be lost, mixed up or repeated into a pass. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { findJournals, readJournal } from '../../../harness/suite/journal.ts';
import { until } from '../../support/until.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { type Expected, Project, QUICK } from '../../support/e2e/gate-project.ts';

const whole = { code: 2, junit: ['passed', 'error'] } as const;

/** By the stores that are merged. */
const SITUATIONS: Record<string, Expected & { stores: string }> = {
  'all shards': { stores: 'a b', code: 0, junit: ['passed'], says: /6 runs in 2 shards/ },
  'a missing shard': { stores: 'a', ...whole, says: /Missing: shard 2 of 2/ },
  'no shard at all': { stores: 'nowhere', code: 2, junit: ['error'], says: /nothing was tested/ },
  'a shard that was cut off': { stores: 'a cut', ...whole, says: /Incomplete .*: shard 2 of 2/ },
  'a shard that was cut off and repeated': {
    stores: 'a cut b',
    code: 0,
    junit: ['passed'],
    says: /Started more than once: shard 2 of 2.* 6 runs/,
  },
  'a journal that has lost a line': { stores: 'a damaged', ...whole, says: /Incomplete .*: shard 2 of 2/ },
  'a journal that cannot be read': {
    stores: 'a b junk',
    ...whole,
    says: /The results file of a shard cannot be read/,
  },
  'a shard of another commit': {
    stores: 'a earlier',
    ...whole,
    says: /Run on a different commit: shard 2 of 2/,
  },
  'only shards of another commit': {
    stores: 'earlier',
    code: 2,
    junit: ['error'],
    says: /Run on a different commit/,
  },
  'a shard of another plan': {
    stores: 'a b night',
    ...whole,
    says: /Run with different settings: shard 2 of 2/,
  },
  'a violation and a missing shard': {
    stores: 'failed',
    code: 1,
    junit: ['failure', 'error'],
    says: /answers: lost/,
  },
  'a shard that failed and was repeated': {
    stores: 'a failed b',
    code: 1,
    junit: ['failure'],
    says: /answers: lost, in 3 runs .* Started more than once/,
  },
};

describe('splitbrain merge', () => {
  shareCommandProcess();
  let project: Project;
  const journalOf = (store: string): string => findJournals(join(project.path, store))[0];
  const seedsOf = (store: string): string[] =>
    readJournal(journalOf(store)).lines.flatMap((line) => (line.line === 'run' ? line.seed : []));

  before(async () => {
    project = new Project({ profiles: { night: { scale: 2 } }, tests: [{ ...QUICK, runs: 6 }] });
    // The plan does not show this file, just as it does not show a race in a real system.
    project.write(
      'oracle.ts',
      `import A from './answers.ts';\n${project.read('oracle.ts').replace('["right"]', 'A')}`,
    );
    const shard = async (words: string, answer = 'right', code = 0): Promise<void> => {
      project.write('answers.ts', `export default ['${answer}'];`);
      const result = await project.run(`suite --jobs 1 --shard ${words}`);
      assert.equal(result.code, code, result.stdout + result.stderr);
      assert.match(
        result.stdout.replaceAll(/\s+/g, ' '),
        /Run `splitbrain merge` on all shards for the final verdict/,
      );
    };
    project.git('commit', '--quiet', '--all', '--message', 'import the answers');
    await shard('2/2 --out earlier');
    project.git('commit', '--quiet', '--allow-empty', '--message', 'later');
    await shard('2/2 --out deep/down/failed', 'lost', 1);
    for (const words of ['1/2 --out a', '2/2 --out b', '2/2 --out night --profile night']) await shard(words);
    const lines = project
      .read(relative(project.path, journalOf('b')))
      .replace(/"id":"/, '"id":"x')
      .split('\n');
    project.write('cut/gate/shard-2.jsonl', `${lines.slice(0, 2).join('\n')}\n${lines[2].slice(0, 20)}`);
    project.write('damaged/gate/shard-2.jsonl', lines.toSpliced(2, 1).join('\n'));
    project.write('junk/gate/shard-2.jsonl', '<html>Bad gateway</html>');
  });
  after(() => project.remove());

  for (const [index, [situation, { stores, ...expected }]] of Object.entries(SITUATIONS).entries()) {
    it(`should exit with ${expected.code} for ${situation}`, async () => {
      const line = `merge ${stores.replace('failed', 'deep')} --out merged${index}`;
      const stdout = await project.assertGate(line, expected);
      if (situation !== 'a shard that failed and was repeated') return;
      assert.ok(existsSync(join(project.path, /merged\S+report.html/.exec(stdout)?.[0] ?? 'none')));
      project.write('answers.ts', "export default ['lost'];");
      const replayed = await project.run(/npx splitbrain (replay \S+)/.exec(stdout)?.[1] ?? '');
      assert.equal(replayed.code, 1, replayed.stderr);
    });
  }

  it('should give shards different seeds, and a repeated shard the same', () => {
    assert.equal(new Set([...seedsOf('a'), ...seedsOf('b')]).size, 6);
    assert.deepEqual(seedsOf('deep'), seedsOf('b'));
  });

  it('should split the seeds of a search, and merge its shards @full', async () => {
    project.write('answers.ts', "export default ['right'];");
    const search = 'explore ./oracle.ts --nemesis none --time-limit 1s --rate 20 --jobs 1 --seeds 5..9';
    for (const shard of [1, 2]) await project.run(`${search} --shard ${shard}/2 --out search/${shard}`);
    assert.deepEqual([seedsOf('search/1').join(), seedsOf('search/2').join()], ['5,6', '7,8,9']);
    await project.assertGate('merge search', { code: 0, junit: ['passed'], says: /5 runs in 2 shards/ });
    await project.run(`${search} --variant late --no-shrink --shard 1/2 --out found`);
    await project.assertGate('merge found', { code: 1, junit: ['failure', 'error'], says: /\/report.html/ });
  });

  for (const signal of ['SIGINT', 'SIGKILL'] as const) {
    it(`should lose no finished run after ${signal} @full`, async () => {
      project.configure({ tests: [{ ...QUICK, variant: 'late', runs: 1_000_000 }] }, 'endless.ts');
      let child: ChildProcess | undefined;
      const ended = project.run(`suite endless.ts --jobs 1 --out ${signal}`, {
        started: (one) => (child = one),
      });
      try {
        await until(() => journalOf(signal) !== undefined && seedsOf(signal).length >= 3);
      } finally {
        child?.kill(signal);
      }
      assert.equal((await ended).code, signal === 'SIGINT' ? 1 : null);
      const says = new RegExp(
        `did not finish .* in ${seedsOf(signal).length} runs .* npx splitbrain replay \\S+repro.json`,
      );
      await project.assertGate(`merge ${signal} --out ${signal}`, {
        code: 1,
        junit: ['failure', 'error'],
        says,
      });
    });
  }
});
