/**
 * Records the operations that the audit sends outside the history, where checkers would take a repeated write for a
 * duplicate. Reports still need them, to show the failed attempts of an outage.
 */
import { type Json, defined } from '../../base/json.ts';
import { errorText } from '../errors.ts';
import { type Operation, type ProcessId, isClient } from '../operation.ts';

/** An outage has an attempt every few seconds, but there may be one on each of a thousand keys. */
const FAILED_KEPT = { first: 200, last: 200 };
const ERROR_MAX = 200;

export interface FailedAttempt {
  readonly fromNs: number;
  readonly toNs: number;
  readonly type: 'fail' | 'info';
  readonly f: string;
  readonly key?: Json;
  readonly node?: string;
  readonly error: string;
}

export interface Repeats {
  /** How many each node was sent, and how many of them succeeded. */
  readonly nodes: readonly { readonly node?: string; readonly sent: number; readonly ok: number }[];
  /** The first and the last that failed. Absent unless the audit has found an outage. */
  readonly failed?: readonly FailedAttempt[];
}

export function toFailedAttempt(
  fromNs: number,
  { time, type, f, key, node, error }: Operation,
): FailedAttempt {
  const message = errorText(error ?? null).slice(0, ERROR_MAX);
  return {
    fromNs,
    toNs: time,
    type: type === 'fail' ? type : 'info',
    f,
    ...defined({ key, node }),
    error: message,
  };
}

export class RepeatLog {
  readonly #sentNs = new Map<ProcessId, number>();
  readonly #nodes = new Map<string | undefined, { sent: number; ok: number }>();
  readonly #failed: FailedAttempt[] = [];

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    if (entry.type === 'invoke') return void this.#sentNs.set(entry.process, entry.time);
    const counts = this.#nodes.getOrInsert(entry.node, { sent: 0, ok: 0 });
    counts.sent++;
    if (entry.type === 'ok') counts.ok++;
    else this.#failed.push(toFailedAttempt(this.#sentNs.get(entry.process) ?? entry.time, entry));
    if (this.#failed.length > FAILED_KEPT.first + FAILED_KEPT.last) this.#failed.splice(FAILED_KEPT.first, 1);
  }

  /** Undefined if nothing was repeated. Without an outage, failures are only the refusals of followers. */
  summarize({ hasOutage }: { readonly hasOutage: boolean }): Repeats | undefined {
    const nodes = [...this.#nodes].map(([node, counts]) => ({ ...defined({ node }), ...counts }));
    return nodes.length === 0 ? undefined : { nodes, ...(hasOutage && { failed: [...this.#failed] }) };
  }
}
