/**
 * The command lines of all challenges of Gossip Glomers, as fly.io prints them: a correct program passes each, and a
 * wrong one fails by the expected check. Only the program's directory differs. Together they take a quarter of an hour.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../harness/base/shell.ts';
import type { RunResults } from '../../../harness/store/results.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const BROADCAST = '-w broadcast --bin ./node --node-count';
const KAFKA = '-w kafka --bin ./node --node-count';
const TXN = '-w txn-rw-register --bin ./node --node-count';
const TXN_OF_TWO = `${TXN} 2 --concurrency 2n --time-limit 20 --rate 1000 --consistency-models`;

/** The command, the solution in glomers.js, and its mistakes, each with the check that finds it. */
const CHALLENGES: Record<string, [line: string, solution: string, mistakes?: Record<string, string>]> = {
  '1': ['-w echo --bin ./node --node-count 1 --time-limit 10', 'echo', { shout: 'answers' }],
  '2': [
    '-w unique-ids --bin ./node --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition',
    'ids',
    { 'no-prefix': 'unique-ids', 'from-leader': 'availability' },
  ],
  '3a': [`${BROADCAST} 1 --time-limit 20 --rate 10`, 'broadcast', { forgetful: 'eventual-set' }],
  '3b': [`${BROADCAST} 5 --time-limit 20 --rate 10`, 'broadcast', { silent: 'eventual-set' }],
  '3c': [
    `${BROADCAST} 5 --time-limit 20 --rate 10 --nemesis partition`,
    'broadcast',
    { 'no-retry': 'eventual-set' },
  ],
  '3d and 3e': [`${BROADCAST} 25 --time-limit 20 --rate 100 --latency 100`, 'broadcast'],
  '3d and 3e under partitions': [
    `${BROADCAST} 25 --time-limit 20 --rate 100 --latency 100 --nemesis partition`,
    'broadcast',
    { 'no-retry': 'eventual-set' },
  ],
  '4': [
    '-w g-counter --bin ./node --node-count 3 --rate 100 --time-limit 20 --nemesis partition',
    'counter',
    { 'no-cas': 'eventual-counter' },
  ],
  '5a': [`${KAFKA} 1 --concurrency 2n --time-limit 20 --rate 1000`, 'kafka', { skip: 'kafka' }],
  '5b and 5c': [`${KAFKA} 2 --concurrency 2n --time-limit 20 --rate 1000`, 'kafka', { 'own-logs': 'kafka' }],
  '6a': [
    `${TXN} 1 --time-limit 20 --rate 1000 --concurrency 2n --consistency-models read-uncommitted --availability total`,
    'txn',
    { invent: 'isolation' },
  ],
  '6b': [`${TXN_OF_TWO} read-uncommitted`, 'txn'],
  '6b under partitions': [
    `${TXN_OF_TWO} read-uncommitted --availability total --nemesis partition`,
    'txn',
    { wait: 'availability' },
  ],
  // The typographic dash is in the original.
  '6c': [
    `${TXN_OF_TWO} read-committed --availability total –-nemesis partition`,
    'txn',
    { intermediate: 'isolation' },
  ],
};

describe('the command lines of Gossip Glomers', () => {
  let directory: ReturnType<typeof temporaryDirectory>;
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());

  async function run(line: string, expected: number, ...args: string[]): Promise<RunResults> {
    const cwd = directory.path;
    const program = [process.execPath, join(ROOT, 'test/fixtures/maelstrom/glomers.js'), ...args];
    writeFileSync(join(cwd, 'node'), `#!/bin/sh\nexec ${program.map(quoted).join(' ')}\n`, { mode: 0o755 });
    const { code, stdout, stderr } = await splitbrain(['maelstrom', 'test', ...line.split(' ')], { cwd });
    assert.equal(code, expected, stdout + stderr);
    if (line.includes('--latency') && code === 0) {
      // Each message crosses a link, and 3e allows 20 messages for each operation.
      assert.ok(Number(/stable after (\d+) ms \(median\)/.exec(stdout)?.[1]) >= 100, stdout);
      assert.ok(Number(/([\d.]+) messages per operation/.exec(stdout)?.[1]) < 20, stdout);
    }
    return JSON.parse(readFileSync(join(cwd, 'store/latest/results.json'), 'utf8')) as RunResults;
  }

  for (const [challenge, [line, solution, mistakes = {}]] of Object.entries(CHALLENGES)) {
    it(`should pass a solution to ${challenge}`, async () => {
      const { faults } = await run(line, 0, solution);
      assert.equal(
        faults.some(({ confirmed }) => confirmed),
        line.includes('nemesis'),
      );
    });

    for (const [mistake, expected] of Object.entries(mistakes)) {
      it(`should fail ${challenge} with the mistake ${mistake}`, async () => {
        const { checks } = await run(line, 1, solution, mistake);
        assert.equal(checks.find(({ checker }) => checker === expected)?.valid, false);
      });
    }
  }
});
