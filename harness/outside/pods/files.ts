/**
 * Moves files into and out of the user's container. Everything goes through the engine's archives, because the image
 * may have no shell.
 */
import { closeSync, ftruncateSync, mkdirSync, openSync, writeSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { dirname, join, posix } from 'node:path';
import { Parser, type ReadEntry } from 'tar';
import { tarOfEntries, type TarEntry } from '../../cluster/docker/archive.ts';
import type { Container } from '../../cluster/docker/container.ts';
import { isRefusal } from '../../cluster/docker/engine.ts';
import type { ContainerSpec } from './spec.ts';

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Gives the container's user its files, the new directories above them, and its data directory. Other directories of
 * the image stay as they are.
 */
export async function furnish(
  container: Container,
  files: ContainerSpec['files'] = {},
  data?: string,
): Promise<void> {
  const { Config, HostConfig } = await container.ask('inspect', (made) => made.inspect());
  const owner = await ownerOf(container, Config.User);
  const entries: TarEntry[] = [];
  // Root can write anywhere, and an entry point that drops to another user relies on the owner in the image.
  if (data !== undefined && owner.uid !== 0 && HostConfig.ReadonlyRootfs !== true)
    entries.push({ path: data, mode: (await modeOf(container, data)) ?? 0o755, ...owner });
  for (const path of new Set(Object.keys(files).flatMap(directoriesAbove)))
    if ((await modeOf(container, path)) === undefined) entries.push({ path, mode: 0o755, ...owner });
  for (const [path, content] of Object.entries(files)) {
    const isScript = Buffer.from(content.slice(0, 2)).toString() === '#!';
    entries.push({ path, content, mode: isScript ? 0o755 : 0o644, ...owner });
  }
  if (entries.length === 0) return;
  await container.askPatiently('write files of', (made) =>
    made.putArchive(tarOfEntries(entries), { path: '/', noOverwriteDirNonDir: true }),
  );
}

/**
 * Copies the regular files under `from` to a directory of this machine. Links are left out, because they could lead
 * anywhere here.
 *
 * @param secrets files and directories in the container that are left out as well
 */
export function copyOut(
  container: Container,
  from: string,
  to: string,
  secrets: readonly string[],
): Promise<void> {
  mkdirSync(to, { recursive: true });
  return eachFile(container, `${from}/.`, (entry) => {
    const within = posix.resolve('/', entry.path);
    const path = posix.join(from, within, '/');
    if (!secrets.some((secret) => path.startsWith(posix.join(secret, '/'))))
      saveSparse(entry, join(to, within));
  });
}

/** Databases reserve large files that are mostly zeros. As holes, these cost neither time nor space. */
function saveSparse(entry: ReadEntry, path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  const file = openSync(path, 'w');
  ftruncateSync(file, entry.size);
  let position = 0;
  entry.on('end', () => closeSync(file));
  entry.on('data', (chunk) => {
    const isZeros = chunk[0] === 0 && chunk.subarray(1).equals(chunk.subarray(0, -1));
    if (!isZeros) writeSync(file, chunk, 0, chunk.length, position);
    position += chunk.length;
  });
}

/** The parser calls `visit` and its listeners while it is fed, so their errors reject the result. */
function eachFile(container: Container, path: string, visit: (entry: ReadEntry) => void): Promise<void> {
  return container.askPatiently(`copy ${path} of`, async (made) => {
    const parser = new Parser({
      onReadEntry(entry) {
        if (entry.type === 'File') visit(entry);
        entry.resume();
      },
    });
    for await (const chunk of await made.getArchive({ path })) parser.write(chunk as Buffer);
    parser.end();
  });
}

/** The numbers behind `user` or `user:group`. The engine itself refuses an unknown name, when the container starts. */
async function ownerOf(container: Container, names: string): Promise<Owner> {
  const [user, group = ''] = names.split(':');
  const account = await rowOf(container, '/etc/passwd', user);
  const gid = group === '' ? account?.[3] : ((await rowOf(container, '/etc/group', group))?.[2] ?? group);
  return { uid: Number(account?.[2] ?? user) || 0, gid: Number(gid) || 0 };
}

/** The fields of the user or group with this name or number. */
async function rowOf(container: Container, table: string, key: string): Promise<string[] | undefined> {
  if (key === '') return undefined;
  const chunks: Buffer[] = [];
  await eachFile(container, table, (entry) => entry.on('data', (chunk) => chunks.push(chunk))).catch(
    ifMissing,
  );
  const lines = Buffer.concat(chunks).toString().split('\n');
  return lines.map((line) => line.split(':')).find(([name, , number]) => name === key || number === key);
}

/** Undefined if the container has nothing at this path. */
function modeOf(container: Container, path: string): Promise<number | undefined> {
  return container
    .ask(`look for ${path} in`, async (made) => {
      const { headers } = ((await made.infoArchive({ path })) as IncomingMessage).resume();
      const stat = Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString();
      return (JSON.parse(stat) as { mode: number }).mode & 0o777;
    })
    .catch(ifMissing);
}

function ifMissing(error: unknown): undefined {
  if (!isRefusal(error, 404)) throw error;
  return undefined;
}

/** The outermost first, without the root. */
function directoriesAbove(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === posix.dirname(parent) ? [] : [...directoriesAbove(parent), parent];
}
