/**
 * The tests of this folder need a Docker engine. Without one they are skipped, with the reason printed. With
 * SPLITBRAIN_REQUIRE_DOCKER=1 they fail instead, so that a build machine never skips them.
 */
import { messageOf } from '../../../harness/base/errors.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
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
