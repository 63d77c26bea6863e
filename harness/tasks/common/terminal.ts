/**
 * Shows the progress of a running command: a line for each phase and, while clients work, one live line. A terminal
 * overwrites the live line; other outputs repeat it every few seconds. Progress goes to standard error, so standard
 * output holds only results.
 */
import { fromHere, knownWidth } from '../../base/shell.ts';
import { liveLine, type TerminalOptions } from '../../../reports/terminal.ts';
import { printable, printableLines } from '../../base/words.ts';
import type { LiveCounts, RunObserver } from '../../run/drive.ts';

const TERMINAL_INTERVAL_MS = 250;
const PLAIN_INTERVAL_MS = 5000;
const PLAIN_COLUMNS = 160;
const CLEAR_LINE = '\r\u001b[2K';

/** Standard output has colours only on a terminal, and not if NO_COLOR is set. */
export function terminalStyle(): { readonly colour: boolean; readonly width: number } {
  return {
    colour: process.stdout.isTTY && process.env['NO_COLOR'] === undefined,
    width: knownWidth() ?? 100,
  };
}

/** Options for the summary of the run in this directory. A relative path usually fits on one line. */
export function summaryOptions(directory: string): TerminalOptions {
  return { ...terminalStyle(), directory: fromHere(directory) };
}

/** Filters a file's control characters, so that they do not reach the terminal. */
export async function* asText(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  for await (const piece of pieces)
    yield decoder.decode(piece, { stream: true }).replaceAll(/[^\n\t]+/g, printable);
  yield decoder.decode();
}

export interface TerminalObserver extends RunObserver {
  /** Shows a live line until the next phase. `show` is called for each update, with the width of the terminal. */
  watch(show: (columns: number) => string): void;
  /** Clears the live line. */
  end(): void;
}

/** A terminal, or an output that keeps every line. */
export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export function terminalObserver(quiet: boolean, stream: ProgressStream = process.stderr): TerminalObserver {
  if (quiet)
    return { phase: () => undefined, live: () => undefined, watch: () => undefined, end: () => undefined };
  const isTerminal = stream.isTTY === true;
  let timer: NodeJS.Timeout | undefined;
  const end = (): void => {
    if (timer === undefined) return;
    clearInterval(timer);
    timer = undefined;
    if (isTerminal) stream.write(CLEAR_LINE);
  };
  const watch = (show: (columns: number) => string): void => {
    end();
    timer = setInterval(
      () => {
        const columns = stream.columns ?? PLAIN_COLUMNS;
        stream.write(
          isTerminal ? CLEAR_LINE + printable(show(columns - 1)) : `  ${printable(show(PLAIN_COLUMNS))}\n`,
        );
      },
      isTerminal ? TERMINAL_INTERVAL_MS : PLAIN_INTERVAL_MS,
    );
  };
  return {
    end,
    phase(line) {
      end();
      stream.write(`· ${printableLines(line)}\n`);
    },
    live(read) {
      watch(createLiveLine(read));
    },
    watch,
  };
}

/** The live line, with rates since its last update. */
function createLiveLine(read: () => LiveCounts): (columns: number) => string {
  let last = read();
  return (columns) => {
    const now = read();
    const seconds = Math.max(0.001, (now.elapsedMs - last.elapsedMs) / 1000);
    const errors = now.failed - last.failed;
    const completed = now.succeeded - last.succeeded + errors;
    last = now;
    return liveLine(
      {
        remainingMs: now.limitMs - now.elapsedMs,
        operations: now.succeeded + now.failed,
        operationsPerSecond: completed / seconds,
        errorsPerSecond: errors / seconds,
        faults: now.faults,
      },
      columns,
    );
  };
}
