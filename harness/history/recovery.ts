/**
 * Recovery in a history. With all faults healed, the nemesis waits until the system serves again, and records how the
 * wait ended. The engine writes these entries and the checker reads them, so neither depends on the other.
 */
import { isJsonObject } from '../base/json.ts';
import type { History, Operation } from './operation.ts';

/** Name of the checker, and of the nemesis entry that ends a wait. The entry's value is a `Wait`. */
export const RECOVERY = 'recovery';
/** The nemesis entry about nodes that do not serve after all faults were healed. Its value is an `Unhealthy`. */
export const UNHEALTHY = 'unhealthy';

/** The outcome of one wait for recovery. Times are in nanoseconds since the start of the test. */
export type Wait = {
  /** When the last fault was healed. */
  readonly healed: number;
  /** The end of the time for faults: the time limit, plus the time that stalls have cost so far. */
  readonly limit: number;
  /** Present if the wait timed out: the functions that had not succeeded again. Empty if nothing succeeded at all. */
  readonly stuck?: readonly string[];
  /** Present with `stuck` if instances of an application did not recover. */
  readonly lags?: readonly Lag[];
};

/** An operation or event `f` that an instance has not done again. `symptom` says so after its name: `ran no job`. */
export type Lag = {
  readonly node: string;
  readonly f: string;
  readonly symptom: string;
  /** Present if `f` succeeds again, but too rarely: the errors among its latest attempts. */
  readonly rate?: { readonly errors: number; readonly attempts: number };
};

export type Unhealthy = { readonly nodes: readonly string[]; readonly why: string };

export type Marked<Value> = Operation & { readonly value: Value };

export function waitsIn(history: History): Marked<Wait>[] {
  return history.filter((entry): entry is Marked<Wait> => isMark(entry, RECOVERY, 'healed'));
}

export function unhealthyIn(history: History): Marked<Unhealthy> | undefined {
  return history.find((entry): entry is Marked<Unhealthy> => isMark(entry, UNHEALTHY, 'why'));
}

export function isMark({ process, f, value }: Operation, name: string, field: string): boolean {
  return process === 'nemesis' && f === name && isJsonObject(value) && field in value;
}

/** A fault from its injection to its healing, as the history has it. */
export interface FaultSpan {
  readonly id: number;
  readonly start: number;
  /** When the healing began (`stop`), and when it finished (`end`). Infinity if that never happened. */
  stop: number;
  end: number;
}

/** The faults of a history, in order. Each operation of the nemesis has two entries, and the first names the fault. */
export function faultSpans(history: History): FaultSpan[] {
  const spans = new Map<number, FaultSpan>();
  let span: FaultSpan | undefined;
  for (const { process, f, time, value } of history) {
    if (process !== 'nemesis' || !/^(start|stop)-/.test(f)) continue;
    const id = isJsonObject(value) ? value['id'] : undefined;
    const isStart = f.startsWith('start-');
    if (typeof id === 'number') {
      if (isStart) spans.set(id, { id, start: time, stop: Infinity, end: Infinity });
      span = spans.get(id);
      if (span !== undefined && !isStart) span.stop = Math.min(span.stop, time);
    } else if (span !== undefined && typeof value === 'string') {
      if (!isStart) span.end = Math.min(span.end, time);
      else if (value.startsWith('skipped')) spans.delete(span.id);
    }
  }
  return [...spans.values()];
}
