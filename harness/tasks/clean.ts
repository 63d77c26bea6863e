/** Removes the images that splitbrain has built, and what dead runs have left in Docker and on this machine. */
import { EngineError, findEngine } from '../platform/docker/engine.ts';
import { findLeftovers, reapLeftovers } from '../platform/docker/reap.ts';
import { type BuiltImage, builtImages, removeImage } from '../platform/image/remove.ts';
import { listDeadRuns, reapMarked } from '../platform/process/marks.ts';

/** An image of several gigabytes takes long to remove. */
const REMOVE_MS = 120_000;

const describeImage = ({ name, bytes }: BuiltImage): string => `image ${name} (${Math.ceil(bytes / 1e6)} MB)`;

/** Returns how many things could not be removed. */
export async function clean(dryRun: boolean, printLine: (line: string) => void): Promise<number> {
  try {
    return await cleanDocker(dryRun, printLine);
  } finally {
    // Only now, because containers use the disks that a run has mounted.
    const lines = dryRun
      ? listDeadRuns().map(
          ({ runId }) => `would remove the processes, files and shared memory of run ${runId}`,
        )
      : reapMarked();
    for (const line of lines) printLine(line);
    if (lines.length === 0) printLine('no run has left processes on this machine');
  }
}

async function cleanDocker(dryRun: boolean, printLine: (line: string) => void): Promise<number> {
  const engine = findEngine();
  const found = await Promise.all([findLeftovers(engine), builtImages(engine)]).catch((error: unknown) => {
    if (!(error instanceof EngineError)) throw error;
    printLine(
      `did not look for containers, networks, volumes and images, because Docker cannot be used ` +
        `at ${engine.address} (${error.reason}); if you use Docker, run \`splitbrain doctor\``,
    );
  });
  if (found === undefined) return 0;
  const [leftovers, images] = found;
  if (leftovers.length + images.length === 0) printLine(`nothing to remove at ${engine.address}`);
  if (dryRun) {
    for (const { kind, name } of leftovers) printLine(`would remove ${kind} ${name}`);
    for (const image of images) printLine(`would remove ${describeImage(image)}`);
    return 0;
  }
  let keptCount = 0;
  const reportKept = (what: string): void => {
    printLine(`kept ${what}`);
    keptCount++;
  };
  // The containers of dead runs go first, because they hold on to their images.
  const { removed, failed } = await reapLeftovers(engine);
  for (const what of removed) printLine(`removed ${what}`);
  failed.forEach(reportKept);
  for (const image of images) {
    const obstacle = await removeImage(engine.within(REMOVE_MS), image);
    if (obstacle === undefined) printLine(`removed ${describeImage(image)}`);
    else reportKept(`${describeImage(image)}: ${obstacle}`);
  }
  return keptCount;
}
