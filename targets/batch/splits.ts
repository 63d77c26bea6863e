/**
 * Cuts text files into splits of equal size, without reading them. A line belongs to the split in which it begins. So
 * the reader of a split skips the rest of an earlier line, and reads beyond the end until its last line is complete.
 */
import { sometimes } from '../../harness/node/assertions.ts';
import type { FileSystem } from '../dfs/file-system.ts';
import type { DataFile } from '../lib/batch-jobs/api.ts';
import { JobError, MIB, type Split } from './protocol.ts';

const NEWLINE = 0x0a;
const LINE_BYTES_MAX = 4 * MIB;

/** An empty file has one split, so that every stage has a task. */
export function splitsOf(files: readonly DataFile[], splitBytes: number): Split[] {
  return files.flatMap(({ path, length: fileLength, chunks = [] }) => {
    const count = Math.max(1, Math.ceil(fileLength / splitBytes));
    const border = (at: number): number => Math.floor((at * fileLength) / count);
    let chunk = 0;
    let chunkStart = 0;
    return Array.from({ length: count }, (_, at) => {
      const start = border(at);
      while (chunk < chunks.length && chunkStart + chunks[chunk].length <= start)
        chunkStart += chunks[chunk++].length;
      return { path, fileLength, start, end: border(at + 1), hosts: chunks.at(chunk)?.servers ?? [] };
    });
  });
}

export async function readSplit(
  files: Pick<FileSystem, 'read'>,
  split: Split,
  beyondBytes: number,
): Promise<Uint8Array> {
  const { path, fileLength, start, end } = split;
  // The byte before the split tells whether the split starts with a new line.
  const offset = Math.max(0, start - 1);
  for (const beyond of [beyondBytes, LINE_BYTES_MAX]) {
    sometimes(beyond > beyondBytes, 'a long line needs a second read');
    const length = Math.min(fileLength, end + beyond) - offset;
    const bytes = await files.read(path, { offset, length });
    if (bytes.length < length)
      throw new JobError(
        `the input file ${path} has become shorter since the job started; do not change the input of a running job`,
      );
    // The index at which the next line begins. Infinity if the bytes have no further line end.
    const nextLineStart = (from: number): number => bytes.indexOf(NEWLINE, from) + 1 || Infinity;
    const linesStart = start === 0 ? 0 : nextLineStart(0);
    if (linesStart >= end - offset) return new Uint8Array();
    const linesEnd = nextLineStart(end - 1 - offset);
    const hasLastLine = linesEnd < Infinity || offset + length === fileLength;
    if (hasLastLine) return bytes.subarray(linesStart, linesEnd);
  }
  throw new JobError(`${path} has a line of more than ${LINE_BYTES_MAX / MIB} MiB at byte ${end}`);
}

/** The number of lines that begin before the split. It reads the file up to there, so use it only for an error. */
export async function linesBefore(files: Pick<FileSystem, 'read'>, { path, start }: Split): Promise<number> {
  let lines = Math.min(1, start);
  for (let offset = 0; offset < start - 1; offset += MIB) {
    const bytes = await files.read(path, { offset, length: Math.min(MIB, start - 1 - offset) });
    for (let at = 0; (at = bytes.indexOf(NEWLINE, at) + 1) > 0;) lines++;
  }
  return lines;
}

/** Accepts a byte-order mark and Windows line ends. */
export function linesOf(bytes: Uint8Array, { path, start, end }: Split): string[] {
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: start > 0 }).decode(bytes);
  } catch {
    throw new JobError(`${path} is not UTF-8 between bytes ${start} and ${end}: convert the file`);
  }
  const lines = text.split(text.includes('\r') ? /\r?\n/ : '\n');
  if (lines.at(-1) === '') lines.pop();
  return lines;
}
