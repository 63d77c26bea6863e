/**
 * The real directories in which SQLite works. They are in memory if possible, because SQLite syncs each commit. Their
 * names include the mark of their process (platform/owner.ts), so that a later process can remove a killed one's.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { isAlive, ownMark } from '../../../platform/owner.ts';
import { ownNamespace } from '../../../platform/process/marks.ts';

const IN_MEMORY = '/dev/shm';
/** A container has only 64 MiB there by default. */
const FREE_BYTES_MIN = 2 ** 30;

let ownPrefix: string | undefined;

/** Call it without a host. */
export function createScratchDirectory(): string {
  return fs.mkdtempSync((ownPrefix ??= preparePrefix()));
}

function preparePrefix(): string {
  const root = attempt(hasRoomInMemory) === true ? IN_MEMORY : tmpdir();
  // Containers may share the directory, and a mark is valid only in its PID namespace.
  const prefix = `splitbrain-sqlite-${ownNamespace()?.replaceAll(/\D/g, '') ?? ''}_`;
  const currentMark = ownMark();
  const remove = (isLeftOver: (mark: string) => boolean): void => {
    for (const name of attempt(() => fs.readdirSync(root)) ?? [])
      if (name.startsWith(prefix) && isLeftOver(name.slice(prefix.length, name.lastIndexOf('_'))))
        attempt(() => fs.rmSync(join(root, name), { recursive: true }));
  };
  remove((mark) => !isAlive(mark));
  process.once('exit', () => remove((mark) => mark === currentMark));
  return join(fs.realpathSync(root), `${prefix}${currentMark}_`);
}

function hasRoomInMemory(): boolean {
  fs.accessSync(IN_MEMORY, fs.constants.W_OK);
  const { bavail, bsize } = fs.statfsSync(IN_MEMORY);
  return bavail * bsize >= FREE_BYTES_MIN;
}
