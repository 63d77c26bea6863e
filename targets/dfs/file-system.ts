/** The file system as a program on one of its nodes uses it. A folder is only a common prefix of paths. */
import type { ByteRange, NodeId } from '../../harness/node/program.ts';

export interface FileInfo {
  /** The file's full path in the distributed file system. */
  readonly path: string;
  /** The file's size in bytes. */
  readonly length: number;
  /** The file's chunks in order, each with the servers that store a replica. */
  readonly chunks: readonly { readonly length: number; readonly servers: readonly NodeId[] }[];
}

/**
 * Each operation tries for a few seconds. It rejects with a `Refusal` if it is wrong in itself, such as a read of a
 * missing file. After any other error its outcome is unknown, and a later try may succeed.
 */
export interface FileSystem {
  /** The file with this path, or all files under it, ordered by path. Empty if there are none. */
  list(path: string): Promise<readonly FileInfo[]>;
  /** The result is shorter than the range if the file ends within it. */
  read(path: string, range: ByteRange): Promise<Uint8Array>;
  /** Creates a file with exactly these bytes, which can be none. The file appears only when it is complete. */
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Renames all these files or none of them. Refused if a file is missing, or if a new path is not free. */
  rename(moves: readonly (readonly [from: string, to: string])[]): Promise<void>;
  /** Removes the file with this path, or all files under it. Does nothing if there are none. */
  remove(path: string): Promise<void>;
}
