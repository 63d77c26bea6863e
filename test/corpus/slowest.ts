/**
 * The time for a corpus. The total and the slowest file are printed.
 */
import { formatDuration } from '../../harness/base/time.ts';

export class Slowest {
  #files = 0;
  #totalMs = 0;
  #slowestMs = 0;
  #slowest = '';

  add(file: string, tookMs: number): void {
    this.#files++;
    this.#totalMs += tookMs;
    if (tookMs <= this.#slowestMs) return;
    this.#slowestMs = tookMs;
    this.#slowest = file;
  }

  /** Prints a line among the results of the tests. */
  print(): void {
    const slowest = `${this.#slowest} ${formatDuration(this.#slowestMs)}`;
    process.stdout.write(
      `      ${this.#files} files in ${formatDuration(this.#totalMs)}, slowest ${slowest}\n`,
    );
  }
}
