/**
 * The corpus: histories that other projects recorded, with verdicts. It is not part of this repository:
 * SPLITBRAIN_CORPUS names its directory (see CONTRIBUTING.md). Without it, its tests are skipped.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runCommandLines } from '../support/e2e/command-lines.ts';
import { skip } from '../support/skip.ts';

const { SPLITBRAIN_CORPUS } = process.env;
const PLACE = resolve(SPLITBRAIN_CORPUS || join(import.meta.dirname, '../../../shared/corpus'));
if (SPLITBRAIN_CORPUS && !existsSync(PLACE)) throw new Error(`SPLITBRAIN_CORPUS: ${PLACE} does not exist`);

/** Undefined if this machine has no corpus. */
export function corpusDirectory(): string | undefined {
  return existsSync(PLACE) ? PLACE : undefined;
}

/** The rows of a folder's expected.tsv, by column name. Empty without a corpus. */
export function expectedRows(folder: string, root = PLACE): Record<string, string>[] {
  const path = join(root, folder, 'expected.tsv');
  if (!existsSync(path)) return [];
  const [names = [], ...rows] = readFileSync(path, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split('\t'));
  return rows.map((cells) => Object.fromEntries(names.map((name, column) => [name, cells[column] ?? ''])));
}

/** The rows of a folder and of its further files in `more`, each with the `path` of its file. */
export function rowsWithMore(folder: string): Record<string, string>[] {
  return [folder, join('more', folder)].flatMap((place) => {
    const rows = expectedRows(place);
    assert.ok(rows.length > 0, place);
    return rows.map((row) => ({ ...row, path: join(PLACE, place, row.file) }));
  });
}

/** Splits arguments like a shell. */
export function argumentsIn(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? '');
}

/** Asserts that `splitbrain check` ends each row with its exit code. `0/254` allows either. */
export async function requireExitCodes(
  rows: readonly Record<'path' | 'args' | 'exit', string>[],
): Promise<void> {
  assert.ok(rows.length > 0, 'no rows to check');
  const lines = rows.map(({ path, args }) => ['check', path, ...argumentsIn(args)]);
  const results = await runCommandLines(lines);
  const wrong = results.flatMap(({ code, stdout, stderr }, row) => {
    const { exit } = rows[row];
    if (exit.split('/').includes(String(code))) return [];
    return [`${lines[row].join(' ')}: ${code} instead of ${exit}\n${`${stdout}${stderr}`.slice(0, 500)}`];
  });
  assert.ok(wrong.length === 0, wrong.join('\n'));
}

/** Skips the suite if the corpus does not exist. */
export function describeCorpus(
  title: string,
  tests: Readonly<Record<string, (directory: string) => void | Promise<void>>>,
): void {
  describe(title, () => {
    before(function () {
      if (!existsSync(PLACE)) skip(this, `${PLACE} does not exist; see SPLITBRAIN_CORPUS in CONTRIBUTING.md`);
    });
    for (const [name, test] of Object.entries(tests)) it(name, () => test(PLACE));
  });
}
