/**
 * A history in compressed blocks. As an object, an entry takes over 100 bytes, and a copy for another process takes
 * microseconds. Packed, it takes about ten bytes. So a run keeps its history packed, sends the blocks to its checkers,
 * and unpacks it for the reports only when the checkers have ended.
 *
 * A block has each distinct value once, and a column of codes for each field. Blocks are never stored in files.
 */
import { deserialize, serialize } from 'node:v8';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { getOrInsert } from '../../base/collections.ts';
import { ordered } from './jsonl.ts';
import type { History, Operation } from '../operation.ts';

export interface Block {
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** Clients wait while a block is packed, so it is small. Its codes must fit into 16 bits. */
const BLOCK_MAX = { entries: 2048, characters: 2 ** 18 };
/** All fields but the time have codes. */
const COLUMNS = 8;
const SHARED_MAX = { items: 4, lists: 2 ** 16 };
const FAST = { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } };

/** A history that grows. It keeps only blocks until a caller asks for `operations`. */
export class PackedHistory {
  readonly #blocks: Block[] = [];
  /** All entries if `#isUnpacked`, otherwise those that no block has. */
  #entries: Operation[] = [];
  #isUnpacked = false;
  #length = 0;
  /** The size of the entries that no block has. */
  #pending = { entries: 0, characters: 0 };

  get length(): number {
    return this.#length;
  }

  /** All entries. Later ones are appended to the same array. */
  get operations(): History {
    if (!this.#isUnpacked) {
      if (this.#blocks.length > 0)
        this.#entries = unpack(
          this.pack().map(({ bytes }) => bytes),
          this.#length,
        );
      this.#isUnpacked = true;
    }
    return this.#entries;
  }

  /** @param characters the length of the entry as JSON; without it, the entry is packed only on demand */
  add(entry: Operation, characters?: number): void {
    this.#entries.push(entry);
    this.#length++;
    this.#pending.entries++;
    if (characters === undefined || this.#isUnpacked) return;
    this.#pending.characters += characters;
    if (this.#pending.entries >= BLOCK_MAX.entries || this.#pending.characters >= BLOCK_MAX.characters)
      this.pack();
  }

  /** Returns blocks with all entries so far. They begin with those that earlier calls have returned. */
  pack(): readonly Block[] {
    this.#blocks.push(...pack(this.#entries.slice(this.#entries.length - this.#pending.entries)));
    this.#pending = { entries: 0, characters: 0 };
    if (!this.#isUnpacked) this.#entries = [];
    return this.#blocks;
  }
}

export function pack(history: History): Block[] {
  const blocks: Block[] = [];
  for (let start = 0; start < history.length; start += BLOCK_MAX.entries)
    blocks.push(packBlock(history.slice(start, start + BLOCK_MAX.entries)));
  return blocks;
}

function packBlock(entries: History): Block {
  const { length } = entries;
  const times = new Float64Array(length);
  const codes = new Uint16Array(COLUMNS * length);
  const known = new Map<unknown, number>();
  // A new value gets the next code.
  const encode = (value: unknown): number => known.get(value) ?? known.set(value, known.size).size - 1;
  for (let row = 0; row < length; row++) {
    const { index, time, process, type, f, value, key, error, node } = entries[row];
    times[row] = time;
    // Indices are consecutive, so `index - row` is the same for the whole block.
    codes[row] = encode(index - row);
    codes[length + row] = encode(process);
    codes[2 * length + row] = encode(type);
    codes[3 * length + row] = encode(f);
    codes[4 * length + row] = encode(value);
    codes[5 * length + row] = encode(key);
    codes[6 * length + row] = encode(error);
    codes[7 * length + row] = encode(node);
  }
  // A copy, because the compressor returns a part of a larger buffer.
  return {
    length,
    bytes: new Uint8Array(brotliCompressSync(serialize([times, codes, [...known.keys()]]), FAST)),
  };
}

/** Replaces equal lists of a few numbers, such as the arguments of `cas`, by one. */
function shareShortLists(values: unknown[], known: Map<string, unknown>): void {
  if (known.size > SHARED_MAX.lists) known.clear();
  for (const [code, value] of values.entries())
    if (Array.isArray(value) && value.length <= SHARED_MAX.items && value.every(Number.isInteger))
      values[code] = getOrInsert(known, value.join(), () => value as unknown);
}

/** @param expected the number of entries to make room for: an array that grows leaves twice its size as garbage */
export function unpack(blocks: Iterable<Uint8Array>, expected = 0): Operation[] {
  const history: Operation[] = [];
  history.length = expected;
  let place = 0;
  const lists = new Map<string, unknown>();
  for (const bytes of blocks) {
    const [times, codes, values] = deserialize(brotliDecompressSync(bytes)) as [
      Float64Array,
      Uint16Array,
      never[],
    ];
    shareShortLists(values, lists);
    const { length } = times;
    for (let row = 0; row < length; row++) {
      const firstIndex: number = values[codes[row]];
      const fields = {
        time: times[row],
        process: values[codes[length + row]],
        type: values[codes[2 * length + row]],
        f: values[codes[3 * length + row]],
        value: values[codes[4 * length + row]],
        key: values[codes[5 * length + row]],
        error: values[codes[6 * length + row]],
        node: values[codes[7 * length + row]],
      };
      history[place++] = ordered(fields, firstIndex + row);
    }
  }
  history.length = place;
  return history;
}
