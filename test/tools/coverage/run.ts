/**
 * `npm run tool -- coverage [target…] [--budget 60s | --seeds N] [--jobs N] [--lines] [--out directory]`: searches each
 * target with `explore --coverage`, as a user would, and prints the share of its lines that the search has reached.
 * `--lines` also prints the unreached lines. refusals.ts has the rule for the lines that are set aside.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { targets } from '../../../targets/index.ts';
import { refusalLines } from './refusals.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const TEXT = { type: 'string' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { budget: TEXT, seeds: TEXT, jobs: TEXT, out: TEXT, lines: { type: 'boolean' } },
});
const { lines: showsLines, out = join(ROOT, 'store', 'coverage'), ...search } = values;

/** Goes on after a failure, so that the search has its whole budget. Undefined if it gave no report. */
function explore(target: string) {
  const flags = Object.entries({ ...search, out: resolve(out, target) }).map(
    ([name, value]) => `--${name}=${value}`,
  );
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [
      'harness/cli/splitbrain.js',
      'explore',
      target,
      ...flags,
      '--coverage',
      '--keep-going',
      '--no-shrink',
      '--json',
    ],
    { cwd: ROOT, encoding: 'utf8', maxBuffer: Infinity },
  );
  if (stdout !== '') return JSON.parse(stdout);
  process.stderr.write(`${target}: ${stderr}\n`);
  return undefined;
}

function linesIn(lcov: string) {
  return readFileSync(resolve(ROOT, lcov), 'utf8')
    .split('\nSF:')
    .slice(1)
    .flatMap((record) => {
      const [file] = record.split('\n');
      const source = readFileSync(resolve(ROOT, file), 'utf8');
      const [texts, refusals] = [source.split('\n'), refusalLines(source)];
      return [...record.matchAll(/^DA:(\d+),(\d+)$/gm)].map(([, line, runs]) => ({
        file,
        words: `${file}:${line}: ${texts[Number(line) - 1].trim()}`,
        isReached: runs !== '0',
        isRefusal: refusals.has(Number(line)),
      }));
    });
}

/** The share of all these lines, and that of the lines that are no refusals. Both are rounded down. */
function sharesOf(lines): string[] {
  return [lines, lines.filter(({ isRefusal }) => !isRefusal)].map((some) => {
    const reached = some.filter(({ isReached }) => isReached).length;
    return some.length === 0
      ? '-'
      : `${(Math.floor((1000 * reached) / some.length) / 10).toFixed(1)}% of ${some.length}`;
  });
}

function printRow(cells: readonly unknown[]): void {
  const widths = [18, 7, 6, 14, 14, 14, 14];
  process.stdout.write(`| ${cells.map((cell, at) => String(cell).padEnd(widths[at])).join(' | ')} |\n`);
}

const HEAD = ['target', 'verdict', 'runs', 'own folder', 'refusals aside', 'whole program', 'refusals aside'];
const unreached: string[] = [];
printRow(HEAD);
printRow(HEAD.map(() => '---'));
for (const target of positionals.length > 0 ? positionals : Object.keys(targets)) {
  const report = explore(target);
  if (report?.valid !== true) process.exitCode = 1;
  if (report === undefined) continue;
  const lines = linesIn(report.coverage.written.lcov);
  const own = lines.filter(({ file }) => file.startsWith(`targets/${target}/`));
  const verdict = { true: 'pass', false: 'FAIL', unknown: 'UNKNOWN' }[report.valid];
  printRow([target, verdict, report.runs, ...sharesOf(own), ...sharesOf(lines)]);
  const missed = lines.filter(({ isReached, isRefusal }) => !isReached && !isRefusal);
  unreached.push(`\nUnreached in ${target}, refusals aside:`, ...missed.map(({ words }) => words));
}
if (showsLines) process.stdout.write(`${unreached.join('\n')}\n`);
