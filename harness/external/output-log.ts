/**
 * The log of a node whose program knows nothing of splitbrain's log format. Each line of its output becomes an entry
 * with a time, so that reports can show it beside operations and faults. A line such as `@splitbrain ran 5` is not
 * output, but an event for the history. A program in any language can print those, and also assertions.
 */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { stripVTControlCharacters } from 'node:util';
import { tryParseJson } from '../base/attempt.ts';
import { HarnessError, messageOf } from '../base/errors.ts';
import {
  type BackgroundEvent,
  EXITED,
  NEW_PROCESS,
  UNCAUGHT,
  type Uncaught,
} from '../history/external/background.ts';
import type { LogEntry } from '../history/checker.ts';
import { type Exit, STARTUP } from '../history/external/startup.ts';
import { type JsonObject, defined, isJsonObject } from '../base/json.ts';
import { hideInData, hideText } from '../base/secrets/hide.ts';
import type { NodeId } from '../node/program.ts';
import { AssertionReader } from './assertions/reader.ts';
import { CrashReader } from './crash.ts';

/** Programs report a wrong argument first, above their usage text, and other errors last. */
const LINES_SHOWN = { first: 2, last: 7 };
const SHOWN_LENGTH_MAX = 300;
/** Longer lines become several entries. */
const LINE_LENGTH_MAX = 10_000;
const ENTRIES_KEPT = 1000;
const EVENT = /@splitbrain (ran|holding|uncaught|startup) (.*)$/;

/**
 * Whether an error fails the run now. It is only a warning while the node starts, or if the node is supervised.
 * `isServing` is true for an error that the program can only report after its start.
 */
type CountsErrors = (error?: { readonly isServing: boolean }) => boolean;

export class OutputLog {
  /** All entries if the log has no file, and otherwise only the latest. */
  readonly entries: LogEntry[] = [];
  /** The latest exit that the harness did not cause. */
  lastExit: Exit | undefined;
  readonly assertions = new AssertionReader(
    ({ level, event, fields }) => this.event(level, event, fields),
    (error) => this.fail(error),
  );
  /** Empty for a simulation in memory. */
  readonly #file: string;
  readonly #report: ((event: BackgroundEvent) => void) | undefined;
  readonly #countsErrors: CountsErrors;
  /** The first and last lines of all output. */
  #excerpt: readonly string[] = [];
  /** The last lines of the current incarnation. */
  #latest: readonly string[] = [];
  #crash = new CrashReader();
  #hasStarted = false;
  #failure: string | undefined;
  #hasReportedError = false;
  #startError: Uncaught | undefined;

  /**
   * @param run the run's directory; empty for a simulation in memory
   * @param report gets the node's events. Without it, they are ordinary output.
   */
  constructor(
    run: string,
    node: NodeId,
    countsErrors: CountsErrors = () => true,
    report?: (event: BackgroundEvent) => void,
  ) {
    this.#countsErrors = countsErrors;
    this.#report = report;
    if (run !== '') mkdirSync(join(run, 'nodes', node), { recursive: true });
    this.#file = run && join(run, 'nodes', node, 'node.log');
  }

  /** Records an event that the harness saw, such as a bad message. The level `error` fails the run. */
  event(level: LogEntry['level'], event: string, fields: JsonObject = {}): void {
    const isExcused = level === 'error' && !this.#countsErrors();
    this.#append([{ time: Date.now(), level: isExcused ? 'warn' : level, event, ...hideInData(fields) }]);
  }

