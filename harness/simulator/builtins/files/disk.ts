/** The contract between the system calls and the disk below a node's data directory (application/disk.ts). */
import type { Random } from '../../../base/random.ts';
import type { Inode, Place } from './node-files.ts';

export const BLOCK_BYTES = 4096;

/** The time that a call waits for the disk, and what happens at the end of it. `finish` may fail. */
export interface DiskWait {
  readonly ms: number;
  readonly finish?: () => void;
}

export type NameOperation = 'creation' | 'removal' | 'rename';

/** Points a name to an inode, or removes the name if there is none. `place` is the state before the change. */
export interface NameChange {
  readonly place: Place;
  readonly inode: Inode | undefined;
}

/** A method that fails throws a `Failure` (node-files.ts), and has then not called `apply`. */
export interface Disk {
  readonly random: Random;
  holds(path: string): boolean;
  read(): DiskWait;
  /** Call before `write`. Returns how many of the bytes the disk takes. */
  reserve(start: number, length: number): number;
  /** Without bytes, the file is truncated to `start`. */
  write(inode: Inode, path: string, start: number, bytes: Buffer | undefined, apply: () => void): void;
  /** The changes are atomic. A rename has two: it removes the old name, and creates the new one. */
  changeNames(kind: NameOperation, changes: readonly NameChange[], apply: () => void): void;
  sync(inode: Inode, path: string): DiskWait;
  /** Remembers the calling source line for a call that takes effect later. `call` must not throw. */
  bindCaller(call: () => void): () => void;
  /** Blocks the program's event loop for as long as a slow disk delays a synchronous call. */
  block(): void;
}
