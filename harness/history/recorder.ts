/**
 * Records a history while the test runs. `record` hands every entry to the operating system before it returns. So an
 * invocation is in the file before its request leaves, and killing the harness costs at most the end of the last
 * line.
 *
 * A caller that has several entries at once can `hold` them, and must `flush` before it sends their requests. A kill
 * may then lose completions, which leaves their operations unknown. Without timers, the recorder also works unchanged
 * in the simulator.
 *
 * The file has its secrets hidden. The operations in memory, which the run's checkers read, keep their values.
 */
import { closeSync, fstatSync, openSync, writeSync } from 'node:fs';
import { HarnessError, messageOf } from '../base/errors.ts';
import { hideInStored, hideInTexts } from '../base/secrets/hide.ts';
import { type NoteOptions, noteOperation } from '../base/secrets/operations.ts';
import { STARTUP } from './external/startup.ts';
import { INVARIANTS, UNCAUGHT } from './external/background.ts';
import { formatLine, ordered } from './formats/jsonl.ts';
import type { Operation } from './operation.ts';
import { PackedHistory } from './formats/packed.ts';
import { Processes } from './processes.ts';

/** The nemesis entries whose values contain error messages. */
const WITH_MESSAGES = [UNCAUGHT, STARTUP, INVARIANTS];

export interface RecorderSink {
  /** Writes the bytes. Returns how many were written, at least one, or throws. */
  write(bytes: Buffer): number;
  close(): void;
}

export interface Recorder extends Disposable {
  /** All entries so far, in order. Complete even if the file could not be written. Reading it unpacks them for good. */
  readonly operations: readonly Operation[];
  /** The same entries in a tenth of the memory. */
  readonly packed: PackedHistory;
  /**
   * Appends an entry with the next index, and returns it once it is in the file. Throws a HarnessError if writing
   * fails; the entry then stays in memory and is written first as soon as writing works again. Throws an Error if a
   * process breaks the rules (processes.ts), which is a bug of the caller.
   */
  record(entry: Omit<Operation, 'index'>): Operation;
  /** Keeps `record` from writing until `flush`. */
  hold(): void;
  /** Writes the entries that were held. Throws like `record`. */
  flush(): void;
  /** Writes what is left and closes the file. Throws a HarnessError if some entries cannot be written. */
  close(): void;
}

/** Without a sink it keeps the history only in memory, which is enough for a simulated run. */
class HistoryRecorder implements Recorder {
  readonly packed = new PackedHistory();
  readonly #name: string;
  readonly #sink: RecorderSink | undefined;
  readonly #secretOptions: NoteOptions;
  readonly #processes = new Processes('entry');
  /** What a failed write has left, and the lines that follow it. */
  #unwritten: Buffer = Buffer.alloc(0);
  #lines = '';
  #isHeld = false;
  #closed = false;

  constructor(name: string, sink?: RecorderSink, isSimulated = false) {
    this.#secretOptions = { isSimulated };
    this.#name = name;
    this.#sink = sink;
  }

  get operations(): readonly Operation[] {
    return this.packed.operations;
  }

  record(entry: Omit<Operation, 'index'>): Operation {
    if (this.#closed) throw new Error(`${this.#name}: recorded ${entry.f} after the recorder was closed`);
    const operation = hideInMessages(ordered(entry, this.packed.length));
    const violation = this.#processes.take(operation, operation.index);
    if (violation !== undefined)
      throw new Error(`${this.#name}: entry ${operation.index}: ${violation.message}`);
    if (this.#sink === undefined) {
      this.packed.add(operation);
      return operation;
    }
    const line = formatLine(hideInEntry(operation, this.#secretOptions));
    this.packed.add(operation, line.length);
    this.#lines += line;
    if (!this.#isHeld) this.flush();
    return operation;
  }

  hold(): void {
    this.#isHeld = true;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    try {
      this.flush();
    } finally {
      this.#sink?.close();
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }

  flush(): void {
    const lines = Buffer.from(this.#lines);
    this.#unwritten = this.#unwritten.length === 0 ? lines : Buffer.concat([this.#unwritten, lines]);
    this.#lines = '';
    this.#isHeld = false;
    try {
      while (this.#sink !== undefined && this.#unwritten.length > 0) {
        this.#unwritten = this.#unwritten.subarray(this.#sink.write(this.#unwritten));
      }
    } catch (error) {
      throw new HarnessError(`cannot write ${this.#name}: ${explain(error)}`, { cause: error });
    }
  }
}

/**
 * Opens a recorder on a new or empty file. Throws a HarnessError if the file cannot be opened, or if it already has
 * content, because two runs in one file would be unreadable.
 */
export function openRecorder(path: string, isSimulated = false): Recorder {
  let file: number;
  try {
    file = openSync(path, 'a');
  } catch (error) {
    throw new HarnessError(`cannot open ${path}: ${explain(error)}`, { cause: error });
  }
  if (fstatSync(file).size > 0) {
    closeSync(file);
    throw new HarnessError(`cannot record to ${path}: it already contains a history; choose a new file`);
  }
  return recordTo(
    path,
    { write: (bytes) => writeSync(file, bytes), close: () => closeSync(file) },
    isSimulated,
  );
}

/** @param name how errors refer to the sink */
export function recordTo(name: string, sink: RecorderSink, isSimulated = false): Recorder {
  return new HistoryRecorder(name, sink, isSimulated);
}

/** Returns the entry as a file may have it, which is the entry itself if it has no secret. */
export function hideInEntry(entry: Operation, options: NoteOptions): Operation {
  const mayHaveSecret = entry.process === 'nemesis' || noteOperation(entry, options);
  return mayHaveSecret ? hideInStored(entry) : hideInMessages(entry);
}

/** Hides secrets in error messages even in memory. Once a checker has shortened a message, they cannot be found. */
function hideInMessages(entry: Operation): Operation {
  if (entry.process === 'nemesis' && WITH_MESSAGES.includes(entry.f)) return hideInTexts(entry);
  if (entry.error === undefined) return entry;
  // Only by value, because a target's `allowedErrors` may look for a text such as `token=expired`.
  const error = hideInStored(entry.error);
  return error === entry.error ? entry : { ...entry, error };
}

export function memoryRecorder(): Recorder {
  return new HistoryRecorder('history in memory');
}

const ADVICE: Readonly<Record<string, string | undefined>> = {
  ENOSPC: 'the disk is full; free some space, or record to another disk',
  EDQUOT: 'the disk quota is used up; free some space, or record to another disk',
  ENOENT: 'its directory does not exist; create it first',
  EACCES: 'permission denied; record to a writable directory',
  EISDIR: 'it is a directory; name a file',
};

/** Whether the harness failed on a full disk. Problems keep only messages, in which Node and `explain` put the code. */
export const mentionsFullDisk = (message: string): boolean => message.includes('ENOSPC');

function explain(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const advice = ADVICE[code];
  return advice === undefined ? messageOf(error) : `${advice} (${code})`;
}
