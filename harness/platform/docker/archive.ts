/** The engine's two transfer formats: multiplexed output streams, and tar archives. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { PackSync, WriteEntry } from 'tar';
import { HarnessError, messageOf } from '../../base/errors.ts';

const FRAME_HEADER_BYTES = 8;
const COPY_ATTEMPTS = 4;

/**
 * The text in a container's multiplexed output, stdout and stderr in order of arrival. A frame is a header of 8 bytes
 * (stream, three zeros, length in big endian) and the payload (Docker Engine API, "ContainerAttach"). A last frame that
 * was cut short is included as far as it goes.
 */
export function demultiplex(output: Buffer): string {
  const { payload, rest } = splitFrames(output);
  return Buffer.concat([payload, rest.subarray(FRAME_HEADER_BYTES)]).toString();
}

/** The joined payload of the complete frames, and the bytes after them. */
export function splitFrames(output: Buffer): { payload: Buffer; rest: Buffer } {
  const payloads: Buffer[] = [];
  let at = 0;
  while (at + FRAME_HEADER_BYTES <= output.length) {
    const start = at + FRAME_HEADER_BYTES;
    const end = start + output.readUInt32BE(at + 4);
    if (end > output.length) break;
    payloads.push(output.subarray(start, end));
    at = end;
  }
  return { payload: Buffer.concat(payloads), rest: output.subarray(at) };
}

/** A file, or without `content` a directory. Its default owner is root. */
export interface TarEntry {
  /** Absolute. */
  readonly path: string;
  readonly content?: string | Uint8Array;
  readonly mode: number;
  readonly uid?: number;
  readonly gid?: number;
}

/** A tar archive of text files, by their absolute paths. */
export function packTexts(files: ReadonlyMap<string, string>): Buffer {
  return packEntries([...files].map(([path, content]) => ({ path, content, mode: 0o644 })));
}

export function packEntries(entries: readonly TarEntry[]): Buffer {
  const archive = new PackSync();
  for (const { path, content, mode, uid = 0, gid = 0 } of entries) {
    const type = content === undefined ? 'Directory' : 'File';
    archive.add(new WriteEntry({ path: path.slice(1), type, mode, uid, gid, mtime: new Date() }, content));
  }
  return Buffer.concat([...archive.end()]);
}

/** The directory must exist. */
export async function unpack(archive: NodeJS.ReadableStream, directory: string): Promise<void> {
  const tar = spawn('tar', ['-x', '--no-same-owner', '-f', '-', '-C', directory], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  // The exit status of tar tells more than the broken pipe that follows from it.
  const fed = pipeline(archive, tar.stdin).catch(() => undefined);
  const [errors] = await Promise.all([text(tar.stderr), once(tar, 'close'), fed]).catch((error: unknown) => {
    throw new HarnessError(`Cannot run tar to unpack a node's files into ${directory}: ${messageOf(error)}`);
  });
  if (tar.exitCode !== 0)
    throw new HarnessError(`Cannot unpack a node's files into ${directory}: ${errors.trim()}`);
}

/** Like `unpack`, for the files of a running node. Docker's archive breaks off if the node deletes one meanwhile. */
export async function unpackLive(
  openArchive: () => Promise<NodeJS.ReadableStream>,
  directory: string,
  tries = COPY_ATTEMPTS,
): Promise<void> {
  await unpack(await openArchive(), directory).catch((error: unknown) => {
    if (tries === 1) throw error;
    return unpackLive(openArchive, directory, tries - 1);
  });
}
