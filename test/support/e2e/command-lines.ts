/**
 * Runs many command lines in one new process. Output and exit codes are those of the real commands, in a fraction of
 * the time that separate processes would take.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type CliResult, ROOT } from './cli.ts';

const RUNNER = join(ROOT, 'test/support/e2e/command-lines-main.ts');

/** The results, in the order of the command lines. */
export async function runCommandLines(lines: readonly (readonly string[])[]): Promise<readonly CliResult[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [RUNNER, JSON.stringify(lines)], {
    maxBuffer: 1 << 26,
  });
  const results = JSON.parse(stdout) as CliResult[];
  assert.equal(results.length, lines.length);
  return results;
}
