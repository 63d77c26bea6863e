/**
 * What the reader has selected: an operation, a fault, an event of the trace, or just a period. Every part of the
 * viewer shows the same selection, and most parts need only its times.
 */
import type { FailedAttempt } from '../../../../harness/history/service/repeats.ts';
import type { FaultRecord } from '../../../../harness/store/results.ts';
import type { PlacedCall } from '../call-table.ts';
import { callWords } from '../calls.ts';
import type { TraceItem } from '../diagram/trace-items.ts';
import { itemWords } from '../diagram/trace-words.ts';
import type { Fact } from '../dom.ts';
import { faultName } from '../fault-rows.ts';
import { toSecondsField } from '../view.ts';

export interface Selection {
  readonly title: string;
  readonly from: number;
  readonly to: number;
  /** The moment for which the viewer shows the nodes' states, and to which it scrolls the logs. */
  readonly at: number;
  readonly call?: PlacedCall;
  readonly fault?: FaultRecord;
  readonly item?: TraceItem;
  readonly repeat?: FailedAttempt;
  readonly isOutage?: boolean;
  /** For a lasting state: when the events began that led to it. The messages and the code are those from then on. */
  readonly since?: number;
  readonly facts?: readonly Fact[];
  /** The name in the address, unless the call, the fault or the item gives it (selection-names.ts). */
  readonly name?: string;
}

/** The moment of a call is its response. If it has none, the moment is its start. */
export function callSelection(call: PlacedCall): Selection {
  const { start, end, outcome } = call;
  return { title: callWords(call), from: start, to: end, at: outcome === 'info' ? start : end, call };
}

export function faultSelection(fault: FaultRecord): Selection {
  return { title: faultName(fault), from: fault.start, to: fault.end ?? Infinity, at: fault.start, fault };
}

export function itemSelection(item: TraceItem): Selection {
  const { time, end = time } = item;
  return { title: itemWords(item), from: time, to: end, at: end, item };
}

export function periodSelection(name: string, title: string, from: number, to: number = from): Selection {
  return { name, title, from, to, at: to };
}

/** The moment of a lasting state, such as an outage, is its beginning. */
export function lastingSelection(name: string, title: string, from: number, to: number): Selection {
  return { name, title, from, to, at: from };
}

/** Reads an element's period. With the attributes of `markLasting`, it is a lasting state that begins at `to`. */
export function readPeriod(
  name: string,
  { words = '', since, until }: DOMStringMap,
  from: number,
  to = from,
): Selection {
  if (until === undefined) return periodSelection(name, words, from, to);
  return { ...lastingSelection(name, words, to, Number(until)), since: Number(since) };
}

export function momentSelection(time: number): Selection {
  return periodSelection(`moment-${toSecondsField(time)}`, 'This moment', Math.round(time));
}

export function isSentByAudit({ call, repeat }: Selection): boolean {
  return call?.isAudit ?? repeat !== undefined;
}

/** Times from logs have lost their last digits, so a moment counts as inside if it is this close. */
const TOLERANCE_NS = 1000;

export function includesTime({ from, to }: Selection, time: number): boolean {
  return from - TOLERANCE_NS <= time && time <= to + TOLERANCE_NS;
}
