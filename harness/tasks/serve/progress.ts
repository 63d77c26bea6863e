/**
 * Follows a test that another process runs, through the files that it writes anyway. So a test needs no server, and a
 * reader cannot hold it up. Each byte of the history is read once, and only counts and the latest operations are kept.
 */
import { createReadStream, statSync } from 'node:fs';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { z } from 'zod';
import { NANOS_PER_SECOND } from '../../base/time.ts';
import { hideInReport } from '../../base/secrets/hide.ts';
import { RATE_SECONDS, type Progress } from '../../../reports/suite/run-view.ts';
import type { Operation } from '../../history/operation.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { parseLine, readFacts } from '../../store/shapes.ts';

const PHASES_MAX = 3;
const LATEST_MAX = 12;

const entryShape = z.object({
  time: z.number().min(0),
  type: z.enum(['invoke', 'ok', 'fail', 'info']),
  f: z.string(),
  node: z.string().optional(),
});

export class ProgressReader {
  readonly #directory: string;
  readonly #history: Tail;
  readonly #log: Tail;
  readonly #counts = { ok: 0, fail: 0, info: 0 };
  readonly #bySecond = new Map<number, { ok: number; all: number }>();
  readonly #latest: Operation[] = [];
  #phases: readonly string[] = [];
  #elapsedNs = 0;

  constructor(directory: string) {
    this.#directory = directory;
    this.#history = new Tail(join(directory, RUN_FILES.history));
    this.#log = new Tail(join(directory, RUN_FILES.log));
  }

  async read(): Promise<Progress> {
    await this.#log.read((line) => {
      this.#phases = [...this.#phases, line.replace(/^\S+T(\S+)\.\d+Z/, '$1')].slice(-PHASES_MAX);
    });
    await this.#history.read((line) => this.#countLine(line));
    const elapsedSeconds = Math.floor(this.#elapsedNs / NANOS_PER_SECOND);
    const length = Math.min(elapsedSeconds, RATE_SECONDS);
    return {
      phases: this.#phases,
      elapsedNs: this.#elapsedNs,
      counts: { ...this.#counts },
      rates: Array.from({ length }, (_, offset) => this.#getRate(elapsedSeconds - length + offset)),
      faults: Object.values(readFacts(this.#directory).faults ?? {}),
      latest: hideInReport(this.#latest, 'user').toReversed(),
    };
  }

  #countLine(line: string): void {
    const entry = parseLine(line, isEntry);
    if (entry === undefined) return;
    this.#elapsedNs = entry.time;
    if (entry.process === 'nemesis' || entry.type === 'invoke') return;
    this.#counts[entry.type]++;
    const second = Math.floor(entry.time / NANOS_PER_SECOND);
    const { ok, all } = this.#getRate(second);
    this.#bySecond.set(second, { ok: ok + Number(entry.type === 'ok'), all: all + 1 });
    this.#latest.push(entry);
    if (this.#latest.length > LATEST_MAX) this.#latest.shift();
  }

  #getRate(second: number): Progress['rates'][number] {
    return this.#bySecond.get(second) ?? { ok: 0, all: 0 };
  }
}

function isEntry(value: unknown): value is Operation {
  return entryShape.safeParse(value).success;
}

/** The lines of a growing file. A line counts once its end is written. */
class Tail {
  readonly #path: string;
  readonly #decoder = new StringDecoder();
  #offset = 0;
  #partialLine = '';

  constructor(path: string) {
    this.#path = path;
  }

  async read(onLine: (line: string) => void): Promise<void> {
    // Stops at the present end, because a simulated run may write faster than this reads.
    const end = (statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0) - 1;
    if (end < this.#offset) return;
    const pieces: AsyncIterable<Buffer> = createReadStream(this.#path, { start: this.#offset, end });
    for await (const piece of pieces) {
      this.#offset += piece.length;
      const lines = this.#decoder.write(piece).split('\n');
      lines[0] = this.#partialLine + lines[0];
      this.#partialLine = lines.pop() ?? '';
      for (const line of lines) onLine(line);
    }
  }
}
