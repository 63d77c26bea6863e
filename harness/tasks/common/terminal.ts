/**
 * Shows the progress of a running command. Brief progress is one line that a terminal overwrites, and a log gets the
 * first step, and a line now and then while a step lasts. Verbose progress keeps a line for each step. Warnings always
 * stay. Progress goes to standard error, so standard output holds only results.
 */
import { fromHere, knownWidth } from '../../base/shell.ts';
import type { TerminalOptions } from '../../../reports/terminal/layout.ts';
import { liveLine } from '../../../reports/terminal/live-line.ts';
import { printable, printableIndented } from '../../base/words.ts';
import type { LiveCounts, RunObserver } from '../../run/drive/request.ts';

const TERMINAL_INTERVAL_MS = 250;
const PLAIN_INTERVAL_MS = 5000;
/** The pauses of a brief log double. Some CI services cancel a job that prints nothing for ten minutes. */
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

export function terminalObserver(
  quiet: boolean,
  stream: ProgressStream = process.stderr,
  brief = false,
): TerminalObserver {
  if (quiet)
    return { phase: () => undefined, live: () => undefined, watch: () => undefined, end: () => undefined };
  const isTerminal = stream.isTTY === true;
  let timer: NodeJS.Timeout | undefined;
  let isDrawn = false;
  let hasLoggedStep = false;
  const draw = (show: (columns: number) => string): void => {
    // A terminal of unknown size reports 0 columns.
    stream.write(CLEAR_LINE + printable(show((stream.columns || PLAIN_COLUMNS) - 1)));
    isDrawn = true;
  };
  const end = (): void => {
    clearInterval(timer);
    timer = undefined;
    if (isDrawn) stream.write(CLEAR_LINE);
    isDrawn = false;
  };
  const watch = (show: (columns: number) => string): void => {
    clearInterval(timer);
    const { first, longest } = BRIEF_INTERVAL_MS;
    let silentMs = 0;
    let pauseMs = first;
    const log = (): void => {
      silentMs += first;
      if (brief && silentMs < pauseMs) return;
      silentMs = 0;
      pauseMs = Math.min(2 * pauseMs, longest);
      stream.write(`  ${printable(show(PLAIN_COLUMNS))}\n`);
    };
    timer = isTerminal
      ? setInterval(() => draw(show), TERMINAL_INTERVAL_MS)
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
