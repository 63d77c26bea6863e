/** The version of Node that splitbrain needs. Every start reads this file, and only an old Node reads find.js. */
import { createRequire } from 'node:module';

/** `22.22` */
export const NEEDED = createRequire(import.meta.url)('../../../package.json').engines.node.replace('>=', '');

/** Whether splitbrain runs on this version of Node, given as Node writes it. */
export function isNewEnough(version) {
  const [major, minor] = version.replace('v', '').split('.').map(Number);
  const [majorNeeded, minorNeeded] = NEEDED.split('.').map(Number);
  return major > majorNeeded || (major === majorNeeded && minor >= minorNeeded);
}
