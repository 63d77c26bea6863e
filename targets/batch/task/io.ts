/**
 * How a task reads and writes more than fits into its memory. Its code runs outside the event loop, where it cannot
 * wait for a disk or a message. So the computation is a generator. It yields what it wants read or written, and the
 * worker (attempt.ts) resumes it when that is done. A task with little data never yields.
 */
import { equal } from '../../../harness/base/json.ts';
import { JobError, type Input, type Split, type Stored } from '../protocol.ts';
import { linesOf } from '../splits.ts';
import type { Sink } from '../user-code.ts';

/** The blocks of an input. `isPart` says that more blocks follow them. */
export interface Given {
  readonly input: Input;
  readonly blocks: readonly Uint8Array[];
  readonly isPart: boolean;
}

type Pause = { readonly read: Input } | { readonly write: Stored; readonly blocks: readonly Uint8Array[] };

/** A computation that can pause. A `read` is resumed with the input. */
export type Work<Result = void> = Generator<Pause, Result, Given>;

/** Collects the records that a task writes to a shuffle or a file. */
export interface Writer {
  readonly kind: 'shuffle' | 'file';
  readonly sink: Sink;
  /** The estimated memory of the records that it holds. */
  bytes(): number;
  /** Encodes these records, and empties the writer. */
  take(): readonly Uint8Array[];
}

export class TaskIo {
  readonly spillBytes: number;
  /** The declared inputs that the worker has not given. */
  readonly missing: Input[] = [];
  writer: Writer | undefined;
  /** Set while the task holds large data that cannot spill. If memory runs out, the job fails with this message. */
  strain: string | undefined;
  readonly #given: readonly Given[];
  #spills = 0;

  constructor(given: readonly Given[], spillBytes: number) {
    this.#given = given;
    this.spillBytes = spillBytes;
  }

  /** A source of records must check this after each record, and call `flush` if it is true. */
  get isFull(): boolean {
    return this.writer !== undefined && this.writer.bytes() >= this.spillBytes;
  }

  *flush(): Work {
    if (this.writer !== undefined) yield { write: this.writer.kind, blocks: this.writer.take() };
  }

  /** Writes blocks to the worker's disk. Returns the inputs by which to read them back. */
  *spill(blocks: readonly Uint8Array[]): Work<Input[]> {
    yield { write: 'spill', blocks };
    const spill = this.#spills++;
    return blocks.map((_, block) => ({ spill, block }));
  }

  *read(input: Input): Work<Uint8Array> {
    return (yield { read: input }).blocks[0];
  }

  /** Declares an input, which the worker fetches before the task begins. */
  declare(input: Input): Given {
    const found = this.#given.find((given) => equal(given.input, input));
    if (found === undefined && !this.missing.some((other) => equal(other, input))) this.missing.push(input);
    return found ?? { input, blocks: [], isPart: false };
  }

  lines(split: Split): () => readonly string[] {
    const [bytes] = this.declare({ split }).blocks;
    return () => linesOf(bytes, split);
  }

  /** Feeds records to the sink. If they are the lines of a split, an error says which line was its cause. */
  *feed<T>(records: readonly T[], sink: (record: T) => void, split?: Split): Work {
    for (let at = 0; at < records.length; at++) {
      try {
        sink(records[at]);
      } catch (error) {
        if (split !== undefined && error instanceof JobError) error.place = { split, line: at + 1 };
        throw error;
      }
      if (this.isFull) yield* this.flush();
    }
  }
}
