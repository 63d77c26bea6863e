/**
 * Shows whether the tiers of CI still catch what all tests catch: `npm run planted-bugs -- [name…]`. It plants each bug
 * in a clone of HEAD, on which all tests must pass, and runs tier after tier until a test fails.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory } from '../../corpus/corpus.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { BUGS, plant } from './bugs.ts';

const TIERS = { test: ['--tier', 'quick'], 'test:ci': ['--tier', 'ci'], 'test:all': [] };

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** The first tier that fails. */
function findFailingTier(clone: string): string | undefined {
  for (const [tier, args] of Object.entries(TIERS)) {
    const { status, stdout } = spawnSync(process.execPath, ['test/tools/groups/run.ts', '--bail', ...args], {
      cwd: clone,
      env: { ...process.env, SPLITBRAIN_CORPUS: corpusDirectory() },
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
      maxBuffer: Infinity,
    });
    const failure = /^ {2}FAIL (.*)/m.exec(stdout)?.[1];
    if (status !== 0 && failure === undefined) throw new Error(`${tier} ended without a result:\n${stdout}`);
    print(`  ${tier} ${failure === undefined ? 'passes' : `fails in ${failure}`}`);
    if (failure !== undefined) return tier;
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
  for (const packages of ['node_modules', 'test/libraries/node_modules'])
    execFileSync('cp', ['-a', join(ROOT, packages), join(clone.path, packages)]);
  let caught = 0;
  for (const name of names) {
    print(name);
    const file = join(clone.path, BUGS[name].file);
    const source = readFileSync(file, 'utf8');
    writeFileSync(file, plant(BUGS[name], source));
    if (['test', 'test:ci'].includes(findFailingTier(clone.path))) caught++;
    writeFileSync(file, source);
  }
  print(`CI catches ${caught} of ${names.length}`);
  process.exitCode = caught === names.length ? 0 : 1;
} finally {
  clone.remove();
}
