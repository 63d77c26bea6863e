/**
 * Reads the bytes of a history from a file or from standard input, compressed with gzip or not. They are read in
 * pieces, because a history can be larger than memory.
 *
 * The pieces of a file share two buffers: the garbage collector lets tens of megabytes of dead buffers pile up. Node's
 * zlib and streams take milliseconds to load, so only compressed files load them.
 */
import { closeSync, openSync, readSync, type Stats } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { attempt } from '../../base/attempt.ts';
import { messageOf, UsageError } from '../../base/errors.ts';
import { BlockCutter, HistorySource, UncountedLine, type TextBlock } from './source.ts';

export const STANDARD_INPUT = '-';

const PIECE_BYTES = 1 << 19;
const SMALL_BYTES = 1 << 14;

/**
 * The text of a file, in blocks. Each is valid until the next is asked for. Throws a UsageError if it is not text.
 *
 * @param name how errors refer to the file
 * @param parts files to read as one, in place of `path`
 */
export async function* readBlocks(
  path: string,
  name: string,
  parts: readonly string[] = [path],
): AsyncGenerator<TextBlock, void> {
  const canReadAgain = await canReadTwice(path);
  async function* pieces(): Pieces {
    for (const part of parts) yield* readPieces(part, part === path ? name : part, canReadAgain);
  }
  try {
    yield* cutBlocks(pieces(), name, !canReadAgain);
  } catch (error) {
    if (!(error instanceof UncountedLine)) throw error;
    // Lines are not counted at first, for speed. This second pass counts them, and throws the error with its line.
    for await (const _ of cutBlocks(pieces(), name, true));
    throw error;
  }
}

/** Each piece is valid until the next is asked for. */
type Pieces = AsyncGenerator<Buffer, void>;

async function* cutBlocks(
  pieces: Pieces,
  name: string,
  countsLines: boolean,
): AsyncGenerator<TextBlock, void> {
  const cutter = new BlockCutter(name, countsLines);
  for await (const piece of pieces) yield* cutter.take(piece);
  yield* cutter.rest();
}

/** False for standard input and other pipes. */
export async function canReadTwice(path: string): Promise<boolean> {
  const found = await tryStat(path);
  return found !== undefined && (found.isFile() || found.isDirectory());
}

/** Undefined for standard input, and for a path that cannot be read. The reader then says why. */
export async function tryStat(path: string): Promise<Stats | undefined> {
  return path === STANDARD_INPUT ? undefined : stat(path).catch(() => undefined);
}

async function* readPieces(path: string, name: string, readsAhead: boolean): Pieces {
  const pieces =
    path === STANDARD_INPUT ? (process.stdin.iterator() as Pieces) : filePieces(path, readsAhead);
  try {
    const first = await pieces.next();
    if (first.done === true) return;
    const all = prepend(first.value, pieces);
    yield* isGzip(first.value) ? gunzipPieces(all) : all;
  } catch (error) {
    throw unreadable(name, error);
  } finally {
    if (path === STANDARD_INPUT) process.stdin.destroy();
    else await pieces.return();
  }
}

/** @param readsAhead whether to read the next piece while this one is parsed; in a pipe, that read may never end */
async function* filePieces(path: string, readsAhead: boolean): Pieces {
  // Large buffers for each of many small files would cause full garbage collections. A pipe has no size.
  const isSmall = readsAhead && (await stat(path)).size < SMALL_BYTES;
  const pieceBytes = isSmall ? SMALL_BYTES : PIECE_BYTES;
  const file = await open(path);
  const buffers = [Buffer.allocUnsafe(pieceBytes), Buffer.allocUnsafe(pieceBytes)];
  let reads = 0;
  const read = async (): Promise<Buffer> => {
    const { buffer, bytesRead } = await file.read(buffers[reads++ % 2], 0, pieceBytes, null);
    return buffer.subarray(0, bytesRead);
  };
  try {
    for (let piece = await read(); piece.length > 0;) {
      const next = readsAhead ? read() : undefined;
      // An error of this read is thrown below, unless the caller stops first.
      void next?.catch(() => undefined);
      yield piece;
      piece = await (next ?? read());
    }
  } finally {
    await file.close();
  }
}

async function* gunzipPieces(pieces: Pieces): Pieces {
  async function* copies(): Pieces {
    for await (const piece of pieces) yield Buffer.from(piece);
  }
  const packed = process.getBuiltinModule('node:stream').Readable.from(copies(), { objectMode: false });
  const unpacked = process.getBuiltinModule('node:zlib').createGunzip({ chunkSize: PIECE_BYTES });
  // The gunzip stream does not forward errors of its source, and would wait for ever.
  packed.once('error', (error) => unpacked.destroy(error));
  yield* packed.pipe(unpacked) as AsyncIterable<Buffer>;
}

async function* prepend<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T, void> {
  yield first;
  yield* rest;
}

/** The beginning of a file as text, unpacked. Reads at most this many bytes. Throws a UsageError if that fails. */
export function readHead(path: string, length: number): string {
  try {
    const head = readFirstBytes(path, length);
    if (!isGzip(head)) return headOf(head);
    const { gunzipSync, constants } = process.getBuiltinModule('node:zlib');
    return headOf(gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH }));
  } catch (error) {
    throw unreadable(path, error);
  }
}

export function readFirstBytes(path: string, length: number): Buffer {
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(file, bytes, { position: 0 }));
  } finally {
    closeSync(file);
  }
}

/** Invalid text is decoded byte by byte: the reader of the whole file reports what is wrong with it. */
function headOf(content: Buffer): string {
  return attempt(() => new HistorySource('', content).head) ?? content.toString('latin1', 0, PIECE_BYTES);
}

export function isGzip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}

const EXPLANATIONS: Readonly<Record<string, string | undefined>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a directory; pass the history file inside it, such as history.jsonl',
  EACCES: 'permission denied',
};

function unreadable(name: string, error: unknown): unknown {
  if (error instanceof UsageError) return error;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === '') return error;
  const message = code.startsWith('Z_')
    ? `${name}: corrupt gzip data: ${messageOf(error)}`
    : `cannot read ${name}: ${EXPLANATIONS[code] ?? messageOf(error)}`;
  return new UsageError(message, { cause: error });
}
