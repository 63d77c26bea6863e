/** Removes the images that splitbrain has built, and what dead runs have left in Docker. */
import { findEngine } from '../engine/docker/engine.ts';
import { findLeftovers, reapLeftovers } from '../engine/docker/reap.ts';
import { type BuiltImage, builtImages, removeImage } from '../engine/image/remove.ts';

/** An image of several gigabytes takes long to remove. */
const REMOVE_MS = 120_000;

const describeImage = ({ name, bytes }: BuiltImage): string => `image ${name} (${Math.ceil(bytes / 1e6)} MB)`;

/** Returns how many things could not be removed. */
export async function clean(dryRun: boolean, say: (line: string) => void): Promise<number> {
  const engine = findEngine();
  const [leftovers, images] = await Promise.all([findLeftovers(engine), builtImages(engine)]);
  if (leftovers.length + images.length === 0) say(`nothing to remove at ${engine.address}`);
  if (dryRun) {
    for (const { kind, name } of leftovers) say(`would remove ${kind} ${name}`);
    for (const image of images) say(`would remove ${describeImage(image)}`);
    return 0;
  }
  let kept = 0;
  const keep = (what: string): void => {
    say(`kept ${what}`);
    kept++;
  };
  // The containers of dead runs go first, because they hold on to their images.
  const { removed, failed } = await reapLeftovers(engine);
  for (const what of removed) say(`removed ${what}`);
  failed.forEach(keep);
  for (const image of images) {
    const obstacle = await removeImage(engine.within(REMOVE_MS), image);
    if (obstacle === undefined) say(`removed ${describeImage(image)}`);
    else keep(`${describeImage(image)}: ${obstacle}`);
  }
  return kept;
}
