/**
 * A durable file. Appends stay in the memory of this process until a sync writes them. So they are lost when the
 * process dies, just as they would be in a power failure. Overlapping syncs share one fsync (group commit).
 *
 * After a failed write or fsync, the file is unusable until the node restarts. The kernel may have dropped the dirty
 * pages after a failed fsync, and may report success for the next one. A retry would therefore acknowledge lost data
 * (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
 */
import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, statSync, writeSync } from 'node:fs';
import { open, rename, unlink, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Random } from '../base/random.ts';
import type { DiskGate } from './disk-gate.ts';
import type { ByteRange } from './program.ts';

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;
/** Probability that the last sector of a torn write is empty: the file has grown, but its data was not written. */
const EMPTY_SECTOR_PROBABILITY = 0.25;

interface Batch {
  readonly pieces: Uint8Array[];
  /** Set by the first sync. Later appends and syncs join until the write begins. */
  commit: Promise<void> | undefined;
}

const emptyBatch = (): Batch => ({ pieces: [], commit: undefined });

/** A file on the node's disk. Operations take effect one after another, in the order of the calls. */
export class DurableFile {
  readonly #path: string;
  readonly #temporaryPath: string;
  readonly #gate: DiskGate;
  #batch = emptyBatch();
  #handle: FileHandle | undefined;
  /** Size of the durable content. Valid while a handle is open. */
  #size = 0;
  #committing: readonly Uint8Array[] = [];
  /** Settles when the system has finished the last write. */
  #writing: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  #lastOperation: Promise<unknown> = Promise.resolve();
  #pendingCount = 0;

  constructor(directory: string, name: string, gate: DiskGate) {
    this.#gate = gate;
    this.#path = join(directory, name);
    // File names of programs never begin with a dot.
    this.#temporaryPath = join(directory, `.${name}.new`);
  }

  get isUnused(): boolean {
    const isClean = this.#batch.pieces.length === 0 && this.#failure === undefined;
    return isClean && this.#pendingCount === 0 && this.#handle === undefined;
  }

  /** The synced and the unsynced content, or undefined if there is no file. */
  read({ offset, length }: ByteRange = { offset: 0, length: Infinity }): Promise<Uint8Array | undefined> {
    return this.#enqueue(async () => {
      await this.#gate.enter('read', this.#path);
      const synced = await ignoreMissing(readRange(this.#path, { offset, length }));
      const { pieces } = this.#batch;
      if (pieces.length === 0) return synced?.bytes;
      const { size = 0, bytes = new Uint8Array() } = synced ?? {};
      // The unsynced appends follow the synced bytes, and supply the rest of the range.
      const from = Math.max(0, offset - size);
      const parts = [bytes, Buffer.concat(pieces).subarray(from, from + length - bytes.length)];
      // Copied into its own memory: a small Buffer shares a pool, which would make it differ from a simulated read.
      return Buffer.from(new Uint8Array(Buffer.concat(parts)).buffer);
    });
  }

  append(bytes: Uint8Array): void {
    this.#batch.pieces.push(Buffer.from(bytes));
  }

