/**
 * What the checkers of streams, queues and idempotent requests share. Each judges one key at a time and names its
 * anomalies. This file explains them, and adds up the evidence.
 *
 * These systems may lag, so only a final call can prove a loss. The workloads mark such a call with the argument
 * `FINAL`. If a key has acknowledged data and no final response, the verdict is `unknown`.
 */
import { sum } from '../../harness/base/collections.ts';
import type { Json } from '../../harness/base/json.ts';
import { capitalized, formatCount, plural } from '../../harness/base/words.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import { FINAL, withoutFinalMark } from '../../harness/history/reads.ts';
import type { Named } from '../../harness/history/tag.ts';
import { callWords, show } from '../../harness/history/words.ts';
import { blame, labelledCalls } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { type Answered, returnOf } from '../common/elements.ts';
import { findingsByKind, type Finding, finding, undecided, verdictOn } from '../common/findings.ts';
import { type WorkloadChecker, workloadChecker } from '../common/known-functions.ts';

export { FINAL };

const MALFORMED = 'malformed answer';
const UNREAD_REMEDY =
  'Data loss cannot be detected without the final operations. Look at their errors and latency.';
const EXCUSABLE_REMEDY =
  'At least half of the messages must be accounted for. Use fewer faults, or test with acks (`redeliveryMs`).';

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
  readonly labels?: Problem['labels'];
}

export interface KeyResult<Kind extends string> {
  readonly anomalies: readonly Anomaly<Kind>[];
  readonly judged: number;
  /** Whether something was acknowledged that no final call has looked for. */
  readonly isUnread: boolean;
  /** How many messages are missing that calls with unknown outcomes may have taken. */
  readonly excused?: number;
  /** How many messages could be missing without a violation. */
  readonly excusable?: number;
}

export interface KeyRules<Name, Kind extends string> {
  readonly name: Name;
  readonly functions: readonly string[];
  /** The rule that each kind of anomaly breaks. Causes come before their usual consequences. */
  readonly rules: Readonly<Record<Kind, string>>;
  /** What `judged` counts, in the plural, and what to do if it is 0. */
  readonly what: string;
  readonly remedy: string;
  /** The function that reads, and the type of its results besides nil. */
  readonly answer: { readonly f: string; readonly words: string; readonly fits: (result: Json) => boolean };
  /** Gets only responses of that type. */
  readonly judgeKeys: (calls: readonly Call[]) => KeyResult<Kind>[];
}

export function keyedChecker<Name extends string, Kind extends string>(
  keyRules: KeyRules<Name, Kind>,
): WorkloadChecker & Named<Name> {
  const { name, functions } = keyRules;
  const judge = (calls: readonly Call[]): Verdict => judgeCalls(calls, keyRules);
  return workloadChecker({ name, functions, prefixClosed: true, judge }) as WorkloadChecker & Named<Name>;
}

function judgeCalls(calls: readonly Call[], keyRules: KeyRules<string, string>): Verdict {
  const { answer, judgeKeys } = keyRules;
  const malformed = findMalformed(calls, answer);
  // A malformed response says nothing else, so the other rules treat its outcome as unknown.
  const unusable = new Set(malformed.map(({ culprit }) => culprit));
  const keys = judgeKeys(
    calls.map((call) => (unusable.has(call) ? { ...call, completion: undefined } : call)),
  );
  const byKind = Map.groupBy([...malformed, ...keys.flatMap((key) => key.anomalies)], ({ kind }) => kind);
  const rules = { [MALFORMED]: `The response must be ${answer.words}, or null.`, ...keyRules.rules };
  const findings = Object.entries(rules).map(([kind, rule]) => {
    const anomalies = byKind.get(kind) ?? [];
    return finding(anomalies.length === 1 ? kind : `${kind}s`, anomalies, (each) => explain(each, rule));
  });
  return decide(keys, findings, keyRules);
}

