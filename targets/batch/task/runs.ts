/**
 * An external merge sort. A run is a sequence of keys in ascending order, with their values, on the worker's disk. It
 * is cut into small blocks, also within a key, and a merge holds only one block of each run. The merge is stable: the
 * values of an earlier run come first.
 */
import type { Json } from '../../../harness/base/json.ts';
import { firstIndexWhere } from '../../../harness/base/searching.ts';
import { sometimes } from '../../../harness/node/assertions.ts';
import type { Key } from '../../lib/batch-jobs/api.ts';
import { compareKeys } from '../../lib/batch-jobs/keys.ts';
import type { Input } from '../protocol.ts';
import { sizeOf } from '../records.ts';
import { decodeBlock, encodeBlock } from './groups.ts';
import type { TaskIo, Work } from './io.ts';

const BLOCK_BYTES = 128 * 1024;
/** A block, and the blocks that wait to be written, take at most this share of `spillBytes`. */
const SPILL_SHARE = 1 / 4;

/** Some values of a key. The portions of a key follow one another. */
export interface Portion {
  readonly key: Key;
  readonly values: Json[];
  readonly isLast: boolean;
  /** The approximate size of the values as JSON, or 0 if they were never spilled. */
  readonly bytes: number;
}

/** Takes a portion. If it returns work, that is done before the next portion. */
type Take = (portion: Portion) => Work | undefined;

export class Run {
  readonly blocks: Input[] = [];
  /** The estimated memory of the largest block. A single value can make it much larger than `BLOCK_BYTES`. */
  blockBytesMax = 0;
  readonly #io: TaskIo;
  #items: Json[] = [];
  #itemBytes = 0;
  #unwritten: Uint8Array[] = [];
  #unwrittenBytes = 0;

  constructor(io: TaskIo) {
    this.#io = io;
  }

  *add(key: Key, values: readonly Json[]): Work {
    const shareBytes = SPILL_SHARE * this.#io.spillBytes;
    const blockBytes = Math.min(BLOCK_BYTES, shareBytes);
    for (let at = 0; at < values.length;) {
      // The count after the key is known only when the block is full or the values end.
      const from = at;
      const countAt = this.#items.push(key, 0) - 1;
      this.#itemBytes += sizeOf(key);
      do {
        this.#items.push(values[at]);
        this.#itemBytes += sizeOf(values[at++]);
      } while (at < values.length && this.#itemBytes < blockBytes);
      this.#items[countAt] = at - from;
      if (this.#itemBytes >= blockBytes) this.#endBlock();
      if (this.#unwrittenBytes >= shareBytes) yield* this.flush();
    }
  }

  *flush(): Work {
    if (this.#items.length > 0) this.#endBlock();
    const blocks = this.#unwritten.splice(0);
    this.#unwrittenBytes = 0;
    if (blocks.length > 0) this.blocks.push(...(yield* this.#io.spill(blocks)));
  }

  #endBlock(): void {
    const block = encodeBlock(this.#items);
    this.#unwritten.push(block);
    this.#unwrittenBytes += block.length;
    this.blockBytesMax = Math.max(this.blockBytesMax, this.#itemBytes);
    this.#items = [];
    this.#itemBytes = 0;
  }
}

/** Merges the runs. If a block of each does not fit into memory, it first merges neighbours into longer runs. */
export function* merge(io: TaskIo, runs: readonly Run[], take: Take): Work {
  const blockBytesMax = runs.reduce((most, run) => Math.max(most, run.blockBytesMax), 1);
  const atOnce = Math.max(2, Math.floor(io.spillBytes / blockBytesMax));
  if (runs.length <= atOnce) return yield* mergeAtOnce(io, runs, take);
  sometimes(true, 'a merge takes several passes');
  const longer: Run[] = [];
  for (let at = 0; at < runs.length; at += atOnce) {
    const run = new Run(io);
    yield* mergeAtOnce(io, runs.slice(at, at + atOnce), ({ key, values }) => run.add(key, values));
    yield* run.flush();
    longer.push(run);
  }
  yield* merge(io, longer, take);
}

/** The place of a merge in one run: `items[at]` is the next key. */
interface Cursor {
  readonly run: number;
  nextBlock: number;
  items: Json[];
  at: number;
  bytesPerItem: number;
}

function* mergeAtOnce(io: TaskIo, runs: readonly Run[], take: Take): Work {
  const keyOf = ({ items, at }: Cursor): Key => items[at] as Key;
  /** Ordered by key, and then by run. */
  const queue: Cursor[] = [];
  function* enqueue(cursor: Cursor): Work {
    if (cursor.at === cursor.items.length) {
      const input = runs[cursor.run].blocks.at(cursor.nextBlock++);
      if (input === undefined) return;
      const block = yield* io.read(input);
      cursor.items = decodeBlock(block);
      cursor.at = 0;
      cursor.bytesPerItem = block.length / cursor.items.length;
    }
    const isLater = (at: number): boolean =>
      (compareKeys(keyOf(queue[at]), keyOf(cursor)) || queue[at].run - cursor.run) > 0;
    queue.splice(firstIndexWhere(0, queue.length, isLater), 0, cursor);
  }
  for (const run of runs.keys()) yield* enqueue({ run, nextBlock: 0, items: [], at: 0, bytesPerItem: 0 });
  for (let first = queue.shift(); first !== undefined; first = queue.shift()) {
    const key = keyOf(first);
    const end = first.at + 2 + (first.items[first.at + 1] as number);
    const values = first.items.slice(first.at + 2, end);
    const bytes = (end - first.at) * first.bytesPerItem;
    first.at = end;
    yield* enqueue(first);
    const work = take({ key, values, bytes, isLast: queue.length === 0 || keyOf(queue[0]) !== key });
    if (work !== undefined) yield* work;
  }
}
