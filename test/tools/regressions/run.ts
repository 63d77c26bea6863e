/**
 * `npm run tool -- regressions`: renews each of the project's own regressions that no longer catches its bug. It runs
 * `splitbrain keep --renew` while the bug is back in the sources.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { Argument, Command } from 'commander';
import { EXIT } from '../../../harness/base/errors.ts';
import { PROJECT } from '../mutants/command.ts';
import { REGRESSIONS, catchesBug, fileOf, runWithBug } from './with-bug.ts';

const command = new Command('npm run tool -- regressions')
  .addArgument(new Argument('[names...]', 'default: all').choices(REGRESSIONS))
  .option('--budget <duration>', 'the time for shrinking each', '60s')
  .option('--run <command>', 'only run this command of splitbrain with the bug, such as "explore raft"')
  .parse();
const { budget, run } = command.opts<{ budget: string; run?: string }>();

const interruption = new AbortController();
const { signal } = interruption;
process.once('SIGINT', () => interruption.abort());

async function renew(name: string): Promise<string> {
  if (await catchesBug(name, signal)) return `${name} still catches its bug.\n`;
  const file = fileOf(name);
  const original = readFileSync(file, 'utf8');
  let isRenewed = false;
  try {
    // `keep --renew` skips a file with today's stamp, but the timing may have changed within a release.
    writeFileSync(file, original.replace(/"engine": ?\d+/, '"engine":0'));
    const words = await runWithBug(name, ['keep', '--renew', file, '--budget', budget], signal);
    // The file is committed, so its failure names no folder of this machine.
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(PROJECT, ''));
    // `keep --renew` also stamps a file whose bug seems fixed, whereas this bug is known to be there.
    isRenewed = await catchesBug(name, signal);
    if (isRenewed) return words;
    process.exitCode = EXIT.unknown;
    return `${words}${name} misses its bug, and stays as it was. Search for the bug with --run.\n`;
  } finally {
    if (!isRenewed) writeFileSync(file, original);
  }
}

for (const name of command.args.length > 0 ? command.args : REGRESSIONS)
  process.stdout.write(await (run === undefined ? renew(name) : runWithBug(name, run.split(' '), signal)));
