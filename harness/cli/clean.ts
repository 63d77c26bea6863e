/** `splitbrain clean`: removes the images that splitbrain has built, and what dead runs have left in the engine. */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { clean } from '../tasks/clean.ts';
import { print } from './common/print.ts';

const HELP = `
The next test builds what it needs again. Your own images and BuildKit's cache stay.

Exit codes: 0 all is removed, 2 something stays because it is in use, 255 the engine does not answer.`;

export function cleanCommand(): Command {
  return new Command('clean')
    .description('remove the images that splitbrain has built, and what dead runs have left in the engine')
    .option('--dry-run', 'only list them')
    .addHelpText('after', HELP)
    .action(async ({ dryRun = false }: { readonly dryRun?: boolean }) => {
      if ((await clean(dryRun, print)) > 0) process.exitCode = EXIT.unknown;
    });
}
