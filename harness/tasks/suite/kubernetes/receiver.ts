/**
 * Turns the log of one pod back into a store. A log may be read several times, so frames that have arrived are
 * skipped, and a later reading can fill the gap that a damaged frame left.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDirectory } from '../../../store/directory.ts';
import {
  type End,
  FRAME_MARK,
  type Frame,
  type JournalLine,
  decodeFrame,
  parseJournalLines,
} from './frames.ts';
import { explainWriteFailure } from '../../../base/files/run-file.ts';

const PLAIN_LINES_MAX = 12;

export class Receiver {
  /** The last frame, once it has arrived. */
  end: End | undefined;
  /** The first line of the journal. */
  header: JournalLine | undefined;
  readonly counts = { lines: 0, runs: 0, failures: 0, ends: 0 };
  readonly #store: string;
  /** The number of the first frame that has not been written. */
  #nextNumber = 0;
  /** Frames that arrived while an earlier one is still missing, by number. */
  readonly #pending = new Map<number, Frame>();
  #reading = { newest: -1, endsDamaged: false, plainLines: [] as string[] };

  constructor(store: string) {
    this.#store = store;
  }

  /** Whether every frame has arrived, up to the last one. */
  get isWhole(): boolean {
    return this.end !== undefined && this.#pending.size === 0;
  }

  /** Whether the current read has caught up with all earlier ones, with no frame missing. */
  get isCaughtUp(): boolean {
    const { newest, endsDamaged } = this.#reading;
    return this.#pending.size === 0 && newest === this.#nextNumber - 1 && !endsDamaged;
  }

  /** The last lines of plain output in the pod's log, without the frames. */
  get plainLines(): readonly string[] {
    return this.#reading.plainLines;
  }

  /** Call this before each reading of the log. */
  rewind(): void {
    this.#reading = { newest: -1, endsDamaged: false, plainLines: [] };
  }

  take(line: string): void {
    const reading = this.#reading;
    const isFrame = line.startsWith(FRAME_MARK);
    if (!isFrame && line.trim() !== '')
      reading.plainLines = [...reading.plainLines, line.slice(0, 400)].slice(-PLAIN_LINES_MAX);
    const frame = isFrame ? decodeFrame(line) : undefined;
    // Other text may be the rest of a frame, or kubectl's error about a log that is gone.
    reading.endsDamaged = frame === undefined;
    if (frame === undefined) return;
    reading.newest = frame.number;
    if (frame.head.kind === 'end') this.end = frame.head;
    if (frame.number >= this.#nextNumber) this.#pending.set(frame.number, frame);
    for (
      let next = this.#pending.get(this.#nextNumber);
      next !== undefined;
      next = this.#pending.get(this.#nextNumber)
    ) {
      this.#write(next);
      this.#pending.delete(this.#nextNumber++);
    }
  }

  /** Writes the frames that still wait for a missing earlier one. They may hold a violation. */
  salvage(): void {
    for (const frame of [...this.#pending.values()].sort((left, right) => left.number - right.number))
      this.#write(frame);
  }

  /** Frames have only plain files, and paths that stay inside. So nothing here can be written outside the store. */
  #write({ head, body }: Frame): void {
    if (head.kind === 'journal') {
      this.#writeFile(head.path, body, appendFileSync);
      const lines = parseJournalLines(body);
      this.header ??= lines.find(({ plan }) => plan !== undefined);
      for (const { line, valid } of lines) {
        this.counts.lines++;
        if (line === 'run') this.counts.runs++;
        if (line === 'end') this.counts.ends++;
        if (valid === false) this.counts.failures++;
      }
    } else if (head.kind === 'run') {
      let offset = 0;
      for (const { path, bytes } of head.files) {
        this.#writeFile(path, body.subarray(offset, offset + bytes), writeFileSync);
        offset += bytes;
      }
    }
  }

  #writeFile(path: string, bytes: Buffer, write: (file: string, bytes: Buffer) => void): void {
    const file = join(this.#store, path);
    try {
      makeDirectory(dirname(file));
      write(file, bytes);
    } catch (error) {
      throw explainWriteFailure('write', file, error);
    }
  }
}
