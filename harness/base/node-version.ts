/**
 * Throws on a Node that is too old, when it is imported. A program that imports splitbrain skips the check in the
 * command's launcher.
 */
import { UsageError } from './errors.ts';

/** As `engines` in package.json. */
const NODE_MIN = 26;

if (Number.parseInt(process.versions.node) < NODE_MIN)
  throw new UsageError(
    `splitbrain needs Node ${NODE_MIN} or newer, and this is ${process.versions.node}. ` +
      `Install Node ${NODE_MIN}, and run this program with it.`,
  );
