/**
 * Sends a shard's results into its pod's log while the suite runs, so that a killed pod has delivered what it found.
 * Kubernetes rotates a log at 10 MiB and silently drops the older part. So the journal, which decides the verdict, has
 * priority. The files of failed runs come next, and those of other runs are sent at the end if there is room.
 */
import { existsSync, fstatSync, readFileSync, readSync, readdirSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { withFile } from '../../../platform/process/with-file.ts';
import {
  BODY_BYTES_MAX,
  type Head,
  type JournalLine,
  encodeFrame,
  isSafePath,
  parseJournalLines,
} from './frames.ts';

/** How full the log may get when sending a run: a new failure, a kept failure with its report, or any run. */
const LOG_SHARE_MAX = { failed: 0.4, kept: 0.7, any: 0.9 };
/** Once the journal has used this share, lines without a failure are batched, because batches compress better. */
const BATCHING_LOG_SHARE = 0.1;
const BATCH_MS = 10_000;
const LOG_BYTES = 10 * 2 ** 20;
/** The container runtime splits lines into pieces of this size. Each piece adds a timestamp, and at worst JSON. */
const PIECE = { bytes: 16_384, overhead: 80 };
const JOURNALS = 'gate';

export class Sender {
  readonly #store: string;
  readonly #write: (line: string) => void;
  readonly #logBytes: number;
  #frames = 0;
  #usedBytes = 0;
  readonly #journal = { sentBytes: 0, usedBytes: 0, sentAt: 0 };
  /** The run directories that are sent at the end, and whether each has a failure. */
  readonly #deferred = new Map<string, boolean>();

  /** `write` gets each line with its line end. */
  constructor(store: string, write: (line: string) => void, logBytes = LOG_BYTES) {
    this.#store = store;
    this.#write = write;
    this.#logBytes = logBytes;
  }

  /** Whether the suite must stop, because the log has just enough room for its last lines. */
  get isFull(): boolean {
    return this.#usedBytes > LOG_SHARE_MAX.any * this.#logBytes;
  }

  /** Sends what the suite has written since the last call. */
  sendNew(): void {
    const { usedBytes, sentAt } = this.#journal;
    const isBatching =
      usedBytes > BATCHING_LOG_SHARE * this.#logBytes && performance.now() - sentAt < BATCH_MS;
    this.#sendJournal({ onlyForFailure: isBatching });
  }

  end(code: number, trouble?: string): void {
    this.#sendJournal();
    const failuresFirst = [...this.#deferred].sort(([, left], [, right]) => Number(right) - Number(left));
    let leftOut = 0;
    for (const [directory] of failuresFirst) {
      const wasSent = this.#sendRun(directory, LOG_SHARE_MAX.any);
      if (!wasSent) leftOut++;
    }
    this.#send({ kind: 'end', code, leftOut, trouble }, Buffer.alloc(0));
  }

  #sendJournal({ onlyForFailure = false } = {}): void {
    const journals = join(this.#store, JOURNALS);
    const name = existsSync(journals)
      ? readdirSync(journals).find((file) => file.endsWith('.jsonl'))
      : undefined;
    if (name === undefined) return;
    const lines = readCompleteLines(join(journals, name), this.#journal.sentBytes);
    if (lines.length === 0) return;
    const parsed = parseJournalLines(lines);
    if (onlyForFailure && !parsed.some(isFailureLine)) return;
    const before = this.#usedBytes;
    this.#send({ kind: 'journal', path: `${JOURNALS}/${name}` }, lines);
    this.#journal.sentBytes += lines.length;
    this.#journal.usedBytes += this.#usedBytes - before;
    this.#journal.sentAt = performance.now();
    this.#sendFailedRuns(parsed);
  }

  /** Sends the directories of the lines' failures if they fit, and defers all other directories. */
  #sendFailedRuns(lines: readonly JournalLine[]): void {
    for (const line of lines) {
      if (line.directory === undefined) continue;
      // A kept failure has been shrunk and has its report, so its directory is sent again.
      const share = line.line === 'run' ? LOG_SHARE_MAX.failed : LOG_SHARE_MAX.kept;
      const wasSent = isFailureLine(line) && this.#sendRun(line.directory, share);
      if (wasSent) this.#deferred.delete(line.directory);
      else this.#deferred.set(line.directory, isFailureLine(line));
    }
  }

  /**
   * Returns whether the whole run was sent. One that is too large goes without its history and its nodes' files, if
   * there is room for that. Its report does not need them.
   */
  #sendRun(directory: string, share: number): boolean {
    const limit = share * this.#logBytes;
    // The log is nearly at this limit. Skip the work of compressing a run that would not fit.
    if (this.#usedBytes > 0.98 * limit) return false;
    const trySend = (files: readonly RunFile[]): boolean => {
      if (files.length === 0 || files.reduce((sum, { bytes }) => sum + bytes, 0) > BODY_BYTES_MAX)
        return false;
      const bodies = files.map(({ path }) => readFileSync(join(this.#store, path)));
      const sized = files.map(({ path }, index) => ({ path, bytes: bodies[index].length }));
      return this.#send({ kind: 'run', files: sized }, Buffer.concat(bodies), limit);
    };
    try {
      const files = listRunFiles(this.#store, directory);
      if (trySend(files)) return true;
      trySend(files.filter(({ path }) => /^[^/]+\.(json|html|md)$/.test(relative(directory, path))));
    } catch {
      // The suite is rewriting the directory, or a node has left a file that cannot be read.
    }
    return false;
  }

  /** Returns false, and sends nothing, if the log would grow beyond `limit`. */
  #send(head: Head, body: Buffer, limit = Infinity): boolean {
    const line = `${encodeFrame({ number: this.#frames, head, body })}\n`;
    const bytes = line.length + Math.ceil(line.length / PIECE.bytes) * PIECE.overhead;
    if (this.#usedBytes + bytes > limit) return false;
    this.#write(line);
    this.#frames++;
    this.#usedBytes += bytes;
    return true;
  }
}

function isFailureLine({ line, valid }: JournalLine): boolean {
  return line === 'kept' || line === 'finding' || valid === false;
}

function readCompleteLines(file: string, offset: number): Buffer {
  return withFile(file, 'r', (descriptor) => {
    const bytes = Buffer.alloc(fstatSync(descriptor).size - offset);
    const read = bytes.subarray(0, readSync(descriptor, bytes, { position: offset }));
    return read.subarray(0, read.lastIndexOf('\n') + 1);
  });
}

interface RunFile {
  readonly path: string;
  readonly bytes: number;
}

/** Secrets cannot be hidden in a node's data, and many people can read a pod's log. */
const isNodeData = (path: string): boolean => /\/nodes\/[^/]+\/data\//.test(path);

function listRunFiles(store: string, directory: string): RunFile[] {
  return readdirSync(join(store, directory), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((file) => ({ path: relative(store, file), bytes: statSync(file).size }))
    .filter(({ path }) => isSafePath(path) && !isNodeData(path));
}