  started(): void {
    this.#latest = [];
    this.#crash = new CrashReader();
    this.#hasReportedError = false;
    this.#startError = undefined;
    this.assertions.reset();
    this.event('info', 'started');
    if (this.#hasStarted) this.#report?.({ f: NEW_PROCESS, value: null });
    this.#hasStarted = true;
  }

  /**
   * Records an exit that the harness did not cause, with the last output before it. Faults recognize the exits
   * that they explain by this output (`Fault.errors`).
   *
   * @param ending such as `exit code 1`
   */
  ended(level: LogEntry['level'], ending: string, fields: JsonObject = {}): void {
    const message = `${ending}: ${this.tellingLine ?? 'it printed nothing'}`;
    this.lastExit = { ending, ...defined({ message: this.tellingLine }), ...this.#startError };
    // One crash is one finding, or a user who accepts it as a known failure would have to list it twice.
    const effectiveLevel = level === 'error' && this.#hasReportedError ? 'warn' : level;
    this.event(effectiveLevel, 'ended', { ending, message, output: this.#latest, ...fields });
    if (effectiveLevel === 'error' && this.#countsErrors()) this.#report?.({ f: EXITED, value: message });
  }

  /** The line that most likely explains why the program last exited. */
  get tellingLine(): string | undefined {
    return this.#crash.error ?? this.#crash.lastLine;
  }

  /**
   * Records whole lines of the program's output.
   *
   * @param since for lines that were fetched afterwards: the earliest time at which they may have been printed
   */
  output(text: string, time = Date.now(), since?: number): void {
    const lines = text
      .split(/\r?\n/)
      .map((line) => this.assertions.takeLine(line, since))
      .map((line) => hideText(this.#takeEvent(line)))
      .filter((line) => line !== '');
    const all = [...this.#excerpt, ...lines];
    const { first, last } = LINES_SHOWN;
    this.#excerpt = all.length > first + last ? [...all.slice(0, first), '…', ...all.slice(-last)] : all;
    const short = lines.map((line) => line.slice(0, SHOWN_LENGTH_MAX));
    this.#latest = [...this.#latest, ...short].slice(-last);
    for (const line of short) this.#crash.read(line);
    this.#append(lines.map((line) => ({ time, level: 'info', event: 'output', text: line })));
  }

  follow(stream: Readable): void {
    const reader = this.createReader();
    stream.on('data', reader.write).once('close', reader.end);
  }

  /** Records the program's output, which arrives in pieces of any size. */
  createReader(): { readonly write: (chunk: Buffer | string) => void; readonly end: () => void } {
    const decoder = new StringDecoder();
    let rest = '';
    return {
      write: (chunk) => {
        const text = rest + decoder.write(chunk);
        const completeLength = text.lastIndexOf('\n') + 1;
        const end = text.length - completeLength > LINE_LENGTH_MAX ? text.length : completeLength;
        this.output(text.slice(0, end));
        rest = text.slice(end);
      },
      end: () => this.output(rest + decoder.end()),
    };
  }

  /** The first and last lines of the output, and the error if they lack it. For a node that does not start. */
  lastWords(): string {
    if (this.#excerpt.length === 0) return 'It printed nothing.';
    const excerpt = [
      'It printed:',
      ...this.#excerpt.map((line) => hideText(stripVTControlCharacters(line)).slice(0, SHOWN_LENGTH_MAX)),
    ].join('\n    ');
    const { error } = this.#crash;
    return error === undefined || excerpt.includes(error) ? excerpt : `${excerpt}\n  Its error: ${error}`;
  }

  /** Records that the harness failed to capture the output. The system under test is not to blame. */
  fail(error: unknown): void {
    this.#failure ??= messageOf(error);
  }

  /** Throws a HarnessError if entries were lost, for example on a full disk. */
  requireWhole(): void {
    if (this.#failure !== undefined) throw new HarnessError(`${this.#file} is incomplete: ${this.#failure}`);
  }

  /** Reports the event in this line, if it has one. Returns the rest, which is output that lacked its line break. */
  #takeEvent(line: string): string {
    if (this.#report === undefined) return line;
    const match = EVENT.exec(line);
    if (match === null) return line;
    const [, f, json] = match;
    const value = tryParseJson(json);
    if (value === undefined) return line;
    if (f === STARTUP) {
      const { message, stack } = isJsonObject(value) ? value : {};
      if (typeof message === 'string' && typeof stack === 'string') this.#startError = { message, stack };
    } else if (f !== UNCAUGHT || this.#countsErrors({ isServing: true })) {
      this.#hasReportedError ||= f === UNCAUGHT;
      this.#report({ f, value });
    }
    return line.slice(0, match.index);
  }

  #append(given: readonly LogEntry[]): void {
    // An uncaught AssertionError is a finding already, so its stack must not be a failed assertion in the log too.
    const entries = given.map((entry) =>
      this.#hasReportedError && /assertion/i.test(JSON.stringify(entry))
        ? { ...entry, mayAbort: true }
        : entry,
    );
    for (const entry of entries) this.entries.push(entry);
    if (this.#file === '' || entries.length === 0) return;
    if (this.entries.length > 2 * ENTRIES_KEPT) this.entries.splice(0, this.entries.length - ENTRIES_KEPT);
    try {
      appendFileSync(this.#file, entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
    } catch (error) {
      this.fail(error);
    }
  }
}
