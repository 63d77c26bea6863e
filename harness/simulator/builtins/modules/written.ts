/** Modules that exist only on a node's own disk, such as a script among the `files` of a service. */
import { dirname, resolve } from 'node:path';
import { currentHost } from '../../guard/host.ts';
import { S_IFREG } from '../files/node-files.ts';
import { mounts } from '../files/system-calls.ts';

const ENDINGS = ['', '.js', '.json', '/index.js'];

export function readWritten(file: string): string | undefined {
  const host = currentHost();
  const inode = host && mounts.get(host)?.tryFind(file);
  return inode?.type === S_IFREG && inode.source === undefined ? inode.bytes.toString() : undefined;
}

/** Resolves a path as `require` does. */
export function findWritten(specifier: string, importer: string): string | undefined {
  if (!/^[./]/.test(specifier)) return undefined;
  const path = resolve(dirname(importer), specifier);
  return ENDINGS.map((ending) => path + ending).find((file) => readWritten(file) !== undefined);
}
