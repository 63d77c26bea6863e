/**
 * Shows how far a group has come. A terminal gets one line that is rewritten. A file or a pipe gets a new line at
 * intervals, also while a slow test file reports nothing.
 */
const CLEAR_LINE = '\r\u001b[2K';
const TERMINAL_MS = 250;
const LOG_MS = 10_000;

type Output = Pick<NodeJS.WriteStream, 'write' | 'isTTY' | 'columns'>;

export class Progress {
  readonly #output: Output;
  readonly #timer: NodeJS.Timeout;

  constructor(output: Output, describe: () => string) {
    this.#output = output;
    // A line that wraps could not be cleared.
    const rewrite = () => output.write(CLEAR_LINE + describe().slice(0, (output.columns || 80) - 1));
    const append = () => output.write(`${describe()}\n`);
    this.#timer = output.isTTY ? setInterval(rewrite, TERMINAL_MS) : setInterval(append, LOG_MS);
  }

  /** Makes room for other output. The line comes back by itself. */
  clear(): void {
    if (this.#output.isTTY) this.#output.write(CLEAR_LINE);
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }
}
