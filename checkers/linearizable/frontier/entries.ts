/**
 * The configurations that a search has entered, in growing columns of integers. A search enters millions, and one
 * object for each would cost more than the search itself.
 */
import { grown } from '../../../harness/base/collections.ts';
import { type StepTable, NOT_STORED } from '../step-table.ts';
import { storedWords, type Configuration } from './configuration.ts';
import type { Via } from './moves.ts';

export const NO_ENTRY = -1;

const INITIAL_ENTRIES = 1 << 4;
const COLUMNS = 5;

/** The position of an entry, and the move that led to it. */
export interface Place {
  readonly position: number;
  /** The previous entry, or NO_ENTRY. */
  readonly parent: number;
  readonly via: Via;
  /** The slot of the call that moved last, for the reduction `commuting` (moves.ts), or NO_SLOT. */
  readonly last: number;
}

export class Entries {
  count = 0;
  /** Number of words of one entry in `words`. */
  readonly stride: number;
  /** The configurations, one after another. */
  words: Int32Array<ArrayBuffer>;
  position = new Int32Array(INITIAL_ENTRIES);
  parent = new Int32Array(INITIAL_ENTRIES);
  via = new Int32Array(INITIAL_ENTRIES);
  last = new Int32Array(INITIAL_ENTRIES);
  /** The next entry with the same position and state, or NO_ENTRY. */
  next = new Int32Array(INITIAL_ENTRIES);

  /** @param words number of words in a mask */
  constructor(words: number) {
    this.stride = storedWords(words);
    this.words = new Int32Array(INITIAL_ENTRIES * this.stride);
  }

  get bytes(): number {
    return this.words.byteLength + COLUMNS * this.position.byteLength;
  }

  /** Adds the configuration and returns the entry's number. */
  add(configuration: Configuration, { position, parent, via, last }: Place): number {
    if (this.count === this.position.length) this.#grow();
    const entry = this.count++;
    configuration.store(this.words, entry * this.stride);
    this.position[entry] = position;
    this.parent[entry] = parent;
    this.via[entry] = via;
    this.last[entry] = last;
    this.next[entry] = NO_ENTRY;
    return entry;
  }

  clear(): void {
    this.count = 0;
  }

  /** Puts the entry at the head of the list for its position and state. */
  linkTo(entry: number, lists: StepTable): void {
    const position = this.position[entry];
    const state = this.words[entry * this.stride];
    const head = lists.get(position, state);
    this.next[entry] = head === NOT_STORED ? NO_ENTRY : head;
    lists.set(position, state, entry);
  }

  #grow(): void {
    this.words = grown(this.words);
    this.position = grown(this.position);
    this.parent = grown(this.parent);
    this.via = grown(this.via);
    this.last = grown(this.last);
    this.next = grown(this.next);
  }
}
