/**
 * Shows the progress of a command on standard error. On a terminal, one live line is overwritten; in a log, a line is
 * added now and then. Verbose output keeps a line for each step. Brief output drops routine steps, except that a log
 * gets the first one.
 */
import { fromHere, knownWidth } from '../../base/shell.ts';
import type { TerminalOptions } from '../../../reports/terminal/layout.ts';
import { liveLine } from '../../../reports/terminal/live-line.ts';
import { printable, printableIndented } from '../../base/words.ts';
import type { LiveCounts, RunObserver } from '../../run/drive/request.ts';

const TERMINAL_INTERVAL_MS = 250;
const PLAIN_INTERVAL_MS = 5000;
/**
 * In a brief log, the pause between lines doubles up to a limit. Some CI services cancel a job after ten silent
 * minutes.
 */
const BRIEF_INTERVAL_MS = { first: 15_000, longest: 300_000 };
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
export function summaryOptions(directory: string, verbose = false): TerminalOptions {
  return { ...terminalStyle(), directory: fromHere(directory), brief: !verbose };
}

/** Decodes a file for the terminal, with its control characters escaped. */
export async function* asText(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  for await (const piece of pieces)
    yield decoder.decode(piece, { stream: true }).replaceAll(/[^\n\t]+/g, printable);
  yield decoder.decode();
}

export interface TerminalObserver extends RunObserver {
  /** Shows a live line until the next phase. `show` is called for each update, with the width of the terminal. */
  watch(formatLine: (columns: number) => string): void;
  /** Clears the live line. */
  end(): void;
}

/** A terminal, or an output that keeps every line. */
export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export function terminalObserver(
  quiet: boolean,
  stream: ProgressStream = process.stderr,
  brief = false,
): TerminalObserver {
  if (quiet)
    return { phase: () => undefined, live: () => undefined, watch: () => undefined, end: () => undefined };
  const isTerminal = stream.isTTY === true;
  let timer: NodeJS.Timeout | undefined;
  let hasLiveLine = false;
  let hasLoggedStep = false;
  const draw = (formatLine: (columns: number) => string): void => {
    // A terminal of unknown size reports 0 columns.
    stream.write(CLEAR_LINE + printable(formatLine((stream.columns || PLAIN_COLUMNS) - 1)));
    hasLiveLine = true;
  };
  const end = (): void => {
    clearInterval(timer);
    timer = undefined;
    if (hasLiveLine) stream.write(CLEAR_LINE);
    hasLiveLine = false;
  };
  const watch = (formatLine: (columns: number) => string): void => {
    clearInterval(timer);
    const { first, longest } = BRIEF_INTERVAL_MS;
    let silentMs = 0;
    let pauseMs = first;
    // Called at a fixed interval. A brief log skips calls until its current pause has passed.
    const log = (): void => {
      silentMs += first;
      if (brief && silentMs < pauseMs) return;
      silentMs = 0;
      pauseMs = Math.min(2 * pauseMs, longest);
      stream.write(`  ${printable(formatLine(PLAIN_COLUMNS))}\n`);
    };
    timer = isTerminal
      ? setInterval(() => draw(formatLine), TERMINAL_INTERVAL_MS)
      : setInterval(log, brief ? first : PLAIN_INTERVAL_MS);
  };
  return {
    end,
    phase(line, kind) {
      end();
      if (brief && kind === 'routine') {
        if (isTerminal) draw((columns) => printable(line).slice(0, columns));
        if (isTerminal || hasLoggedStep) return;
        hasLoggedStep = true;
      }
      stream.write(`· ${printableIndented(line)}\n`);
    },
    live(read) {
      watch(createLiveLine(read));
    },
    watch,
  };
}

/** The live line, with rates since its last update. */
function createLiveLine(read: () => LiveCounts): (columns: number) => string {
  let previous = read();
  return (columns) => {
    const now = read();
    const seconds = Math.max(0.001, (now.elapsedMs - previous.elapsedMs) / 1000);
    const errors = now.failed - previous.failed;
    const completed = now.succeeded - previous.succeeded + errors;
    previous = now;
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
