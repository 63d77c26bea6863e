/** The progress line of `splitbrain check`. It loads much less than the observer of the other commands. */
import type { Progress } from '../../../checkers/index.ts';
import { formatDuration } from '../../base/time.ts';
import { printable } from '../../base/words.ts';
import type { ProgressStream } from '../common/terminal.ts';

const SHOWN_AFTER_MS = 2000;
const SHOWN_EVERY_MS = 250;
const CLEAR_LINE = '\r\u001b[K';

/** One line on the terminal while jobs take long. It is cleared before anything else is printed. */
export class CheckProgress {
  readonly #terminal: ProgressStream;
  readonly #total: number;
  readonly #timeoutMs: number;
  readonly #begun = performance.now();
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #running = new Map<string, Progress | undefined>();
  #finished = 0;
  #shownAt = 0;

  constructor(total: number, timeoutMs: number, terminal: ProgressStream = process.stderr) {
    this.#total = total;
    this.#timeoutMs = timeoutMs;
    this.#terminal = terminal;
    if (terminal.isTTY === true) this.#timer = setInterval(() => this.#show(), SHOWN_EVERY_MS);
  }

  get isShown(): boolean {
    return this.#timer !== undefined;
  }

  begin(path: string): void {
    this.#running.set(path, undefined);
  }

  reporter(path: string): (progress: Progress) => void {
    return (progress) => void this.#running.set(path, progress);
  }

  finish(path: string): void {
    this.#running.delete(path);
    this.#finished += 1;
    // Checks in this thread may keep the timer from running.
    if (this.isShown && performance.now() - this.#shownAt > SHOWN_EVERY_MS) this.#show();
  }

  /** Removes the line until it is shown again. */
  clear(): void {
    if (this.#shownAt > 0) this.#terminal.write(CLEAR_LINE);
    this.#shownAt = 0;
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  #show(): void {
    const now = performance.now();
    if (now - this.#begun < SHOWN_AFTER_MS) return;
    this.#shownAt = now;
    const line = printable(this.line(now - this.#begun));
    this.#terminal.write(CLEAR_LINE + line.slice(0, (this.#terminal.columns ?? 80) - 1));
  }

  line(elapsedMs: number): string {
    const [path, keys] = this.#running.entries().next().value ?? ['', undefined];
    const time = formatDuration(elapsedMs);
    const current = `${path}: ${describeKeys(keys)}`;
    if (this.#total === 1) return `${current}, ${time} of at most ${formatDuration(this.#timeoutMs)}`;
    return `${this.#finished} of ${this.#total} files, ${time}; ${current}`;
  }
}

function describeKeys(progress: Progress | undefined): string {
  if (progress === undefined) return 'searching';
  const { decided, parts, invalid } = progress;
  return `${decided} of ${parts} keys decided${invalid === 0 ? '' : `, ${invalid} not linearizable`}`;
}
