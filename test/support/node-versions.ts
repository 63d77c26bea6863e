/** For tests that depend on the version of Node.js. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { skip } from './skip.ts';

export const NODE_MIN = Number(manifest.engines.node.replace('>=', ''));

const readMajor = (node: string): number =>
  Number.parseInt(execFileSync(node, ['--print', 'process.versions.node'], { encoding: 'utf8' }));

/** Minor releases add APIs too. This one has all that the tests use. */
const RECENT = '26.15';

export function requireRecentNode(test: Mocha.Context): void {
  if (process.versions.node.localeCompare(RECENT, 'en', { numeric: true }) < 0)
    skip(test, `needs Node ${RECENT} or newer`);
}

/** Returns a Node on PATH that is too old for splitbrain, as users' applications may have, or skips the test. */
export function requireOlderNode(test: Mocha.Context): string {
  const nodes = process.env.PATH.split(delimiter).map((directory) => join(directory, 'node'));
  const older = nodes.find((node) => existsSync(node) && readMajor(node) < NODE_MIN);
  return older ?? skip(test, `needs a Node older than ${NODE_MIN} on PATH`);
}
