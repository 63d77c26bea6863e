/** `postgres()` and `redis()` in images that have an entrypoint, as the official ones do. */
import { ensureUserImage } from '../../../../harness/external/pods/image.ts';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requireDocker } from '../engine.ts';

describe('a database in an image with an entrypoint', () => {
  const store = temporaryDirectory();
  before(requireDocker);
  after(store.remove);

  it('should start through it, and keep the locale of the image', async () => {
    const options = { progress: () => undefined, signal: new AbortController().signal };
    const postgres = await ensureUserImage(findEngine(), { debian: ['postgresql'] }, options);
    const redis = await ensureUserImage(findEngine(), { debian: ['redis-server'] }, options);
    const flags = `--nemesis none --time-limit 1s --concurrency 1 --param postgres=${postgres},redis=${redis}`;
    await runApp(`../entrypoint/target ${flags}`, store.path, 0);
  });
});
