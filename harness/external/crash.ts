/**
 * Finds the line of a program's output that names the cause of its exit. That is rarely the last line: runtimes follow
 * it with stack traces, and Go with those of all its goroutines. So the lines are read as they come, and the lines of a
 * trace are skipped, however many there are.
 */

/** The lines of a stack trace, and those that a runtime prints around one. */
const TRACE = [
  /^\s|^[}\]]$/,
  // Go
  /^(?:goroutine \d|runtime stack:|created by |\[signal |\.\.\.\w|exit status \d)|^[^\s:]+\(.*\)$/,
  // Rust
  /^(?:stack backtrace:|note: (?:run with|Some details))/,
  // Node.js
  /^(?:Node\.js v|\(Use `node|\^)/,
];
const ERROR_WORD = /error|exception|panic|fatal/i;
/** Maelstrom's programs log each message, and many of those are harmless errors. A long one is cut before its end. */
const LOGGED_MESSAGE = /"in_reply_to"|"type": ?"error"/;
/** These lines end a program in Go, even if they quote a message. The last is from Maelstrom's library. */
const GO_FATAL = /^(?:panic|fatal error): |No handler for /;
/** A frame of a trace in Go, unless it is the runtime's own. The first is the place of the panic. */
const GO_FRAME = /^\t(?!(?:.*\/)?runtime\/)(?:.*\/)?(.+\.go:\d+)/;
/** The error follows the trace, and its name can be any word. */
const PYTHON_TRACE = /^Traceback \(most recent call last\):/;
/** The message of the panic is on the next line. */
const RUST_PANIC = /^thread .* panicked at .*:$/;
/** Of a chain of exceptions, the outermost and the innermost are kept. */
const JAVA_CAUSE = 'Caused by: ';
/** A program that printed this many more lines has survived its error. */
const SURVIVED_LINES = 40;

export class CrashReader {
  #error: string | undefined;
  #linesSinceError = 0;
  #last = '';
  #lastOfTrace: string | undefined;

  /** The latest error, unless the program has survived it. */
  get error(): string | undefined {
    return this.#linesSinceError < SURVIVED_LINES ? this.#error : undefined;
  }

  /** The last line that is not part of a trace, or else the very last. Undefined if there was no output. */
  get lastLine(): string | undefined {
    return this.#last === '' ? this.#lastOfTrace?.trim() : this.#last;
  }

  read(line: string): void {
    const previous = this.#last;
    // After these two headings, the next line that is not indented is the error, whatever its words.
    const isAnnounced = PYTHON_TRACE.test(previous) || RUST_PANIC.test(previous);
    const isTrace = isAnnounced ? /^\s/.test(line) : TRACE.some((pattern) => pattern.test(line));
    if (isTrace) {
      this.#lastOfTrace = line;
      const isGoErrorWithoutPlace = this.#error === previous && GO_FATAL.test(previous);
      const place = isGoErrorWithoutPlace ? GO_FRAME.exec(line)?.[1] : undefined;
      if (place !== undefined) this.#error = `${previous} (${place})`;
      return;
    }
    this.#last = line;
    this.#linesSinceError++;
    const looksLikeError = GO_FATAL.test(line) || (ERROR_WORD.test(line) && !LOGGED_MESSAGE.test(line));
    if (!isAnnounced && !looksLikeError) return;
    const outer = line.startsWith(JAVA_CAUSE) ? this.error?.split(`; ${JAVA_CAUSE}`)[0] : undefined;
    // Summaries cut long lines, so the message comes before the place.
    if (RUST_PANIC.test(previous)) this.#error = `${line} (${previous.slice(0, -1)})`;
    else this.#error = outer === undefined ? line : `${outer}; ${line}`;
    this.#linesSinceError = 0;
  }
}
