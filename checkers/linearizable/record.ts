/**
 * Turns the entries of a history into calls, by pairing invocations with their completions. It takes entries one by
 * one, so that the whole history need not be in memory.
 */
import { type Operation, isClient, requireNumber } from '../../harness/history/operation.ts';
import { ABSENT, type CallColumns, Calls, newColumns, NEVER, resized } from './calls.ts';
import { unpairedError } from '../common/calls.ts';
import { Refusals } from '../common/refusals.ts';
import { isBuiltIn } from '../models/index.ts';
import type { Model } from '../models/model.ts';
import { Values } from '../common/values.ts';

const INITIAL_CAPACITY = 256;
/** Up to this length, columns grow in large steps. That saves copies, and the unused end takes no real memory. */
const FAST_GROWTH_MAX = 1 << 17;
/** `returned` of an open call. A call that is still open at the end counts as crashed. */
const OPEN = NEVER;

export class CallRecorder {
  readonly #values = new Values();
  readonly #functions: string[] = [];
  #columns: CallColumns;
  #length = 0;
  readonly #failed: number[] = [];
  /** The open call of each process. Every entry looks here, and an array is faster than a map. */
  readonly #open: (number | undefined)[] = [];
  readonly #refusals: Refusals | undefined;

  /** @param expected the number of calls to make room for at once */
  constructor(expected = 0, model?: Model) {
    if (model !== undefined && isBuiltIn(model)) this.#refusals = new Refusals();
    this.#columns = newColumns(Math.max(INITIAL_CAPACITY, expected));
  }

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    requireNumber(entry, 'index');
    const marked = this.#refusals?.mark(entry) ?? entry;
    if (entry.type === 'invoke') this.#invoke(marked, entry.process);
    else this.#complete(marked, entry.process);
  }

  addBatch(entries: readonly Operation[]): void {
    for (let at = 0; at < entries.length; at++) this.add(entries[at]);
  }

  /** The calls, without those that failed. They share the recorder's memory, so this ends the recording. */
  calls(): Calls {
    const all = new Calls(this.#columns, this.#functions, this.#values).range(0, this.#length);
    return all.drop(this.#failed.sort((a, b) => a - b));
  }

  #invoke({ index, time, f, value, key }: Operation, process: number): void {
    const call = this.#length++;
    const isFull = call === this.#columns.invoked.length;
    if (isFull) this.#columns = resized(this.#columns, (call < FAST_GROWTH_MAX ? 8 : 2) * call);
    const columns = this.#columns;
    columns.invoked[call] = index;
    columns.returned[call] = OPEN;
    columns.f[call] = this.#functionId(f);
    columns.argument[call] = this.#values.idOf(value);
    columns.result[call] = ABSENT;
    columns.key[call] = key === undefined ? ABSENT : this.#values.idOf(key);
    columns.process[call] = process;
    columns.invokedAt[call] = time;
    this.#open[process] = call;
  }

  #complete(entry: Operation, process: number): void {
    const { index, time, type, value, key } = entry;
    const call = this.#open[process];
    if (call === undefined) {
      if (type === 'ok') throw unpairedError(entry);
      return;
    }
    this.#open[process] = undefined;
    const columns = this.#columns;
    if (type === 'fail') this.#failed.push(call);
    if (type !== 'ok') return;
    columns.returned[call] = index;
    columns.returnedAt[call] = time;
    columns.result[call] = this.#values.idOf(value);
    if (key !== undefined && columns.key[call] === ABSENT) columns.key[call] = this.#values.idOf(key);
  }

  #functionId(name: string): number {
    const known = this.#functions.indexOf(name);
    return known === -1 ? this.#functions.push(name) - 1 : known;
  }
}

/**
 * The calls of a history that comes in batches, without those that failed. Only one batch is in memory at a time.
 */
export async function recordBatches(
  batches: AsyncIterable<readonly Operation[]>,
  model?: Model,
): Promise<Calls> {
  const recorder = new CallRecorder(0, model);
  for await (const batch of batches) recorder.addBatch(batch);
  return recorder.calls();
}

/** The calls of a history, without those that failed. */
export function recordCalls(history: Iterable<Operation>, model?: Model): Calls {
  // Each call has two entries, except the few that never completed.
  const recorder = new CallRecorder(
    Array.isArray(history) ? (history.length >> 1) + INITIAL_CAPACITY : 0,
    model,
  );
  for (const entry of history) recorder.add(entry);
  return recorder.calls();
}
