/**
 * The replicated store: values, lists, counters and sets (operations.ts says which keys hold which), and
 * transactions over lists. It knows neither logs nor clients; sessions.ts turns it into a state machine.
 *
 * The store knows the size of each value. So it can refuse an update after which a value would not fit into a message,
 * or the store into a node's memory. An update first works out its changes, and makes them only if all are allowed.
 */
import { canonical, equal, textBytes, type Json } from '../../../harness/base/json.ts';
import { always } from '../../../harness/node/assertions.ts';
import { PIECE_BYTES_MAX, VALUE_BYTES_MAX } from '../sizes.ts';
import { kindOf, type MicroOperation, type StoreQuery, type Update } from './operations.ts';
import { STORE_BYTES_DEFAULT } from './options.ts';
import { NOTHING, type Outcome } from './state-machine.ts';

/** Why an update changed nothing. A session remembers these errors, so they hold for all copies of a command. */
export const STORE_ERRORS = ['cas-mismatch', 'not-a-list', 'too-large', 'store-full'] as const;

const failed = (error: (typeof STORE_ERRORS)[number]): Outcome => ({ ok: false, error });

/** A value and its size as JSON. A value is never changed in place, because a reader may still hold it. */
interface Cell {
  readonly value: Json;
  readonly bytes: number;
}

const cellOf = (value: Json): Cell => ({ value, bytes: textBytes(value) });

const EMPTY = { value: cellOf(null), counter: cellOf(0), set: cellOf([]) };

/** The list with one more element; undefined if the cell holds something else. */
function appended({ value: list, bytes }: Cell, element: Json): Cell | undefined {
  if (list === null || equal(list, [])) return cellOf([element]);
  if (!Array.isArray(list)) return undefined;
  return { value: [...(list as Json[]), element], bytes: bytes + ','.length + textBytes(element) };
}

export class Store {
  readonly #bytesMax: number;
  /** By canonical key. */
  readonly #cells = new Map<string, Cell>();
  #bytes = 0;

  constructor(bytesMax = STORE_BYTES_DEFAULT) {
    this.#bytesMax = bytesMax;
  }

  /** The answer to a client's query: its result, or an error if that would not fit into a message. */
  answer(query: StoreQuery): Outcome {
    const steps = query.f === 'txn' ? (query.value as readonly MicroOperation[]) : [];
    const bytes = steps.reduce((sum, [, key]) => sum + this.#cell(key).bytes, 0);
    return bytes > PIECE_BYTES_MAX ? failed('too-large') : { ok: true, value: this.query(query) };
  }

  query({ f, key, value }: StoreQuery): Json {
    switch (f) {
      case 'read':
        return this.#cell(key).value;
      case 'contains':
        return this.#elements(key).some((element) => equal(element, value));
      case 'txn':
        return (value as readonly MicroOperation[]).map(([, readKey]) => [
          'r',
          readKey,
          this.#cell(readKey).value,
        ]);
    }
  }

  /** Applies an update completely, or not at all if it fails. */
  update({ f, key, value }: Update): Outcome {
    switch (f) {
      case 'write':
        return this.#set(key, cellOf(value));
      case 'delete':
        this.#put(canonical(key), undefined);
        return NOTHING;
      case 'cas': {
        const [expected, next] = value as Json[];
        return equal(this.#cell(key).value, expected) ? this.#set(key, cellOf(next)) : failed('cas-mismatch');
      }
      case 'append':
        return this.#set(key, appended(this.#cell(key), value));
      case 'add': {
        if (kindOf(key) === 'set') return this.#set(key, appended(this.#without(key, value), value));
        const sum = Number(this.#cell(key).value) + Number(value);
        return Number.isSafeInteger(sum) ? this.#set(key, cellOf(sum)) : failed('too-large');
      }
      case 'remove':
        return this.#set(key, this.#without(key, value));
      case 'txn':
        return this.#transact(value as readonly MicroOperation[]);
    }
  }

  #cell(key: Json): Cell {
    return this.#cells.get(canonical(key)) ?? EMPTY[kindOf(key)];
  }

  #elements(key: Json): readonly Json[] {
    return this.#cell(key).value as readonly Json[];
  }

  #without(key: Json, value: Json): Cell {
    const rest = this.#elements(key).filter((element) => !equal(element, value));
    return rest.length === this.#elements(key).length ? this.#cell(key) : cellOf(rest);
  }

  #set(key: Json, cell: Cell | undefined): Outcome {
    return cell === undefined
      ? failed('not-a-list')
      : this.#commit(new Map([[canonical(key), cell]]), NOTHING);
  }

  /** Runs a transaction atomically. Its answer repeats each list that it reads, and must fit into one message. */
  #transact(steps: readonly MicroOperation[]): Outcome {
    const changes = new Map<string, Cell>();
    const results: Json[] = [];
    let readBytes = 0;
    for (const [step, key, element] of steps) {
      const name = canonical(key);
      const current = changes.get(name) ?? this.#cell(key);
      results.push([step, key, step === 'r' ? current.value : element]);
      if (step === 'r') readBytes += current.bytes;
      if (step === 'r') continue;
      const longer = appended(current, element);
      if (longer === undefined) return failed('not-a-list');
      changes.set(name, longer);
    }
    return readBytes > PIECE_BYTES_MAX
      ? failed('too-large')
      : this.#commit(changes, { ok: true, value: results });
  }

  /** Makes all changes and returns `outcome`, or makes none and returns the error. */
  #commit(changes: ReadonlyMap<string, Cell>, outcome: Outcome): Outcome {
    let growth = 0;
    for (const [name, cell] of changes) {
      if (cell.bytes > VALUE_BYTES_MAX) return failed('too-large');
      growth += this.#growth(name, cell);
    }
    if (growth > 0 && this.#bytes + growth > this.#bytesMax) return failed('store-full');
    for (const [name, cell] of changes) this.#put(name, cell);
    return outcome;
  }

  #growth(name: string, next: Cell | undefined): number {
    const sizeOf = (cell: Cell | undefined): number => (cell === undefined ? 0 : name.length + cell.bytes);
    return sizeOf(next) - sizeOf(this.#cells.get(name));
  }

  #put(name: string, cell: Cell | undefined): void {
    this.#bytes += this.#growth(name, cell);
    if (cell === undefined) this.#cells.delete(name);
    else this.#cells.set(name, cell);
  }

  get bytes(): number {
    return this.#bytes;
  }

  save(): [string, Json][] {
    let bytes = 0;
    for (const [name, cell] of this.#cells) bytes += name.length + cell.bytes;
    always(bytes === this.#bytes, 'the size of the store is that of its keys and values');
    const values = Array.from(this.#cells, ([name, { value }]): [string, Json] => [name, value]);
    return values.sort(([a], [b]) => (a < b ? -1 : 1));
  }

  restore(values: readonly (readonly [string, Json])[]): void {
    this.#cells.clear();
    this.#bytes = 0;
    for (const [name, value] of values) this.#put(name, cellOf(value));
  }
}
