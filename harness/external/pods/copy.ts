/**
 * Copies files of this machine into a container that has not started yet. The copy stands in for a writable bind mount,
 * so it keeps what the program would see there: modes, owners and symbolic links.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Docker from 'dockerode';
import { type WriteEntry, create } from 'tar';
import { HarnessError, messageOf } from '../../base/errors.ts';

export function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

/**
 * A missing source leaves the target empty.
 *
 * @param owner becomes the owner of a directory's files, and other users lose their access, as PostgreSQL requires
 */
export async function copyInto(
  container: Docker.Container,
  { source, target }: { readonly source: string; readonly target: string },
  owner?: { readonly uid: number; readonly gid: number },
): Promise<void> {
  if (!existsSync(source)) return;
  const real = realpathSync(source);
  const name = target.slice(1);
  const changeOwner = (entry: WriteEntry): void => {
    if (owner !== undefined) Object.assign(entry, owner, { mode: (entry.mode ?? 0) & ~0o077 });
  };
  const archive = Readable.from(
    isFile(real)
      ? create({ cwd: dirname(real), onWriteEntry: (entry) => void (entry.path = name) }, [
          `./${basename(real)}`,
        ])
      : create({ cwd: real, prefix: name, onWriteEntry: changeOwner }, ['.']),
  );
  try {
    // Unpacks at the root. Unpacking at the target would lose the mode and owner of the directory itself.
    await Promise.all([container.putArchive(archive, { path: '/' }), finished(archive)]);
  } catch (error) {
    throw new HarnessError(`${source} could not be copied to ${target}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
