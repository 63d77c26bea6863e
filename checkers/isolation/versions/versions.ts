/**
 * The versions that each key went through, and who wrote and read them. Lists and registers share this form, so all
 * later stages of the checker work for both.
 *
 * The order of a key's first versions is known. The others came later, in an order that the history does not tell:
 * elements that no read of a list showed, or all values that were written to a register.
 */
import type { Json } from '../../../harness/base/json.ts';
import { Ints } from '../columns.ts';

/** The writer of an initial version without `init`, and of one whose writer is unknown or did not commit. */
export const NO_WRITER = -1;

export interface Versions {
  readonly keys: number;
  /** The first version of each key, which is its initial one, followed by the number of versions. */
  readonly first: Int32Array;
  /** For each key, the end of the versions whose order is known. */
  readonly ordered: Int32Array;
  /** For each version, the committed transaction that wrote it, or NO_WRITER. */
  readonly writer: Int32Array;
  /** Where the reads of each key begin, followed by the number of reads. */
  readonly firstRead: Int32Array;
  readonly reader: Int32Array;
  /** For each read, the version that it saw. `readStep` has the step that made the read. */
  readonly seen: Int32Array;
  readonly readStep: Int32Array;
  valueOf(version: number): Json;
  /** Only with predicate reads: the keys that a step returned. Undefined if the step is not a predicate read. */
  readonly foundBy?: (step: number) => ReadonlyMap<number, Json> | undefined;
}

export class VersionBuilder {
  readonly #first = new Ints();
  readonly #ordered = new Ints();
  readonly #writer: Ints;
  readonly #firstRead = new Ints();
  readonly #reader: Ints;
  readonly #seen: Ints;
  readonly #step: Ints;

  /** `steps` is the number of steps in the history. Room that stays unused takes no memory. */
  constructor(steps: number) {
    this.#writer = new Ints(steps);
    this.#reader = new Ints(steps);
    this.#seen = new Ints(steps);
    this.#step = new Ints(steps);
  }

  /** Begins the next key and returns its initial version. */
  begin(writer = NO_WRITER): number {
    this.#firstRead.push(this.#reader.length);
    this.#ordered.push(0);
    this.#first.push(this.#writer.length);
    return this.#writer.push(writer);
  }

  add(writer: number): number {
    return this.#writer.push(writer);
  }

  /** Ends the key's known order. Versions that are added afterwards are later, in an unknown order. */
  endOrder(): void {
    this.#ordered.set(this.#ordered.length - 1, this.#writer.length);
  }

  read(reader: number, version: number, step: number): void {
    this.#reader.push(reader);
    this.#step.push(step);
    this.#seen.push(version);
  }

  end(valueOf: (version: number) => Json): Versions {
    const keys = this.#first.length;
    this.#first.push(this.#writer.length);
    this.#firstRead.push(this.#reader.length);
    return {
      keys,
      first: this.#first.values,
      ordered: this.#ordered.values,
      writer: this.#writer.values,
      firstRead: this.#firstRead.values,
      reader: this.#reader.values,
      seen: this.#seen.values,
      readStep: this.#step.values,
      valueOf,
    };
  }
}
