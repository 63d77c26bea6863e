/**
 * The log of a user's command. The command writes to a file without a name, from which whole lines are copied to the
 * log with their secrets hidden. A pipe would block the command while the harness is busy, and would lose the output
 * of a program that exits before the pipe is drained.
 */
import { appendFileSync, closeSync, readSync, writeFileSync } from 'node:fs';
import { attempt } from '../base/attempt.ts';
import { openNameless } from '../base/files/run-file.ts';
import { hideInLines } from '../base/secrets/hide.ts';

const COPY_INTERVAL_MS = 100;
const CHUNK_BYTES = 2 ** 20;
const NEWLINE = 0x0a;

export class HiddenOutput {
  /** For the command's standard output and standard error. */
  readonly descriptor: number;
  readonly #file: string;
  readonly #timer: NodeJS.Timeout;
  readonly #chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  #copiedBytes = 0;

  constructor(file: string) {
    this.#file = file;
    writeFileSync(file, '');
    this.descriptor = openNameless(`${file}.raw`);
    this.#timer = setInterval(() => this.#copy(false), COPY_INTERVAL_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#copy(true);
    closeSync(this.descriptor);
  }

  /** An unfinished line may end in the middle of a secret, so it is copied only at the end, or if it fills a chunk. */
  #copy(isLast: boolean): void {
    for (;;) {
      const bytesRead = readSync(this.descriptor, this.#chunk, 0, CHUNK_BYTES, this.#copiedBytes);
      const bytes = this.#chunk.subarray(0, bytesRead);
      const lineEnd = bytes.lastIndexOf(NEWLINE) + 1;
      const copiesUnfinishedLine = lineEnd === 0 && (isLast || bytesRead === CHUNK_BYTES);
      const end = copiesUnfinishedLine ? bytesRead : lineEnd;
      if (end === 0) return;
      this.#copiedBytes += end;
      // The recorder of the history reports a full disk.
      attempt(() => appendFileSync(this.#file, hideInLines(bytes.toString('utf8', 0, end))));
    }
  }
}
