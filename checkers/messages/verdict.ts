/**
 * What the checkers of streams, queues and idempotent requests share. Each judges one key at a time and names its
 * anomalies. This file explains them, and adds up the evidence.
 *
 * These systems may lag, so only a final call can prove a loss. The workloads mark such a call with the argument
 * `FINAL`. A key that acknowledged something and has no final answer withholds the pass.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Json } from '../../harness/base/json.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { callWords, show } from '../../harness/history/words.ts';
import { blame, labelledCalls } from '../common/blame.ts';
import { byKey, entriesOf } from '../common/calls.ts';
import { type Answered, returnOf } from '../common/elements.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { type WorkloadChecker, workloadChecker } from '../common/known-functions.ts';

export const FINAL = 'final';

export interface Anomaly<Kind extends string> {
  readonly kind: Kind;
  /** The message or request that is concerned. */
  readonly value: Json;
  readonly culprit: Call;
  /** Completes "Read on n1 …". */
  readonly did: string;
  /** The calls that the culprit contradicts. */
  readonly witnesses: readonly (Call | undefined)[];
  readonly mismatch?: Problem['mismatch'];
}

export interface KeyResult<Kind extends string> {
  readonly anomalies: readonly Anomaly<Kind>[];
  readonly judged: number;
  /** Whether something was acknowledged that no final call has looked for. */
  readonly isUnread: boolean;
  /** Missing messages that calls with unknown outcomes may have taken. */
  readonly excused?: number;
}

export interface KeyRules<Name, Kind extends string> {
  readonly name: Name;
  readonly functions: readonly string[];
  /** The rule that each kind of anomaly breaks. Causes come before their usual consequences. */
  readonly rules: Readonly<Record<Kind, string>>;
  /** What `judged` counts, in the plural, and what to do if it is 0. */
  readonly what: string;
  readonly remedy: string;
  readonly prefixClosed?: boolean;
  readonly judgeKey: (calls: readonly Call[]) => KeyResult<Kind>;
}

export function checkerOf<Name extends string, Kind extends string>(
  keyRules: KeyRules<Name, Kind>,
): WorkloadChecker & Named<Name> {
  const { rules, what, remedy, judgeKey, ...rest } = keyRules;
  const judge = (calls: readonly Call[]): Verdict => {
    const keys = byKey(calls).map(judgeKey);
    const found = Map.groupBy(
      keys.flatMap(({ anomalies }) => anomalies),
      ({ kind }): string => kind,
    );
    const findings = Object.entries<string>(rules).map(([kind, rule]) => {
      const all = found.get(kind) ?? [];
      return finding(all.length === 1 ? kind : `${kind}s`, all, (anomaly) => explain(anomaly, rule));
    });
    const examined = { judged: keys.reduce((sum, { judged }) => sum + judged, 0), what, remedy };
    const excused = keys.reduce((sum, key) => sum + (key.excused ?? 0), 0);
    const unread = keys.filter(({ isUnread }) => isUnread).length;
    const note = excused === 0 ? '' : `, and ${excused} that calls with unknown outcomes may have taken`;
    const checked = `${judgedWords(examined)} under ${plural(keys.length, 'key')}${note}`;
    const verdict = verdictOn(checked, findings, { keys: keys.length, unread, excused }, examined);
    if (verdict.valid === false || unread === 0) return verdict;
    const title = `The final operations did not finish ${unread} of ${plural(keys.length, 'key')}`;
    const why = 'Without them, a loss would not show. Look at their errors and latency.';
    return { ...undecided(title, why, verdict.details), examined };
  };
  return workloadChecker({ ...rest, judge }) as WorkloadChecker & Named<Name>;
}

function explain({ kind, culprit, did, witnesses, mismatch }: Anomaly<string>, rule: string): Problem {
  const { f, index, key = null } = culprit.invoke;
  const calls = [...new Set(witnesses)].filter((call) => call !== undefined && call !== culprit) as Call[];
  const title = `${capitalized(kind)} under key ${show(key)}`;
  return {
    title,
    explanation: `The ${f} at operation ${index} ${did}. ${rule}`,
    operations: entriesOf([...calls, culprit]),
    ...blame(kind, culprit, did),
    ...(mismatch && { mismatch }),
    figures: [labelledCalls(title, ...[...calls, culprit].map((call) => [call, callWords(call)] as const))],
  };
}

/** The calls of this function that succeeded, also with nil, in the order of their answers. */
export function succeeded(calls: readonly Call[], f: string): Answered[] {
  const own = calls.filter((call): call is Answered => call.invoke.f === f && returnOf(call) < Infinity);
  return own.sort((a, b) => returnOf(a) - returnOf(b));
}

export const isFinal = ({ invoke }: Call): boolean => invoke.value === FINAL;

/** What a call returned. A client that returns nothing keeps the argument, and that means nil here. */
export function resultOf({ value }: Operation): Json {
  return value === FINAL ? null : value;
}

/** An answer of the wrong type is the client's mistake, and must not fail the system. */
export function wrongType({ completion: { f, index, value } }: Answered, expected: string): UsageError {
  return new UsageError(
    `operation ${index}: the client's ${f} must return ${expected}, and not ${show(value)}`,
  );
}