  sync(): Promise<void> {
    const batch = this.#batch;
    batch.commit ??= this.#enqueue(() => {
      // `replace` or `remove` may have begun a new batch already.
      if (this.#batch === batch) this.#batch = emptyBatch();
      return this.#disableOnFailure(() => this.#commit(batch.pieces));
    });
    return batch.commit;
  }

  async replace(bytes: Uint8Array): Promise<void> {
    const { pieces, commit } = this.#batch;
    if (pieces.length > 0 && commit === undefined)
      throw new Error(`replace of ${this.#path} with appends unsynced: sync first`);
    const content = Buffer.from(bytes);
    // Later appends must follow the new content.
    this.#batch = emptyBatch();
    await this.#enqueue(() =>
      this.#disableOnFailure(async () => {
        await this.#gate.enter('replace', this.#path);
        await this.#closeHandle();
        await withFile(this.#temporaryPath, 'w', async (file) => {
          await file.writeFile(content);
          await file.sync();
        });
        await rename(this.#temporaryPath, this.#path);
        await this.#syncDirectory();
      }),
    );
  }

  remove(): Promise<void> {
    this.#batch = emptyBatch();
    return this.#enqueue(() =>
      this.#disableOnFailure(async () => {
        await this.#gate.enter('remove', this.#path);
        await this.#closeHandle();
        await ignoreMissing(unlink(this.#path));
        await this.#syncDirectory();
      }),
    );
  }

  /**
   * Leaves the file as a power failure would: a random prefix of the unsynced data remains, and its last sector may be
   * empty. Call this after `DiskGate.cut`, and call nothing else afterwards.
   */
  async tear(random: Random): Promise<void> {
    // The kernel completes a write that is under way. The file's size is known only after that.
    await this.#writing.catch(() => undefined);
    this.#writeTornPrefix(random);
    await this.#handle?.close();
  }

  #writeTornPrefix(random: Random): void {
    // While an operation is in progress, only its own data can have reached the disk.
    const unsynced = Buffer.concat(this.#pendingCount === 0 ? this.#batch.pieces : this.#committing);
    if (unsynced.length === 0 || this.#failure !== undefined || this.#gate.isFull) return;
    const torn = unsynced.subarray(0, random.int(unsynced.length + 1));
    const size = this.#handle === undefined ? readFileSize(this.#path) : this.#size;
    maybeZeroLastSector(torn, size, random);
    writeAt(this.#path, torn, size);
  }

  /** Closes the file after all pending operations. Unsynced data is lost. */
  async close(): Promise<void> {
    await this.#lastOperation;
    await this.#closeHandle();
  }

  async #commit(pieces: readonly Uint8Array[]): Promise<void> {
    if (pieces.length === 0) return;
    this.#committing = pieces;
    await this.#gate.enter('sync', this.#path);
    this.#writing = this.#writeAndSync(Buffer.concat(pieces));
    await this.#writing;
  }

  async #writeAndSync(bytes: Buffer): Promise<void> {
    const handle = await this.#openForAppend();
    // A write only copies the bytes to the kernel, so a synchronous one is faster than the thread pool.
    for (let written = 0; written < bytes.length;) written += writeSync(handle.fd, bytes, written);
    await handle.datasync();
    // Not durable if the power failed in the meantime.
    if (this.#gate.isCut) return;
    this.#size += bytes.length;
    this.#committing = [];
  }

  async #openForAppend(): Promise<FileHandle> {
    if (this.#handle !== undefined) return this.#handle;
    this.#handle = await open(this.#path, 'a');
    this.#size = (await this.#handle.stat()).size;
    // The name of a new file is durable only after its directory was synced.
    await this.#syncDirectory();
    return this.#handle;
  }

  async #closeHandle(): Promise<void> {
    await this.#handle?.close();
    this.#handle = undefined;
  }

  async #syncDirectory(): Promise<void> {
    await withFile(dirname(this.#path), 'r', (directory) => directory.sync());
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    this.#pendingCount++;
    const result = this.#lastOperation.then(() => {
      if (this.#failure !== undefined) throw this.#failure;
      return task();
    });
    this.#lastOperation = result.catch(() => undefined).then(() => this.#pendingCount--);
    return result.finally(() => this.#gate.leave());
  }

  async #disableOnFailure(task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      this.#failure = createUnusableFileError(this.#path, error);
      throw this.#failure;
    }
  }
}

/** The error that all later operations on a file get after a failure. It keeps the failure's `code`, such as ENOSPC. */
export function createUnusableFileError(file: string, failure: unknown): Error {
  const error = new Error(`${file} is out of use until a restart: ${String(failure)}`, { cause: failure });
  return Object.assign(error, { code: (failure as NodeJS.ErrnoException).code });
}

/** At random, zeroes the last sector of a write that was torn at file position `offset`. Returns the zeroed count. */
export function maybeZeroLastSector(torn: Uint8Array, offset: number, random: Random): number {
  const lastSector = Math.floor((offset + torn.length - 1) / SECTOR_BYTES) * SECTOR_BYTES;
  if (!random.chance(EMPTY_SECTOR_PROBABILITY)) return 0;
  return torn.subarray(Math.max(0, lastSector - offset)).fill(0).length;
}

function readRange(path: string, { offset, length }: ByteRange): Promise<{ size: number; bytes: Buffer }> {
  return withFile(path, 'r', async (file) => {
    const { size } = await file.stat();
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, size - offset)));
    let filled = 0;
    while (filled < bytes.length) {
      const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return { size, bytes: bytes.subarray(0, filled) };
  });
}

async function withFile<T>(path: string, flags: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

async function ignoreMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function readFileSize(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** Writes the bytes at this offset and truncates the file after them. Does not create a file only to leave it empty. */
function writeAt(path: string, bytes: Uint8Array, offset: number): void {
  if (bytes.length === 0 && readFileSize(path) === offset) return;
  // `a` would append at the current end instead of writing at the offset.
  const file = openSync(path, existsSync(path) ? 'r+' : 'w');
  ftruncateSync(file, offset);
  writeSync(file, bytes, 0, bytes.length, offset);
  fsyncSync(file);
  closeSync(file);
}
