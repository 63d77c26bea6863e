/**
 * The file to which Antithesis's SDKs write the assertions of one node. A pipe would be simpler, but the SDK for Go
 * accepts only a regular file. The agent of a pod uses this class too.
 */
import { closeSync, openSync, readSync, rmSync, statSync } from 'node:fs';

/** The variable from which each SDK takes the path. */
export const SDK_OUTPUT = 'ANTITHESIS_SDK_LOCAL_OUTPUT';

const NEWLINE = 0x0a;
/** An SDK also writes events and guidance, so the file may be large. */
const CHUNK_BYTES = 2 ** 20;

export class AssertionFile {
  readonly path: string;
  #offset = 0;

  constructor(path: string) {
    this.path = path;
  }

  /**
   * The lines with assertions that are new since the last call.
   *
   * @param hasExited removes the file. Some SDKs append to it, and others empty it only at their first assertion.
   */
  take(hasExited: boolean): string[] {
    const stats = statSync(this.path, { throwIfNoEntry: false });
    if (stats?.isFile() !== true) return [];
    // A second process of the node has emptied the file.
    if (stats.size < this.#offset) this.#offset = 0;
    const lines = stats.size === this.#offset ? [] : this.#readLines();
    if (hasExited) {
      rmSync(this.path, { force: true });
      this.#offset = 0;
    }
    return lines;
  }

  /** Leaves an unfinished line for the next call. */
  #readLines(): string[] {
    const descriptor = openSync(this.path, 'r');
    const lines: string[] = [];
    try {
      for (let buffer = Buffer.allocUnsafe(CHUNK_BYTES); ;) {
        const length = readSync(descriptor, buffer, 0, buffer.length, this.#offset);
        const end = buffer.subarray(0, length).lastIndexOf(NEWLINE) + 1;
        for (const line of buffer.toString('utf8', 0, end).split('\n'))
          if (line.includes('"antithesis_assert"')) lines.push(line);
        this.#offset += end;
        if (length < buffer.length) return lines;
        if (end === 0) buffer = Buffer.allocUnsafe(2 * buffer.length);
      }
    } finally {
      closeSync(descriptor);
    }
  }
}
