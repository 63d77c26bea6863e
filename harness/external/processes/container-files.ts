/** Copies the data of a container to this machine. It uses Docker's archives, because the image may have no shell. */
import { mkdirSync, rmSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { type ReadEntry, extract } from 'tar';
import type { Container } from '../../platform/docker/container.ts';

/** A symbolic link could lead anywhere on this machine. */
const COPIED = new Set(['File', 'Directory', 'Link']);

/**
 * The copies belong to this user, and keep their permissions: PostgreSQL refuses a directory that others can read.
 *
 * @param except paths within `from`
 */
export async function copyOut(
  container: Container,
  from: string,
  to: string,
  except: readonly string[],
): Promise<void> {
  rmSync(to, { recursive: true, force: true });
  mkdirSync(to, { recursive: true });
  const filter = (path: string, entry: ReadEntry): boolean => {
    entry.mode = ((entry.mode ?? 0) & 0o755) | 0o600;
    // The archive begins with the name of the directory itself.
    const inner = `${path.slice(path.indexOf('/') + 1)}/`;
    return COPIED.has(entry.type) && !except.some((secret) => inner.startsWith(`${secret}/`));
  };
  await container.askPatiently('copy the files of', async (made) => {
    const input = (await made.getArchive({ path: from })) as Readable;
    await extract({ input, cwd: to, strip: 1, preserveOwner: false, strict: true, filter });
  });
}
