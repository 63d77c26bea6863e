/**
 * Reads the faults of a history. To start or stop a fault, the nemesis writes two entries: a request, whose value is an
 * object with the fault's id, and then an outcome, whose value is a text.
 */
import { type Json, isJsonObject } from '../base/json.ts';
import type { History } from './operation.ts';

/** Precedes the reason in the outcome of a fault that could not begin. */
export const SKIPPED = 'skipped: ';

export interface FaultSpan {
  readonly id: number;
  readonly family: string;
  readonly kind: Json | undefined;
  readonly parameters: Json;
  readonly start: number;
  /** When the healing began (`stop`), and when it finished (`end`). Infinity if that never happened. */
  stop: number;
  end: number;
  /** The outcome of the injection. Absent if that failed, or if the run ended during it. */
  description?: string;
  whySkipped?: string;
}

export function listRequestedFaults(history: History): FaultSpan[] {
  const spans = new Map<number, FaultSpan>();
  // The fault of the latest request. The outcome that follows a request does not repeat the id.
  let span: FaultSpan | undefined;
  for (const { process, f, time, value } of history) {
    if (process !== 'nemesis' || !/^(start|stop)-/.test(f)) continue;
    const isStart = f.startsWith('start-');
    if (isJsonObject(value) && typeof value['id'] === 'number') {
      const { id, kind, parameters = null } = value;
      const family = f.slice('start-'.length);
      if (isStart)
        spans.set(id, { id, family, kind, parameters, start: time, stop: Infinity, end: Infinity });
      span = spans.get(id);
      if (span !== undefined && !isStart) span.stop = Math.min(span.stop, time);
    } else if (span !== undefined && typeof value === 'string') {
      if (!isStart) span.end = Math.min(span.end, time);
      else if (value.startsWith(SKIPPED)) span.whySkipped = value.slice(SKIPPED.length);
      else span.description = value;
    }
  }
  return [...spans.values()];
}

export function faultSpans(history: History): FaultSpan[] {
  return listRequestedFaults(history).filter(({ whySkipped }) => whySkipped === undefined);
}
