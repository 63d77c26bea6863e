/**
 * The operation: the record that every part of splitbrain works with. A history is a list of operations in the order
 * in which they happened. It contains the operations of the clients and of the nemesis.
 *
 * Fields and their meaning follow Jepsen's, so that splitbrain reads Jepsen's histories and Jepsen's tools read ours.
 */
import { UsageError } from '../base/errors.ts';
import { firstIndexWhere } from '../base/searching.ts';
import type { Json } from '../base/json.ts';

/** Whether an entry of the history begins an operation, or reports its outcome. */
export type OperationType = 'invoke' | 'ok' | 'fail' | 'info';

/** A logical client process, or the nemesis. A process ends with its first `info`, and its number is never reused. */
export type ProcessId = number | 'nemesis';

/**
 * One entry of a history. A client operation has two: its `invoke`, and its completion `ok`, `fail` or `info`.
 *
 * @example
 *   { index: 0, time: 1_200_000, process: 3, type: 'invoke', f: 'write', key: 'x', value: 7 }
 *   { index: 1, time: 4_800_000, process: 3, type: 'ok', f: 'write', key: 'x', value: 7, node: 'n2' }
 */
export interface Operation {
  /** Position in the history, from 0. */
  readonly index: number;
  /** Nanoseconds since the start of the test, on one monotonic clock. */
  readonly time: number;
  /** The number of the client process that performed the operation, or `nemesis` for a fault. */
  readonly process: ProcessId;
  /**
   * `invoke`: the operation begins. `ok`: it took effect. `fail`: it did not take effect, and never will. `info`: its
   * outcome is unknown, so it may take effect at any later time. All entries of the nemesis have the type `info`.
   */
  readonly type: OperationType;
  /** The name of the operation: `read`, `write`, `cas`, `start-partition`, … */
  readonly f: string;
  /** The argument in an `invoke` entry, or the result in an `ok` entry. For `cas`, the pair `[expected, next]`. */
  readonly value: Json;
  /** The key of the operation, if the workload uses several independent objects. */
  readonly key?: Json;
  /** Why the operation failed, or why its outcome is unknown. */
  readonly error?: Json;
  /** The node that handled the request. */
  readonly node?: string;
}

/** An entry of a file sorted by a coarse clock (formats/fields/ties.ts). Only invocations have these fields. */
export interface TiedOperation extends Operation {
  /** The completions from this index on have the same time, so only those of its own process precede it. */
  readonly tiedFrom?: number;
  /** The process that made the call, if it is listed under another one. */
  readonly ownProcess?: number;
}

/** An operation whose fields can still change. */
export type Draft = { -readonly [name in keyof TiedOperation]: TiedOperation[name] };

/** A complete or partial history, in order of index. */
export type History = readonly Operation[];

/** Whether a client, and not the nemesis, performed the operation. */
export function isClient(operation: Operation): operation is Operation & { readonly process: number } {
  return typeof operation.process === 'number';
}

/** The successes before this index are known to precede the invocation, whatever their process. */
export const earliestIndex = ({ index, tiedFrom }: TiedOperation): number => tiedFrom ?? index;

export const caller = ({ process, ownProcess }: TiedOperation): ProcessId => ownProcess ?? process;

/** Whether a success is known to have come before an invocation. */
export function precedes(completion: Operation, invoke: Operation): boolean {
  return completion.index < (completion.process === invoke.process ? invoke.index : earliestIndex(invoke));
}

/** An invocation with its completion. A missing completion means the same as `info`. */
export interface Call {
  /** The entry that started the operation. */
  readonly invoke: Operation;
  /** The `ok`, `fail` or `info` entry, or undefined if the operation never completed. */
  readonly completion: Operation | undefined;
}

/**
 * Throws a UsageError unless the field is a number. Untyped callers can leave it out. Every comparison with it would
 * then be false, and a checker would find no violation.
 */
export function requireNumber(entry: Operation, field: 'index' | 'time'): void {
  if (typeof entry[field] === 'number') return;
  const meaning = field === 'index' ? 'its position in the history' : 'in nanoseconds';
  throw new UsageError(`each entry needs a number as "${field}" (${meaning}): ${JSON.stringify(entry)}`);
}

/** Pairs each client invocation with its completion, in order of invocation. */
export function pairCalls(history: History): Call[] {
  const calls: { invoke: Operation; completion: Operation | undefined }[] = [];
  const open = new Map<ProcessId, { invoke: Operation; completion: Operation | undefined }>();
  for (const operation of history) {
    if (!isClient(operation)) continue;
    requireNumber(operation, 'index');
    if (operation.type === 'invoke') {
      const call = { invoke: operation, completion: undefined };
      calls.push(call);
      open.set(operation.process, call);
    } else {
      const call = open.get(operation.process);
      if (call !== undefined) call.completion = operation;
      open.delete(operation.process);
    }
  }
  return calls;
}

/**
 * The calls that the entries with these indices belong to, in order of invocation. Searches only near those entries,
 * because a history may have millions.
 */
export function callsAt(indices: readonly number[], history: History): Call[] {
  const calls = new Map<number, Call>();
  for (const index of indices) {
    const place = findPosition(index, history);
    if (history.at(place)?.index !== index || !isClient(history[place])) continue;
    const call = callAround(place, history);
    calls.set(call.invoke.index, call);
  }
  return [...calls.values()].sort((left, right) => left.invoke.index - right.invoke.index);
}

/** The entries of these calls, in the order of their history. */
export function toHistory(calls: readonly Call[]): History {
  const entries = calls.flatMap(({ invoke, completion }) => (completion ? [invoke, completion] : [invoke]));
  return entries.sort((a, b) => a.index - b.index);
}

/** The position of the entry with this index. In a partial history, the two differ. */
function findPosition(index: number, history: History): number {
  return firstIndexWhere(0, history.length, (place) => history[place].index >= index);
}

function callAround(place: number, history: History): Call {
  const entry = history[place];
  const step = entry.type === 'invoke' ? 1 : -1;
  for (let at = place + step; at >= 0 && at < history.length; at += step) {
    const other = history[at];
    if (other.process !== entry.process) continue;
    return step > 0 ? { invoke: entry, completion: other } : { invoke: other, completion: entry };
  }
  return { invoke: entry, completion: undefined };
}

/** Numbers of calls by outcome. A call without a completion counts as `info`. */
export interface OutcomeCounts {
  readonly ok: number;
  readonly fail: number;
  readonly info: number;
}

export function countOutcomes(history: History): Record<string, OutcomeCounts> {
  const counts: Record<string, { ok: number; fail: number; info: number }> = {};
  // Not `pairCalls`, which makes an object for each of millions of calls.
  const open: ((typeof counts)[string] | undefined)[] = [];
  for (const { process, type, f } of history) {
    if (typeof process !== 'number') continue;
    if (type === 'invoke') {
      // A call counts as `info` until its completion arrives.
      const count = (counts[f] ??= { ok: 0, fail: 0, info: 0 });
      count.info++;
      open[process] = count;
      continue;
    }
    const count = open[process];
    open[process] = undefined;
    if (count === undefined) continue;
    count.info--;
    count[type]++;
  }
  return counts;
}

/**
 * Takes finished transactions on registers step by step. A reader can so fill a checker's columns without making an
 * object for any step or transaction.
 */
export interface StepSink {
  /** Begins the next transaction. It counts as two entries: its invocation, and at once its completion. */
  begin(process: number, hasCommitted: boolean): void;
  step(isWrite: boolean, key: Json, value: Json): void;
}
