/** Copies of the projects in test/libraries/in-tests, whose own tests `splitbrain races` runs. */
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { LIBRARIES, PACKAGES } from '../libraries.ts';
import { ROOT, temporaryDirectory } from './cli.ts';
import { quoted } from '../../../harness/base/shell.ts';

/** The timeouts are for a busy machine. */
export const RUNNERS = {
  // As many scripts do, this one replaces NODE_OPTIONS.
  jest: 'NODE_OPTIONS=--no-warnings node node_modules/jest/bin/jest.js --maxWorkers 2 --testTimeout=600000',
  vitest: 'node node_modules/vitest/vitest.mjs run --globals --testTimeout=600000 --hookTimeout=600000',
  mocha: `node ${quoted(join(ROOT, 'node_modules/mocha/bin/mocha.js'))} --parallel --timeout 0 *.test.js`,
  'node:test': 'node --test --test-concurrency=2',
};

export function copyProject(name: string): ReturnType<typeof temporaryDirectory> {
  const copy = temporaryDirectory();
  cpSync(join(LIBRARIES, 'in-tests', name), copy.path, { recursive: true });
  symlinkSync(PACKAGES, join(copy.path, 'node_modules'));
  return copy;
}
