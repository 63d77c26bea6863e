/**
 * Shows whether the tiers of CI still catch what all tests catch: `npm run tool -- planted-bugs [name…]`. It plants
 * each bug in a clone of HEAD, and runs tier after tier until a test fails. That file must then pass without the bug,
 * because a test that fails anyway would seem to catch every bug.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory } from '../../corpus/corpus.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { BUGS, plant } from './bugs.ts';

const TIERS = { test: ['--tier', 'quick'], 'test:ci': ['--tier', 'ci'], 'test:all': [] };
/** It looks for the correct lines, so it would fail for every planted bug. */
const OWN_TEST = 'test/unit/tools/planted-bugs/bugs.test.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function runNode(clone: string, ...args: string[]): { status: number | null; stdout: string } {
  return spawnSync(process.execPath, args, {
    cwd: clone,
    env: { ...process.env, SPLITBRAIN_CORPUS: corpusDirectory() },
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    maxBuffer: Infinity,
  });
}

function findFirstFailure(clone: string): { tier: string; testFile: string } | undefined {
  for (const [tier, args] of Object.entries(TIERS)) {
    const { status, stdout } = runNode(clone, 'test/tools/groups/run.ts', '--bail', ...args);
    const [, failure, testFile] = /^ {2}FAIL (([^:]+):.*)/m.exec(stdout) ?? [];
    if (status !== 0 && failure === undefined) throw new Error(`${tier} ended without a result:\n${stdout}`);
    print(`  ${tier} ${failure === undefined ? 'passes' : `fails in ${failure}`}`);
    if (failure !== undefined) return { tier, testFile };
  }
  return undefined;
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(BUGS);
if (!names.every((name) => Object.hasOwn(BUGS, name))) {
  process.stderr.write(`Expected bugs: ${Object.keys(BUGS).join(', ')}\n`);
  process.exit(1);
}
// A bug that does not fit its file is reported before the first run.
for (const name of names) plant(BUGS[name], readFileSync(join(ROOT, BUGS[name].file), 'utf8'));

const clone = temporaryDirectory();
try {
  execFileSync('git', ['clone', '--quiet', ROOT, clone.path]);
  execFileSync('git', ['rm', '--quiet', OWN_TEST], { cwd: clone.path });
  for (const packages of ['node_modules', 'test/libraries/node_modules'])
    execFileSync('cp', ['-a', join(ROOT, packages), join(clone.path, packages)]);
  let caught = 0;
  for (const name of names) {
    print(name);
    const file = join(clone.path, BUGS[name].file);
    const source = readFileSync(file, 'utf8');
    writeFileSync(file, plant(BUGS[name], source));
    const failure = findFirstFailure(clone.path);
    writeFileSync(file, source);
    if (failure === undefined || failure.tier === 'test:all') continue;
    if (runNode(clone.path, 'node_modules/mocha/bin/mocha.js', failure.testFile).status === 0) caught++;
    else print('  not counted: that file also fails without the bug');
  }
  print(`CI catches ${caught} of ${names.length}`);
  process.exitCode = caught === names.length ? 0 : 1;
} finally {
  clone.remove();
}