/** Adds up the evidence of all keys. Without findings, the verdict is `unknown` if a loss could have gone unnoticed. */
function decide(
  keys: KeyResult<string>[],
  findings: Finding[],
  { what, remedy }: KeyRules<string, string>,
): Verdict {
  const judged = sum(keys.map((key) => key.judged));
  const excused = sum(keys.map((key) => key.excused ?? 0));
  const excusable = sum(keys.map((key) => key.excusable ?? 0));
  // The first screen of a pass shows only `examined`, and must not conceal that messages are missing.
  const note = ` (and ${formatCount(excused)} missing, possibly consumed by operations with unknown outcomes)`;
  const examined = { judged, what: excused === 0 ? what : what + note, remedy };
  const unread = keys.filter(({ isUnread }) => isUnread).length;
  const keyWords = plural(keys.length, 'key');
  // A run that stops at a violation has no final responses, without which some checkers count nothing.
  const checked = judged === 0 ? keyWords : `${judgedWords(examined)} under ${keyWords}`;
  const verdict = verdictOn(checked, findings, { keys: keys.length, unread, excused, excusable }, examined);
  if (verdict.valid === false) return verdict;
  if (unread > 0) {
    const title = `The final operations did not finish ${unread} of ${keyWords}`;
    return { ...undecided(title, UNREAD_REMEDY, verdict.details), examined };
  }
  const total = judged + excused;
  if (excusable <= total / 2) return verdict;
  const share = `${formatCount(excusable)} of ${plural(total, 'message')}`;
  const title = `Calls with unknown outcomes could hide the loss of ${share}`;
  return { ...undecided(title, EXCUSABLE_REMEDY, verdict.details), examined };
}

/** A run stops early if its client never returns the right type. So a malformed response here means corrupt data. */
function findMalformed(
  calls: readonly Call[],
  answer: KeyRules<string, string>['answer'],
): Anomaly<string>[] {
  return succeeded(calls, answer.f).flatMap((culprit) => {
    const value = resultOf(culprit.completion);
    if (value === null || answer.fits(value)) return [];
    const did = `returned ${show(value)}, which is not ${answer.words}`;
    return { kind: MALFORMED, value, culprit, did, witnesses: [] };
  });
}

/** One finding for each rule. Its problems are titled by their kind alone, because they may span several keys. */
export function explainByKind(
  anomalies: readonly Anomaly<string>[],
  rules: Readonly<Record<string, string>>,
  label = callWords,
): Finding[] {
  return findingsByKind(Object.keys(rules), anomalies, (anomaly) =>
    explain(anomaly, rules[anomaly.kind], capitalized(anomaly.kind), label),
  );
}

function explain(
  { kind, culprit, did, witnesses, mismatch, labels }: Anomaly<string>,
  rule: string,
  title = `${capitalized(kind)} under key ${show(culprit.invoke.key ?? null)}`,
  label = callWords,
): Problem {
  const { f, index } = culprit.invoke;
  const others = [...new Set(witnesses)]
    .filter((call) => call !== undefined)
    .filter((call) => call !== culprit);
  const calls = [...others, culprit];
  const labelled = calls.map((call) => [call, labels?.[call.invoke.index] ?? label(call)] as const);
  return {
    title,
    explanation: `The ${f} at operation ${index} ${did}. ${rule}`,
    operations: entriesOf(calls),
    ...blame(kind, culprit, did),
    ...(mismatch && { mismatch }),
    ...(labels && { labels }),
    figures: [labelledCalls(title, ...labelled)],
  };
}

/** The calls of this function that succeeded, also with nil, in the order of their responses. */
export function succeeded(calls: readonly Call[], f: string): Answered[] {
  const successes = calls.filter(
    (call): call is Answered => call.invoke.f === f && call.completion?.type === 'ok',
  );
  return successes.sort((a, b) => returnOf(a) - returnOf(b));
}

export const isFinal = ({ invoke }: Call): boolean => invoke.value === FINAL;

/** What a call returned. A client that returns nothing keeps the argument, and that means nil here. */
export function resultOf({ value }: Operation): Json {
  return withoutFinalMark(value);
}

export const isNumber = (value: unknown): boolean => typeof value === 'number';
