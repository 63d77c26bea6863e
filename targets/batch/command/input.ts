/** Reads an input file as lines in UTF-8. Invisible characters are kept, because they are the user's data. */
import { accessSync, constants, createReadStream, statSync } from 'node:fs';
import { printable } from '../../../harness/base/words.ts';
import { messageOf, UsageError } from '../../../harness/base/errors.ts';
import { Utf8Converter, WRONG_ENCODING, findInvalidLine } from '../../../harness/base/read-text.ts';
import { withNewlines } from '../../../harness/history/formats/plain-text.ts';

const NEWLINE = 0x0a;

/** Throws a UsageError unless the path is a readable file. Call it before a cluster is started. */
export function requireInput(path: string): void {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    throw new UsageError(`cannot read the input ${path}: ${messageOf(error)}`, { cause: error });
  }
  if (statSync(path).isDirectory())
    throw new UsageError(`the input ${path} is a directory; name the files in it`);
}

/** The file in blocks of whole lines. Throws a UsageError that names the first line that is not text. */
export async function* readInput(path: string): AsyncGenerator<Buffer> {
  let linesBefore = 0;
  for await (const block of readBlocks(path)) {
    const isWholeFile = linesBefore === 0 && block.at(-1) !== NEWLINE;
    const lines = withNewlines(block, isWholeFile);
    const line = findInvalidLine(lines);
    if (line !== undefined)
      throw new UsageError(printable(`${path}:${linesBefore + line}: ${WRONG_ENCODING}`));
    for (let at = 0; (at = lines.indexOf(NEWLINE, at) + 1) > 0;) linesBefore++;
    if (lines.length > 0) yield lines.at(-1) === NEWLINE ? lines : Buffer.concat([lines, Buffer.of(NEWLINE)]);
  }
}

/** Yields the file as UTF-8, in blocks that end with a newline, and then whatever follows the last newline. */
async function* readBlocks(path: string): AsyncGenerator<Buffer> {
  const converter = new Utf8Converter(path);
  let held: Buffer[] = [];
  for await (const piece of createReadStream(path)) {
    const text = converter.take(piece as Buffer);
    const end = text.lastIndexOf(NEWLINE) + 1;
    if (end > 0) {
      yield Buffer.concat([...held, text.subarray(0, end)]);
      held = [];
    }
    held.push(text.subarray(end));
  }
  yield Buffer.concat([...held, converter.take(Buffer.alloc(0), true)]);
}
