/**
 * The context of a user's Dockerfile: its directory as a tar archive, without the files that `.dockerignore` names. The
 * engine leaves that filter to its client. dockerode has one, but it loses exceptions (`!dist/server`) below an ignored
 * directory.
 */
import { existsSync, statSync } from 'node:fs';
import { access, constants, readFile, readdir } from 'node:fs/promises';
import { join, posix, relative, resolve, sep } from 'node:path';
import { Readable } from 'node:stream';
import dockerignore from '@balena/dockerignore';
import { type WriteEntry, create } from 'tar';
import { UsageError, messageOf } from '../../base/errors.ts';

export interface Context {
  /** The path of the Dockerfile in the archive. */
  readonly dockerfile: string;
  pack(): Readable;
}

/** @param dockerfile absolute, or relative to the directory */
export async function readContext(directory: string, dockerfile: string): Promise<Context> {
  const path = resolve(directory, dockerfile);
  const inside = relative(directory, path).replaceAll(sep, '/');
  if (!existsSync(path) || !statSync(path).isFile())
    throw new UsageError(`image.build: there is no file ${path}; expected the directory of a Dockerfile`);
  if (inside.startsWith('../'))
    throw new UsageError(
      `image.dockerfile: ${path} is outside the build context ${directory}; move it into that directory`,
    );
  const entries = await listEntries(directory, inside).catch((error: unknown) => {
    throw new UsageError(`image.build: cannot read ${directory}: ${messageOf(error)}`, { cause: error });
  });
  return {
    dockerfile: inside,
    pack() {
      // To tar, a name that begins with "@" means another archive whose entries it should copy.
      const names = Array.from(entries, (name) => name.replace(/^@/, './@'));
      // `docker build` gives all files to root. BuildKit keeps the owners that an archive has.
      const onWriteEntry = (entry: WriteEntry): void => void Object.assign(entry, { uid: 0, gid: 0 });
      return Readable.from(create({ cwd: directory, noDirRecurse: true, strict: true, onWriteEntry }, names));
    },
  };
}

/** The engine reads the Dockerfile from the archive, so it is there even if it is ignored. */
async function listEntries(directory: string, dockerfile: string): Promise<Set<string>> {
  const entries = new Set([dockerfile]);
  const list = [`${dockerfile}.dockerignore`, '.dockerignore']
    .map((file) => join(directory, file))
    .find((path) => existsSync(path));
  const rules = list === undefined ? '' : await readFile(list, 'utf8');
  const filter = dockerignore.default({ ignorecase: false }).add(rules);
  // Only an exception with a slash or `**` can name a file below an ignored directory.
  const looksBelow = /^\s*!.*(\/|\*\*)/m.test(rules);
  const walk = async (parent: string): Promise<void> => {
    for (const entry of await readdir(join(directory, parent), { withFileTypes: true })) {
      const path = posix.join(parent, entry.name);
      const isKept = !filter.ignores(path);
      // Checked now, because later this error would look like a broken connection to the engine.
      if (isKept && entry.isFile()) await access(join(directory, path), constants.R_OK);
      if (isKept && (entry.isFile() || entry.isDirectory() || entry.isSymbolicLink())) entries.add(path);
      if (entry.isDirectory() && (isKept || looksBelow)) await walk(path);
    }
  };
  await walk('');
  return entries;
}
