/** Writes and reads files in the user's container. It uses Docker's archives, because the image may have no shell. */
import type { IncomingMessage } from 'node:http';
import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { entriesSync } from 'tar';
import { packEntries, type TarEntry } from '../../platform/docker/archive.ts';
import type { Container } from '../../platform/docker/container.ts';
import { ifMissing } from '../../platform/docker/engine.ts';
import { copyInto } from './copy.ts';
import type { ContainerSpec } from './spec.ts';

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Writes the files. The container's user becomes their owner unless `permissions` name one, and the owner of any new
 * parent directories and of the data directory with its `initialData`. Other directories stay as they are.
 */
export async function writeContainerFiles(
  container: Container,
  { files = {}, permissions }: ContainerSpec,
  data?: string,
  initialData?: string,
): Promise<void> {
  const { Config, HostConfig } = await container.ask('inspect', (handle) => handle.inspect());
  const owner = await resolveOwner(container, Config.User);
  if (data !== undefined && initialData !== undefined)
    await container.askPatiently('write the data of', (handle) =>
      copyInto(handle, { source: initialData, target: data }, owner),
    );
  const entries: TarEntry[] = [];
  // Keep the image's owner for root: it can write anywhere, and its entry point may switch to that owner.
  if (data !== undefined && owner.uid !== 0 && HostConfig.ReadonlyRootfs !== true)
    entries.push({ path: data, mode: (await readMode(container, data)) ?? 0o755, ...owner });
  for (const path of new Set(Object.keys(files).flatMap(directoriesAbove)))
    if ((await readMode(container, path)) === undefined) entries.push({ path, mode: 0o755, ...owner });
  for (const [path, content] of Object.entries(files)) {
    const isScript = Buffer.from(content.slice(0, 2)).toString() === '#!';
    entries.push({ path, content, mode: isScript ? 0o755 : 0o644, ...owner, ...permissions?.[path] });
  }
  if (entries.length === 0) return;
  await container.askPatiently('write files of', (handle) =>
    handle.putArchive(packEntries(entries), { path: '/', noOverwriteDirNonDir: true }),
  );
}

/** @param names `user` or `user:group`. The engine itself refuses an unknown name when the container starts. */
async function resolveOwner(container: Container, names: string): Promise<Owner> {
  const [user, group = ''] = names.split(':');
  const account = await findEntry(container, '/etc/passwd', user);
  const gid = group === '' ? account?.[3] : ((await findEntry(container, '/etc/group', group))?.[2] ?? group);
  return { uid: Number(account?.[2] ?? user) || 0, gid: Number(gid) || 0 };
}

/** The fields of the user or group with this name or number. */
async function findEntry(container: Container, table: string, key: string): Promise<string[] | undefined> {
  if (key === '') return undefined;
  const lines = (await readText(container, table).catch(ifMissing))?.split('\n') ?? [];
  return lines.map((line) => line.split(':')).find(([name, , number]) => name === key || number === key);
}

export function readText(container: Container, path: string): Promise<string> {
  return container.askPatiently(`read ${path} in`, async (handle) => {
    const archive = await buffer(await handle.getArchive({ path }));
    return Array.from(entriesSync(archive), (entry) => entry.text()).join('');
  });
}

/** Undefined if the container has nothing at this path. */
function readMode(container: Container, path: string): Promise<number | undefined> {
  return container
    .ask(`look for ${path} in`, async (handle) => {
      const { headers } = ((await handle.infoArchive({ path })) as IncomingMessage).resume();
      const stat = Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString();
      return (JSON.parse(stat) as { mode: number }).mode & 0o777;
    })
    .catch(ifMissing);
}

/** The outermost first, without the root. */
function directoriesAbove(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === posix.dirname(parent) ? [] : [...directoriesAbove(parent), parent];
}
