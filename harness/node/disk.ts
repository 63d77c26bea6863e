/** The disk of a real node: a flat directory of durable files (durable-file.ts). */
import { mkdir } from 'node:fs/promises';
import type { Random } from '../base/random.ts';
import type { DiskGate } from './disk-gate.ts';
import { DurableFile } from './durable-file.ts';
import type { ByteRange, NodeDisk } from './program.ts';

const NAME = /^[A-Za-z0-9_-][A-Za-z0-9._-]{0,99}$/;

export function requireFlatName(name: string): void {
  if (NAME.test(name)) return;
  throw new Error(`file name '${name}': expected letters, digits and ._- without folders`);
}

export function requireRange(range: ByteRange | undefined): void {
  if (range === undefined) return;
  if ([range.offset, range.length].every((n) => Number.isSafeInteger(n) && n >= 0)) return;
  throw new RangeError(`range of ${range.length} bytes at ${range.offset}: expected whole numbers from 0`);
}

export interface OpenDisk extends NodeDisk {
  /**
   * Leaves the files as a power failure would: unsynced data is lost or torn, as drawn from `random`. Resolves when
   * that is done. The process must then end. From now on, no disk operation settles.
   */
  cutPower(random: Random): Promise<void>;
  /** Closes the files as the end of the process would: unsynced data is lost. */
  close(): Promise<void>;
}

/**
 * Opens the directory, and creates it if necessary. Every operation passes through the gate. All methods throw or
 * reject if the file name is not flat.
 */
export async function openDisk(directory: string, gate: DiskGate): Promise<OpenDisk> {
  await mkdir(directory, { recursive: true });
  const files = new Map<string, DurableFile>();
  const file = (name: string): DurableFile =>
    files.getOrInsertComputed(name, () => {
      requireFlatName(name);
      return new DurableFile(directory, name, gate);
    });
  return {
    read: async (name, range) => {
      requireRange(range);
      return file(name).read(range);
    },
    append: (name, bytes) => file(name).append(bytes),
    sync: async (name) => file(name).sync(),
    replace: async (name, bytes) => file(name).replace(bytes),
    remove: async (name) => {
      const removed = file(name);
      await removed.remove();
      // Programs with many short-lived files would otherwise fill the map.
      if (removed.isUnused && files.get(name) === removed) files.delete(name);
    },
    cutPower: async (random) => {
      gate.cut();
      // After this wait, all operations that passed the gate before the cut have started.
      await new Promise((resolve) => setImmediate(resolve));
      await Promise.all([...files.values()].map((opened) => opened.tear(random)));
    },
    close: async () => {
      await Promise.all([...files.values()].map((opened) => opened.close()));
    },
  };
}
