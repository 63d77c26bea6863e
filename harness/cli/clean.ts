/** `splitbrain clean`: removes the images that splitbrain has built, and what dead runs have left in the engine. */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { findEngine } from '../engine/docker/engine.ts';
import { findLeftovers, reapLeftovers } from '../engine/docker/reap.ts';
import { type BuiltImage, builtImages, removeImage } from '../engine/image/remove.ts';

/** An image of several gigabytes takes long to remove. */
const REMOVE_MS = 120_000;

const HELP = `
The next test builds what it needs again. Your own images and BuildKit's cache stay.

Exit codes: 0 all is removed, 2 something stays because it is in use, 255 the engine does not answer.`;

const say = (line: string): void => void process.stdout.write(`${line}\n`);

const wordsOf = ({ name, bytes }: BuiltImage): string => `image ${name} (${Math.ceil(bytes / 1e6)} MB)`;

async function clean({ dryRun = false }: { readonly dryRun?: boolean }): Promise<void> {
  const engine = findEngine();
  const [leftovers, images] = await Promise.all([findLeftovers(engine), builtImages(engine)]);
  if (leftovers.length + images.length === 0) say(`nothing to remove at ${engine.address}`);
  if (dryRun) {
    for (const { kind, name } of leftovers) say(`would remove ${kind} ${name}`);
    for (const image of images) say(`would remove ${wordsOf(image)}`);
    return;
  }
  const keep = (what: string): void => {
    say(`kept ${what}`);
    process.exitCode = EXIT.unknown;
  };
  // The containers of dead runs go first, because they hold on to their images.
  const { removed, failed } = await reapLeftovers(engine);
  for (const what of removed) say(`removed ${what}`);
  failed.forEach(keep);
  for (const image of images) {
    const obstacle = await removeImage(engine.within(REMOVE_MS), image);
    if (obstacle === undefined) say(`removed ${wordsOf(image)}`);
    else keep(`${wordsOf(image)}: ${obstacle}`);
  }
}

export function cleanCommand(): Command {
  return new Command('clean')
    .description('remove the images that splitbrain has built, and what dead runs have left in the engine')
    .option('--dry-run', 'only list them')
    .addHelpText('after', HELP)
    .action(clean);
}
