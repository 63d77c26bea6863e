/** `splitbrain clean`: removes the images that splitbrain has built, and what dead runs have left behind. */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { clean } from '../tasks/clean.ts';
import { print } from './common/print.ts';

const HELP = `
The next test rebuilds the images that it needs. Your own images and BuildKit's cache are not removed.
If Docker is not running, the command says so, and removes only the leftovers outside Docker.`;

export function cleanCommand(): Command {
  return new Command('clean')
    .option('--dry-run', 'list what would be removed, without removing anything')
    .addHelpText('after', HELP)
    .action(async ({ dryRun = false }: { readonly dryRun?: boolean }) => {
      if ((await clean(dryRun, print)) > 0) process.exitCode = EXIT.unknown;
    });
}
