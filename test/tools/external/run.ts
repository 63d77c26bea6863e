/**
 * `npm run tool -- external`: runs real systems through the cases of cases.ts, and fails on any surprise. The mocha
 * files in this folder follow, which are too long for CI. `--help` describes it.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { interruptibly } from '../../../harness/tasks/common/cluster-steps.ts';
import { EXIT, HarnessError } from '../../../harness/base/errors.ts';
import type { RunResults } from '../../../harness/store/results.ts';
import { formatDuration } from '../../../harness/base/time.ts';
import { isInstalled } from '../../support/programs.ts';
import { CASES, runCase, surpriseIn } from './cases.ts';

interface Options {
  readonly runs: number;
  readonly jobs: number;
  readonly out: string;
}

interface Outcome {
  readonly name: string;
  /** Absent if the command itself failed. */
  readonly results?: RunResults;
  readonly surprise: string | undefined;
}

const COLUMNS: Readonly<Record<string, (outcome: Outcome) => number | boolean>> = {
  runs: () => 1,
  valid: ({ results }) => results?.valid === true,
  invalid: ({ results }) => results?.valid === false,
  unknown: ({ results }) => typeof results?.valid !== 'boolean',
  surprises: ({ surprise }) => surprise !== undefined,
  'confirmed faults': ({ results }) => sum(results?.faults ?? [], ({ confirmed }) => confirmed),
  'ok operations': ({ results }) => sum(Object.values(results?.counts ?? {}), ({ ok }) => ok),
};

const say = (line: string): void => void process.stdout.write(`${line}\n`);

function sum<T>(items: readonly T[], amountOf: (item: T) => number | boolean): number {
  return items.reduce((total, item) => total + Number(amountOf(item)), 0);
}

async function outcomeOf(name: string, out: string, signal: AbortSignal): Promise<Outcome> {
  try {
    const { directory, results } = await runCase(CASES[name], out, signal);
    const surprise = surpriseIn(CASES[name], results);
    return { name, results, surprise: surprise && `${surprise}\n  ${directory}` };
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    return { name, surprise: error.message };
  }
}

/** Goes round by round, so that an interrupted command has figures for every case. */
async function runAll(names: string[], { runs, jobs, out }: Options, signal: AbortSignal): Promise<number> {
  const all = Array.from({ length: runs }, () => names).flat();
  const waiting = all.values();
  const outcomes: Outcome[] = [];
  const work = async (): Promise<void> => {
    for (const name of waiting) {
      const begun = performance.now();
      const outcome = await outcomeOf(name, out, signal);
      if (signal.aborted) return;
      outcomes.push(outcome);
      const words = outcome.surprise === undefined ? 'as expected' : 'SURPRISE';
      say(
        `[${outcomes.length} of ${all.length}] ${name}: ${words}, ${formatDuration(performance.now() - begun)}`,
      );
    }
  };
  say(`${all.length} to run, ${jobs} at a time; each takes about a minute`);
  await Promise.all(Array.from({ length: jobs }, work));
  summarize(names, outcomes);
  if (outcomes.some(({ surprise }) => surprise !== undefined)) return EXIT.invalid;
  return signal.aborted ? EXIT.harness : EXIT.valid;
}

function summarize(names: readonly string[], outcomes: readonly Outcome[]): void {
  const width = Math.max(...names.map(({ length }) => length));
  say(`\n${['case'.padEnd(width), ...Object.keys(COLUMNS)].join('  ')}`);
  for (const name of names) {
    const own = outcomes.filter((outcome) => outcome.name === name);
    const cells = Object.entries(COLUMNS).map(([title, of]) => String(sum(own, of)).padStart(title.length));
    say([name.padEnd(width), ...cells].join('  '));
  }
  for (const { name, surprise } of outcomes) if (surprise !== undefined) say(`\n${name}: ${surprise}`);
}

function count(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Expected a whole number from 1.');
  return Number(text);
}

function runMocha(files: readonly string[]): number {
  const mocha = createRequire(import.meta.url).resolve('mocha/bin/mocha.js');
  const paths = files.map((file) => join(import.meta.dirname, file));
  const { status } = spawnSync(process.execPath, [mocha, ...paths], { stdio: 'inherit' });
  return status === 0 ? EXIT.valid : EXIT.invalid;
}

function canRun(name: string): boolean {
  const { needs } = CASES[name];
  if (needs === undefined || isInstalled(needs)) return true;
  say(`${name}: skipped, because ${needs} is not on PATH; conda-forge has it`);
  return false;
}

const isFile = (name: string): boolean => name.endsWith('.test.ts');
const known = [...Object.keys(CASES), ...readdirSync(import.meta.dirname).filter(isFile)];
const listing = `\nCases:\n  ${known.join('\n  ')}`;
const command = new Command('npm run tool -- external')
  .description('tests real systems: promises must hold, and known findings must be found')
  .argument('[words...]', 'only the cases with one of these words in their name: etcd, process, finding')
  .option('--runs <number>', 'runs of each case', count, 1)
  .option('--jobs <number>', 'runs at the same time', count, 1)
  .option('--out <directory>', 'store for the run directories', 'store')
  .addHelpText('after', listing)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.valid : EXIT.usage))
  .parse();
const { args } = command;
const stray = args.find((word) => !known.some((name) => name.includes(word)));
if (stray !== undefined) command.error(`no case has "${stray}" in its name${listing}`);
const chosen = known.filter((name) => args.length === 0 || args.some((word) => name.includes(word)));
const [cases, files] = [chosen.filter((name) => !isFile(name) && canRun(name)), chosen.filter(isFile)];
const options = command.opts<Options>();
const code =
  cases.length === 0 ? EXIT.valid : await interruptibly(say, (signal) => runAll(cases, options, signal));
process.exitCode = files.length === 0 || code === EXIT.harness ? code : Math.max(code, runMocha(files));
