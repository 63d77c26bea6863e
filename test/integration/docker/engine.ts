/**
 * The tests of this folder need a Docker engine. Without one they are skipped, with the reason printed. With
 * SPLITBRAIN_REQUIRE_DOCKER=1 they fail instead, so that a build machine never skips them.
 */
import { messageOf } from '../../../harness/base/errors.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { findOnPath } from '../../../harness/platform/executable.ts';
import { ensureImage } from '../../../harness/platform/image/image.ts';
import { skip } from '../../support/skip.ts';

/** A `before` hook that requires an engine that answers, and builds the base image. */
export async function requireDocker(this: Mocha.Context): Promise<void> {
  const engine = findEngine();
  try {
    await engine.version();
  } catch (error) {
    if (process.env['SPLITBRAIN_REQUIRE_DOCKER'] === '1') throw error;
    skip(this, messageOf(error));
  }
  await ensureImage(engine, { progress: () => undefined, signal: new AbortController().signal });
}

/** A `before` hook that requires an engine on this machine, and the right to start a second engine. */
export function requireOwnEngine(this: Mocha.Context): void {
  if (process.env['SPLITBRAIN_REQUIRE_DOCKER'] === '1') return;
  const isHere = process.platform === 'linux' && findEngine().address.startsWith('unix://');
  const programs = ['dockerd', 'ip', 'nsenter', 'unshare'];
  if (isHere && process.getuid?.() === 0 && programs.every((name) => findOnPath(name))) return;
  skip(this, `it takes root on Linux, with ${programs.join(', ')}`);
}
