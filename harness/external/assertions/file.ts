/**
 * The file to which Antithesis's SDKs write the assertions of one node. A pipe would be simpler, but the SDK for Go
 * accepts only a regular file. The agent of a pod uses this class too.
 */
import { closeSync, fstatSync, openSync, readSync, rmSync, statSync } from 'node:fs';

/** The variable from which each SDK takes the path. */
export const SDK_OUTPUT = 'ANTITHESIS_SDK_LOCAL_OUTPUT';

const NEWLINE = 0x0a;
/** An SDK also writes events and guidance, so the file may be large. */
const CHUNK_BYTES = 2 ** 20;
/** How many of the bytes that were read last are compared, to notice that the file was written anew. */
const COMPARED_BYTES = 512;
const ASSERTION_OR_HEADER = /"antithesis_(?:assert|sdk)"/;

/**
 * Whether a line looks like whole records, or like nothing. A process that has emptied the file leaves zero bytes
 * before the next line of another process.
 */
export function isWhole(line: string): boolean {
  const text = line.replace(/^\0+/, '').trim();
  return text === '' || (text.startsWith('{') && text.endsWith('}'));
}

export class AssertionFile {
  readonly path: string;
  #offset = 0;
  #lastBytesRead: Buffer = Buffer.alloc(0);

  constructor(path: string) {
    this.path = path;
  }

  /**
   * The lines that are new since the last call, without events and guidance. The last item is the text behind the last
   * line break, which the next call returns again.
   *
   * @param hasExited removes the file. Some SDKs append to it, and others empty it only at their first assertion.
   */
  take(hasExited: boolean): string[] {
    if (statSync(this.path, { throwIfNoEntry: false })?.isFile() !== true) return [];
    const descriptor = openSync(this.path, 'r');
    try {
      // A second process of the node has emptied the file, and may have filled it again.
      if (!this.#readBeforeOffset(descriptor).equals(this.#lastBytesRead)) this.#offset = 0;
      const lines = this.#readLines(descriptor);
      if (hasExited) {
        rmSync(this.path, { force: true });
        this.#offset = 0;
      }
      this.#lastBytesRead = this.#readBeforeOffset(descriptor);
      return lines;
    } finally {
      closeSync(descriptor);
    }
  }

  #readBeforeOffset(descriptor: number): Buffer {
    const buffer = Buffer.alloc(Math.min(this.#offset, COMPARED_BYTES));
    return buffer.subarray(0, readSync(descriptor, buffer, 0, buffer.length, this.#offset - buffer.length));
  }

  #readLines(descriptor: number): string[] {
    if (fstatSync(descriptor).size === this.#offset) return [];
    const lines: string[] = [];
    for (let buffer = Buffer.allocUnsafe(CHUNK_BYTES); ;) {
      const length = readSync(descriptor, buffer, 0, buffer.length, this.#offset);
      const end = buffer.subarray(0, length).lastIndexOf(NEWLINE) + 1;
      for (const line of buffer.toString('utf8', 0, end).split('\n'))
        if (ASSERTION_OR_HEADER.test(line) || !isWhole(line)) lines.push(line);
      this.#offset += end;
      if (length < buffer.length) return [...lines, buffer.toString('utf8', end, length)];
      // A single line is longer than the buffer.
      if (end === 0) buffer = Buffer.allocUnsafe(2 * buffer.length);
    }
  }
}
